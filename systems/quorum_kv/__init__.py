"""A store of registers without a leader, on majority quorums (Attiya, Bar-Noy & Dolev 1995).

It has no compare-and-set, which would need consensus.

    splitbrain run quorum-kv --bug no-write-back

1. A replica asks a majority for their newest value and version.
2. A write stores its value at a majority under a higher version. A read writes back what it found, or a later
   read could miss that value.

A client never retries a write at another replica, which could undo a later write.

Runs are checked for linearizability. The store has to answer while a majority is up.
"""

from .system import QuorumKv

__all__ = ["QuorumKv"]
