"""Verifier rule for exactly-once requests, which counts the executions of each key.

An answered request needs one execution, and no request may have two. A note that a node repeats after a
restart is not a new execution, unless the node had not noted one before.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from splitbrain.systems.properties import NodeNote

from .rule import Rule, RunEvidence

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.histories.history import Operation

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    """Yield each request that was executed too often, or not at all, or routed to an ejected server."""
    times: Counter[str] = Counter()
    seen: set[tuple[str, str]] = set()
    for note in evidence.every_note(budget):
        if note.kind == "executed":
            # A node that replays its log after a restart notes old executions again.
            times[_key(note)] += not note.again or (_key(note), note.node) not in seen
            seen.add((_key(note), note.node))
    misrouted = {_key(note) for own in evidence.notes.values() for note in _routed_to_ejected(own)}
    for operation in evidence.operations:
        key = _key(operation)
        if operation.f != "request":
            continue
        if times[key] > 1:
            yield key, f"the request {key} was executed {times[key]} times"
        elif operation.status == "ok" and times[key] == 0:
            yield key, f"the request {key} was answered without being executed"
        elif operation.status == "info" and key in misrouted:
            yield key, f"the request {key} went to a server that had been ejected, and was never answered"


def _routed_to_ejected(notes: Sequence[NodeNote]) -> Iterator[NodeNote]:
    """Yield the notes in which a node routes a request to a server that is currently ejected."""
    out: frozenset[str] = frozenset()
    for note in notes:
        server = {str(note.fields.get("server"))}
        match note.kind:
            case "started":
                out = frozenset()
            case "ejected":
                out |= server
            case "readmitted":
                out -= server
            case "routed" if str(note.fields.get("to")) in out:
                yield note


def _key(about: NodeNote | Operation) -> str:
    return str(about.fields.get("key") if isinstance(about, NodeNote) else about.key)


RULE = Rule(
    "exactly-once",
    broken,
    _key,
    "request that was lost or executed twice",
    notes={
        "executed": {"key": object},
        "routed": {"key": object, "to": str},
        "ejected": {"server": str},
        "readmitted": {"server": str},
    },
)
