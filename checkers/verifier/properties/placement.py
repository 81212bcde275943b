"""Verifier rule for shard placement: as even as possible, with as few moves as possible.

With n shards and g groups, an even placement gives n mod g groups one shard more than the others. The
fewest shards move if the groups that had most get the larger sizes, and each keeps all it can.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from ..answer import RejectedError
from .rule import Rule, RunEvidence, place_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.properties import NodeNote

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[Any, str]]:
    """Yield the note of each placement that is uneven or moved too many shards."""
    for note in evidence.every_note(budget):
        groups, owners, before = (_names(note, name) for name in ("groups", "owners", "before"))
        if note.kind != "placed" or note.fields.keys().isdisjoint(("groups", "owners", "before")):
            continue
        if not groups or len(owners) != len(before):
            raise RejectedError(
                f"The note {note.line} of {note.node} does not describe a complete placement."
            )
        budget.charge(len(owners) + len(groups))
        sizes = [len(owners) // len(groups) + (at < len(owners) % len(groups)) for at in range(len(groups))]
        now = Counter(owners)
        then = Counter(before)
        if sorted((now[group] for group in groups), reverse=True) != sizes:
            yield place_of(note), f"{note.node} distributed the shards unevenly"
            continue
        had = sorted((then[group] for group in groups), reverse=True)
        stayed = sum(old == new for old, new in zip(before, owners, strict=True))
        if stayed < sum(map(min, had, sizes)):
            yield place_of(note), f"{note.node} moved more shards than an even placement needed"


def _names(note: NodeNote, field: str) -> list[str]:
    value = note.fields.get(field)
    return [str(each) for each in value] if isinstance(value, (list, tuple)) else []


RULE = Rule(
    "placement",
    broken,
    place_of,
    "placement that is uneven or moved too many shards",
    notes={"placed": {"groups": list, "owners": list, "before": list}},
)
