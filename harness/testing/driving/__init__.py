"""The parts of `Cluster`, one for each job. Each class builds on the one before it.

    lifecycle.py   starting the run, and ending it with a verdict or without
    inspection.py  names, and looking into nodes
    waiting.py     letting time pass, and saying why a wait timed out
    messages.py    choosing the messages that arrive
    faults.py      beginning and ending faults, early timeouts and forged messages
    clients.py     operations, and the requests of an administrator

This is the test's side: names, waits and failures. `simulation/driven_run.py` carries the steps out, or on
real processes `testing/real`.
"""
