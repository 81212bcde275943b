"""A lock service with sessions, leases and fencing tokens, like Chubby (Burrows 2006).

It has lock servers on Raft, workers that change files under a lock, and a resource that stores the files.

    splitbrain run lock-service --bug lease-not-rechecked

1. A worker holds a lock only until its lease runs out. With the lock it gets a fencing token, a number
   that is higher for each new holder. When the lock servers elect a new leader, all leases begin anew.
2. A worker checks its lease before it touches a file, with a margin for 20 % clock drift.
3. A worker may pause just after that check, so the resource refuses any token below the highest it has seen.

`--setting 'access={"k0": ["worker2"]}'` restricts a lock to some workers.

A lock must have one holder at a time, and a former holder must not be able to write. Runs are also checked
for linearizability of the files, and for Raft's invariants.
"""

from .system import LockService

__all__ = ["LockService"]
