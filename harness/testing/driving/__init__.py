"""The base classes of `Cluster`, one for each group of its methods. Each extends the one listed before it.

    lifecycle.py   starting the run, and ending it with or without a verdict
    inspection.py  the names of the nodes, and their state
    waiting.py     letting time pass, and saying why a wait timed out
    messages.py    choosing the messages that arrive
    faults.py      beginning and ending faults, early timeouts and forged messages
    clients.py     operations, and the requests of an administrator

These classes only resolve names, wait and report failures. The steps themselves are carried out by
`simulation/driven_run.py`, or on real processes by `testing/real`.
"""
