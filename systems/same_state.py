"""The invariant that replicas of a state machine agree on its state, for any protocol that replicates one.

Agreement on the log is not enough. A snapshot, a restart or a machine that reads a clock can spoil the state
of one replica, and no client notices until that replica serves the spoilt key.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from .invariant import OfQuorums
from .json_text import encoder

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from .contract import Json
    from .invariant import Outgoing

LEAST_STRIDE, COMPARISONS = 4, 64
"""States are compared after every fourth command, and ever more seldom in a long log: they may be large."""

_canonical = encoder(sort_keys=True)


class SameState(OfQuorums):
    """Replicas that have applied the same commands have the same state (Schneider 1990, section 3).

    Subclasses of Raft and Multi-Paxos have this rule already, whatever their `machine`. For a node of your
    own, call `self.note("applied")` whenever it applies commands, and list this class in its
    `checked_invariants`. If the node has no attributes `applied_index` and `state_machine`, list a subclass
    that overrides `applied` and `state`.
    """

    about: ClassVar[str | tuple[str, ...]] = ("note applied", "note snapshot-installed", "note recovered")
    lasts = False

    def __init__(self) -> None:
        self._first: dict[Hashable, tuple[str, dict[str, int]]] = {}  # by log: a replica, and its hashes
        self._compared: dict[str, tuple[object, int]] = {}  # by replica: its process, and the position

    def applied(self, node: Any) -> int:
        """Return how many commands of the log a node has applied."""
        return int(node.applied_index)

    def state(self, node: Any) -> Mapping[str, Json]:
        """Return the parts of a node's replicated state, each under the name that a verdict gives it."""
        return {"values": node.state_machine.snapshot()}

    def log_of(self, node: Any) -> Hashable:
        """Return what identifies the commands that a node has applied. By default that is their number."""
        return self.applied(node)

    def is_at_snapshot(self, node: Any) -> bool:
        """Return whether a node has applied nothing since its snapshot. It is then always compared."""
        del node
        return False

    def claim(self, said: Outgoing, node: Any) -> str | None:
        """Return a sentence on how the node differs from the first one that got this far, or ""."""
        position = self.applied(node)
        stride = max(LEAST_STRIDE, (1 << position.bit_length()) // COMPARISONS)
        if not position or (position % stride and not self.is_at_snapshot(node)):
            return None
        if self._compared.get(said.node) == (node, position):
            return None
        self._compared[said.node] = node, position
        hashes = {part: hash(_canonical(value)) for part, value in self.state(node).items()}
        log = frozenset((node.name, *node.peers)), self.log_of(node)
        other, expected = self._first.setdefault(log, (said.node, hashes))
        parts = " and ".join(part for part in hashes if hashes[part] != expected[part])
        who = "it had itself" if other == said.node else f"{other} had"
        return parts and f"After {position:,} commands it has other {parts} than {who} there."

    def is_kept(self, claim: str, disk: Any) -> bool:
        """Return whether nothing differs."""
        del disk
        return not claim

    def explain(self, claim: str, disk: Any) -> str:
        """Return what differs."""
        del disk
        return claim
