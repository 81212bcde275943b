"""Copies of a simulated cluster's state, taken when a test's own steps are over.

The test's assertions look at these copies, so that splitbrain's final operations don't change what they see.
"""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.external import External

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.properties import NodeNote


class NodeView(NamedTuple):
    """The state of one node: its object (None while it is down), notes, timers and synced records."""

    node: Any
    notes: Sequence[NodeNote]
    timers: Mapping[str, int]
    records: Sequence[Any]

    def copied(self) -> NodeView:
        """Return a copy of this view, which stays as it is when the simulation goes on."""
        return NodeView(_copy_of(self.node), list(self.notes), dict(self.timers), list(self.records))


class Snapshot(NamedTuple):
    """The state of a whole cluster. `entries` and `sent` are the numbers of trace entries and messages."""

    now: int
    up: tuple[str, ...]
    leading: Mapping[str, tuple[str, ...]]
    nodes: Mapping[str, NodeView]
    entries: int
    sent: int


def _copy_of(node: Any) -> Any:
    """Return a copy of a node, or the node itself if it is a program or holds what can't be copied."""
    if isinstance(node, External):
        return node
    try:
        return deepcopy(node)
    except Exception:  # noqa: BLE001  a user's node may hold a lock, a generator or a database
        return node
