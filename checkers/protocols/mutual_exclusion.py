"""Checks mutual exclusion for leased locks with fencing tokens.

A leased lock can be lost without its holder noticing, so each acquisition has a fencing token that is greater
than all earlier ones: the sequencer of Chubby (Burrows 2006, section 2.4). Nodes note

    holds      {lock, token}   each time that they act as the holder
    guarded    {lock, token}   each time that they change the guarded resource for the holder

The rules:

    M1  a token belongs to one node
    M2  once a node has acted with a token, no node acts with a lower one
    M3  the guarded resource is never changed with a lower token than before

M3 is the purpose of fencing: it must hold even where M2 doesn't, since a message may be late. M2 compares the
clocks of different nodes, so only orders that are certain count.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.properties import Broken, Property

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.properties import NodeNote, Reads, Run

KIND = "MUTEX"


class MutualExclusion(Property):
    """A lock has one holder at a time, and only that one changes what it guards."""

    name: ClassVar[str] = "mutual-exclusion"
    summary: ClassVar[str] = "a lock has one holder at a time, and former holders can't write"
    reads: ClassVar[Reads] = {"holds": {"lock": str, "token": int}, "guarded": {"lock": str, "token": int}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the first breach of each rule, lock by lock."""
        for lock, notes in _by_lock(run, "holds").items():
            yield from _shared(lock, notes)
            yield from _outlived(lock, notes, run)
        for lock, notes in _by_lock(run, "guarded").items():
            yield from _unfenced(lock, notes)

    check_so_far = check


def _by_lock(run: Run, kind: str) -> dict[str, list[NodeNote]]:
    """Return the notes of this `kind`, grouped by their lock and sorted by time."""
    found: dict[str, list[NodeNote]] = {}
    for note in run.noted(kind):
        found.setdefault(note.fields["lock"], []).append(note)
    return {lock: sorted(notes, key=lambda note: note.time) for lock, notes in found.items()}


def _shared(lock: str, notes: list[NodeNote]) -> Iterator[Broken]:
    """Yield a violation if two nodes held `lock` with the same fencing token (rule M1)."""
    owners: dict[int, NodeNote] = {}
    for note in notes:
        token = note.fields["token"]
        owner = owners.setdefault(token, note)
        if owner.node != note.node:
            sentence = f"{owner.node} and {note.node} both held the lock {lock} with token {token}."
            cited = ((owner, "it holds the lock"), (note, "it holds the lock with the same token"))
            yield Broken(KIND, sentence, cited)
            return


def _outlived(lock: str, notes: list[NodeNote], run: Run) -> Iterator[Broken]:
    """Yield a violation if a node acted as the holder of `lock` after one with a higher token had (M2)."""
    found: list[tuple[NodeNote, NodeNote]] = []
    newer: dict[str, NodeNote] = {}  # of each node the first note with a greater token
    for token in sorted({note.fields["token"] for note in notes}, reverse=True):
        own = [note for note in notes if note.fields["token"] == token]
        found += [(each, note) for note in own for each in newer.values() if run.before(each, note)]
        for note in own:
            if note.node not in newer or note.line < newer[note.node].line:
                newer[note.node] = note
    if found:
        successor, late = min(found, key=lambda pair: pair[1].time)
        sentence = (
            f"{late.node} acted as the holder of the lock {lock} (token {late.fields['token']}) after "
            f"{successor.node} had acquired it (token {successor.fields['token']})."
        )
        yield Broken(
            KIND, sentence, ((successor, "it has acquired the lock"), (late, "it still acts as the holder"))
        )


def _unfenced(lock: str, notes: list[NodeNote]) -> Iterator[Broken]:
    """Yield a violation if the resource behind `lock` was changed with a lower token than before (M3)."""
    newest: dict[str, NodeNote] = {}
    for note in notes:
        former = newest.setdefault(note.node, note)
        if note.fields["token"] < former.fields["token"]:
            sentence = (
                f"{note.node} let a former holder of the lock {lock} (token {note.fields['token']}) change "
                f"the guarded resource, after the holder of token {former.fields['token']} had done so."
            )
            yield Broken(
                KIND, sentence, ((former, "the newer holder's change"), (note, "the former holder's change"))
            )
            return
        newest[note.node] = note
