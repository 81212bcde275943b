"""The types of a system's messages, by which a misspelt one is found before a test waits for it in vain."""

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
    """Return the types of messages that the nodes have handlers for, or None if handlers don't tell."""
    classes = node_classes(system, bugs).values()
    if not all(map(_has_only_handlers, classes)):
        return None
    return tuple(sorted({kind for node in classes for kind in handlers_of(node)["on_"]}))


def why_dropped(node: type, body: Mapping[str, Any]) -> str | None:
    """Say why a node would drop a message without calling a handler, if its handlers tell."""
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
