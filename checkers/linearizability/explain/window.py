"""Windows: the calls of a key between a call that determines the state and a later event.

A window applies two relaxations (if the relaxed history isn't linearizable, neither is the original). Let L
be a linearization of the original.

*Forget the future* after an event at position `end`: calls invoked later are dropped, and completed calls
that were running then become crashed. Linearizability is prefix closed: cut L after the last call that had
returned by `end`. No call before the cut was invoked after `end`, since L respects real time. The rest of L
contains every call that had returned, and some of those running.

*Forget the past* before a completed call P that determines the state: a write, a delete, or an applied cas or
a read, whose result gives the state just after it; or any call for which the model says so
(`Model.state_after`). The history then starts from that state. P is dropped, as
are the calls that had returned when P was invoked; completed calls that overlap P become crashed. Cut L just
after P: the calls that had returned are before the cut, those invoked after P returned are after it, and
those that overlap P may be on either side, so they are optional. After the cut, L is legal from the state
that P left.
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.base import NOTHING, Model
from ..calls import FOREVER, NONE, Calls, Kinds

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence


FIRST_DISTANCE_CALLS = 16
"""The first starts are tried among this many calls before the end, then four times as many, and so on."""
STARTS_PER_DISTANCE = 16
"""How many starts are tried at each distance."""
MAX_ASKED_CALLS = 1_024
"""How far back from the end of a window the model is asked about the states that calls leave."""
_NOWHERE = -1


class Window(NamedTuple):
    """The part of a key's history from the call `start` (None: the beginning) to the position `end`.

    `initial` is the id of the value that `start` left (or the key's initial value). `invoked` and `returned`
    are the positions in the history at which `start` was invoked and returned. `origins` contains `initial`
    and the id of every value that a call in the window overwrites the state with.
    """

    initial: int
    origins: frozenset[int]
    start: int | None = None
    invoked: int = _NOWHERE
    returned: int = _NOWHERE
    end: int = FOREVER

    def shows(self, invoked: int, returned: int) -> bool:
        """Return whether a call with these invocation and return positions is part of the window.

        It is not if it returned before the window's starting call was invoked, was invoked after the window's
        end, or is the starting call itself.
        """
        return invoked <= self.end and returned > self.invoked and invoked != self.invoked

    def crashes(self, invoked: int, returned: int) -> bool:
        """Return whether a completed call in the window has to be treated as if it had never returned.

        That is so if it overlaps the window's starting call or its end, since it may then take effect
        outside.
        """
        return returned > self.end or invoked < self.returned


class Batch(NamedTuple):
    """Several windows of a history with the same end and nearby starts, and all the calls in them."""

    windows: Sequence[Window]
    calls: Sequence[int]


def left_behind(kinds: Kinds, kind: int) -> int:
    """Return the id of the value that is there after a completed call of that kind, or `NONE` if unknown."""
    return kinds.reads[kind] if kinds.writes[kind] == NONE else kinds.writes[kind]


def overwritten_with(kinds: Kinds, column: Iterable[int]) -> frozenset[int]:
    """Return the ids of all values that are written by calls of the kinds in `column`."""
    return frozenset(kinds.writes[kind] for kind in set(column)) - {NONE}


def states_left(calls: Calls, kinds: Kinds, model: Model, end: int) -> dict[int, Any]:
    """Return the recent calls before the position `end` after which the object's state is certain.

    The result maps each such call to that state, as `Model.state_after` gives it. A witness can start from
    there.
    """
    if type(model).state_after is Model.state_after:
        return {}
    invoked = range(bisect_right(calls.invokes, end))
    recent = list(islice((call for call in reversed(invoked) if calls.returns[call] < end), MAX_ASKED_CALLS))
    described = {call: kinds.calls[calls.kinds[call]] for call in recent}
    states = {call: state for call in recent if (state := model.state_after(described[call])) is not NOTHING}
    if not states:
        return states
    # A transaction tells only about its own places, so it must touch all that a window may touch.
    first = calls.invokes[min(states)]
    shown = {calls.kinds[call] for call in invoked if calls.returns[call] > first}
    places = {place for kind in shown for place in model.places(kinds.calls[kind])}
    return {call: state for call, state in states.items() if places.issubset(model.places(described[call]))}


def windows(calls: Calls, kinds: Kinds, end: int, left: Mapping[int, int] | None = None) -> Iterator[Batch]:
    """Yield segments of a key's history that end at the position `end`, in batches of growing length.

    Each batch starts up to four times as far back as the one before. A segment starts at a call after which
    the state is certain: a register access, or a call in `left`, which maps calls to the id of the state
    after them. The shortest calls are preferred as starts, since they overlap the fewest others.
    """
    known = left or {}
    starts = (
        (call, initial)
        for call in reversed(range(bisect_right(calls.invokes, end)))
        if calls.returns[call] < end
        and (initial := known.get(call, left_behind(kinds, calls.kinds[call]))) != NONE
    )
    taken = 0
    reach = FIRST_DISTANCE_CALLS
    while initials := dict(islice(starts, reach - taken)):
        near = sorted(initials, key=lambda call: (calls.returns[call] - calls.invokes[call], -call))
        chosen = sorted(near[:STARTS_PER_DISTANCE], reverse=True)
        first = calls.invokes[chosen[-1]]
        pool = [
            call
            for call, (invoked, returned) in enumerate(zip(calls.invokes, calls.returns, strict=True))
            if returned > first and invoked <= end
        ]
        written = overwritten_with(kinds, (calls.kinds[call] for call in pool))
        batch = []
        for call in chosen:
            initial = initials[call]
            batch.append(
                Window(initial, written | {initial}, call, calls.invokes[call], calls.returns[call], end)
            )
        yield Batch(batch, pool)
        taken, reach = reach, reach * 4
