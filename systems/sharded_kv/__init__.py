"""A store that spreads twelve shards over groups of Raft replicas, and moves them while clients use them.

The map of the shards is replicated too.

    splitbrain run sharded-kv --faults move-shards

1. Each group owns equally many shards, give or take one.
2. When the map changes, each group records the new map in its Raft log. From then on, it no longer changes
   the shards that it has to give away.
3. The old owner sends each such shard again and again until the new owner has logged it, and then deletes its
   own copy. Each shard counts its moves, so that an old copy which arrives late is recognised.
4. The record of answered requests moves with the shard, so a client's retry has no second effect.

Runs are checked for linearizability, and for Raft's invariants in every group. No shard may be served by two
groups at once, and the groups must have about equally many shards.
"""

from .system import ShardedKv

__all__ = ["ShardedKv"]
