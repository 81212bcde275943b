"""Replay files: recorded, checked against today's code, and repeated."""
