"""Asks for what the load has not shown, so that the judge need not guess.

    owed.py             each node owes each kind of operation after a fault, or after that kind has failed
    lost_requests.py    late in a recovery, clients that still wait ask anew
    timeouts.py         some clients wait for longer, to tell a slow node from a silent one
    new_connections.py  clients of the examiner's own ask each node on a new, direct connection
    locks.py            at the end, every lock is acquired once more

`load.py` applies the first three to the clients of a run. At the end every key is owed too (`key_rounds.py`),
and every acknowledged message (`workloads/queues.py`).
"""
