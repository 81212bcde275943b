"""Divides a run into intervals, and says for each whether the system had to serve in it.

A fault changes the cluster when its injection starts, when it is fully on (`began`), when its undoing starts
(`ended`) and when that is complete (`cleared`). An interval is the time between two changes, so the same
nodes and links are disturbed throughout. A system claims to recover within some seconds of each change.

Service is claimed in an interval if the nodes that are up and connected are enough (`healthy_spans.Serving`).
A run can't pass if the system doesn't serve then. But a violation needs more: the claim must be certain.
For that the system has to tolerate all the faults, none of them may be ending, and the nodes must still be
enough without those whose links are slow or lossy.

A node that exits and is restarted by its own policy changes only what is certain. Its return is part of the
system's recovery, so the claim goes on meanwhile, and its time doesn't count anew.

For example, three nodes claim to recover in 2 s. n1 is killed at 10 s, started at 20 s and back at 21 s:

    interval      service            a violation may rest on
    0 to 10 s     claimed            nothing: this is the baseline, with which the rest is compared
    10 to 20 s    certain            12 to 20 s, through n2 and n3
    20 to 21 s    claimed            nothing: the fault is ending
    from 21 s     certain            from 23 s, through all nodes
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.system import claims_service_during_faults, claims_service_with

from ...faults.claims import implied_weather
from ...faults.occurrence import FaultRecord
from ...spec.reach import Reach
from .facts import once_for_facts
from .healthy_spans import Serving

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from .facts import Facts


class Interval(NamedTuple):
    """A period from `start` to `end`, and the ids of the `faults` that are on throughout."""

    start: int
    end: int
    faults: tuple[str, ...] = ()
    is_claimed: bool = False
    certain_nodes: frozenset[str] | None = None
    """The nodes whose failure to serve would be a violation, or None if the faults rule that out."""


class SpanToServe(NamedTuple):
    """A time span, from `start` to `end`, in which `nodes` had to serve requests.

    `faults` are the ids of the faults that were on. `changed` is when a fault last began or ended, which is
    earlier than `start` by the time that the system has to recover.
    """

    changed: int
    start: int
    end: int
    nodes: frozenset[str]
    faults: tuple[str, ...]


def must_serve(facts: Facts) -> bool:
    """Return whether the system claims to serve with the nodes that have not stopped for good."""
    gone = facts.gone()
    running = frozenset(member.name for member in facts.members) - gone
    return facts.claims_to_serve and (not gone or claims_service_with(facts.system, facts.members, running))


@once_for_facts
def timeline_of(facts: Facts) -> list[Interval]:
    """Cut a run into intervals in which the same faults are on, up to its final operations."""
    return list(_intervals(facts, facts.disturbances, since=0))


@once_for_facts
def spans_to_serve(facts: Facts) -> list[SpanToServe]:
    """Return the spans after the first fault in which a failure to serve can be a violation.

    Each begins when the system has had its time to recover, so its `start` may lie beyond its `end`.
    """
    if not facts.had_faults:
        return []
    intervals = _intervals(facts, facts.disturbances, since=0, with_restarts=True)
    after_baseline = (interval for interval in intervals if interval.start >= facts.quiet[0].end)
    return [span for interval in after_baseline if (span := _span_to_serve(facts, interval))]


def span_to_serve_now(facts: Facts) -> SpanToServe | None:
    """Return the span without faults in which the system has to serve right now, if there is one.

    That is the last of `spans_to_serve`, but is found without going through the whole run.
    """
    if facts.after_faults is None or not facts.had_faults:
        return None
    intervals = list(_intervals(facts, (), since=facts.after_faults.start, with_restarts=True))
    if not intervals or intervals[-1].faults or intervals[-1].end < facts.now:
        return None
    return _span_to_serve(facts, intervals[-1])


def _span_to_serve(facts: Facts, interval: Interval) -> SpanToServe | None:
    if interval.certain_nodes is None:
        return None
    recovered = interval.start + facts.time_to_recover
    return SpanToServe(interval.start, recovered, interval.end, interval.certain_nodes, interval.faults)


def _intervals(
    facts: Facts, faults: Sequence[FaultRecord], *, since: int, with_restarts: bool = False
) -> Iterator[Interval]:
    """Yield the intervals in which the same faults are on, from the time `since` on.

    `faults` must have at least those that were on since then.
    """
    end = facts.now if facts.ending.final is None else facts.ending.final
    records = [replace(fault, began=facts.injection_of(fault)) for fault in faults]
    records += absences(facts, with_restarts=with_restarts)
    times = {since, *_times_of_changes([*faults, *records])}
    changes = sorted(time for time in times if since <= time < end)
    claims = _Claims(facts)
    periods = pairwise([*changes, end])
    for (start, stop), active in zip(periods, _active_faults(records, changes), strict=True):
        yield Interval(
            start,
            stop,
            tuple(fault.id for fault in active),
            claims.is_claimed(active, start),
            claims.certain_nodes(active, start, stop),
        )


class _Claims:
    """Decides whether a system has to serve while a given set of faults is on, and through which nodes."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._serving = Serving(facts.members, facts.system)

    def is_claimed(self, active: Sequence[FaultRecord], time: int) -> bool:
        system = self._facts.system
        if active:
            for_safety_only = implied_weather(system)  # loss, delay or slow disks, which it only survives
            if any(fault.fault in for_safety_only for fault in active):
                return False
            if not claims_service_during_faults(system, self._facts.members):
                return False
        return bool(self._serving.sets(self._reach(active, time), certain=False))

    def certain_nodes(self, active: Sequence[FaultRecord], start: int, end: int) -> frozenset[str] | None:
        facts = self._facts
        at_their_worst = [_with_full_extent(facts, fault) for fault in active]
        for fault in at_their_worst:
            is_being_undone = fault.ended is not None and fault.ended <= start
            if is_being_undone or not _claims_service_under(facts, fault):
                return None
        serving_sets = self._serving.sets(self._reach(at_their_worst, start))
        if not serving_sets:
            return None
        # The system may serve with any of these sets, so only the nodes in all of them must serve.
        nodes = frozenset.intersection(*serving_sets)
        # A fault such as maintenance names no silent node and no impaired link.
        touched = {node for fault in active if not (fault.silent or fault.impaired) for node in fault.nodes}
        recovered = start + facts.recovery
        in_place = _nodes_that_serve_in_place(facts, frozenset.union(*serving_sets), nodes, recovered, end)
        return nodes | in_place | _nodes_that_keep_their_role(facts, touched, nodes, recovered, end)

    def _reach(self, active: Sequence[FaultRecord], time: int) -> Reach:
        return _silence_dead_nodes(disturbed_by(active, time), self._facts.dead)


def _times_of_changes(records: Sequence[FaultRecord]) -> set[int]:
    """Return the times at which some fault began, ended or was cleared."""
    times = (time for record in records for time in (record.began, record.ended, record.cleared))
    return {time for time in times if time is not None}


def _nodes_that_keep_their_role(
    facts: Facts, touched: Collection[str], others: Collection[str], start: int, end: int
) -> set[str]:
    """Return the nodes in `touched` that still act as leaders under a fault such as maintenance.

    Such a node has served a kind of operation that none of the `others` served from `start` to `end`. The
    followers go on refusing, so only the attempts through the leader can show whether the system serves.
    """
    return {
        node
        for tracks in facts.tracks.values()
        for node in tracks.keys() & touched
        if tracks[node].last_served(end)
        if not any(tracks[peer].succeeded_during(start, end) for peer in tracks.keys() & others)
    }


def _nodes_that_serve_in_place(
    facts: Facts, possible: Collection[str], certain: Collection[str], start: int, end: int
) -> set[str]:
    """Return the `possible` nodes that served a kind of operation which the `certain` ones refused.

    If a partition leaves two majorities, only the node between them is surely in the one that works. It
    may be a standby, and only the leader beside it shows that.
    """
    found = set()
    for tracks in facts.tracks.values():
        asked = {node for node in tracks.keys() & certain if tracks[node].within(start, end)}
        serving = {node for node in tracks.keys() & possible if tracks[node].succeeded_during(start, end)}
        if asked and asked.isdisjoint(serving):
            found |= serving
    return found


def _with_full_extent(facts: Facts, fault: FaultRecord) -> FaultRecord:
    """Return a copy of a fault's record that assumes the most disturbance which the fault may have caused.

    The copy begins when the injection started, which may be well before the fault was fully on. If the record
    doesn't say which nodes or links were disturbed, all of the fault's target nodes count as down.
    """
    silent = fault.silent if fault.silent or fault.impaired else fault.nodes
    return replace(fault, began=facts.injection_of(fault), silent=silent)


def _claims_service_under(facts: Facts, fault: FaultRecord) -> bool:
    """Return whether the system certainly has to serve under a fault, as long as enough nodes are left."""
    if fault.fault not in facts.system.tolerated() or "served-during-faults" in facts.system.skipped_gates:
        return False
    if not claims_service_during_faults(facts.system, facts.members):
        return False
    # If it names no node and no link, nobody can tell which nodes are left to serve.
    return bool(fault.silent or fault.impaired)


def claimed_reach(facts: Facts) -> list[Reach]:
    """Return which nodes and links were disturbed over time, for deciding when the system had to serve.

    Under a fault during which the system does not claim to serve, all nodes count as silent.
    """
    everyone = tuple(member.name for member in facts.members)
    records = []
    for fault in facts.disturbances:
        record = _with_full_extent(facts, fault)
        records.append(record if _claims_service_under(facts, record) else replace(record, silent=everyone))
    return disturbances(records)


def absences(facts: Facts, *, with_restarts: bool = False) -> Iterator[FaultRecord]:
    """Yield a made-up `FaultRecord` for each span in which a node was down although no fault held it.

    The node had exited and stayed down, or was held at a trigger until a fault struck. `with_restarts` adds
    the spans in which a node had exited, and its restart policy had not yet brought it back.
    """
    yield from _waits_at_triggers(facts)
    for node in facts.nodes.values():
        up_times = sorted(incarnation.up for incarnation in node.lives if incarnation.up is not None)
        for incarnation in node.lives:
            if incarnation.left_node_down or (with_restarts and incarnation.restarts):
                next_up = bisect_right(up_times, incarnation.end)
                back = up_times[next_up] if next_up < len(up_times) else None
                yield FaultRecord(
                    f"exit of {node.name}", "exit", silent=(node.name,), began=incarnation.end, cleared=back
                )


def _waits_at_triggers(facts: Facts) -> Iterator[FaultRecord]:
    """Yield a made-up `FaultRecord` for each span in which a node was held until a fault could strike.

    A fault with a trigger holds a node at some event, so that it strikes exactly there. That takes seconds if
    injecting the fault needs an answer from the cluster, which may be unable to give one without the node.
    """
    for fault in facts.faults:
        fired = facts.injection_of(fault)
        if fault.triggered_by is not None and fired is not None and fired != fault.began:
            waiting = (fault.triggered_by["node"],)
            yield FaultRecord(
                f"trigger of {fault.id}", "trigger", silent=waiting, began=fired, cleared=fault.began
            )


def disturbed_by(records: Sequence[FaultRecord], time: int) -> Reach:
    """Return the nodes that these faults silence and the links that they impair, as a `Reach`."""
    silent = {node for record in records for node in record.silent}
    impaired = {link for record in records for link in record.impaired}
    return Reach(time, silent, impaired, {link for record in records for link in record.strained})


def disturbances(records: Sequence[FaultRecord]) -> list[Reach]:
    """Derive from the faults a timeline of which nodes were down or paused, and which links impaired."""
    times = {0}
    for record in records:
        times.update(time for time in (record.began, record.cleared) if time is not None)
    changes = sorted(times)
    dead = _times_of_death(records)
    return [
        _silence_dead_nodes(disturbed_by(active, time), dead)
        for active, time in zip(_active_faults(records, changes), changes, strict=True)
    ]


def _times_of_death(records: Sequence[FaultRecord]) -> dict[str, int]:
    return {node: record.began for record in records if record.began is not None for node in record.dead}


def _silence_dead_nodes(reach: Reach, dead: Mapping[str, int]) -> Reach:
    """Return `reach` with the nodes that were killed for good by its time marked as down.

    `dead` has the time of each such kill. These nodes stay down even after their fault has ended.
    """
    died = [node for node, time in dead.items() if time <= reach.time]
    return reach._replace(silent={*reach.silent, *died}) if died else reach


def _active_faults(records: Sequence[FaultRecord], times: Sequence[int]) -> Iterator[list[FaultRecord]]:
    """Yield for each of `times`, which must be ascending, the list of the faults that are on at that time.

    Each list keeps the order of `records`.
    """
    starts = ((fault.began, index) for index, fault in enumerate(records) if fault.began is not None)
    coming = deque(sorted(starts))
    begun: list[int] = []
    for time in times:
        while coming and coming[0][0] <= time:
            _, index = coming.popleft()
            begun.append(index)
        begun = sorted(index for index in begun if not _is_cleared(records[index], time))
        yield [records[index] for index in begun]


def _is_cleared(fault: FaultRecord, time: int) -> bool:
    return fault.cleared is not None and fault.cleared <= time
