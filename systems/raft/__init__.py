"""Raft (Ongaro & Ousterhout 2014; Ongaro's thesis of the same year), replicating any state machine.

Besides elections and the replicated log, `raft` has snapshots and changes of membership, and it recognises a
client's retries. Each rule is a method that cites its section of the paper.

    splitbrain run raft --workload list-append --setting reads=lease
    splitbrain replay tests/replays/raft-figure-8.json --story

1. A server that hears from no leader first asks whether the others would vote for it (the pre-vote), and
   then starts an election. Each server votes once in a term, and records its vote on disk. It votes only for
   a server whose log is at least as new as its own.
2. An entry from the leader's own term is committed when a majority has it on disk. That also commits all
   entries before it.
3. If a follower's log differs from the leader's, the follower drops what comes after their last common entry.
   The leader then sends it the missing entries, or a snapshot.
4. Before the leader answers a read, a majority must confirm that it still leads. With `reads=lease`, it
   relies on such a confirmation for a short time afterwards. That needs clocks that drift by at most 20 % and
   do not jump.
5. To replace a machine, remove its server, empty its disk, and add it again. It then follows only a leader
   that a majority has confirmed since, and takes no part in elections until it has caught up.

Runs are checked for linearizability, and for the safety properties of the Raft paper, such as that a term has
only one leader. The system has to answer while a majority is connected, and every connected member has to
catch up. The seeded bugs `commit-old-term` and `no-leader-noop` cause a failure only if you switch both on.

For maintainers: a server is one object, `RaftNode`. Its class is assembled from one class for each part of
the protocol, and all of them share its state. A part inherits from those whose methods it calls:
`Election(Replication)` means that elections use replication, and not that they are a kind of it. In reading
order, each after what it uses:

    node.py           first its heading, which lists every message and note
    log.py            the log in memory
    storage.py        `Storage`: the term, the vote and the log on disk
    state.py          `RaftState`: roles, terms and timers; leader_state.py has what only a leader keeps
    quorums.py        `Quorums`: who votes, and what a majority is
    compaction.py     `Compaction`: taking and sending snapshots, which snapshots.py encodes
    follower.py       `Follower`: accepting entries and snapshots
    replication.py    `Replication`: sending entries, and committing them
    election.py       `Election`: pre-votes and votes
    joining.py        `Joining`: starting with an empty disk
    sessions.py       `ClientSessions`: applying each client's operation once
    reads.py          `Reads`: reads that don't enter the log
    membership.py     `Membership`: adding and removing servers
    node.py           `RaftNode`: all parts together, and which rule handles which event

The core of the paper is in `storage.py`, `state.py`, `follower.py`, `replication.py` and `election.py`.
`system.py`, `settings.py`, `invariants.py` and `phrases.py` describe Raft to the harness. `bugs/` has the
node with one rule removed, and `plans/` has the faults that expose those bugs.
"""

from .system import RaftSystem

__all__ = ["RaftSystem"]
