"""Remarks on disk faults for a verdict: crash points hit, what was lost before a failure, and allowed exits.

A crash point is a kind of disk call, such as "`fsync log` following `write`", at which a server can be
crashed. A strike is one kill or power cut. `faults_before` finds the strikes that came before a violation,
`suspects` ranks them, and `last_strike` says what data they lost.

What is near a failure in time need not have caused it. So these remarks state facts and list candidates, and
`suspects` only decides what `shrink` tries first.

The `evidence` of a fault lists its actions. That of a violation has some of these keys:

    operations         the witness: a few operations that no order explains
    cited_operations   operations that a property or a rule refers to
    refused            the kinds of operation that were not served. Only an outage has this key
    errors             the clients' errors, in an outage or on a broken key
    notes              events that nodes have recorded, which break a property
    time               when the violation began or showed, in nanoseconds
    lost               the acknowledged elements that a set or a queue has lost
    stuck              the position of the operation that no order explains, such as the read that lacks them
    node               the node at which the violation showed
    signature          only of a real server (`signatures.py`). Its `seen` is when the violation's operations
                       had ended, or else `time`. Its `files` are those that `shrink` has found harmful
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import SECOND

from ...backends.events import DiskPoint, NodeGaveUp
from ...store.findings.shapes import SIGNATURE
from ...store.findings.titles import STALE_READ, SYMPTOM, missed_a_write
from ...verdict import Aside
from ..context import injection_times
from ..rules.thresholds import SETTLE
from .lost_files import by_pattern, losses_in_words, lost_files

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.checkers.result import Violation
    from splitbrain.histories import History

    from ...faults.occurrence import FaultRecord

REASON_CHARACTERS = 200
MAX_CANDIDATES = 3


def with_hits(seen: Iterable[DiskPoint], records: Iterable[FaultRecord]) -> tuple[DiskPoint, ...]:
    """Merge the crash points that all nodes have reached, and count the faults that struck at each point.

    A crash point is a disk call at which a node can be crashed. It is identified by its `effect`, the call
    itself, and by the call that it `follows`.
    """
    by_kind: dict[tuple[str, str], list[DiskPoint]] = {}
    for point in seen:
        by_kind.setdefault((point.effect, point.follows), []).append(point)
    hits = Counter(
        (trigger["effect"], trigger["where"]["follows"]) for fault in records if (trigger := point_of(fault))
    )
    return tuple(_add_up(points, hit=hits[kind]) for kind, points in sorted(by_kind.items()))


def _add_up(points: Sequence[DiskPoint], hit: int) -> DiskPoint:
    """Add up how often the nodes made the disk call of one crash point."""
    calls = sum(point.seen for point in points)
    calls_while_up = sum(point.serving for point in points)
    calls_in_restarts = sum(point.recovering for point in points)
    calls_while_trigger_only_counted = sum(point.watched for point in points)
    return DiskPoint(
        effect=points[0].effect,
        follows=points[0].follows,
        seen=calls,
        hit=hit,
        serving=calls_while_up,
        recovering=calls_in_restarts,
        watched=calls_while_trigger_only_counted,
    )


def point_of(record: FaultRecord) -> Mapping[str, Any] | None:
    """Return the `node`, `effect` and `where` of the crash point at which a fault struck, if it did."""
    return record.triggered_by if record.triggered_by and record.triggered_by.get("where") else None


def describe_point(effect: str, where: Mapping[str, Any]) -> str:
    """Return a crash point in words, such as "before `fsync log` (following `write`)"."""
    follows = f" (following `{where['follows']}`)" if where.get("follows") else ""
    recovery = ", during recovery" if where.get("recovery") else ""
    return f"{where.get('phase', 'before')} `{effect}`{follows}{recovery}"


def suspects(
    records: Sequence[FaultRecord], evidence: Mapping[str, Any], history: History
) -> list[FaultRecord]:
    """Order the faults that began by how likely each caused a violation with this evidence.

    A crash loses what was just written, so the fault that follows an operation of the evidence most closely
    comes first. Say a write at 3 s is missed by a read at 9 s. Then a kill at 3.1 s ranks before one at 8 s,
    and both rank before one at 10 s.

    Without operations, a fault with an error comes first, such as one after which a node did not start, and
    then the last one before the violation. For an outage, the faults that disturbed a node or a link come
    first, by their distance from its start.
    """
    times = _times_of_violation(evidence, history)
    injected = [fault for fault in records if fault.began is not None]
    if _is_outage(evidence):
        return sorted(injected, key=lambda fault: _rank_for_outage(fault, times))
    last_fault_began = max((fault.began or 0 for fault in records), default=0)
    return sorted(injected, key=lambda fault: _rank_for_other_violation(fault, times, last_fault_began))


def _is_outage(evidence: Mapping[str, Any]) -> bool:
    return "refused" in evidence


class _ViolationTimes(NamedTuple):
    """When a violation came about, in nanoseconds."""

    invocations: Sequence[int]
    """When the operations in the violation's evidence were invoked."""
    cites_only_start: bool
    """Whether the evidence cites only how things began, such as the submission of a job that was lost."""
    showed: float
    """When the violation showed: the last invocation, or else the evidence's `time`, or else infinity."""


def _times_of_violation(evidence: Mapping[str, Any], history: History) -> _ViolationTimes:
    invocations = _times_of_evidence(evidence, history)
    has_witness = bool(evidence.get("operations"))
    cites_only_start = len(invocations) == 1 and not has_witness
    showed: float
    if cites_only_start:
        showed = inf
    elif invocations:
        showed = max(invocations)
    else:
        showed = evidence.get("time") or inf
    return _ViolationTimes(invocations, cites_only_start, showed)


def _rank_for_outage(fault: FaultRecord, times: _ViolationTimes) -> tuple[bool, float]:
    """Return a sort key that is least for the likeliest cause of an outage."""
    disturbs_nobody = not (fault.silent or fault.impaired)
    # The distance counts in both directions. The last answer comes just before a kill, but may come some time
    # after another fault has begun.
    distance_from_outage = abs(times.showed - (fault.began or 0))
    return disturbs_nobody, distance_from_outage


def _rank_for_other_violation(
    fault: FaultRecord, times: _ViolationTimes, last_fault_began: int
) -> tuple[float, bool, bool, float]:
    """Return a sort key for faults that puts the likeliest cause of a violation first. Not for outages."""
    began = fault.began or 0
    delay = _delay_after_an_operation(fault, times)
    ended_well = fault.error is None
    came_too_late = began > times.showed
    # If the violation showed after all faults, or at an unknown time, the last fault is the nearest.
    latest_possible_cause = min(times.showed, last_fault_began)
    distance_from_latest_cause = abs(latest_possible_cause - began)
    return delay, ended_well, came_too_late, distance_from_latest_cause


def _delay_after_an_operation(fault: FaultRecord, times: _ViolationTimes) -> float:
    """Return the time from the latest preceding operation in a violation's evidence to the start of `fault`.

    The result is infinite if the fault began before all those operations, or after the violation showed.
    """
    began = fault.began or 0
    was_on_at_the_start = times.cites_only_start and began < times.invocations[0] < (fault.ended or inf)
    if was_on_at_the_start and not _crash_actions(fault):
        return 0  # unlike a kill, it does its harm for as long as it is on
    if began > times.showed:
        return inf
    return min((began - invoked for invoked in times.invocations if invoked <= began), default=inf)


def _times_of_evidence(evidence: Mapping[str, Any], history: History) -> list[int]:
    """Return when the operations that show a violation were invoked."""
    shown = [*(evidence.get("operations") or ()), *(evidence.get("cited_operations") or ())]
    positions = {op.get("position") for op in shown}
    if isinstance(evidence.get("lost"), list) and "stuck" in evidence:
        # Of many lost elements the witness shows the first. The fault that lost them came after the last.
        lost = set(map(repr, evidence["lost"]))
        adds = [op.invoke for op in history if op.f in ("add", "enqueue") and repr(op.value) in lost]
        if adds:
            positions = {adds[-1], evidence["stuck"]}
    return [op.time for op in history if op.invoke in positions and op.time is not None]


def remarks_on_strikes(
    records: Sequence[FaultRecord],
    points: Sequence[DiskPoint],
    violations: Sequence[Violation],
    history: History,
) -> list[str]:
    """Return sentences on the crash points of a run, and on the disk faults before its first violation."""
    strikes = [fault for fault in records if fault.began is not None and _is_at_the_disk(fault, points)]
    if not strikes:
        return []
    times = "once" if len(strikes) == 1 else f"{len(strikes):,} times"
    hit = sum(point.hit > 0 for point in points)
    reach = f"{hit:,} of the {len(points):,} kinds of disk call at which the server can be crashed"
    remarks: list[str] = [Aside(f"Disk faults were injected {times}, at {reach}.")]
    if not violations:
        return remarks
    evidence = violations[0].evidence
    candidates = suspects(faults_before(strikes, evidence, history), evidence, history)
    times_by_id = injection_times(candidates, history)
    named = [_describe_strike(strike, times_by_id[strike.id]) for strike in candidates[:MAX_CANDIDATES]]
    if len(candidates) > len(named):
        named.append(f"and {len(candidates) - len(named):,} more")
    if named:
        remarks.append(
            f"These disk faults came before the violation, and any may have caused it: {'; '.join(named)}."
        )
    return remarks


def _is_at_the_disk(record: FaultRecord, points: Sequence[DiskPoint]) -> bool:
    """Return whether a fault was aimed at the disk: it struck at a crash point, or is a repeated power cut.

    A crash point is a disk call at which a node can be crashed. A repeated power cut counts only if the run
    has such `points`.
    """
    if point_of(record):
        return True
    # A plan's entry that strikes many times gives each strike its id as `series`. If it aims at crash points,
    # some of its strikes still wait for none. But a fault that follows the serving node sets `series` too. So
    # the run must also have crash points.
    is_repeated = bool(record.series)
    is_power_cut = any(action["action"] == "PowerCut" for action in record.evidence)
    run_has_crash_points = bool(points)
    return is_repeated and is_power_cut and run_has_crash_points


def faults_before(
    records: Sequence[FaultRecord], evidence: Mapping[str, Any], history: History
) -> list[FaultRecord]:
    """Return the faults that began early enough to have caused a violation, in the order of time."""
    cutoff = _cutoff_for_causes(evidence)
    began = injection_times(records, history)
    earlier = []
    injected = [record for record in records if record.id in began]
    for record in sorted(injected, key=lambda fault: began[fault.id]):
        if began[record.id] > cutoff:
            break
        earlier.append(record)
        # An outage is dated by its start, but shows only once the node has had a moment to come back. So the
        # faults until then count as well.
        if _is_outage(evidence):
            cutoff = max(cutoff, (record.cleared or inf) + SETTLE)
    return earlier


def _cutoff_for_causes(evidence: Mapping[str, Any]) -> float:
    """Return the time after which a fault can't have caused a violation, or infinity if that is not known.

    It is the time at which the violation's operations had ended, because faults are ruled out by it.
    `suspects` only sorts faults, and so can use the earlier times at which the operations were invoked.
    """
    if "notes" in evidence:
        return inf  # a property may cite only the start of the story
    is_broken_key = "errors" in evidence and not _is_outage(evidence)
    if is_broken_key:
        return inf  # the evidence says when the key was refused, and not when it broke
    seen: float = evidence.get(SIGNATURE, {}).get("seen", inf)
    return seen


def last_strike(
    records: Sequence[FaultRecord], violations: Sequence[Violation], history: History
) -> dict[str, Any] | None:
    """Describe the kills and power cuts before a run's first violation, or return None if there were none.

    In the result, `id` is the id of the last such fault, or of the last one that hit the violation's node if
    any did. `folders` has the saved data folders as that fault left them. `lost` has sentences on the data
    that all of these faults lost.
    """
    if not violations:
        return None
    evidence = violations[0].evidence
    crashes = [record for record in faults_before(records, evidence, history) if _crash_actions(record)]
    if missed_a_write(evidence) and (sent := _start_of_witness(evidence, history)) is not None:
        # A crash that was over before the write was sent can't have lost it.
        crashes = [record for record in crashes if record.cleared is None or record.cleared >= sent]
    if not crashes:
        return None
    of_the_node = [record for record in crashes if evidence.get("node") in record.nodes]
    last = (of_the_node or crashes)[-1]
    return {
        "id": last.id,
        "lost": _what_was_lost(crashes, evidence),
        "folders": {
            action["node"]: f"nodes/{action['node']}/{action['outcome']['saved']}"
            for action in _crash_actions(last)
            if "saved" in action["outcome"]
        },
    }


def _start_of_witness(evidence: Mapping[str, Any], history: History) -> int | None:
    """Return when the first of the operations that prove a violation was sent, if the history has times."""
    index = bisect_left(history.invoke, min(op["position"] for op in evidence["operations"]))
    return history[index].time if index < len(history) else None


def _what_was_lost(crashes: Sequence[FaultRecord], evidence: Mapping[str, Any]) -> list[str]:
    """Describe the files that crashes damaged: only the harmful ones, if `shrink` has found those."""
    groups = by_pattern(lost_files(crashes), evidence)
    harmful = evidence.get(SIGNATURE, {}).get("files")
    if harmful is not None:
        return losses_in_words({pattern: groups[pattern] for pattern in harmful if pattern in groups})
    if not groups:
        return []
    if evidence.get(SYMPTOM) == STALE_READ:
        return [
            "Later operations saw the write, so it was not lost. A restart alone can cause such a read.",
            "To find out whether the loss of unsynced data matters, shrink this run.",
        ]
    return [
        *losses_in_words(groups),
        "It is not known yet whether that lost data caused the violation. To find out, shrink this run.",
    ]


def _crash_actions(record: FaultRecord) -> list[Mapping[str, Any]]:
    return [action for action in record.evidence if action["action"] in ("Kill", "PowerCut")]


def _describe_strike(record: FaultRecord, time: int) -> str:
    if point := point_of(record):
        place = f"{point['node']} {describe_point(point['effect'], point['where'])}"
    else:
        place = "at no particular disk call"
    return f"the {record.fault} at {time / SECOND:.3f} s, which struck {place}"


def remarks_on_exits(allowed_exits: Sequence[NodeGaveUp]) -> list[str]:
    """Return a remark for each node that exited on a full, failing or damaged disk, which is allowed."""
    counts = Counter((stop.node, stop.disk) for stop in allowed_exits)
    remarks = []
    last_exits = {(stop.node, stop.disk): stop for stop in allowed_exits}
    for key, last in last_exits.items():
        times = f" {counts[key]:,} times" if counts[key] > 1 else ""
        last_words = f": {last.reason[:REASON_CHARACTERS].removesuffix('.')}" if last.reason else ""
        remarks.append(
            f"{last.node} stopped{times} on its {last.disk} disk, which is not a violation "
            f"({last.status}){last_words}."
        )
    return remarks
