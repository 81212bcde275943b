"""Verifier rule for atomic commitment (Bernstein, Hadzilacos & Goodman 1987, section 7.2).

For each transaction, regardless of the order and origin of the notes:

    AC1, AC2   there is one outcome
    AC3        if it is commit, no node voted no without ever voting yes
    AC4        if it is abort, no node that decided it had received all yes votes
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .rule import Rule, RunEvidence, field

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.properties import NodeNote

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    """Yield each transaction that breaks a rule, and how."""
    every = [note for note in evidence.every_note(budget) if isinstance(note.fields.get("txn"), str)]
    yes = {_vote(note) for note in every if note.kind == "voted" and note.fields.get("yes") is True}
    refused = {
        txn: node
        for txn, node in sorted(_vote(note) for note in every if note.kind == "voted")
        if (txn, node) not in yes
    }
    outcomes: dict[str, dict[str, str]] = {}
    needless: dict[str, str] = {}
    for note in every:
        txn = note.fields["txn"]
        outcome = note.fields.get("outcome")
        asked = note.fields.get("of")
        if note.kind == "decided" and isinstance(outcome, str):
            outcomes.setdefault(txn, {}).setdefault(outcome, note.node)
            if outcome == "abort" and asked and asked == note.fields.get("yes"):
                needless[txn] = note.node
    for txn, reached in outcomes.items():
        if len(reached) > 1:
            described = " and ".join(f"{outcome} on {node}" for outcome, node in sorted(reached.items()))
            yield txn, f"the outcome of transaction {txn} was {described}"
        elif "commit" in reached and txn in refused:
            yield txn, f"transaction {txn} was committed though {refused[txn]} voted no"
        elif txn in needless:
            yield txn, f"{needless[txn]} aborted transaction {txn} although all votes were yes"


def _vote(note: NodeNote) -> tuple[str, str]:
    return note.fields["txn"], note.node


RULE = Rule(
    "atomic-commitment",
    broken,
    field("txn"),
    "transaction that was committed by only some members",
    notes={"decided": {"txn": str, "outcome": ("commit", "abort")}, "voted": {"txn": str, "yes": bool}},
)
