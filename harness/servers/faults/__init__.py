"""The faults that only servers have: upgrades, and those that the methods of an adapter define."""
