"""A sharded key-value store whose shards move between replica groups while it serves.

- `placement.py`: the assignment of shards to groups
- `shard_map.py`: that assignment, replicated by Raft
- `shards.py`: a group's state machine, with the shards that it serves and those that it is handing over
- `replica.py`: a server of a group, which serves its keys and hands shards over
"""

from .system import ShardedKv

__all__ = ["ShardedKv"]
