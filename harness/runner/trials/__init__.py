"""Carries out the trials of a plan (`faults/trials.py`) on a cluster whose messages are tapped."""
