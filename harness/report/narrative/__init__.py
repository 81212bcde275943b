"""The narrative of a simulated run: a timeline in plain sentences."""
