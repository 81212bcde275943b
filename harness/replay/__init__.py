"""Replay files: recorded, checked against today's code, and repeated. A stored simulated run gets one."""
