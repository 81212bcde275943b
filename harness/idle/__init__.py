"""`--skip-idle`: while all threads of all nodes sleep, their clocks move on together.

    waits.py      when a run skips; restarts.py says when a node's start needs true time
    skipper.py    moves the clocks; threads.py, sleeps.py and descriptors.py see whether every thread sleeps
    remarks.py    what a verdict says about it

The clocks themselves are in `agent/clock/`, which runs beside the nodes.
"""
