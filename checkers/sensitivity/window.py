"""Checks only the neighbourhood of a change in a long key, so that deciding it stays cheap.

The window begins some calls before the changes, after a completed call that fixes the state, and ends some
calls after them. `linearizability/explain/window.py` forgets the past and the future in the same way. If the
window has no linearization, neither has the whole key.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from itertools import accumulate, chain
from typing import TYPE_CHECKING

from ..linearizability.calls import FOREVER, NONE, Calls, Kinds
from ..linearizability.explain.window import Window, left_behind

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .mutations import Replay

MAX_WHOLE_KEY_CALLS = 600
"""A key with at most this many calls is checked whole."""
MARGIN_CALLS = 100
"""The number of calls that a window includes before and after a change."""


class View:
    """Finds a window on one key, and extracts its calls."""

    def __init__(self, replay: Replay) -> None:
        self._calls = replay.calls
        returns = replay.calls.returns
        completed = (-1 if returned == FOREVER else returned for returned in returns)
        self._reach = list(accumulate(completed, max))
        """For each call, the latest return among it and those invoked before."""
        self._crashed = [number for number, returned in enumerate(returns) if returned == FOREVER]
        backwards = (returns[call] for call in reversed(replay.everything))
        self._first_return = [*accumulate(backwards, min, initial=FOREVER)][::-1]
        """For each place of the order, the earliest return from there on."""

    def window(self, changed: Mapping[int, int], kinds: Kinds, until: int | None) -> Window:
        """Return the part of the key's history to check for a simulated bug: that around the `changed` calls.

        For a short key it is the whole history. In either case it ends where the recomputed answers end
        (`until`).
        """
        invokes, returns = self._calls.invokes, self._calls.returns
        end = FOREVER if until is None else self._first_return[until] - 1
        whole = Window(kinds.initial, frozenset(), end=end)
        if len(invokes) <= MAX_WHOLE_KEY_CALLS:
            return whole
        behind = max(changed) + MARGIN_CALLS
        if behind < len(invokes):
            end = min(end, max(invokes[behind], *(returns[call] for call in changed)))
        first = min(changed)
        starts = [
            call
            for call in range(max(0, first - 2 * MARGIN_CALLS), max(0, first - MARGIN_CALLS))
            if returns[call] != FOREVER and left_behind(kinds, self._calls.kinds[call]) != NONE
        ]
        if not starts:
            return whole._replace(end=end)
        start = min(starts, key=lambda call: returns[call] - invokes[call])
        initial = left_behind(kinds, self._calls.kinds[start])
        return Window(initial, frozenset(), start, invokes[start], returns[start], end)

    def through(
        self, window: Window, changed: Mapping[int, int], kinds: Kinds, crashed: Callable[[int], int]
    ) -> Calls:
        """Return the calls that lie in `window`, with the answers in `changed` in place of the recorded ones.

        Calls that overlap an edge of the window are treated as if they had never returned. `crashed` converts
        a call's kind to that form.
        """
        calls = self._calls
        first = bisect_right(self._reach, window.invoked)
        last = bisect_right(calls.invokes, window.end)
        older = self._crashed[: bisect_left(self._crashed, first)]
        seen = Calls(calls.key, [], [], [], [])
        for number in chain(older, range(first, last)):
            invoked = calls.invokes[number]
            returned = calls.returns[number]
            if not window.shows(invoked, returned):
                continue
            kind = changed.get(number, calls.kinds[number])
            if returned != FOREVER and window.crashes(invoked, returned):
                if kinds.observer[kind]:
                    continue
                kind = crashed(kind)
                returned = FOREVER
            seen.kinds.append(kind)
            seen.invokes.append(invoked)
            seen.returns.append(returned)
            seen.indices.append(calls.indices[number])
        return seen
