"""Seeded bugs of Raft: each is the node with exactly one rule removed.

They show that the harness detects real mistakes: each occurred in a real system or is described in the
literature. None hurts a client without faults. They override different methods, so any can be combined.
"""

from . import clients, elections, membership, replication, snapshots

BUGS = tuple(
    sorted(
        (*elections.BUGS, *replication.BUGS, *snapshots.BUGS, *membership.BUGS, *clients.BUGS),
        key=lambda bug: int(bug.number.removeprefix("R")),
    )
)
"""All seeded bugs of Raft, in the order of their numbers."""
