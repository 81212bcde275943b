"""Skips idle time on real processes: while all threads of all nodes sleep, their clocks move on together."""
