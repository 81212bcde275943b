"""Carries out the trials of a plan (`faults/trials.py`) on a cluster whose messages are tapped.

In reading order:

    driver.py        the steps of a trial; with stage.py, script.py, background.py, rivals.py and checks.py
    traffic.py       records each message, and stops the one at which a fault is due
    connections.py   from bytes to requests and replies, with labels/
    marks.py         the evidence that the operation caused a message; with owners.py
    idle.py          what the cluster says at rest
    log.py           the record of each trial, as it is stored; verdict.py has what it adds to the verdict
"""
