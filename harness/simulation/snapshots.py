"""Copies of a simulated cluster's state, taken when a test's own steps are over.

The test's assertions look at these copies, so that splitbrain's final operations don't change what they see.
"""

from __future__ import annotations

from collections import deque
from contextlib import contextmanager
from copy import deepcopy
from types import ModuleType
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.external import External

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote

CONTAINERS = (dict, list, set, deque, bytearray)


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


@contextmanager
def unchanged(nodes: Iterable[Any]) -> Iterator[None]:
    """Let a block change some nodes, and then put them and the containers in them back as they were.

    A test may hold a node or any part of it, so a copy doesn't help there.
    """
    contents: dict[int, tuple[Any, Any]] = {}
    waiting = [node for node in nodes if not isinstance(node, External)]
    while waiting:
        value = waiting.pop()
        if isinstance(value, tuple):
            waiting += value
        elif isinstance(value, CONTAINERS) and id(value) not in contents:
            items = dict(value) if isinstance(value, dict) else list(value)
            contents[id(value)] = value, items
            waiting += items.values() if isinstance(items, dict) else items
        elif hasattr(value, "__dict__") and not (callable(value) or isinstance(value, ModuleType)):
            waiting.append(vars(value))
    try:
        yield
    finally:
        for container, items in contents.values():
            container.clear()
            (container.update if isinstance(container, dict | set) else container.extend)(items)


def _copy_of(node: Any) -> Any:
    """Return a copy of a node, or the node itself if it is a program or holds what can't be copied."""
    if isinstance(node, External):
        return node
    try:
        return deepcopy(node)
    except Exception:  # noqa: BLE001  a user's node may hold a lock, a generator or a database
        return node
