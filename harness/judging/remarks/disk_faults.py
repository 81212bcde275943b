"""Remarks on disk faults for a verdict: crash points hit, what was lost before a failure, and excused exits.

A *crash point* is a kind of disk call, such as "`fsync log` following `write`", at which a server can be
crashed. A *strike* is one kill or power cut. `faults_before` finds the strikes that came before a violation,
`suspects` ranks them, and `last_strike` says what data they lost.

What is near a failure in time need not have caused it. So these remarks state facts and list candidates, and
`suspects` only decides what `shrink` tries first.

The `evidence` of a fault lists its actions. That of a violation has some of these keys:

    operations         the *witness*: a few operations that no order explains
    cited_operations   operations that a property or a rule refers to
    refused            the kinds of operation that were not served. Only an outage has this key
    errors             the clients' errors, in an outage or on a broken key
    notes              events that nodes have recorded, which break a property
    time               when the violation began or showed, in nanoseconds
"""

from __future__ import annotations

from collections import Counter
from math import inf
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ...backends.events import DiskPoint, NodeGaveUp
from ...findings.fingerprint import SIGNATURE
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
    """Add up the crash points of all nodes, and count the faults that struck at each.

    A point is known by its `effect`, the disk call, and by the call that it `follows`.
    """
    by_kind: dict[tuple[str, str], list[DiskPoint]] = {}
    for point in seen:
        by_kind.setdefault((point.effect, point.follows), []).append(point)
    hits = Counter(
        (trigger["effect"], trigger["where"]["follows"]) for fault in records if (trigger := point_of(fault))
    )
    return tuple(
        DiskPoint(
            *key,
            seen=sum(point.seen for point in points),
            hit=hits[key],
            serving=sum(point.serving for point in points),
            recovering=sum(point.recovering for point in points),
            watched=sum(point.watched for point in points),
        )
        for key, points in sorted(by_kind.items())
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
    times = _times_of_evidence(evidence, history)
    # A property may cite only where things began, such as the submission of a job that gets lost.
    cites_only_start = len(times) == 1 and not evidence.get("operations")
    seen_at = inf if cites_only_start else max(times, default=evidence.get("time") or inf)
    last_fault_began = max((fault.began or 0 for fault in records), default=0)
    is_outage = "refused" in evidence

    def distance(record: FaultRecord) -> tuple[float, ...]:
        """Return a key for sorting, which is least for the likeliest cause."""
        began = record.began or 0
        if is_outage:  # the last answer comes just before a kill, or some time after another fault
            disturbs_nobody = not (record.silent or record.impaired)
            return disturbs_nobody, abs(seen_at - began)
        delays = [began - time for time in times if time <= began <= seen_at]
        was_on_at_the_start = cites_only_start and began < times[0] < (record.ended or inf)
        if was_on_at_the_start and not _crash_actions(record):
            delays.append(0)  # unlike a kill, it does its harm for as long as it is on
        ended_well = record.error is None
        came_too_late = began > seen_at
        time_to_violation = abs(min(seen_at, last_fault_began) - began)
        return min(delays, default=inf), ended_well, came_too_late, time_to_violation

    return sorted((fault for fault in records if fault.began is not None), key=distance)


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
    """Return sentences on the crash points of a run, and on the strikes before its first violation."""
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
    """Return whether a fault was aimed at a disk call, or is one of a series of power cuts that was.

    A series is a plan's entry that strikes many times. Other series hit one leader after another.
    """
    has_power_cut = any(action["action"] == "PowerCut" for action in record.evidence)
    return bool(point_of(record) or (points and record.series and has_power_cut))


def faults_before(
    records: Sequence[FaultRecord], evidence: Mapping[str, Any], history: History
) -> list[FaultRecord]:
    """Return the faults that began before a violation was there, in the order of time."""
    seen_at = evidence.get(SIGNATURE, {}).get("seen", inf)
    is_outage = "refused" in evidence
    # A property may cite only the start of the story, and a key may have broken long before it was read.
    if "notes" in evidence or ("errors" in evidence and not is_outage):
        seen_at = inf
    began = injection_times(records, history)
    earlier = []
    injected = [record for record in records if record.id in began]
    for record in sorted(injected, key=lambda fault: began[fault.id]):
        if began[record.id] > seen_at:
            break
        earlier.append(record)
        # An outage is dated by its start, but shows only once the node has had a moment to come back. So the
        # faults until then count as well.
        if is_outage:
            seen_at = max(seen_at, (record.cleared or inf) + SETTLE)
    return earlier


def last_strike(
    records: Sequence[FaultRecord], violations: Sequence[Violation], history: History
) -> dict[str, Any] | None:
    """Describe the state in which kills and power cuts had left the disks when the first violation showed.

    `id` is the last of them, `folders` has the data folders as that left them, and `lost` has sentences on
    what all of them lost.
    """
    if not violations:
        return None
    evidence = violations[0].evidence
    crashes = [record for record in faults_before(records, evidence, history) if _crash_actions(record)]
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


def _what_was_lost(crashes: Sequence[FaultRecord], evidence: Mapping[str, Any]) -> list[str]:
    """Describe the files that crashes damaged: only the harmful ones, if `shrink` has found those."""
    groups = by_pattern(lost_files(crashes), evidence)
    harmful = evidence.get(SIGNATURE, {}).get("files")
    if harmful is not None:
        return losses_in_words({pattern: groups[pattern] for pattern in harmful if pattern in groups})
    if not groups:
        return []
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


def remarks_on_exits(excused: Sequence[NodeGaveUp]) -> list[str]:
    """Return a sentence for each node and kind of bad disk on which it stopped, with the last reason."""
    counts = Counter((stop.node, stop.disk) for stop in excused)
    remarks = []
    last_exits = {(stop.node, stop.disk): stop for stop in excused}
    for key, last in last_exits.items():
        times = f" {counts[key]:,} times" if counts[key] > 1 else ""
        last_words = f": {last.reason[:REASON_CHARACTERS].removesuffix('.')}" if last.reason else ""
        remarks.append(
            f"{last.node} stopped{times} on its {last.disk} disk, which is not a violation "
            f"({last.status}){last_words}."
        )
    return remarks
