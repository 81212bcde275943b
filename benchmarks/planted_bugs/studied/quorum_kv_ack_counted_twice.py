"""Two acknowledgements of one replica count as two replicas.

Source: the replication of ai-memory-mcp, https://github.com/alphaonedev/ai-memory-mcp/issues/341

Schedule: only n1 and n2 store a write, and n2's acknowledgement is duplicated. A read of n3, n4 and n5 misses
the write.
"""

from dataclasses import replace
from typing import ClassVar

from splitbrain.systems.quorum_kv import QuorumKv
from splitbrain.systems.quorum_kv.replica import Replica


class Buggy(Replica):
    """Makes this mistake."""

    def on_stored(self, src: str, name: str) -> None:
        """Count a repeated acknowledgement under another name."""
        answers = self.rounds[name].answers if name in self.rounds else {}
        super().on_stored(f"{src} {len(answers)}" if src in answers else src, name)


class QuorumKvAckCountedTwice(QuorumKv):
    """The system with this mistake."""

    name = "quorum-kv-ack-counted-twice"
    roles: ClassVar = {**QuorumKv.roles, "replica": replace(QuorumKv.roles["replica"], node=Buggy)}
    bugs = ()
