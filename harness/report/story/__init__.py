"""The story of a failure: one timeline of the faults, leaders, notes and logs before its first violation.

build.py    chooses the span of time, and merges the rows; the one builder for runs and Jepsen's folders
rows.py     the story and its rows, as text
notes.py    the leaders, and the notes of the nodes that bear on the witness
contest.py  which node may have forgotten its vote
outage.py   each node's last success and first failure
"""
