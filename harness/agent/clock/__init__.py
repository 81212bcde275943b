"""A clock for each node, which faults can set and which can skip idle time.

process_clocks.py   builds the preloaded library from the C files here, and writes each node's clock
static_clocks.py    gives statically linked Go programs their clocks
readings.py         verifies that a node reads the clock that it was given
"""
