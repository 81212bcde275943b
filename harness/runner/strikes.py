"""Remarks on disk faults for a verdict: crash points hit, the strike behind a failure, and excused exits."""

from __future__ import annotations

from collections import Counter
from math import inf
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ..backends.events import DiskPoint, NodeGaveUp
from .context import injection_times
from .lost_files import complained_of, lost_files

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.checkers.result import Violation
    from splitbrain.histories import History

    from ..faults.occurrence import FaultRecord

REASON_CHARACTERS = 200
MAX_LOSSES = 2


def with_hits(seen: Iterable[DiskPoint], records: Iterable[FaultRecord]) -> tuple[DiskPoint, ...]:
    """Add up the points of all nodes, and count the faults that struck at each."""
    alike: dict[tuple[str, str], list[DiskPoint]] = {}
    for point in seen:
        alike.setdefault((point.effect, point.follows), []).append(point)
    hits = Counter((by["effect"], by["where"]["follows"]) for each in records if (by := point_of(each)))
    return tuple(
        DiskPoint(
            *key,
            seen=sum(point.seen for point in points),
            hit=hits[key],
            serving=sum(point.serving for point in points),
            recovering=sum(point.recovering for point in points),
        )
        for key, points in sorted(alike.items())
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

    A crash lost what the witness's operations had just written, so the fault that follows one of them most
    closely comes first. Without operations it is the one after which a node did not start, or the latest.
    Before all these comes the power cut that damaged a file of which the server complains.
    """
    positions = {
        op.get("position") for name in ("operations", "cited_operations") for op in evidence.get(name) or ()
    }
    complained = complained_of(records, evidence)
    if isinstance(evidence.get("lost"), list) and "stuck" in evidence:
        # Of many lost elements the witness shows the first. The fault that lost them came after the last.
        lost = set(map(repr, evidence["lost"]))
        adds = [op.invoke for op in history if op.f in ("add", "enqueue") and repr(op.value) in lost]
        positions = {*adds[-1:], evidence["stuck"]} if adds else positions
    times = [each.time for each in history if each.invoke in positions and each.time is not None]
    # A property may cite only the start of the story, such as the submission of a job that gets lost.
    is_start = len(times) == 1 and not evidence.get("operations")
    seen = inf if is_start else max(times, default=evidence.get("time") or inf)
    last = max((each.began or 0 for each in records), default=0)

    def distance(record: FaultRecord) -> tuple[float, ...]:
        began = record.began or 0
        if complained is not None and record is complained.fault:
            return (-1,)
        # The last answer comes just before a kill, or some time after another fault.
        if "refused" in evidence:
            return not (record.silent or record.impaired), abs(seen - began)
        gaps = [began - time for time in times if time <= began <= seen]
        if is_start and began < times[0] < (record.ended or inf) and not _strikes(record):
            gaps.append(0)  # unlike a kill, it does its harm for as long as it is on
        return min(gaps, default=inf), record.error is None, began > seen, abs(min(seen, last) - began)

    return sorted((each for each in records if each.began is not None), key=distance)


def remarks_on_strikes(
    records: Sequence[FaultRecord],
    points: Sequence[DiskPoint],
    violations: Sequence[Violation],
    history: History,
) -> list[str]:
    """Return sentences on the crash points of a run, and on the strike that led to its first violation."""
    strikes = [each for each in records if each.began is not None and (each.series or point_of(each))]
    if not strikes:
        return []
    times = "once" if len(strikes) == 1 else f"{len(strikes):,} times"
    hit = sum(point.hit > 0 for point in points)
    remarks = [f"Faults struck {times}, and hit {hit:,} of the {len(points):,} crash points that were seen."]
    if violations and (suspect := suspects(records, violations[0].evidence, history)[0]) in strikes:
        # No client sees the server between a strike and one in its recovery, so either may be the cause.
        following = strikes[strikes.index(suspect) + 1 :][:1]
        causes = [
            suspect,
            *(later for later in following if (by := point_of(later)) and "recovery" in by["where"]),
        ]
        times_by_id = injection_times(causes, history)
        described = (_describe_strike(each, times_by_id[each.id]) for each in causes)
        remarks.append(f"The likeliest cause is {', or '.join(described)}.")
    return remarks


def likeliest_strike(
    records: Sequence[FaultRecord], violations: Sequence[Violation], history: History
) -> dict[str, Any] | None:
    """Describe the kill or power cut that most likely caused the first violation, if the suspect is one.

    `lost` has sentences on the files that it damaged, and `folders` the saved data folder of each node.
    """
    evidence = violations[0].evidence if violations else {}
    suspect = next(iter(suspects(records, evidence, history)), None) if violations else None
    if suspect is None or not (strikes := _strikes(suspect)):
        return None
    complained = complained_of(records, evidence)
    losses = [complained] if complained else sorted(lost_files([suspect]), key=lambda loss: not loss.is_whole)
    return {
        "id": suspect.id,
        "lost": [f"On {loss.node}, {loss.in_words()}. {loss.on_ext4()}." for loss in losses[:MAX_LOSSES]],
        "folders": {
            seen["node"]: f"nodes/{seen['node']}/{seen['outcome']['saved']}"
            for seen in strikes
            if "saved" in seen["outcome"] and (complained is None or complained.node == seen["node"])
        },
    }


def _strikes(record: FaultRecord) -> list[Mapping[str, Any]]:
    return [seen for seen in record.evidence if seen["action"] in ("Kill", "PowerCut")]


def _describe_strike(record: FaultRecord, time: int) -> str:
    by = point_of(record)
    place = f"{by['node']} {describe_point(by['effect'], by['where'])}" if by else "at no crash point"
    return f"the {record.fault} at {time / SECOND:.3f} s, which struck {place}"


def remarks_on_exits(excused: Sequence[NodeGaveUp]) -> list[str]:
    """Return a sentence for each node and kind of bad disk on which it stopped, with the last reason."""
    counts = Counter((each.node, each.disk) for each in excused)
    remarks = []
    for key, last in {(each.node, each.disk): each for each in excused}.items():
        times = f" {counts[key]:,} times" if counts[key] > 1 else ""
        said = f": {last.reason[:REASON_CHARACTERS].removesuffix('.')}" if last.reason else ""
        remarks.append(
            f"{last.node} stopped{times} on its {last.disk} disk, which is not a violation "
            f"({last.status}){said}."
        )
    return remarks
