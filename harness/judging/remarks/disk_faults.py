"""Remarks on disk faults for a verdict: crash points hit, what was lost before a failure, and allowed exits.

A crash point is a kind of disk call, such as "`fsync log` following `write`", at which a server can be
crashed. A strike is one kill or power cut. `faults_before` finds the strikes that came before a violation,
and `last_strike` says what data they lost.

What is near a failure in time need not have caused it. So these remarks rank nothing, and single out a file
only once `shrink` has shown that its loss does the harm.

The `evidence` of a fault lists its actions. That of a violation has some of these keys:

    operations         the witness: a few operations that no order explains
    cited_operations   operations that a property or a rule refers to
    refused            the kinds of operation that were not served. Only an outage has this key
    errors             the clients' errors, in an outage or on a broken key
    notes              events that nodes have recorded, which break a property
    time               when the violation began or showed, in nanoseconds
    node               the node at which the violation showed
    signature          only of a real server (`signatures.py`). Its `seen` is when the violation's operations
                       had ended, or else `time`. Its `files` are those that `shrink` has found harmful
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from math import inf
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed
from splitbrain.systems.shortening import beginning_of

from ...backends.events import DiskPoint, NodeGaveUp
from ...store.findings.shapes import SIGNATURE
from ...store.findings.titles import missed_a_write
from ...verdict import Aside
from ..context import injection_times
from ..dating import date_loss
from ..rules.thresholds import SETTLE
from .lost_files import by_pattern, losses_in_words, lost_files

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.checkers.result import Violation
    from splitbrain.histories import History

    from ...faults.occurrence import FaultRecord

REASON_CHARACTERS = 200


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


def is_outage(evidence: Mapping[str, Any]) -> bool:
    """Return whether some evidence is that of an outage."""
    return "refused" in evidence


def remarks_on_strikes(records: Sequence[FaultRecord], points: Sequence[DiskPoint]) -> list[str]:
    """Return a sentence on the crash points of a run, if it had disk faults."""
    strikes = [fault for fault in records if fault.began is not None and _is_at_the_disk(fault, points)]
    if not strikes:
        return []
    times = "once" if len(strikes) == 1 else f"{len(strikes):,} times"
    hit = sum(point.hit > 0 for point in points)
    reach = f"{hit:,} of the {len(points):,} kinds of disk call at which the server can be crashed"
    return [Aside(f"Disk faults were injected {times}, at {reach}.")]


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
        if is_outage(evidence):
            cutoff = max(cutoff, (record.cleared or inf) + SETTLE)
    return earlier


def _cutoff_for_causes(evidence: Mapping[str, Any]) -> float:
    """Return the time after which a fault can't have caused a violation, or infinity if that is not known.

    It is the time at which the violation's operations had ended.
    """
    if "notes" in evidence:
        return inf  # a property may cite only the start of the story
    is_broken_key = "errors" in evidence and not is_outage(evidence)
    if is_broken_key:
        return inf  # the evidence says when the key was refused, and not when it broke
    seen: float = evidence.get(SIGNATURE, {}).get("seen", inf)
    return seen


def last_strike(
    records: Sequence[FaultRecord], violations: Sequence[Violation], history: History
) -> dict[str, Any] | None:
    """Describe the kills and power cuts before a run's first violation, or return None if there were none.

    In the result, `id` is the id of the last such fault, or of the last one that hit the violation's node if
    any did. `folders` has the saved data folders as that fault left them. `damaged` has the patterns of all
    files that these faults lost data of, and `lost` has sentences on those that `shrink` has found harmful.
    """
    if not violations:
        return None
    evidence = violations[0].evidence
    crashes = [record for record in faults_before(records, evidence, history) if crash_actions(record)]
    if loss := date_loss(evidence, history):
        began = injection_times(crashes, history)
        crashes = [
            record
            for record in crashes
            if began[record.id] <= (loss.lacked.end_time or inf)
            and (record.cleared or inf) >= (loss.had.time or 0)
        ]
    elif missed_a_write(evidence) and (sent := _start_of_witness(evidence, history)) is not None:
        # A crash that was over before the write was sent can't have lost it.
        crashes = [record for record in crashes if record.cleared is None or record.cleared >= sent]
    if not crashes:
        return None
    of_the_node = [record for record in crashes if evidence.get("node") in record.nodes]
    last = (of_the_node or crashes)[-1]
    groups = by_pattern(lost_files(crashes), {})
    harmful = evidence.get(SIGNATURE, {}).get("files") or ()
    return {
        "id": last.id,
        "damaged": sorted(groups),
        "lost": losses_in_words({pattern: groups[pattern] for pattern in harmful if pattern in groups}),
        "folders": {
            action["node"]: f"nodes/{action['node']}/{action['outcome']['saved']}"
            for action in crash_actions(last)
            if "saved" in action["outcome"]
        },
    }


def _start_of_witness(evidence: Mapping[str, Any], history: History) -> int | None:
    """Return when the first of the operations that prove a violation was sent, if the history has times."""
    index = bisect_left(history.invoke, min(op["position"] for op in evidence["operations"]))
    return history[index].time if index < len(history) else None


def remarks_on_damage(strike: Mapping[str, Any]) -> list[str]:
    """Return the remarks on the files that the crashes of `last_strike` have damaged."""
    files = [f"`{pattern}`" for pattern in strike.get("damaged", ())]
    inventory = [Aside(f"Power cuts had discarded unsynced changes of {listed(files)}.")] if files else []
    return [*filter(None, [" ".join(strike.get("lost", ()))]), *inventory]


def crash_actions(record: FaultRecord) -> list[Mapping[str, Any]]:
    """Return the actions by which a fault has killed a node or cut its power."""
    return [action for action in record.evidence if action["action"] in ("Kill", "PowerCut")]


def remarks_on_exits(allowed_exits: Sequence[NodeGaveUp]) -> list[str]:
    """Return a remark for each node that exited on a full, failing or damaged disk, which is allowed."""
    counts = Counter((stop.node, stop.disk) for stop in allowed_exits)
    remarks = []
    last_exits = {(stop.node, stop.disk): stop for stop in allowed_exits}
    for key, last in last_exits.items():
        times = f" {counts[key]:,} times" if counts[key] > 1 else ""
        reason = beginning_of(last.reason, REASON_CHARACTERS).removesuffix(".")
        last_words = f": {reason}" if reason else ""
        remarks.append(
            f"{last.node} stopped{times} on its {last.disk} disk, which is not a violation "
            f"({last.status}){last_words}."
        )
    return remarks
