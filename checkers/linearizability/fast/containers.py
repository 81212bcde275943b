"""Shared theory and data of the queue, stack and priority queue algorithms: the history grouped by value.

Every value is inserted at most once, so it has an insertion, at most one removal, and any number of peeks.
Everything rests on one lemma, the restriction lemma: dropping some values with all their operations from a
linearization leaves a linearization. This holds for all three types, since the oldest, topmost or largest
value remains so when others are gone. Hence:

- a contradiction among the operations of a few values (and calls that found the container empty)
  refutes the whole history;
- *a crashed insertion is free*: if no completed operation saw its value, the value may be left out;
  otherwise the insertion took effect and its return is infinite.

*A crashed removal* may have taken any value that no other call removed, or nothing (`crashed_removals.py`).

*Time* is counted in gaps: gap g lies between the event at position g and the next. An operation may take
effect in the gaps from its invocation to the one before its return. Each gap has three phases: removals, then
observations, then insertions.

*Certainly present.* Let f be the earliest return of a value's operations and s their latest invocation. If f
< s, the value is certainly present in the gaps from f up to but excluding s: one of its operations took
effect before f and one after s, and only its insertion and removal change whether it is present.

Sources: Henzinger, Sezgin & Vafeiadis (CONCUR 2013) and Bouajjani, Emmi, Enea & Hamza (ICALP 2015) for the
conditions by values; Lee & Mathur (arXiv 2410.04581) for doing it in n log n; Abdulla et al. (arXiv
2509.17795) for errors in earlier proofs. The proofs in these modules are self-contained.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from splitbrain.histories.columns import first_from, shorter, sort_by, zeros
from splitbrain.kernels.runtime import kernel, part

from ..calls import FOREVER
from ..outcome import Refutation

if TYPE_CHECKING:
    from collections.abc import Iterable

    from splitbrain.histories.columns import Column

    from ...budget import Watch


NONE: Final = -1
"""Placeholder for a missing call, value or place."""
NEVER: Final = FOREVER + 1
"""The removal time of a value that is never removed: after everything, including crashed calls."""
UNSETTLED: Final = "the crashed operations may not account for the missing values"
"""The reason for `Undecided` when a linearization needs more crashed removals, or earlier ones."""
LEAVES, LOOKS, COMES = 0, 1, 2
"""The phases of a gap."""


class Words(NamedTuple):
    """The function names of a type's insertions and removals. Every other call is a peek."""

    insert: str
    remove: str


class Contents(NamedTuple):
    """The calls of one container, by value (values are numbered in the order of their insertions).

    `insertions` and `removals` are calls or `NONE`; an initial value has no insertion. `added` and `stored`
    are the invocation and return of the insertion, `asked` and `taken` those of the removal. `first` is the
    earliest return of all calls of the value, and `last` their latest invocation. A made-up removal has a
    time but no call (`crashed_removals.py`).
    """

    insertions: Column
    removals: Column
    added: Column
    stored: Column
    asked: Column
    taken: Column
    first: Column
    last: Column
    begin: Column
    """The offset of each value's peeks in `peeks`, followed by the end offset."""
    peeks: Column
    empties: Column
    """The calls that found nothing, by invocation."""
    crashed: Column
    """The crashed removals, by invocation."""
    invokes: Column
    returns: Column
    """These two are by call."""


@part
def is_made_up(contents: Contents, value: int) -> bool:
    """Return whether the removal of a value is made up."""
    return contents.removals[value] == NONE and contents.asked[value] != NEVER


@part
def seen_last(contents: Contents, value: int) -> int:
    """Return the latest invocation of the insertion and the peeks of a value."""
    latest = contents.added[value]
    for peek in range(contents.begin[value], contents.begin[value + 1]):
        latest = max(latest, contents.invokes[contents.peeks[peek]])
    return latest


def core(contents: Contents, values: Iterable[int], others: Iterable[int] = ()) -> list[int]:
    """Return all calls of the values, the crashed removals that may have taken one, and `others`."""
    chosen = list(dict.fromkeys(values))
    calls = list[int]()
    for value in chosen:
        peeks = contents.peeks[contents.begin[value] : contents.begin[value + 1]]
        calls += (contents.insertions[value], *peeks, contents.removals[value])
    if any(contents.removals[value] == NONE for value in chosen):
        calls += contents.crashed
    return [call for call in dict.fromkeys([*calls, *others]) if call != NONE]


@kernel
def certain(contents: Contents) -> Column:
    """Return the values that are certainly present at some time, sorted by the start of that time."""
    stays = zeros(len(contents.first))
    count = 0
    for value in range(len(stays)):
        if contents.first[value] < contents.last[value]:
            stays[count] = value
            count += 1
    stays = shorter(stays, count)
    sort_by(contents.last, stays)
    sort_by(contents.first, stays)
    return stays


def free_gaps(contents: Contents, watch: Watch) -> Column | Refutation:
    """Return, for each call that found nothing, its first gap in which no value is certainly present."""
    gaps = zeros(len(contents.empties))
    if not gaps:
        return gaps
    watch.begin("placing the calls that found nothing")
    stuck = _find_gaps(contents, gaps)
    if stuck == NONE:
        return gaps
    call = contents.empties[stuck]
    in_the_way = covering(contents, certain(contents), contents.invokes[call], gaps[stuck])
    return Refutation("found-empty", core(contents, in_the_way, [call]))


@kernel
def _find_gaps(contents: Contents, gaps: Column) -> int:
    """Fill in each call's next free gap; return the index of the first that returns before it."""
    stays = certain(contents)
    starts = zeros(len(stays))
    ends = zeros(len(stays))
    runs = 0
    for value in stays:
        if runs and contents.first[value] < ends[runs - 1]:
            ends[runs - 1] = max(ends[runs - 1], contents.last[value])
        else:
            starts[runs] = contents.first[value]
            ends[runs] = contents.last[value]
            runs += 1
    for place in range(len(gaps)):
        call = contents.empties[place]
        gaps[place] = contents.invokes[call]
        run = first_from(starts, 0, runs, gaps[place] + 1) - 1
        if run >= 0 and gaps[place] < ends[run]:
            gaps[place] = ends[run]
        if gaps[place] >= contents.returns[call]:
            return place
    return NONE


@kernel
def covering(contents: Contents, stays: Column, start: int, end: int) -> Column:
    """Return a few of the `certain` values that together cover the gaps from `start` up to `end`."""
    chosen = zeros(len(stays))
    count = 0
    reach = start
    furthest = start
    best = NONE
    for value in stays:
        if contents.first[value] > reach:
            if best != NONE:
                chosen[count] = best
                count += 1
            reach = furthest
            best = NONE
            if reach >= end or contents.first[value] > reach:
                break
        if contents.last[value] > furthest:
            furthest = contents.last[value]
            best = value
    if best != NONE:
        chosen[count] = best
        count += 1
    return shorter(chosen, count)
