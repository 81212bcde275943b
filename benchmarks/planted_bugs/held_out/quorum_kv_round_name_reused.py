"""A replica that restarts names its rounds as before, so answers from before the restart count.

Source: Ferrosa, https://github.com/ferrosadb/ferrosa/pull/263

Schedule: the answers to a read at n1 are delayed. The others take a write, and n1 restarts. The old answers
end the first round of its next read.
"""

from dataclasses import replace
from typing import ClassVar

from splitbrain.systems.quorum_kv import QuorumKv
from splitbrain.systems.quorum_kv.replica import Replica


class Buggy(Replica):
    """Makes this mistake."""

    def setup(self) -> None:
        super().setup()
        self.issued = 0

    def new_id(self) -> str:
        """Count in memory only."""
        self.issued += 1
        return f"{self.name}.{self.issued}"


class QuorumKvRoundNameReused(QuorumKv):
    """The system with this mistake."""

    name = "quorum-kv-round-name-reused"
    roles: ClassVar = {**QuorumKv.roles, "replica": replace(QuorumKv.roles["replica"], node=Buggy)}
    bugs = ()
