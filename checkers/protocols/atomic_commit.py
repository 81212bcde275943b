"""Checks atomic commitment: all members commit a transaction, or none does.

The rules (Bernstein, Hadzilacos & Goodman 1987, section 7.2):

    AC1  all processes that reach a decision reach the same one
    AC2  a process can't reverse its decision
    AC3  commit is decided only if all voted yes
    AC4  if all voted yes and nothing failed, the decision is commit
    AC5  if failures end and stay away long enough, all reach a decision

Nodes note `voted {txn, yes}` and `decided {txn, outcome}`. The coordinator adds `yes`, the members whose yes
votes it had, and `of`, the members that it asked. AC4 is checked from that note alone: it is violated by an
abort although all yes votes had arrived. AC5 is a liveness property and is left to each protocol, since they
differ in when they block.

A node may vote no, forget that in a crash, and vote yes when asked again. So a no contradicts a commit only
if that node never voted yes. Decisions repeated on restart count for AC1 and AC2, because a node acts on the
state that it recovers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.properties import Broken, Property, all_of_kind

from .subjects import Statements

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from splitbrain.systems.properties import NodeNote, Reads, Run

KIND = "ATOM"


class AtomicCommitment(Property):
    """The safety rules of atomic commitment, over the notes of all nodes."""

    name: ClassVar[str] = "atomic-commitment"
    summary: ClassVar[str] = "all members commit a transaction, or none does"
    reads: ClassVar[Reads] = {
        "decided": {"txn": str, "outcome": ("commit", "abort")},
        "voted": {"txn": str, "yes": bool},
    }

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield contradictions, transaction by transaction in the order of their first decisions."""
        return _contradictions(run, "voted")

    def check_so_far(self, run: Run) -> Iterator[Broken]:
        """Yield the violations that are already certain while the run is still going on.

        A commit after a vote of no is not reported yet, since the note of a later yes may not have arrived.
        """
        return _contradictions(run)


def _contradictions(run: Run, *kinds_of_votes: str) -> Iterator[Broken]:
    suspects = Statements(_outcomes(all_of_kind(run.notes, "decided", *kinds_of_votes))).disputed()
    decisions: dict[str, list[NodeNote]] = {}
    for note in suspects.select(run.known("decided"), _transaction):
        decisions.setdefault(note.fields["txn"], []).append(note)
    votes: dict[tuple[str, str], list[NodeNote]] = {}
    for note in suspects.select(all_of_kind(run.notes, *kinds_of_votes), _transaction):
        votes.setdefault((note.fields["txn"], note.node), []).append(note)
    refused: dict[str, NodeNote] = {
        txn: notes[0] for (txn, _), notes in votes.items() if not any(note.fields["yes"] for note in notes)
    }
    for txn, notes in decisions.items():
        broken = _disagreement(txn, notes) or _against(txn, notes, refused) or _needless(txn, notes)
        if broken is not None:
            yield broken


def _outcomes(notes: Iterable[NodeNote]) -> Iterator[tuple[str, str]]:
    """Yield pairs of a transaction and an outcome, "commit" or "abort", that one of the notes implies.

    A decision implies its own outcome, a full set of yes votes implies commit, and a no vote implies abort.
    """
    for note in notes:
        txn = _transaction(note)
        if note.kind == "decided":
            yield txn, note.fields["outcome"]
            if _had_all_votes(note):
                yield txn, "commit"
        elif not note.fields["yes"]:
            yield txn, "abort"


def _transaction(note: NodeNote) -> str:
    return str(note.fields["txn"])


def _had_all_votes(decision: NodeNote) -> bool:
    asked = decision.fields.get("of")
    return bool(asked) and decision.fields.get("yes") == asked


def _disagreement(txn: str, notes: list[NodeNote]) -> Broken | None:
    """Return a violation if the decisions on transaction `txn` differ, or else None (rules AC1 and AC2)."""
    first = notes[0]
    other = next((note for note in notes if note.fields["outcome"] != first.fields["outcome"]), None)
    if other is None:
        return None
    one = first.fields["outcome"]
    two = other.fields["outcome"]
    who = "later" if first.node == other.node else f"{other.node} decided"
    sentence = f"{first.node} decided to {one} transaction {txn}, and {who} to {two} it."
    return Broken(KIND, sentence, ((first, f"it decides to {one}"), (other, f"it decides to {two}")))


def _against(txn: str, notes: list[NodeNote], refused: dict[str, NodeNote]) -> Broken | None:
    """Return a violation if transaction `txn` was committed although a node voted no, or else None (AC3)."""
    no = refused.get(txn)
    commit = next((note for note in notes if note.fields["outcome"] == "commit"), None)
    if no is None or commit is None:
        return None
    sentence = f"{commit.node} decided to commit transaction {txn}, though {no.node} had voted no."
    return Broken(KIND, sentence, ((no, "it votes no"), (commit, "it decides to commit")))


def _needless(txn: str, notes: list[NodeNote]) -> Broken | None:
    """Return a violation if transaction `txn` was aborted although all had voted yes, or else None (AC4)."""
    for note in notes:
        if note.fields["outcome"] == "abort" and _had_all_votes(note):
            sentence = (
                f"{note.node} decided to abort transaction {txn}, though all participants had voted yes."
            )
            return Broken(KIND, sentence, ((note, "all votes are yes, but it decides to abort"),))
    return None
