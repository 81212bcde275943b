"""Raft (Ongaro & Ousterhout 2014; Ongaro's thesis of the same year), replicating any state machine.

Read `node.py` first (messages, notes and dispatch). Each other module implements one part of the protocol:

- `election.py`: leader election. `replication.py`, `follower.py`: log replication, on leader and follower.
- `sessions.py`, `reads.py`: clients. `membership.py`, `quorums.py`: configurations and majorities.
- `compaction.py`: taking and sending snapshots.

Shared state is in `storage.py` (persistent), `state.py` (volatile), `log.py`, `leader_state.py`,
`snapshots.py` and `settings.py`.
"""

from .system import RaftSystem

__all__ = ["RaftSystem"]
