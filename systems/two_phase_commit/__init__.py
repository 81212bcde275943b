"""Two-phase commit with presumed abort (Mohan & Lindsay 1983). Read it after `kv`.

    splitbrain run two-phase-commit --bug abort-after-yes

1. Each participant logs its share of a transaction, locks those keys and votes yes. If a key is already
   locked it votes no, so nothing deadlocks.
2. If all vote yes, the coordinator logs a commit record, answers the client and informs the participants.

Aborts are not logged. A participant that has voted yes keeps asking for the outcome. If the coordinator has
no commit record for that transaction, it answers "aborted".

Transactions must seem to run one at a time, in the order of real time (strict serializability). All
participants must reach the same decision. A participant may wait for an outcome only while it can't reach the
coordinator. If it waits longer, a simulated run is INVALID, and a real one is UNKNOWN.
"""

from .system import TwoPhaseCommit

__all__ = ["TwoPhaseCommit"]
