"""The n log n algorithm for grow-only sets that are read as a whole. It applies to every history.

*Restriction.* Choose some elements, and remove all others from the adds and the reads. This preserves
linearizations, since elements are independent. So a contradiction about a few elements refutes the whole
history. A read that contains an element twice is refuted by itself, as is a read of an element that is
neither added nor initial.

*Stages.* The set never shrinks, so the sets that were read form a chain S1 < S2 < ... < Sk. An element
belongs to the first stage i whose Si contains it (to none if it is initial). Cut a linearization into slots:
in slot 2i the elements of stage i are added, and in slot 2i+1 the set is Si and is read. Each call gets a
lower and an upper slot:

- a read of Si: both 2i+1;
- the first add of an element of stage i, by invocation and whatever the outcome: both 2i;
- another completed add of that element: at least 2i;
- a completed add of an element that was never read: after all reads;
- a completed add of an initial element, and a read that any state explains: anywhere;
- the other crashed adds are left out, as nothing needs them.

*Necessary.* Let L be a linearization, and e of stage i. Let a be the earliest add of e in L. It follows the
reads of S(i-1), as do all adds of e, and precedes those of Si. Move the first add just before a, or insert
it there if it crashed and isn't in L. No call that it passes had returned when it was invoked: such a call
would also have returned before a was invoked, yet it follows a. Nothing changes for the other calls. Then
drop the crashed adds that are not first adds. So if there is a linearization, there is one in which each call
lies between its lower and its upper slot. Therefore *no call with a lower slot L returned before one with an
upper slot less than L was invoked*.

*Sufficient.* Give each call a slot s: its lower slot if that equals the upper one, and otherwise the largest
lower slot of the call itself and of all calls that had returned when it was invoked. Order by s, and by
invocation within a slot. Real time: let x have returned before y was invoked. Every call that returned before
x was invoked also returned before y was. So s(x) is the lower slot of x or of another call before y. By the
condition it is at most the upper slot of y, and at most s(y) if y has a choice. Thus x comes first. Legality:
in slot 2i+1 exactly the initial elements and those of stages up to i are present. Their first adds are in
slots up to 2i. No add is in a slot below 2j if its element is of stage j, or below 2k+2 if it was never read.

*Evidence.* If the upper slot of a call b is below the lower slot of a call a that had returned, the
contradiction involves at most two elements and two reads:

- b is a read without some element e, and a is an add of e or a read that contains e: b missed e;
- b is the first add of e2, and a is a read that contains e2: it read an element that was not added yet;
- b is the first add of e2, and a adds some e of a later stage: the read of e2's stage contains e2 and not e,
  which is out of order. (If it was invoked after a had returned, it missed e, which is simpler to report.)

Of the adds of an element, the evidence needs only the first add and a: the condition still fails without the
others.

Values may repeat, and any call may crash. Abdulla et al. (arXiv 2509.17795) treat sets whose operations each
involve one element. Reads of the whole set couple the elements, and the chain of inclusions decouples them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ...values import ANYTHING, freeze
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Linearization, Outcome, Refutation

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping, Sequence

    from ...budget import Watch

_ANYWHERE: Final = 0
_NO_END: Final = 1 << 62
"""The latest slot of a call that may take effect arbitrarily late."""
_LEFT_OUT: Final = -1
"""Placeholder for the slot of a call that is left out of the linearization."""


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one set."""
    history = _History(calls, kinds, watch)
    stages = _stages(history, watch)
    if isinstance(stages, Refutation):
        return stages
    lower, upper = _slots(history, stages, watch)
    return _in_slots(history, stages, lower, upper, watch)


class _History:
    """The calls of one set, grouped by function.

    `added` maps the kind of an add to its element, and `reads` lists the kinds of completed reads with a
    result. `silent` maps the kinds of the other reads to whether they completed. `first_adds` are the first
    invoked adds, by element, and `initial` the initial elements.
    """

    def __init__(self, calls: Calls, kinds: Kinds, watch: Watch) -> None:
        self.calls = calls
        self.described = kinds.calls
        self.initial: dict[Hashable, Any] = {
            freeze(value): value for value in kinds.values[kinds.initial] or ()
        }
        self.added: dict[int, Hashable] = {}
        self.reads: list[int] = []
        self.silent: dict[int, bool] = {}
        for kind in watch.over(list(dict.fromkeys(calls.kinds)), "classifying the calls"):
            call = kinds.calls[kind]
            if call.f == "add":
                self.added[kind] = freeze(call.value)
            elif not call.known or call.result is ANYTHING:
                self.silent[kind] = call.known
            else:
                self.reads.append(kind)
        self.first_adds: dict[Hashable, int] = {}
        for number, kind in enumerate(watch.over(calls.kinds, "finding the first add of each element")):
            if kind in self.added:
                self.first_adds.setdefault(self.added[kind], number)

    def names(self, number: int) -> list[Hashable]:
        """Return the elements that a completed read found, or the one that an add adds."""
        call = self.described[self.calls.kinds[number]]
        return [freeze(call.value)] if call.f == "add" else [*map(freeze, call.result)]

    def calls_of(self, *kinds: int) -> list[int]:
        chosen = set(kinds)
        return [number for number, kind in enumerate(self.calls.kinds) if kind in chosen]

    def completed_adds(self, elements: Iterable[Hashable]) -> list[int]:
        """Return the completed adds of some elements, in order of return."""
        chosen = set(elements)
        kinds = [kind for kind, element in self.added.items() if element in chosen]
        found = [number for number in self.calls_of(*kinds) if self.calls.returns[number] != FOREVER]
        return sorted(found, key=self.calls.returns.__getitem__)

    def refuted(self, rule: str, core: Sequence[int], *elements: Hashable) -> Refutation:
        """Return a `Refutation` of the calls in `core`, which break `rule` with regard to `elements`.

        If a read in `core` found one of those elements, the first add of that element is included too.
        """
        reads = (call for call in core if self.calls.kinds[call] not in self.added)
        found = {name for call in reads for name in self.names(call)}
        calls = list(core)
        values = []
        for element in dict.fromkeys(elements):
            if element in found and element in self.first_adds and element not in self.initial:
                calls.append(self.first_adds[element])
            values.append(self._value(element, core))
        return Refutation(rule, list(dict.fromkeys(calls)), elements=values)

    def _value(self, element: Hashable, core: Iterable[int]) -> Any:
        """Return the original value of an element, from the initial state, an add, or a read of the core."""
        if element in self.initial:
            return self.initial[element]
        if element in self.first_adds:
            return self.described[self.calls.kinds[self.first_adds[element]]].value
        results = (self.described[self.calls.kinds[call]].result for call in core)
        return next(value for result in results for value in result if freeze(value) == element)


class _Stages(NamedTuple):
    """The order in which a grow-only set grew, according to its reads.

    The distinct sets that were read are numbered by size from 1 to `last`. `of_read` has that number for each
    kind of read, and `of_element` the number of the first set that has the element. Initial elements are left
    out.
    """

    of_element: Mapping[Hashable, int]
    of_read: Mapping[int, int]
    last: int


def _stages(history: _History, watch: Watch) -> _Stages | Refutation:
    """Sort the reads of a grow-only set so that each contains the one before, or return a refutation.

    Each set is compared only with its neighbour, so only two of them are held in memory at a time.
    """
    of_element: dict[Hashable, int] = {}
    of_read: dict[int, int] = {}
    previous = frozenset(history.initial)
    before = None
    stage = 0
    results = {kind: history.described[kind].result for kind in history.reads}
    watch.begin("comparing the reads", sum(map(len, results.values())))
    # If the reads form a chain at all, sorting by size finds it.
    for kind in sorted(results, key=lambda kind: len(results[kind])):
        result = results[kind]
        found = frozenset(map(freeze, watch.part(result)))
        if len(found) < len(result):
            return _named_twice(history, kind)
        if not previous <= found:
            return _apart(history, before, kind, previous, found)
        if before is None or len(found) > len(previous):
            stage += 1
            for element in found - previous:
                if element not in history.first_adds:
                    # The order of a set varies between processes, and the witness must not.
                    first = _by_first_add(history, found - previous)[0]
                    return history.refuted("never-added", history.calls_of(kind)[:1], first)
                of_element[element] = stage
        of_read[kind] = stage
        previous = found
        before = kind
    return _Stages(of_element, of_read, stage)


def _named_twice(history: _History, kind: int) -> Refutation:
    seen: set[Hashable] = set()
    for element in map(freeze, history.described[kind].result):
        if element in seen:
            break
        seen.add(element)
    return history.refuted("named-twice", history.calls_of(kind)[:1], element)


def _slots(history: _History, stages: _Stages, watch: Watch) -> tuple[list[int], list[int]]:
    """Return the earliest and the latest slot in which each call can take effect, as two lists.

    Slot 2i + 1 is for the reads of the i-th smallest set that was read, and slot 2i for the adds of the
    elements that are new in that set. The earliest slot is `_LEFT_OUT` for a timed-out call that is not
    needed.
    """
    lower: list[int] = []
    upper: list[int] = []
    first_adds = history.first_adds
    initial = history.initial
    returns = history.calls.returns
    behind = 2 * stages.last + 2
    for number, kind in enumerate(watch.over(history.calls.kinds, "assigning slots to the calls")):
        needed = returns[number] != FOREVER
        end = _NO_END
        if kind in stages.of_read:
            slot = end = 2 * stages.of_read[kind] + 1
        elif kind in history.silent:
            slot = _ANYWHERE
        else:
            element = history.added[kind]
            stage = stages.of_element.get(element)
            if stage is None:
                slot = _ANYWHERE if element in initial else behind
            else:
                slot = 2 * stage
                if first_adds[element] == number:
                    end = slot
                    needed = True
        lower.append(slot if needed else _LEFT_OUT)
        upper.append(end)
    return lower, upper


def _in_slots(
    history: _History, stages: _Stages, lower: Sequence[int], upper: Sequence[int], watch: Watch
) -> Linearization | Refutation:
    """Assign each call a slot between its bounds `lower` and `upper`, and return the resulting linearization.

    If real time pushes a call beyond its upper bound, return a refutation instead.
    """
    invokes, returns = history.calls.invokes, history.calls.returns
    ends = [call for call, returned in enumerate(returns) if returned != FOREVER]
    watch.begin("sorting the calls by return")
    watch.sort(ends, returns.__getitem__)
    slots = [_LEFT_OUT] * len(invokes)
    largest = _ANYWHERE
    highest = -1
    ended = 0
    for call, invoked in enumerate(watch.over(invokes, "comparing the slots")):
        while ended < len(ends) and returns[ends[ended]] < invoked:
            if lower[ends[ended]] > largest:
                highest = ends[ended]
                largest = lower[highest]
            ended += 1
        if lower[call] == _LEFT_OUT:
            continue
        if largest > upper[call]:
            return _too_late(history, stages, highest, call)
        slots[call] = lower[call] if lower[call] == upper[call] else max(lower[call], largest)
    placed = [call for call, slot in enumerate(slots) if slot != _LEFT_OUT]
    watch.begin("sorting the calls by slot")
    watch.sort(placed, slots.__getitem__)
    return Linearization(placed)


def _too_late(history: _History, stages: _Stages, early: int, late: int) -> Refutation:
    """Return the refutation for a call `early` that returned before `late` began, but must come after it."""
    calls, added = history.calls, history.added
    early_kind, late_kind = calls.kinds[early], calls.kinds[late]
    if late_kind not in added:
        found = set(history.names(late))
        return _missed(history, [each for each in history.names(early) if each not in found], early, late)
    element = added[late_kind]
    if early_kind not in added:
        return history.refuted("added-later", (early,), element)
    stage = stages.of_element[element]
    reads = history.calls_of(*(kind for kind, of_read in stages.of_read.items() if of_read == stage))
    if calls.returns[early] < calls.invokes[reads[-1]]:
        return _missed(history, [added[early_kind]], early, reads[-1])
    return history.refuted("added-out-of-order", (reads[0], early), added[early_kind], element)


def _apart(
    history: _History,
    smaller: int | None,
    larger: int,
    one: frozenset[Hashable],
    other: frozenset[Hashable],
) -> Refutation:
    """Return the refutation for two reads of a set, of which the larger lacks an element of the smaller.

    `smaller` and `larger` are the reads' kinds, and `one` and `other` their sets. If `smaller` is None, `one`
    is the initial set.
    """
    gone = _by_first_add(history, one - other)
    more = _by_first_add(history, other - one)
    for rule, suspects in (
        ("initially-there", [each for each in gone if each in history.initial]),
        ("never-added", [each for each in more if each not in history.first_adds]),
    ):
        if suspects:
            return history.refuted(rule, history.calls_of(larger)[:1], suspects[0])
    assert smaller is not None
    returns, invokes = history.calls.returns, history.calls.invokes
    for present, absent, elements in ((smaller, larger, gone), (larger, smaller, more)):
        known = [*history.calls_of(present), *history.completed_adds(elements)]
        early = min(known, key=returns.__getitem__)
        late = history.calls_of(absent)[-1]
        if returns[early] < invokes[late]:
            return _missed(history, elements, early, late)
    pair = [history.calls_of(kind)[0] for kind in (smaller, larger)]
    return history.refuted("incomparable", pair, gone[0], more[0])


def _by_first_add(history: _History, elements: Iterable[Hashable]) -> list[Hashable]:
    """Sort elements by when they were first added, so that the result doesn't depend on the hash seed."""
    return sorted(elements, key=lambda each: (history.first_adds.get(each, -1), repr(each)))


def _missed(history: _History, elements: Iterable[Hashable], early: int, late: int) -> Refutation:
    """Refute a read that misses present elements: stale if a later read has them, else lost.

    A completed add is preferred to a read as evidence that the element was present.
    """
    elements = _by_first_add(history, elements)
    adds = history.completed_adds(elements)
    element = elements[0]
    invoked = history.calls.invokes[late]
    if adds and history.calls.returns[adds[0]] < invoked:
        early = adds[0]
        element = history.added[history.calls.kinds[early]]
    invokes, kinds = history.calls.invokes, history.calls.kinds
    later = {kinds[call]: call for call in history.calls_of(*history.reads) if invokes[call] > invoked}
    again = any(element in history.names(call) for call in later.values())
    return history.refuted("stale" if again else "lost", (late, early), element)
