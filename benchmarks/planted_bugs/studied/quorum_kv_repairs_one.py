"""A read waits for its repair on any one replica, and not on a majority.

Source: Scylla's lightweight transactions, https://github.com/scylladb/scylladb/issues/24630

Schedule: only n1 has stored a write. A read finds it there, and its repair reaches no other replica. A read
of n3, n4 and n5 then misses it.
"""

from dataclasses import replace
from typing import ClassVar

from splitbrain.systems.quorum_kv import QuorumKv
from splitbrain.systems.quorum_kv.replica import Replica, Round


class Buggy(Replica):
    """Makes this mistake."""

    def enough(self, asked: Round) -> bool:
        """End the second round of a read with the first answer."""
        return (asked.question, asked.request.type) == ("store", "read") or super().enough(asked)


class QuorumKvRepairsOne(QuorumKv):
    """The system with this mistake."""

    name = "quorum-kv-repairs-one"
    roles: ClassVar = {**QuorumKv.roles, "replica": replace(QuorumKv.roles["replica"], node=Buggy)}
    bugs = ()
