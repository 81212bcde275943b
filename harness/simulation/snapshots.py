"""Copies of a simulated cluster's state, so that a test sees it as its own steps left it."""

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
        """Return a view that the run no longer changes."""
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
