"""Transition table of a key-value key with string appends.

All strings that are not a prefix of a string that is read or compared form one *hidden* state (`PrefixLens`
proves that no call distinguishes them). Nearly every append leads there from nearly every state. So instead
of querying the model for each pair, the few other transitions are derived from the observed strings.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from typing import TYPE_CHECKING, Any

from splitbrain.histories.columns import column, filled

from ....values import freeze
from ..transitions import IMPOSSIBLE

if TYPE_CHECKING:
    from array import array
    from collections.abc import Collection, Hashable, Iterable

    from ....budget import Budget

HIDDEN = 0
"""The number of the hidden state."""


class Strings:
    """Numbers the values of one key. `named` are those that its calls read, compare with or exclude."""

    def __init__(self, named: Iterable[Any], pieces: Collection[str]) -> None:
        self._named = sorted({value for value in named if isinstance(value, str)})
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
        return self._visible(value)

    def _visible(self, value: Any) -> int:
        number = self._numbers.setdefault(freeze(value), len(self.states))
        if number == len(self.states):
            self.states.append(value)
        return number

    def rows(self, most: int, budget: Budget) -> dict[str, array[int]] | None:
        """Number all states that appends reach; return the next states by piece, or None beyond `most`."""
        lengths = sorted(set(map(len, self._pieces)))
        visible: list[tuple[str, int, int]] = []
        others: list[int] = []
        for state, value in enumerate(self.states):  # which grow meanwhile
            budget.check()
            if len(self.states) > most:
                return None
            if value is None or isinstance(value, str):
                text = value or ""
                pieces = self._continuing(text, lengths)
                visible += [(piece, state, self._visible(text + piece)) for piece in pieces]
            else:
                others.append(state)
        usual = filled(len(self.states), HIDDEN)
        for state in others:
            usual[state] = IMPOSSIBLE
        rows = {piece: column(usual) for piece in self._pieces}
        for piece, state, reached in visible:
            rows[piece][state] = reached
        return rows

    def _continuing(self, text: str, lengths: Iterable[int]) -> Iterable[str]:
        """Return the pieces that extend `text` to a prefix of some named string."""
        size = len(text)
        first = bisect_left(self._named, text)
        names = self._named[first : bisect_right(self._named, text, first, key=lambda name: name[:size])]
        following = dict.fromkeys([name[size : size + length] for length in lengths for name in names])
        return filter(self._pieces.__contains__, following)
