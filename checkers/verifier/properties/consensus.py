"""Verifier rule for consensus (Cachin, Guerraoui & Rodrigues 2011, section 5.1).

A decision is identified by its key and slot. For each decision, regardless of the order of the notes:

    agreement, integrity   all notes of it name one value
    validity               that value is in a `proposed` note, if the run has any such note
    ballot                 all `issued` notes of it with one ballot name one value
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..models.steps import identity, show
from .rule import Rule, RunEvidence

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from splitbrain.histories.history import Operation
    from splitbrain.systems.properties import NodeNote

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[Any, str]]:
    """Yield each decision that breaks a rule, and how."""
    every = evidence.every_note(budget)
    proposals: dict[Hashable, set[Hashable]] = {}
    decisions: dict[Hashable, dict[Hashable, NodeNote]] = {}
    issued: dict[tuple[Hashable, Hashable], dict[Hashable, NodeNote]] = {}
    for note in every:
        value = identity(note.fields.get("value"))
        if note.kind == "proposed":
            proposals.setdefault(_decision(note), set()).add(value)
        elif note.kind == "chosen":
            decisions.setdefault(_decision(note), {}).setdefault(value, note)
        elif note.kind == "issued":
            ballot = _decision(note), identity(note.fields.get("ballot"))
            issued.setdefault(ballot, {}).setdefault(value, note)
    for decision, values in decisions.items():
        described = [f"{show(note.fields.get('value'))} on {note.node}" for note in values.values()]
        if len(values) > 1:
            yield decision, f"{' and '.join(described)} were chosen for the same decision"
        elif proposals and not values.keys() <= proposals.get(decision, set()):
            yield decision, f"{described[0]} was chosen but never proposed"
    for (decision, _), values in issued.items():
        if len(values) > 1:
            described = [f"{show(note.fields.get('value'))} on {note.node}" for note in values.values()]
            yield decision, f"{' and '.join(described)} were proposed with the same ballot"


def _decision(about: NodeNote | Operation) -> Hashable:
    fields = getattr(about, "fields", {})
    return identity(fields.get("key")), identity(fields.get("slot"))


RULE = Rule(
    "consensus",
    broken,
    _decision,
    "conflicting decisions, decided value that was never proposed, or ballot used for two values",
    notes={
        "chosen": {"value": object},
        "proposed": {"value": object},
        "issued": {"ballot": object, "value": object},
    },
)
