"""The operations of a log while its fields are guessed, and the pairing of invocations with completions."""

from __future__ import annotations

from itertools import repeat
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.kernels.runtime import kernel

from ..coded import NOWHERE, Coded, places_from
from ..columns import Column, column, filled, joined, picked
from ..history import NO_TIME
from ..integers import places_below
from ..readers.times import comparable

if TYPE_CHECKING:
    from array import array
    from collections.abc import Callable, Iterator, Sequence

OTHER, BEGINS, ENDS, INTERRUPTS, STRAYS = range(5)
"""The kinds of events. An invocation interrupts its client's open one, and a completion of nothing strays."""


class Pairs(NamedTuple):
    """The kind of each event, and the other event of its operation, which is `NOWHERE` if it has none."""

    kinds: Coded[int]
    partners: array[int]

    @classmethod
    def of(cls, clients: Coded[Any], kinds: Coded[int]) -> Pairs:
        """Pair the events that are `BEGINS` and `ENDS`."""
        different = clients.unified()
        refined = kinds.integers()
        partners = filled(len(refined), NOWHERE)
        _pair(different.codes, filled(len(different.values), NOWHERE), refined, partners)
        return cls(Coded(refined, range(STRAYS + 1)), partners)

    def places_of(self, *kinds: int) -> array[int]:
        return places_from(picked(column(map(kinds.__contains__, self.kinds.values)), self.kinds.codes), 1)


@kernel
def _pair(clients: Column, running: Column, kinds: Column, partners: Column) -> None:
    for event in range(len(kinds)):
        earlier = running[clients[event]]
        if kinds[event] == BEGINS:
            running[clients[event]] = event
            if earlier != NOWHERE:
                kinds[event] = INTERRUPTS
        elif kinds[event] == ENDS and earlier == NOWHERE:
            kinds[event] = STRAYS
        elif kinds[event] == ENDS:
            running[clients[event]] = NOWHERE
            partners[event] = earlier
            partners[earlier] = event


class GuessedCall(NamedTuple):
    """One operation of a log, given by the numbers of the records with its request and its answer.

    If the log has a single record for each operation, both numbers are the same.
    """

    function: str
    request: int
    answer: int | None
    start: float
    end: float


class Frame(NamedTuple):
    """By record, its function, and when its call began or ended. The time of an event is its number."""

    functions: Coded[str]
    starts: Sequence[float]
    ends: Sequence[float]


class Calls:
    """Some operations, as the numbers of their records. An answer may be `NOWHERE`."""

    def __init__(self, frame: Frame, requests: array[int], answers: array[int]) -> None:
        self.frame = frame
        self.requests = requests
        self.answers = answers

    def __len__(self) -> int:
        return len(self.requests)

    def __iter__(self) -> Iterator[GuessedCall]:
        answers = (None if number == NOWHERE else number for number in self.answers)
        rows = zip(self.functions, self.requests, answers, self.starts(), self.ends(), strict=True)
        return map(tuple.__new__, repeat(GuessedCall), rows)

    @property
    def functions(self) -> Coded[str]:
        return self.frame.functions.at(self.requests)

    def starts(self) -> Iterator[float]:
        return map(self.frame.starts.__getitem__, self.requests)

    def ends(self) -> Iterator[float]:
        ends = self.frame.ends
        return (inf if number == NOWHERE else ends[number] for number in self.answers)

    def at(self, places: Column) -> Calls:
        return Calls(self.frame, picked(self.requests, places), picked(self.answers, places))

    def records(self) -> array[int]:
        """Return the numbers of all their records."""
        return joined([self.requests, self.with_answer().answers])

    def with_answer(self) -> Calls:
        return self.at(places_from(self.answers, 0)) if places_below(self.answers, 0) else self

    def ended(self) -> Calls:
        """Return those that have an answer and an end."""
        calls = self.with_answer()
        ends = self.frame.ends
        if not isinstance(ends, Coded) or float not in ends.kinds:
            return calls
        return calls.at(places_from(comparable(ends.at(calls.answers))[0], NO_TIME + 1))

    def answering(self, field: Coded[Any], test: Callable[[Any], object]) -> Calls:
        """Return those that have an answer, in which the cell of a field passes a test."""
        calls = self.with_answer()
        return calls.at(field.at(calls.answers).where(test))
