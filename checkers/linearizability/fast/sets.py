"""The algorithm for one element of a set: n log c for c concurrent calls. It applies to every history.

Elements are independent (the model makes each a part), so an element is a bit. An add that changed something
turns it on, and such a remove turns it off. All other completed calls observe that it is on (a failed add, a
contains that found it) or off. A crashed add or remove flipped the bit, changed nothing, or never happened,
so it is an optional flip.

*Flip late.* Walk through the events. A call that observes the current state is linearized at once. When a
call must return and isn't linearized, flip the bit as few times as necessary (at most twice): an observer
needs one flip, and a call that flips needs the opposite state first. Among the running calls that flip the
bit in the right direction, take the one that returns first, crashed ones last. After each flip, linearize all
running calls that observe the new state. If the running calls don't suffice, there is no linearization.

*Proof.* We show that if there is a linearization, there is one that begins with the calls linearized so far.
Let P be those calls and P S a linearization, and let x, not in P, return next. (1) No call in S up to x was
invoked after x returned. So S begins with some g that flips the bit, unless x itself is all that is needed,
since the running observers of the current state are in P. (2) Let f be the call that the algorithm chooses,
of the same direction as g. If f follows g in S, swap them. No call between them had returned when f was
invoked, as all such calls are in P. A call invoked after g returned was also invoked after f returned, so it
follows f's old place. If f isn't in S, it crashed, and so did g (a completed one would have been chosen
first): replace g by f. (3) Now S begins with f. Move the running observers of the new state directly after
it: no call before them in S had returned when they were invoked. So there is a linearization that begins with
P, f and these. If x flips the bit and needs the opposite state first, (2) holds for both flips, and for the
second one f is x.

Values may repeat and any call may crash. Abdulla et al. (arXiv 2509.17795) decide sets in linear time by
counting.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import column, counting, filled, plain, sort_by, zeros
from splitbrain.kernels.heap import pop, push
from splitbrain.kernels.runtime import kernel, part

from ...values import freeze
from ..calls import FOREVER
from ..outcome import Linearization, Refutation, Undecided

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..calls import Calls, Kinds
    from ..outcome import Outcome

_ON, _TURNS = 1, 2
"""Flags of a call's role: the bit is on afterwards; the call flips the bit (or may, if it crashed)."""
_PRESENT, _ORDERED, _OBSERVING = range(3)
"""Indices into `_Walk.state`: the bit, and the lengths of `order` and `observers`."""
_NO_CALL = -1


class _Walk(NamedTuple):
    """One walk over the events of one element."""

    by_return: Column
    turn_off: Column
    turn_on: Column
    """Heaps of the running calls that flip the bit, by their places in `by_return`."""
    observers: Column
    """The running calls that wait for the next flip."""
    done: Column
    order: Column
    state: Column


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one element of a set, or report why the algorithm doesn't apply."""
    described = list(map(kinds.calls.__getitem__, watch.over(calls.kinds, "indexing the calls")))
    elements = {freeze(call.value) for call in watch.over(described, "finding the element")}
    if len(elements) > 1:
        return Undecided("the calls are about several elements")
    present = bool(elements) and elements <= set(map(freeze, kinds.values[kinds.initial] or ()))
    roles = column(
        _TURNS * (not call.known or (call.f != "contains" and call.result[1]))
        + _ON * (call.result[1] if call.f == "contains" else call.f == "add")
        for call in watch.over(described, "classifying the calls")
    )
    watch.begin("scanning the returns")
    order = filled(len(roles), 0)
    stuck, count = _walk(roles, column(calls.invokes), column(calls.returns), present, order)
    if stuck != _NO_CALL:
        return Refutation("element", [stuck, *(each for each in range(count) if each != stuck)])
    return Linearization(plain(order[:count]))


@kernel
def _walk(roles: Column, invokes: Column, returns: Column, present: int, order: Column) -> tuple[int, int]:
    """Return the first call that can't return and how many had begun, or `_NO_CALL` and the order's size."""
    count = len(roles)
    begun = 0
    walk = _Walk(
        counting(count), zeros(count + 1), zeros(count + 1), zeros(count), zeros(count), order, zeros(3)
    )
    walk.state[_PRESENT] = present
    sort_by(returns, walk.by_return)
    ranks = zeros(count)
    for rank in range(count):
        ranks[walk.by_return[rank]] = rank
    for call in walk.by_return:
        if returns[call] == FOREVER:
            break
        while begun < count and invokes[begun] < returns[call]:
            _begin(walk, begun, roles[begun], ranks[begun])
            begun += 1
        if not walk.done[call] and not _finish(walk, roles[call]):
            return call, begun
    return _NO_CALL, walk.state[_ORDERED]


@part
def _begin(walk: _Walk, call: int, role: int, rank: int) -> None:
    if role == _TURNS | _ON:
        push(walk.turn_on, rank)
    elif role == _TURNS:
        push(walk.turn_off, rank)
    elif role == walk.state[_PRESENT]:
        _linearize(walk, call)
    else:
        walk.observers[walk.state[_OBSERVING]] = call
        walk.state[_OBSERVING] += 1


@part
def _finish(walk: _Walk, role: int) -> bool:
    """Flip the bit until the returning call is linearized; return whether that is possible."""
    if role == _TURNS | walk.state[_PRESENT] and not _turn(walk):
        return False
    return _turn(walk)


@part
def _turn(walk: _Walk) -> bool:
    """Flip the bit with the running call that returns first, if any, and linearize the observers."""
    flips = walk.turn_on
    if walk.state[_PRESENT]:
        flips = walk.turn_off
    if flips[0] == 0:
        return False
    rank = pop(flips)
    _linearize(walk, walk.by_return[rank])
    walk.state[_PRESENT] ^= _ON
    for place in range(walk.state[_OBSERVING]):
        _linearize(walk, walk.observers[place])
    walk.state[_OBSERVING] = 0
    return True


@part
def _linearize(walk: _Walk, call: int) -> None:
    walk.done[call] = 1
    walk.order[walk.state[_ORDERED]] = call
    walk.state[_ORDERED] += 1
