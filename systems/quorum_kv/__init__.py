"""A store of registers without a leader, on majority quorums (Attiya, Bar-Noy & Dolev 1995).

It has no compare-and-set, which would need consensus.

    splitbrain run quorum-kv --bug no-write-back

1. The replica that gets a request asks a majority of the replicas for their newest value and its version.
2. A write stores its value at a majority under a higher version. A read stores the value that it found at a
   majority too, since a later read could otherwise miss that value.

A client never retries a write at another replica. The write could then take effect twice, and overwrite a
newer value.

Runs are checked for linearizability. The store has to answer while a majority is up.
"""

from .system import QuorumKv

__all__ = ["QuorumKv"]
