"""KV is a key-value store on one node. It is the simplest system, and the one to read first.

    splitbrain run kv --bug ack-before-sync

A write is logged, and answered once its record is durable. A read waits for the disk too, since it may have
seen a write that a power cut would undo. After a crash the node replays its log. The log also tells it which
requests it has answered, so a client's retry has no second effect. A snapshot replaces a long log.

Runs are checked for linearizability. With only one copy, it does not survive a disk that loses synced data.
"""

from .system import KvSystem

__all__ = ["KvSystem"]
