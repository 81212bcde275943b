"""A clock for each node, which faults can set and which can skip idle time.

process_clocks.py   builds the preloaded library from the C files here, and writes each node's clock
static_clocks.py    gives statically linked Go programs their clocks
readings.py         verifies that a node reads the clock that it was given

Other ways were rejected: libfaketime hangs redis-server, time namespaces can't shift the wall clock, and
seccomp makes each reading a trap. To skip idle time, each timed wait is cut into slices, so that it notices a
skip. Waking it by a signal would be faster, but would interrupt calls that don't expect that.
"""
