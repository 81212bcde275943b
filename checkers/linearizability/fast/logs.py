"""The near-linear algorithm for logs with offsets to which every value is sent once.

Offsets determine the order. According to all sends and polls, each offset must have one value, and each value
one offset. A poll must return a contiguous part of the log: offsets rise with time, so every entry between
two others was present when the later one was.

*Time.* Entry e was appended after its send began and before its end: the earliest return of its send and of
all polls that contain it. An entry is appended after all lower ones. So the history is refuted if the send of
a lower entry began after e's end. Otherwise append each entry when the last of the sends up to its own has
begun, and place each poll when its last entry is appended, or when it begins if that is later. Each call then
takes effect while it runs, which is a linearization.

A crashed send whose value was never observed is left out.

Conditions: no value is sent twice; a send that was acknowledged without an offset was polled.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any

from ...values import ANYTHING, freeze
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Linearization, Outcome, Refutation, Undecided

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...budget import Watch


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one log, or report why the algorithm doesn't apply."""
    if any(kinds.values[kinds.initial]) and kinds.values[kinds.initial][0]:
        return Undecided("the log is not empty initially")
    return _Log(calls, kinds).decide(watch)


class _Log:
    """The value at each offset, according to sends and polls."""

    def __init__(self, calls: Calls, kinds: Kinds) -> None:
        self._calls = calls
        self._described = [kinds.calls[kind] for kind in calls.kinds]
        self._senders: dict[Hashable, int] = {}
        self._value_at: dict[int, tuple[Hashable, int]] = {}
        """By offset: its value, and the call that reported it."""
        self._offset_of: dict[Hashable, tuple[int, int]] = {}
        self._ends: dict[int, int] = {}
        """By offset: the call whose return shows that the entry was there."""

    def decide(self, watch: Watch) -> Outcome:
        """Collect the offsets, check them, and order the calls."""
        for call, each in enumerate(watch.over(self._described, "collecting the sends")):
            if each.f == "send":
                name = freeze(each.value)
                if name in self._senders:
                    return Undecided("a value is sent twice")
                self._senders[name] = call
        for call, each in enumerate(watch.over(self._described, "collecting the offsets")):
            if each.result is ANYTHING:
                return Undecided("a poll has no result")
            if not each.known or each.result is None:
                continue
            for offset, value in [(each.result, each.value)] if each.f == "send" else each.result:
                wrong = self._record(offset, freeze(value), call)
                if wrong is not None:
                    return wrong
        lost = [call for name, call in self._senders.items() if name not in self._offset_of]
        # It is somewhere in the log, and the general search must find a gap in the offsets for it.
        if any(self._described[call].known for call in lost):
            return Undecided("a send has no offset, and its value was never polled")
        return self._skipping(watch) or self._in_order(watch)

    def _record(self, offset: int, value: Hashable, call: int) -> Refutation | None:
        """Record a call's value for an offset, or refute it."""
        if value not in self._senders:
            return Refutation("never-sent", (call,))
        there, witness = self._value_at.setdefault(offset, (value, call))
        if there != value:
            return Refutation("offset-twice", (witness, call))
        known, witness = self._offset_of.setdefault(value, (offset, call))
        if known != offset:
            return Refutation("value-twice", (witness, call))
        returns = self._calls.returns
        end = self._ends.setdefault(offset, call)
        if returns[call] < returns[end]:
            self._ends[offset] = call
        return None

    def _skipping(self, watch: Watch) -> Refutation | None:
        """Refute polls that skip an entry or go backwards."""
        self._offsets = sorted(self._value_at)
        place = {offset: number for number, offset in enumerate(self._offsets)}
        for call, each in enumerate(watch.over(self._described, "comparing the polls with the log")):
            found = (
                [place[offset] for offset, _ in each.result or ()] if each.f == "poll" and each.known else []
            )
            for early, late in pairwise(found):
                if late <= early:
                    return Refutation("poll-back", (call,))
                if late > early + 1:
                    return Refutation("skipped", (call, self._sender(self._offsets[early + 1])))
        return None

    def _sender(self, offset: int) -> int:
        return self._senders[self._value_at[offset][0]]

    def _in_order(self, watch: Watch) -> Outcome:
        """Order a log's sends and polls, each as early as its offset and real time allow.

        Returns the linearization, or a refutation if an entry was seen before the send of a lower offset
        began.
        """
        invokes, returns = self._calls.invokes, self._calls.returns
        latest = -1
        moments = dict[int, int]()
        placed: list[tuple[int, int, int, int]] = []
        for offset in watch.over(self._offsets, "comparing the offsets with real time"):
            sender = self._sender(offset)
            if latest < 0 or invokes[sender] > invokes[latest]:
                latest = sender
            end = self._ends[offset]
            if returns[end] < invokes[latest]:
                return Refutation("sent-later", (end, latest))
            moments[offset] = invokes[latest]
            placed.append((invokes[latest], 0, offset, sender))
        for call, each in enumerate(self._described):
            if each.f == "poll" and returns[call] != FOREVER:
                seen: Any = each.result
                moment = max(invokes[call], moments[seen[-1][0]] if seen else -1)
                placed.append((moment, 1, 0, call))
        watch.begin("sorting the calls")
        watch.sort(placed)
        return Linearization([call for *_, call in placed])
