"""Verifier rule for shard ownership: each turn of a shard, and each operation, belongs to one group."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..answer import RejectedError
from .rule import Rule, RunEvidence, place_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.properties import NodeNote

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[Any, str]]:
    """Yield the notes in which a group claims a shard or operation that another group claims too."""
    owners: dict[str, set[str]] = {}
    claims = [(note, turn) for note in evidence.every_note(budget) for turn in _claims(note)]
    budget.charge(len(claims))
    for note, turn in claims:
        owners.setdefault(turn, set()).add(str(note.fields.get("group")))
    for note, turn in claims:
        if len(owners[turn]) > 1:
            yield place_of(note), f"{turn} belonged to {' and '.join(sorted(owners[turn]))}"


def _claims(note: NodeNote) -> list[str]:
    """Return the shards or the operation that a note claims for its group."""
    shards = note.fields.get("shards")
    if note.kind == "owns" and isinstance(shards, (list, tuple)):
        if not all(isinstance(each, (list, tuple)) and len(each) == 2 for each in shards):
            raise RejectedError(
                f"The note {note.line} of {note.node} must list each shard with its turn, which counts its "
                "changes of owner."
            )
        return [f"shard and turn {list(each)}" for each in shards]
    if note.kind == "took-effect":
        return [f"operation {note.fields.get('msg_id')!r} of {note.fields.get('client')!r}"]
    return []


RULE = Rule(
    "shard-ownership",
    broken,
    place_of,
    "shard or operation claimed by two groups",
    notes={
        "owns": {"group": str, "shards": list},
        "took-effect": {"group": str, "client": object, "msg_id": object},
    },
)
