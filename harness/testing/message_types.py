"""Lists the types of a system's messages, so that a test that misspells one gets an error at once."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.systems.external import External
from splitbrain.systems.fields import handlers_of
from splitbrain.systems.node import Node
from splitbrain.systems.system import node_classes

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.systems.system import System


def handled_types(system: type[System], bugs: Sequence[str]) -> tuple[str, ...] | None:
    """Return the types of message that the nodes have `on_` handlers for.

    Returns None if some node can also handle messages in another way.
    """
    classes = node_classes(system, bugs).values()
    if not all(map(_has_only_handlers, classes)):
        return None
    return tuple(sorted({kind for node in classes for kind in handlers_of(node)["on_"]}))


def why_dropped(node: type, body: Mapping[str, Any]) -> str | None:
    """Return why a node would drop a message without calling a handler, or None if that is not known."""
    if not _has_only_handlers(node):
        return None
    handler = handlers_of(node)["on_"].get(body["type"])
    if handler is None:
        return f"it has no on_{body['type']}"
    if handler.fields.read(body) is None:
        return f"on_{body['type']} {handler.fields.explain(body)}"
    return None


def _has_only_handlers(node: type) -> bool:
    return issubclass(node, Node) and not issubclass(node, External) and node.step is Node.step
