"""Derives the ordering constraints among the calls of a witness, and finds a cycle in them.

Any linearization would have to respect these edges:

- real-time: a call that returned before another was invoked precedes it;
- reads, overwrites: the only writer of a value precedes every call that read or replaced that value;
- `value`: let w be the only writer of a value (or let the value be initial, with no writer) and r a call that
  found it. A value that is written once is present for one unbroken interval, so no other mutator x lies
  between w and r: if w precedes x, so does r; and if x precedes r, it precedes w.

The last rule is applied repeatedly until there is a cycle or no new edge. It requires calls that each need
one value or none (`flat`), and considers only mutators known to have taken effect: they completed, or a call
found their value. A cycle proves that there is no linearization, and is the shortest proof for a reader.
There need not be one: if values repeat, the order may be unconstrained although every possible one is wrong.

In particular, the rule finds the simplest contradiction, a stale call: r found w's value, x follows w, and
x or a call that follows x returned before r was invoked.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..calls import FOREVER, NONE, Calls, Kinds

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Sequence


CYCLE_SEARCH_MAX_CALLS = 60
"""With more calls than this, cycles are not searched for."""


class Edge(NamedTuple):
    """One call precedes another in every linearization; `text` explains why."""

    earlier: int
    later: int
    why: str
    text: str
    premises: tuple[Edge, ...] = ()
    """The edges from which this one follows, if its text relies on them."""

    def with_premises(self) -> Iterator[Edge]:
        """Yield the edges from which this edge was derived, recursively, and then this edge itself."""
        for premise in self.premises:
            yield from premise.with_premises()
        yield self


class Stale(NamedTuple):
    """A call found a value that was overwritten before it began.

    `writer` had written the value (None: it was there from the start), `overwriter` comes after it, and
    `seen`, which is the overwriter or comes after it, had returned before `reader` was invoked. `steps` are
    the edges from the writer to the overwriter, on to `seen`, and on to the reader.
    """

    reader: int
    writer: int | None
    overwriter: int
    seen: int
    steps: Sequence[Edge] = ()


class ForcedOrder(NamedTuple):
    """The orderings that every linearization of a witness would have to respect.

    `edges` are the orderings to show. `cycle` has those that form a cycle, if any. `stale` describes a call
    that found an overwritten value, if there is one.
    """

    edges: Sequence[Edge]
    cycle: Sequence[Edge]
    stale: Stale | None


def forced_order(
    calls: Calls, kinds: Kinds, shown: Sequence[int], name: Callable[[int], str], start: int | None = None
) -> ForcedOrder:
    """Return the forced order among the shown calls; `name` describes a call.

    `calls` are all calls of the witness, since a value's only writer must be unique among all of them.
    `start` is the call that left the initial value, if it is among them.
    """
    plain = [*_real_time(calls, shown, name), *_reads_from(calls, kinds, shown, name)]
    if len(shown) > CYCLE_SEARCH_MAX_CALLS or not all(kinds.flat[kind] for kind in calls.kinds):
        return ForcedOrder(plain, _cycle(plain) if len(shown) <= CYCLE_SEARCH_MAX_CALLS else (), None)
    return _Saturation(calls, kinds, shown, name, start).saturate(plain)


def _real_time(calls: Calls, shown: Sequence[int], name: Callable[[int], str]) -> Iterator[Edge]:
    """Yield the precedences in real time that don't follow from others."""
    invokes, returns = calls.invokes, calls.returns
    for later in shown:
        before = [call for call in shown if returns[call] < invokes[later]]
        latest_begin = max((invokes[call] for call in before), default=-1)
        for earlier in before:
            if returns[earlier] > latest_begin:
                text = f"{name(earlier)} had returned when {name(later)} was invoked"
                yield Edge(earlier, later, "real-time", text)


def _reads_from(
    calls: Calls, kinds: Kinds, shown: Sequence[int], name: Callable[[int], str]
) -> Iterator[Edge]:
    """Yield edges from the only writer of a value to the calls that read or replaced it."""
    writers = writers_of(calls, kinds)
    listed = set(shown)
    for call in shown:
        value = kinds.reads[calls.kinds[call]]
        sources = writers.get(value, [])
        if value in (NONE, kinds.initial) or len(sources) != 1 or sources[0] not in listed - {call}:
            continue
        replaces = kinds.writes[calls.kinds[call]] != NONE
        why, verb = ("overwrites", "replaced") if replaces else ("reads", "returned")
        yield Edge(sources[0], call, why, f"{name(call)} {verb} the value of {name(sources[0])}")


def writers_of(calls: Calls, kinds: Kinds) -> dict[int, list[int]]:
    """Return the calls that write each value."""
    writers: dict[int, list[int]] = {}
    for call, kind in enumerate(calls.kinds):
        if kinds.writes[kind] != NONE:
            writers.setdefault(kinds.writes[kind], []).append(call)
    return writers


class _Finding(NamedTuple):
    """A call that found a value, and the value's only writer (None: it was there from the start)."""

    reader: int
    writer: int | None


class _Saturation:
    """Derives further orderings among a witness's calls, until it finds a cycle or can derive no more.

    The rule is that no other write can come between a value's only write and a call that found the value.
    """

    def __init__(
        self,
        calls: Calls,
        kinds: Kinds,
        shown: Sequence[int],
        name: Callable[[int], str],
        start: int | None,
    ) -> None:
        self._calls = calls
        self._kinds = kinds
        self._shown = shown
        self._name = name
        self._start = start
        self._writers = writers_of(calls, kinds)
        self._effective = self._took_effect()
        # What came before the start, or is the start, is over: the value that it left is there at first.
        begun = -1 if start is None else calls.invokes[start]
        over = {call for call in shown if call == start or calls.returns[call] < begun}
        self._counting = self._effective - over
        self._findings = list(self._find())
        self._mutators = [
            call for call in shown if call in self._counting and kinds.writes[calls.kinds[call]] != NONE
        ]

    def saturate(self, plain: Sequence[Edge]) -> ForcedOrder:
        """Derive further orderings from the `plain` ones until they conflict, and return the result.

        Of the derived orderings, only those on the cycle are included.
        """
        cycle = _cycle(plain)
        if cycle:
            return ForcedOrder(plain, cycle, None)
        known = {(edge.earlier, edge.later): edge for edge in reversed(plain)}
        while True:
            reach = {call: set(_reached(known.values(), call)) for call in self._shown}
            stale = self._stale(reach)
            if stale is not None:
                cycle = self._around(stale, known.values())
                before = [] if stale.writer is None else _path(known.values(), stale.writer, stale.overwriter)
                return _with_cycle(plain, cycle, stale._replace(steps=[*before, *cycle[1:]]))
            new = [
                edge
                for edge in self._derived(reach, known.values())
                if (edge.earlier, edge.later) not in known
            ]
            if cycle or not new:
                return _with_cycle(plain, cycle, None)
            known.update({(edge.earlier, edge.later): edge for edge in new})
            cycle = _cycle(known.values())

    def _around(self, stale: Stale, known: Iterable[Edge]) -> list[Edge]:
        """Return the cycle of orderings that a stale read causes.

        The read must come before the write that replaced its value, but real time puts it after that write.
        """
        closing = self._before_overwriter(stale.reader, stale.writer, stale.overwriter)
        seen = self._name(stale.seen)
        reader = self._name(stale.reader)
        text = f"{seen} had returned when {reader} was invoked"
        path = _path(known, stale.overwriter, stale.seen)
        return [closing, *path, Edge(stale.seen, stale.reader, "real-time", text)]

    def _find(self) -> Iterator[_Finding]:
        kinds = self._kinds
        listed = set(self._shown)
        for call in self._shown:
            value = kinds.reads[self._calls.kinds[call]]
            if value == NONE or call not in self._counting:
                continue
            sources = self._writers.get(value, [])
            if value == kinds.initial and set(sources) <= {self._start}:
                yield _Finding(call, None)
            elif value != kinds.initial and len(sources) == 1 and sources[0] in listed - {call}:
                yield _Finding(call, sources[0])

    def _took_effect(self) -> set[int]:
        """Return the calls that completed, or are the only writer of a value that such a call found."""
        column = self._calls.kinds
        reads = self._kinds.reads
        initial = self._kinds.initial
        effective = {call for call in range(len(column)) if self._calls.returns[call] != FOREVER}
        pending = list(effective)
        while pending:
            value = reads[column[pending.pop()]]
            sources = self._writers.get(value, ())
            # The initial value needs no writer, so finding it proves nothing about one.
            if value != initial and len(sources) == 1 and sources[0] not in effective:
                effective.add(sources[0])
                pending.append(sources[0])
        return effective

    def _ends(self, finding: _Finding) -> Iterator[int]:
        """Yield the writes of other values than the one that the call in `finding` found.

        Each of them must come either before the found value was written, or after it was found.
        """
        value = self._kinds.reads[self._calls.kinds[finding.reader]]
        for call in self._mutators:
            if call not in finding and self._kinds.writes[self._calls.kinds[call]] != value:
                yield call

    def _derived(self, reach: dict[int, set[int]], known: Collection[Edge]) -> Iterator[Edge]:
        for finding in self._findings:
            reader, writer = finding
            for other in self._ends(finding):
                if writer is None or other in reach[writer]:
                    yield self._before_overwriter(reader, writer, other)
                elif reader in reach[other]:
                    one = self._name(other)
                    source = self._name(writer)
                    text = f"{self._name(reader)} came after {one} and still found what {source} wrote"
                    # That a call began after a completed one returned shows in the picture.
                    path = _path(known, other, reader)
                    is_plain = all(edge.why == "real-time" for edge in path)
                    yield Edge(other, writer, "value", text, () if is_plain else tuple(path))

    def _before_overwriter(self, reader: int, writer: int | None, overwriter: int) -> Edge:
        found = self._name(reader)
        after = self._name(overwriter)
        source = self._start if writer is None else writer
        since = "the initial value" if source is None else f"what {self._name(source)} left"
        return Edge(reader, overwriter, "value", f"{found} found {since}, which {after} replaced")

    def _stale(self, reach: dict[int, set[int]]) -> Stale | None:
        """Return the stale call that was invoked last, if there is one."""
        invokes, returns = self._calls.invokes, self._calls.returns
        for finding in sorted(self._findings, key=lambda each: -invokes[each.reader]):
            reader, writer = finding
            for other in self._ends(finding):
                if writer is not None and other not in reach[writer]:
                    continue
                later = [call for call in (other, *reach[other]) if returns[call] < invokes[reader]]
                if later:
                    written = self._kinds.writes[self._calls.kinds[other]]
                    seen = [call for call in later if self._kinds.reads[self._calls.kinds[call]] == written]
                    return Stale(reader, writer, other, other if other in later else min(seen or later))
        return None


def _with_cycle(plain: Sequence[Edge], cycle: Sequence[Edge], stale: Stale | None) -> ForcedOrder:
    """Return a `ForcedOrder` that shows the `plain` edges, plus any further edges of `cycle`."""
    return ForcedOrder([*plain, *(edge for edge in cycle if edge not in plain)], cycle, stale)


def _reached(edges: Iterable[Edge], source: int) -> dict[int, Edge]:
    """Return the calls that come after one, each with the last edge of a shortest path to it."""
    after: dict[int, list[Edge]] = {}
    for edge in edges:
        after.setdefault(edge.earlier, []).append(edge)
    came: dict[int, Edge] = {}
    pending = [source]
    for call in pending:
        for edge in after.get(call, ()):
            if edge.later not in came:
                came[edge.later] = edge
                pending.append(edge.later)
    return came


def _path(edges: Iterable[Edge], source: int, target: int) -> list[Edge]:
    """Return the shortest path along the edges; empty if there is none."""
    came = _reached(edges, source)
    path = list[Edge]()
    while target != source and target in came:
        path.insert(0, came[target])
        target = path[0].earlier
    return path


def _cycle(edges: Iterable[Edge]) -> list[Edge]:
    """Return a shortest cycle; empty if there is none."""
    every = list(edges)
    cycles = ([edge, *back] for edge in every if (back := _path(every, edge.later, edge.earlier)))
    return min(cycles, key=len, default=[])
