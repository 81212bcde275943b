"""Transition table of a key-value key with string appends.

All strings that are not a prefix of a string that is read or compared form one hidden state (`PrefixLens`
proves that no call distinguishes them). Nearly every append leads there from nearly every state. So instead
of querying the model for each pair, the few other transitions, the edges, are derived from the observed
strings. So the table grows with the key, and not with its square.

The table is one array of integers, which `along_edge` in the compiled search reads. `memory.py` names its
fields, and all places in it count from its start:

    for each state    FIRST_EDGE, END_EDGE  where its pieces begin and end
                      FIRST_TARGET          where the states begin to which those pieces lead
                      NO_EDGE               where any other piece leads: `HIDDEN`, or `IMPOSSIBLE`
    the pieces        of all states. Those of one state are sorted, since they are found by bisection
    the targets       one for each piece, in the same order

Say that null is state 1, and that a call reads "ab", which is made of the pieces "a" and "b". Then state 1
has one edge, by "a" to state 2, which has one by "b" to state 3. All other appends lead to the hidden state.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import column, filled

from ....values import freeze
from ..transitions import IMPOSSIBLE
from .memory import EDGES, END_EDGE, FIRST_EDGE, FIRST_TARGET, NO_EDGE

if TYPE_CHECKING:
    from array import array
    from collections.abc import Collection, Hashable, Iterable, Mapping

    from ....budget import Budget

HIDDEN = 0
"""The number of the one state that stands for all strings which no call can observe."""
STATES_PER_CHECK = 64
"""The budget is checked each time that this many states have been processed."""


class Edges(NamedTuple):
    """The transitions that string appends cause, for the compiled search.

    `table` has only those that lead to a prefix of a string that some call looks for (see `memory.BY_EDGES`).
    `pieces` numbers the appended strings.
    """

    table: array[int]
    pieces: Mapping[str, int]
    are_all_text: bool
    """Whether every state is a string or null, so that every append is legal."""


class Strings:
    """Numbers the values of one key. `named` are those that its calls read, compare with or exclude."""

    def __init__(self, named: Iterable[Any], pieces: Collection[str]) -> None:
        texts = sorted({value for value in named if isinstance(value, str)})
        longest = [text for text, following in pairwise(texts) if not following.startswith(text)]
        self._named = longest + texts[-1:]
        """The strings that calls look for, except those that begin another: only prefixes matter."""
        self._pieces = pieces
        self._numbers: dict[Hashable, int] = {}
        self.states: list[Any] = [max(self._named, key=len, default="") + (max(pieces) or " ")]
        """The states by number. The hidden one is longer than any string that is named."""

    def number(self, value: Any) -> int:
        """Intern a state and return its number."""
        if isinstance(value, str) and value not in self._numbers:
            place = bisect_left(self._named, value)
            if place == len(self._named) or not self._named[place].startswith(value):
                return HIDDEN
        return self.visible(value)

    def visible(self, value: Any) -> int:
        """Return the number of a state, without checking whether it is one that no call observes."""
        number = self._numbers.setdefault(freeze(value), len(self.states))
        if number == len(self.states):
            self.states.append(value)
        return number

    def edges(self, most: int, budget: Budget) -> Edges | None:
        """Number all states that appends reach, and return their edges; None beyond `most` states."""
        lengths = sorted(set(map(len, self._pieces)))
        numbers: dict[str, int] = {}
        firsts = [0]
        others = []
        edges: list[tuple[int, int]] = []
        for state, value in enumerate(self.states):  # which grow meanwhile
            if state % STATES_PER_CHECK == 0:
                budget.check()
            if len(self.states) > most:
                return None
            if value is None or isinstance(value, str):
                text = value or ""
                for piece in self._continuing(text, lengths):
                    edge = numbers.setdefault(piece, len(numbers)), self.visible(text + piece)
                    insort(edges, edge, firsts[-1])
            else:
                others.append(state)
            firsts.append(len(edges))
        start = len(self.states) * EDGES
        table = filled(start, HIDDEN)
        table[FIRST_EDGE::EDGES] = column(start + first for first in firsts[:-1])
        table[END_EDGE::EDGES] = column(start + first for first in firsts[1:])
        table[FIRST_TARGET::EDGES] = column(start + len(edges) + first for first in firsts[:-1])
        for state in others:
            table[state * EDGES + NO_EDGE] = IMPOSSIBLE
        table += column(piece for piece, _ in edges) + column(target for _, target in edges)
        return Edges(table, numbers, are_all_text=not others)

    def _continuing(self, text: str, lengths: Iterable[int]) -> Iterable[str]:
        """Return the pieces that extend `text` to a prefix of some named string."""
        size = len(text)
        named = self._named
        place = bisect_left(named, text)
        found: dict[str, None] = {}
        while place < len(named) and (name := named[place]).startswith(text):
            for length in lengths:
                if (piece := name[size : size + length]) in self._pieces:
                    found[piece] = None
                if size + length >= len(name):
                    break
            place += 1
        return found
