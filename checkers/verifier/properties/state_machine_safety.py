"""Verifier rule for state-machine safety (Schneider 1990, section 2): all replicas apply one sequence.

Each slot has one command, and a node goes from a slot to the next one, or back to an earlier one in a crash.
A snapshot that it has installed takes it forward to the last slot of that snapshot.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..models.steps import identity, show
from .rule import Rule, RunEvidence, field

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from ...budget import Budget

_slot = field("slot")


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[Any, str]]:
    """Yield each slot that had two commands or was reached by skipping another, with a description."""
    every = [
        note for note in evidence.every_note(budget) if note.kind == "applied" and type(_slot(note)) is int
    ]
    commands: dict[Any, dict[Hashable, str]] = {}
    for note in every:
        value = note.fields.get("value")
        commands.setdefault(_slot(note), {}).setdefault(identity(value), f"{show(value)} on {note.node}")
    for slot, variants in commands.items():
        if len(variants) > 1:
            yield slot, f"the command of slot {slot} was {' and '.join(variants.values())}"
    reached: dict[str, int] = {}
    for note in evidence.every_note(budget):
        slot = note.fields.get("slot", note.fields.get("index"))
        if note.kind == "snapshot-installed" and type(slot) is int and note.node in reached:
            reached[note.node] = max(reached[note.node], slot)
        elif note.kind == "repeats-omitted":  # it stands for notes that an earlier restart has
            reached.pop(note.node, None)
        elif note.kind == "applied" and type(_slot(note)) is int:
            if slot > reached.get(note.node, slot) + 1:
                yield slot, f"{note.node} went from slot {reached[note.node]} to slot {slot}"
            reached[note.node] = slot


RULE = Rule(
    "state-machine-safety",
    broken,
    _slot,
    "replica that skipped a command or applied a different one",
    notes={"applied": {"slot": int, "value": object}},
)
