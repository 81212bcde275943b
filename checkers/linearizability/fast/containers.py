"""What the algorithms for queues, stacks and priority queues share: the history, value by value.

Every value is put in at most once, so it has an insertion, perhaps a removal, and any number of peeks.
Their *restriction* lemma is the ground of everything: take a linearization and leave out some values with
all their operations; what remains is a linearization. For each of the three types this is plain: whoever
stands first in line, on top, or is largest, still does when others are gone. So

- a contradiction among the operations of a few values (and of calls that found the container empty)
  refutes the whole;
- *a crashed insertion is free*: if no completed operation saw its value, the value may be left out;
  if one did, the insertion took effect and its return is infinite.

*A crashed removal* may have taken any value that nobody else removed, or nothing: see `crashed_removals.py`.

*Time* is counted in gaps: gap g is behind the event at position g, up to the next. An operation may take
effect in the gaps from its invocation to the one before its return. In each gap there are three phases:
values go, then whoever looks looks, then values come.

Sources: Henzinger, Sezgin & Vafeiadis (CONCUR 2013) and Bouajjani, Emmi, Enea & Hamza (ICALP 2015) for the
conditions by values; Lee & Mathur (arXiv 2410.04581) for doing it in n log n; Abdulla et al. (arXiv
2509.17795) for where earlier proofs go wrong. The proofs in these modules stand on their own.

*When a value is in for certain.* A value is in for certain from the earliest return of its operations, f, to
their latest invocation, s, if f < s: what returned first came before, what was invoked last came after, and
only insertions and removals change whether it is in. So it is in for certain in the gaps from f up to, and
without, s.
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


NOBODY: Final = -1
"""In place of a call: there is none."""
NEVER: Final = FOREVER + 1
"""When a value that stays is removed: after everything, crashed calls too."""
UNSETTLED: Final = "the crashed operations found may not have taken the values that are missing"
"""Why there is no answer where a linearization needs more crashed removals, or earlier ones."""
LEAVES, LOOKS, COMES = 0, 1, 2
"""The phases of a gap."""


class Words(NamedTuple):
    """What a type calls its insertions and removals; every other call is a peek."""

    insert: str
    remove: str


class Contents(NamedTuple):
    """The calls of one container, by value (values are numbered in the order of their insertions).

    `insertions` and `removals` are calls or `NOBODY`; a value that was there from the start has no
    insertion. `added` and `stored` are when the insertion was invoked and when it returned, `asked` and
    `taken` the same of the removal. `first` is the earliest return of all calls of the value and `last`
    their latest invocation. A removal that is made up has no call but a time (`crashed_removals.py`).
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
    """Where the peeks of each value begin in `peeks`, and at last where those end."""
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
    """Tell whether the removal of a value is made up."""
    return contents.removals[value] == NOBODY and contents.asked[value] != NEVER


@part
def seen_last(contents: Contents, value: int) -> int:
    """Return the latest invocation of the insertion and the peeks of a value."""
    latest = contents.added[value]
    for peek in range(contents.begin[value], contents.begin[value + 1]):
        latest = max(latest, contents.invokes[contents.peeks[peek]])
    return latest


def core(contents: Contents, values: Iterable[int], others: Iterable[int] = ()) -> list[int]:
    """Return all calls of some values, and others; with the crashed removals that may have taken one."""
    chosen, calls = list(dict.fromkeys(values)), list[int]()
    for value in chosen:
        peeks = contents.peeks[contents.begin[value] : contents.begin[value + 1]]
        calls += (contents.insertions[value], *peeks, contents.removals[value])
    if any(contents.removals[value] == NOBODY for value in chosen):
        calls += contents.crashed
    return [call for call in dict.fromkeys([*calls, *others]) if call != NOBODY]


@kernel
def certain(contents: Contents) -> Column:
    """Return the values that are in for certain at some time, by the beginning of that time."""
    stays, count = zeros(len(contents.first)), 0
    for value in range(len(stays)):
        if contents.first[value] < contents.last[value]:
            stays[count] = value
            count += 1
    stays = shorter(stays, count)
    sort_by(contents.last, stays)
    sort_by(contents.first, stays)
    return stays


def free_gaps(contents: Contents, watch: Watch) -> Column | Refutation:
    """Return for each call that found nothing the first gap inside it in which nothing is in for certain."""
    gaps = zeros(len(contents.empties))
    if not gaps:
        return gaps
    watch.begin("looked for gaps for calls that found nothing")
    stuck = _find_gaps(contents, gaps)
    if stuck == NOBODY:
        return gaps
    call = contents.empties[stuck]
    in_the_way = covering(contents, certain(contents), contents.invokes[call], gaps[stuck])
    return Refutation("found-empty", core(contents, in_the_way, [call]))


@kernel
def _find_gaps(contents: Contents, gaps: Column) -> int:
    """Fill in the next free gap of each call, up to the first that returned before; return its place."""
    stays = certain(contents)
    starts, ends, runs = zeros(len(stays)), zeros(len(stays)), 0
    for value in stays:
        if runs and contents.first[value] < ends[runs - 1]:
            ends[runs - 1] = max(ends[runs - 1], contents.last[value])
        else:
            starts[runs], ends[runs] = contents.first[value], contents.last[value]
            runs += 1
    for place in range(len(gaps)):
        call = contents.empties[place]
        gaps[place] = contents.invokes[call]
        run = first_from(starts, 0, runs, gaps[place] + 1) - 1
        if run >= 0 and gaps[place] < ends[run]:
            gaps[place] = ends[run]
        if gaps[place] >= contents.returns[call]:
            return place
    return NOBODY


@kernel
def covering(contents: Contents, stays: Column, start: int, end: int) -> Column:
    """Return few of some `certain` values, so that one is in in each gap from `start` up to `end`."""
    chosen, count = zeros(len(stays)), 0
    reach, furthest, best = start, start, NOBODY
    for value in stays:
        if contents.first[value] > reach:
            if best != NOBODY:
                chosen[count] = best
                count += 1
            reach, best = furthest, NOBODY
            if reach >= end or contents.first[value] > reach:
                break
        if contents.last[value] > furthest:
            furthest, best = contents.last[value], value
    if best != NOBODY:
        chosen[count] = best
        count += 1
    return shorter(chosen, count)
