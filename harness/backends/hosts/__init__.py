"""The multi-host backend: one agent per host, reached over SSH or another transport."""
