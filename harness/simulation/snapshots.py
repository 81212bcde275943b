"""What a test can see of a simulated scenario, kept from before the closing adds operations of its own."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.external import External

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.properties import NodeNote


class NodeView(NamedTuple):
    """One node: its own object or None while it is down, its notes, its timers and its synced records."""

    node: Any
    notes: Sequence[NodeNote]
    timers: Mapping[str, int]
    records: Sequence[Any]

    def copied(self) -> NodeView:
        """Return a view that the run no longer changes."""
        return NodeView(_copy_of(self.node), list(self.notes), dict(self.timers), list(self.records))


class Snapshot(NamedTuple):
    """The whole cluster. `entries` and `sent` count the entries of the trace, and the messages in it."""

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
