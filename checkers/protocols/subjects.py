"""Finds the few notes that a property must look at closely, without keeping the others in memory.

Many rules say that all notes about one subject, such as a slot or a transaction, agree. A first pass keeps
two hashes of each note, of its subject and of its statement. A second pass returns only the notes about
subjects whose statements differ, and the property applies its rule to those. A correct run has none.

Subjects that share a hash are looked at together. Two statements with one hash could hide a violation, with a
chance of 1 in 2^64, but can't invent one.

A note is an event that a node reports about itself. For the rule "one value is chosen in each slot", a
property would write:

    disputed = Statements((note.fields["slot"], note.fields["value"]) for note in chosen).disputed()
    suspects = disputed.select(chosen, lambda note: note.fields["slot"])
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Iterator

    from splitbrain.systems.properties import NodeNote

BUCKETS = 61
"""The hashes are compared a bucket at a time, since a set takes ten times the memory of an array."""


class Statements:
    """Pairs of a subject and a statement about it, in 16 bytes each. They are compared by their `repr`."""

    def __init__(self, pairs: Iterable[tuple[Hashable, object]]) -> None:
        self._buckets: dict[int, array[int]] = defaultdict(lambda: array("q"))
        for subject, statement in pairs:
            subject_hash = hash(subject)
            # Python's own hashes collide for such plain values as -1 and -2, or 1 and True.
            self._buckets[subject_hash % BUCKETS].extend((subject_hash, hash(repr(statement))))

    def __bool__(self) -> bool:
        return bool(self._buckets)

    def disputed(self) -> Subjects:
        """Return the subjects about which there are different statements."""
        found = Subjects()
        for number in self._buckets:
            first: dict[int, int] = {}
            for subject, statement in self._pairs(number):
                if first.setdefault(subject, statement) != statement:
                    found.add(subject)
        return found

    def missing_from(self, others: Statements) -> Subjects:
        """Return the subjects about which there is a statement that `others` lack."""
        found = Subjects()
        for number in self._buckets:
            found.update(subject for subject, _ in set(self._pairs(number)).difference(others._pairs(number)))
        return found

    def _pairs(self, number: int) -> Iterator[tuple[int, int]]:
        """Yield the pairs of a bucket. Its array alternates the hashes of subjects and of statements."""
        hashes = iter(self._buckets.get(number, ()))
        return zip(hashes, hashes, strict=True)


class Subjects(set[int]):
    """The hashes of some subjects."""

    def select(self, notes: Iterable[NodeNote], subject_of: Callable[[NodeNote], Hashable]) -> list[NodeNote]:
        """Return the notes about these subjects, in the order of time."""
        if not self:
            return []
        selected = (note for note in notes if hash(subject_of(note)) in self)
        return sorted(selected, key=lambda note: note.time)
