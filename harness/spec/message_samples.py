"""Sample messages of each type, from which hostile clients derive malformed requests."""

from __future__ import annotations

import ast
from random import Random
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND, BaseNode, Invoke, Member, Send
from splitbrain.systems.fields import handlers_of

from ..faults.targets import MessageSamples
from ..generators import Invocation
from ..generators.dry_run import crashing, simulate

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.system import System

    from ..workloads.base import Workload

SAMPLED_OPERATIONS = 50
"""The number of operations sampled, enough to see each kind."""

VALUES: Mapping[str, Sequence[Any]] = {
    "bool": (True, False),
    "int": (0, 1, 2, 3, 5, 1_000),
    "float": (0.5, 1e9),
    "str": ("x", "commit", "abort"),
    "None": (None,),
}


def sample_messages(
    system: type[System],
    classes: Mapping[str, type[BaseNode]],
    workload: type[Workload],
    members: Sequence[Member],
) -> MessageSamples:
    """Return a request for each kind of operation, and some messages for each peer message handler."""
    made = workload()
    random = Random("speech")
    operations = {
        event.f: event
        for event in simulate(made.generator(made.settle({}), random), crashing, limit=SAMPLED_OPERATIONS)
        if isinstance(event, Invocation)
    }
    served = system.served_by(members)
    requests = []
    for operation in operations.values():
        client = system.client("hostile", served, served[0], dict(members[0].settings))
        effects = client.step(Invoke(operation.f, operation.key, operation.value, SECOND), 0)
        requests += [dict(effect.body) for effect in effects if isinstance(effect, Send)]
    names = [member.name for member in members]
    messages = [
        {"type": kind, **{name: _value(text, names, random) for name, text in handler.fields.types.items()}}
        for node in dict.fromkeys(classes.values())
        for kind, handler in sorted(handlers_of(node)["on_"].items())
        for _ in range(3)
    ]
    return MessageSamples(tuple(requests), tuple(messages), tuple(_administration(classes, members, random)))


def _administration(
    classes: Mapping[str, type[BaseNode]], members: Sequence[Member], random: Random
) -> Iterator[dict[str, Any]]:
    """Yield sample administrative requests, such as for a change of members.

    If no handler declares a request's fields, it gets only the field `group`, with a member's group.
    """
    names = [member.name for member in members]
    for node in dict.fromkeys(classes.values()):
        served = handlers_of(node)["serve_"]
        for kind in getattr(node, "administration", ()):
            for member in members:
                fields = served[kind].fields.types if kind in served else {}
                about = {name: _value(text, names, random) for name, text in fields.items()}
                yield {"type": kind, **(about or {"group": member.group})}


def _value(text: str, names: Sequence[str], random: Random) -> Any:
    return _of(ast.parse(text, mode="eval").body, names, random)


def _of(annotation: ast.expr, names: Sequence[str], random: Random) -> Any:
    if isinstance(annotation, ast.BinOp):
        return _of(random.choice([annotation.left, annotation.right]), names, random)
    if isinstance(annotation, ast.Subscript):
        inner = annotation.slice
        parts = inner.elts if isinstance(inner, ast.Tuple) else [inner]
        kind = ast.unparse(annotation.value)
        if kind in ("dict", "Mapping"):
            return {random.choice(names): _of(parts[-1], names, random)}
        if kind == "tuple" and ast.unparse(parts[-1]) != "...":
            return [_of(part, names, random) for part in parts]
        return [_of(parts[0], names, random) for _ in range(random.randint(0, 2))]
    values = VALUES.get(ast.unparse(annotation), ("x", 1, None, [], {}))
    return random.choice([*values, *names] if values is VALUES["str"] else values)
