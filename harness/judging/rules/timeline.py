"""The timeline of a run: when faults were active.

A fault has three times: it is fully on from `began` to `ended`, and is fully undone at `cleared`. A *stretch*
is the time between two such changes, so the same nodes and links are disturbed throughout. A system claims to
recover within some seconds of each change. That claim is checked in stretches that are at least as long, if
the system claims to serve with the remaining nodes.

`stretches` cuts a whole run up in this way, for the sanity checks. `spans_to_serve` is stricter, since a
violation may rest on it: it keeps only stretches under faults that the system tolerates, and takes the time
for a recovery off their start. Both derive a `Reach` from the active faults, which says what nodes are silent
and what links are impaired, and ask `healthy_spans.Serving` whether enough nodes are left.

For example, three nodes claim to recover in 2 s. n1 is killed at 10 s, started at 20 s and back at 21 s:

    stretch       span to serve
    0 to 10 s     none: this is the baseline
    10 to 20 s    12 to 20 s, through n2 and n3
    20 to 21 s    none: the fault is ending
    from 21 s     from 23 s, through all nodes
"""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.system import claims_service_during_faults

from ...faults.claims import implied_weather
from ...faults.occurrence import FaultRecord
from ...spec.reach import Reach
from .facts import once_for_facts
from .healthy_spans import Serving

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from .facts import Facts


class Stretch(NamedTuple):
    """A period from `start` to `end` (nanoseconds), its `active` faults, and whether service is claimed."""

    start: int
    end: int
    active: frozenset[str]
    claimed: bool


class SpanToServe(NamedTuple):
    """From `start` to `end`, these `nodes` had to serve. The `faults` were on since the time `changed`."""

    changed: int
    start: int
    end: int
    nodes: frozenset[str]
    faults: tuple[str, ...]


@once_for_facts
def spans_to_serve(facts: Facts) -> list[SpanToServe]:
    """Return the stretches of a run after its first fault in which the system claims to serve.

    Each `start` is the time for a recovery after the change, so it may lie beyond the `end`.
    """
    return _spans_to_serve(facts, facts.disturbances, facts.quiet[0].end)


def span_to_serve_now(facts: Facts) -> SpanToServe | None:
    """Return the last of the `spans_to_serve` if it has no fault, and still lasts."""
    if facts.after_faults is None:
        return None
    spans = _spans_to_serve(facts, (), facts.after_faults.start)
    return spans[-1] if spans and not spans[-1].faults and spans[-1].end >= facts.now else None


def _spans_to_serve(facts: Facts, faults: Sequence[FaultRecord], since: int) -> list[SpanToServe]:
    """Return the spans from one change on. `faults` has at least those that were on since then."""
    if not facts.had_faults:
        return []
    end = facts.now if facts.ending.final is None else facts.ending.final
    records = [_with_full_extent(facts, fault) for fault in faults]
    records += absences(facts, with_restarts=True)
    times = {since, *_times_of_changes(records)}
    changes = sorted(time for time in times if since <= time < end)
    serving = Serving(facts.members, facts.system)
    tolerated = facts.system.tolerated() if records else ()
    # A fault such as maintenance names no silent node and no impaired link.
    of_unknown_effect = {fault.id for fault in faults if not (fault.silent or fault.impaired)}

    def is_claimed_under(fault: FaultRecord, time: int) -> bool:
        is_being_undone = fault.ended is not None and fault.ended <= time
        return fault.fault in tolerated and not is_being_undone and _claims_service_under(facts, fault)

    spans = []
    for changed, stop, active in _cut_at_changes(records, changes, end):
        if not all(is_claimed_under(fault, changed) for fault in active):
            continue
        reach = _silence_dead_nodes(disturbed_by(active, changed), facts.dead)
        serving_sets = serving.sets(reach)
        if not serving_sets:
            continue
        # The system may serve with any of these sets, so only the nodes in all of them must serve.
        nodes = frozenset.intersection(*serving_sets)
        touched = {node for fault in active if fault.id in of_unknown_effect for node in fault.nodes}
        recovered = changed + facts.recovery
        nodes |= _nodes_that_keep_their_role(facts, touched, nodes, recovered, stop)
        fault_ids = tuple(fault.id for fault in active)
        spans.append(SpanToServe(changed, recovered + facts.skip_idle, stop, nodes, fault_ids))
    return spans


def _times_of_changes(records: Sequence[FaultRecord]) -> set[int]:
    """Return the times at which some fault began, ended or was cleared."""
    times = (time for record in records for time in (record.began, record.ended, record.cleared))
    return {time for time in times if time is not None}


def _cut_at_changes(
    records: Sequence[FaultRecord], changes: Sequence[int], end: int
) -> Iterator[tuple[int, int, list[FaultRecord]]]:
    """Yield each of some rising times, with the next one (or `end`) and the faults that are on from then."""
    periods = pairwise([*changes, end])
    for (start, stop), active in zip(periods, _active_faults(records, changes), strict=True):
        yield start, stop, active


def _nodes_that_keep_their_role(
    facts: Facts, touched: Collection[str], others: Collection[str], start: int, end: int
) -> set[str]:
    """Return the nodes under maintenance or the like that serve a kind of operation which the others don't.

    Such a fault need not depose a leader. The followers then go on refusing, so only the attempts through the
    leader can show whether the system serves.
    """
    return {
        node
        for tracks in facts.tracks.values()
        for node in tracks.keys() & touched
        if tracks[node].last_served(end)
        if not any(tracks[peer].succeeded_during(start, end) for peer in tracks.keys() & others)
    }


def _with_full_extent(facts: Facts, fault: FaultRecord) -> FaultRecord:
    """Return a fault at its worst: on since its injection, and silencing its nodes if its effect is unknown.

    The injection is when the fault first touched the cluster, which may be well before it was fully on.
    """
    silent = fault.silent if fault.silent or fault.impaired else fault.nodes
    return replace(fault, began=facts.injection_of(fault), silent=silent)


def _claims_service_under(facts: Facts, fault: FaultRecord) -> bool:
    """Return whether a fault that the system tolerates leaves its claim to serve in force."""
    if "served-during-faults" in facts.system.skipped_gates:
        return False
    if not claims_service_during_faults(facts.system, facts.members):
        return False
    # If it names no node and no link, nobody can tell which nodes are left to serve.
    return bool(fault.silent or fault.impaired)


def claimed_reach(facts: Facts) -> list[Reach]:
    """Return the reachability over time by which `spans_to_serve` goes.

    Under a fault that takes the claim to serve away, all nodes count as silent.
    """
    everyone = tuple(member.name for member in facts.members)
    tolerated = facts.system.tolerated()
    records = []
    for fault in facts.disturbances:
        record = _with_full_extent(facts, fault)
        is_claimed = fault.fault in tolerated and _claims_service_under(facts, record)
        records.append(record if is_claimed else replace(record, silent=everyone))
    return disturbances(records)


def absences(facts: Facts, *, with_restarts: bool = False) -> Iterator[FaultRecord]:
    """Yield the spans in which a node was silent although no fault says so, as if one had held it down."""
    yield from _waits_at_triggers(facts)
    for node in facts.nodes.values():
        up_times = sorted(life.up for life in node.lives if life.up is not None)
        for life in node.lives:
            if life.left_node_down or (with_restarts and life.restarts):
                next_up = bisect_right(up_times, life.end)
                back = up_times[next_up] if next_up < len(up_times) else None
                yield FaultRecord(
                    f"exit of {node.name}", "exit", silent=(node.name,), began=life.end, cleared=back
                )


def _waits_at_triggers(facts: Facts) -> Iterator[FaultRecord]:
    """Yield the spans in which a node stood at a trigger until its fault was on.

    A trigger holds a node at some event, so that the fault strikes exactly there. That takes seconds if the
    fault needs an answer, which the cluster may be unable to give without the node.
    """
    for fault in facts.faults:
        fired = facts.injection_of(fault)
        if fault.triggered_by is not None and fired is not None and fired != fault.began:
            waiting = (fault.triggered_by["node"],)
            yield FaultRecord(
                f"trigger of {fault.id}", "trigger", silent=waiting, began=fired, cleared=fault.began
            )


def stretches(
    records: Sequence[FaultRecord], end: int, members: Sequence[Member], system: type[System]
) -> list[Stretch]:
    """Cut the run into stretches, up to `end`. Until a fault is cleared it counts as on."""
    changes = sorted({0, end, *(time for time in _times_of_changes(records) if time < end)})
    serving = Serving(members, system)
    for_safety_only = implied_weather(system)  # loss, delay or slow disks under which it need not serve
    dead = _times_of_death(records)
    serves_during_faults = claims_service_during_faults(system, members)
    result = []
    for start, stop, active in _cut_at_changes(records, changes[:-1], changes[-1]):
        reach = _silence_dead_nodes(disturbed_by(active, start), dead)
        has_enough_nodes = bool(serving.sets(reach, certain=False))
        are_faults_covered = all(
            serves_during_faults and fault.fault not in for_safety_only for fault in active
        )
        fault_ids = frozenset(fault.id for fault in active)
        result.append(Stretch(start, stop, fault_ids, claimed=has_enough_nodes and are_faults_covered))
    return result


def disturbed_by(records: Sequence[FaultRecord], time: int) -> Reach:
    """Return the reachability under these faults, as derived from their actions."""
    silent = {node for record in records for node in record.silent}
    impaired = {link for record in records for link in record.impaired}
    return Reach(time, silent, impaired, {link for record in records for link in record.strained})


def disturbances(records: Sequence[FaultRecord]) -> list[Reach]:
    """Return the reachability over the whole run, as derived from the faults' actions."""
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
    """Count the nodes as silent that had died by then: that outlasts the fault which killed them."""
    died = [node for node, time in dead.items() if time <= reach.time]
    return reach._replace(silent={*reach.silent, *died}) if died else reach


def _active_faults(records: Sequence[FaultRecord], times: Sequence[int]) -> Iterator[list[FaultRecord]]:
    """Yield the faults that are on at each of some rising times, in the order of `records`."""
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
