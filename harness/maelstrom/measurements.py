"""Maelstrom's measurements of a run, and the checks of its replies."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult
from splitbrain.checkers.values import freeze
from splitbrain.systems.contract import MILLISECOND

from ..verdict import Cause, SanityCheck
from .clients import FINAL_READ, MALFORMED_REPLY
from .workloads import Broadcast, GSet, MaelstromWorkload

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from splitbrain.histories import History
    from splitbrain.systems.properties import NodeNote

    from ..judging.draft import Draft, StoredRun
    from ..workloads.base import Workload

MESSAGES = "routed"
"""The note in which the supervisor counts the messages of one incarnation of a program."""

QUANTILES = {"stable_p50": 0.5, "stable_p95": 0.95, "stable_p99": 0.99, "stable_max": 1.0}


def measure_programs(
    history: History, notes: Mapping[str, Sequence[NodeNote]], workload: type[Workload]
) -> dict[str, float]:
    """Return the messages between servers for each operation, and the stable latencies in milliseconds."""
    measured: dict[str, float] = {}
    counts = [
        note.fields.get("messages")
        for node_notes in notes.values()
        for note in node_notes
        if note.kind == MESSAGES
    ]
    if counts and len(history) and all(type(each) is int for each in counts):
        measured["messages_per_operation"] = round(sum(filter(None, counts)) / len(history), 2)
    latencies = sorted(stable_latencies(history)) if issubclass(workload, Broadcast | GSet) else []
    if latencies:
        for name, share in QUANTILES.items():
            measured[name] = round(
                latencies[min(len(latencies) - 1, int(share * len(latencies)))] / MILLISECOND, 3
            )
    return measured


def stable_latencies(history: History) -> list[int]:
    """Return for each element the nanoseconds from when it was known until the last read that missed it.

    An element is known once its add is acknowledged or a read has returned it. That is the definition of
    Jepsen's `set-full` checker. Elements that a final read misses never became stable, and are left out.
    """
    known: dict[Hashable, int] = {}
    reads = []
    done = [each for each in history if each.status == "ok"]
    for operation in sorted(done, key=lambda each: each.end_time or 0):
        is_read = operation.f in ("read", FINAL_READ)
        for element in _as_set(operation.result if is_read else [operation.value]) - known.keys():
            known[element] = operation.end_time or 0
        if is_read:
            reads.append(operation)
    reads.sort(key=lambda each: each.time or 0)
    last = [each for each in reads if each.f == FINAL_READ] or reads[-1:]
    present = set.intersection(*(_as_set(each.result) for each in last)) if last else set()
    latencies = []
    for read in reversed(reads):
        missed = present - _as_set(read.result)
        latencies += [max(0, (read.time or 0) - known[element]) for element in missed]
        present -= missed
    return latencies + [0] * len(present)


def _as_set(elements: Sequence[object]) -> set[Hashable]:
    try:
        return set(elements)
    except TypeError:  # a program returned lists or objects, which the checker reports
        return set(map(freeze, elements))


def count_requests(history: History, workload: type[Workload]) -> dict[str, tuple[int, int]]:
    """Return how often each type of request was sent, and how often it succeeded."""
    outcomes = Counter(workload.requests(history) if issubclass(workload, MaelstromWorkload) else ())
    return {
        kind: (outcomes[kind, True] + outcomes[kind, False], outcomes[kind, True]) for kind, _ in outcomes
    }


def replies(history: History, workload: type[Workload]) -> list[SanityCheck]:
    """Return the sanity check `requests-answered`: each type of request must have succeeded at least once.

    The list is empty if the workload is not one of Maelstrom's.
    """
    if not issubclass(workload, MaelstromWorkload):
        return []
    counts = count_requests(history, workload)
    never = sorted(kind for kind, (_, successes) in counts.items() if not successes)
    observed = {"never succeeded": never} if never else {"types": len(counts)}
    return [SanityCheck("requests-answered", not never, observed)]


def check_replies(history: History) -> list[CheckResult]:
    """Return an undecided check if a reply was malformed. It may have hidden a wrong answer."""
    malformed = [error for error in map(str, history.errors.values()) if MALFORMED_REPLY.match(error)]
    if not malformed:
        return []
    count = "A reply was malformed" if len(malformed) == 1 else f"{len(malformed):,} replies were malformed"
    reason = f"{count}: {malformed[0].removesuffix('.')}."
    return [CheckResult("replies", "unknown", "operations", reason, cause=Cause.MALFORMED_REPLY)]


def judge_programs(run: StoredRun, draft: Draft) -> None:
    """Add Maelstrom's measurements to a verdict."""
    draft.measurements |= measure_programs(run.history, run.notes, run.resolved.workload)
