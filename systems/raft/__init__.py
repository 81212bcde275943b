"""Raft (Ongaro & Ousterhout 2014; Ongaro's thesis of the same year), replicating any state machine.

A server is one object, `RaftNode`. Its class is assembled from one class for each part of the protocol, and
all of them share its state. A part inherits from those whose methods it calls: `Election(Replication)` means
that elections use replication, and not that they are a kind of it. In reading order, each after what it uses:

    node.py           first its heading, which lists every message and note
    log.py            the log in memory
    storage.py        `Storage`: the term, the vote and the log on disk
    state.py          `RaftState`: roles, terms and timers; leader_state.py has what only a leader keeps
    quorums.py        `Quorums`: who votes, and what a majority is
    compaction.py     `Compaction`: taking and sending snapshots, which snapshots.py encodes
    follower.py       `Follower`: accepting entries and snapshots
    replication.py    `Replication`: sending entries, and committing them
    election.py       `Election`: pre-votes and votes
    sessions.py       `ClientSessions`: applying each client's operation once
    reads.py          `Reads`: reads that don't enter the log
    membership.py     `Membership`: adding and removing servers
    node.py           `RaftNode`: all parts together, and which rule handles which event

The core of the paper is in `storage.py`, `state.py`, `follower.py`, `replication.py` and `election.py`.
`system.py`, `settings.py` and `phrases.py` describe Raft to the harness. `bugs/` has the node with one rule
removed, and `plans/` has the faults that expose those bugs.
"""

from .system import RaftSystem

__all__ = ["RaftSystem"]
