"""A store that spreads twelve shards over groups of Raft replicas, and moves them while clients use them.

The map of the shards is replicated too.

    splitbrain run sharded-kv --faults move-shards

1. Each group owns equally many shards, give or take one.
2. A group adopts a new map by a log entry. From then on, it no longer changes the shards that it loses.
3. It resends each shard until the new owner has logged it, then deletes it. Each shard counts its moves, so
   that an old copy which arrives late is recognised.
4. A shard takes its record of answered requests along, so a client's retry has no second effect.

Runs are checked for linearizability, and for Raft's invariants in every group. No shard may be served by two
groups at once, and the groups must have about equally many shards.
"""

from .system import ShardedKv

__all__ = ["ShardedKv"]
