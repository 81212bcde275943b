"""A lock service with sessions, leases and fencing tokens, like Chubby (Burrows 2006).

It has lock servers on Raft, workers that change files under a lock, and a resource that stores the files.

    splitbrain run lock-service --bug lease-not-rechecked

1. A lock belongs to a session with a lease, and comes with an increasing fencing token. A new leader restarts
   all leases.
2. A worker checks its lease before it touches a file, with a margin for 20 % clock drift.
3. A worker may pause just after that check, so the resource refuses any token below the highest it has seen.

`--setting 'access={"k0": ["worker2"]}'` restricts a lock to some workers.

Runs are checked for mutual exclusion, fencing, linearizability of the files, and Raft's invariants.
"""

from .system import LockService

__all__ = ["LockService"]
