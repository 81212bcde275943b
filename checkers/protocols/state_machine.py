"""Checks state-machine safety: all replicas apply the same commands in the same order.

Replicas note `applied {slot, value}` for each command, with its slot in their common log. There are two kinds
of violation (Schneider 1990, section 2; Ongaro & Ousterhout 2014, figure 3):

    agreement   two replicas applied different commands in one slot
    order       a replica skipped a slot

A replica that takes over another's state notes `snapshot-installed {slot}`, with the last slot that the state
includes. It may then go on with the next one. The field may also be called `index`, as in the notes of Raft.

After a crash a replica resumes from its disk, which may be at any slot that it had reached. So going back
is always allowed, and a slot that is applied twice shows only in the clients' history.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.properties import Broken, Property, of_kind
from splitbrain.systems.repeated_notes import OMITTED

from ..values import freeze, show
from .subjects import Statements

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.systems.properties import NodeNote, Reads, Run

KIND = "SMS"
INSTALLED = "snapshot-installed"


class StateMachineSafety(Property):
    """No replica carries out another sequence of commands than the others.

    A replica that catches up from a snapshot notes `snapshot-installed`, with the snapshot's last `slot`.
    """

    name: ClassVar[str] = "state-machine-safety"
    summary: ClassVar[str] = "all replicas apply the same commands in the same order"
    reads: ClassVar[Reads] = {"applied": {"slot": int, "value": object}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the first slot that each replica left out, then each slot with two commands."""
        for notes in run.notes.values():
            yield from islice(_gaps(notes), 1)
        applied = Statements((_slot(note), note.fields["value"]) for note in run.known("applied"))
        first: dict[int, NodeNote] = {}
        for note in applied.disputed().select(run.known("applied"), _slot):
            earlier = first.setdefault(note.fields["slot"], note)
            if freeze(earlier.fields["value"]) != freeze(note.fields["value"]):
                yield _difference(earlier, note)

    check_so_far = check


def _gaps(notes: Sequence[NodeNote]) -> Iterator[Broken]:
    """Yield each place at which one replica went on with a later slot than the next."""
    before: NodeNote | None = None
    for note in of_kind(notes, "applied", INSTALLED, OMITTED):
        if note.kind == "applied":
            if before is not None and _slot(note) > _slot(before) + 1:
                yield _skipped(before, note)
            before = note
        elif note.kind == INSTALLED and before is not None:
            before = max(before, note, key=_slot)
        elif note.kind == OMITTED:
            before = None  # the slots in between were checked at an earlier restart


def _slot(note: NodeNote) -> int:
    """Return the slot of an applied command or the last slot of a snapshot, from its note.

    Returns -1 if the note has none, as the snapshot of another protocol may not.
    """
    slot = note.fields.get("slot", note.fields.get("index"))
    return slot if type(slot) is int else -1


def _skipped(before: NodeNote, note: NodeNote) -> Broken:
    previous_slot = _slot(before)
    next_slot = _slot(note)
    missing = (
        f"slot {previous_slot + 1}"
        if next_slot == previous_slot + 2
        else f"slots {previous_slot + 1} to {next_slot - 1}"
    )
    sentence = f"{note.node} applied slot {next_slot} but skipped {missing}."
    return Broken(
        KIND,
        sentence,
        ((before, f"it has reached slot {previous_slot}"), (note, f"it continues with slot {next_slot}")),
    )


def _difference(earlier: NodeNote, later: NodeNote) -> Broken:
    first = show(earlier.fields["value"])
    second = show(later.fields["value"])
    sentence = (
        f"{earlier.node} applied {first} in slot {earlier.fields['slot']}, but {later.node} applied {second}."
    )
    return Broken(KIND, sentence, ((earlier, f"it applies {first}"), (later, f"it applies {second}")))
