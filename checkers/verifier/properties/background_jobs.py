"""Verifier rules for job queues, by counting the workers' notes. The subject is a job, or else a worker."""

from __future__ import annotations

from collections import Counter, defaultdict
from itertools import combinations
from typing import TYPE_CHECKING

from splitbrain.systems.properties import NodeNote

from .rule import Rule, RunEvidence, node_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.histories.history import Operation

    from ...budget import Budget

NOTES = {"job-end": {"job": str}, "job-start": {"job": str}}


def _noted(evidence: RunEvidence, budget: Budget, *kinds: str) -> list[NodeNote]:
    return [note for note in evidence.every_note(budget) if note.kind in kinds and _job(note) != "ready"]


def _submitted(evidence: RunEvidence, *outcomes: str) -> set[str]:
    return {_job(call) for call in evidence.operations if call.f == "submit" and call.status in outcomes}


def _job(cited: NodeNote | Operation) -> str:
    return str(cited.fields.get("job") if isinstance(cited, NodeNote) else cited.value)


def _has_waited(evidence: RunEvidence) -> bool:
    return "last" in _submitted(evidence, "ok", "fail", "info")


def _lost(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    ended = set(map(_job, _noted(evidence, budget, "job-end")))
    submitted = _submitted(evidence, "ok", "fail", "info")
    for job in sorted(_submitted(evidence, "ok") - ended - {"last", "very-last"}):
        was_awaited = "very-last" in submitted or ("last" in submitted and not job.startswith("drain-"))
        if was_awaited and not job.startswith("filler-"):
            yield job, f"{job} was accepted, and had not ended when the drain gave up"


def _phantoms(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    for job in sorted(set(map(_job, _noted(evidence, budget, *NOTES))) - _submitted(evidence, "ok", "info")):
        yield job, f"{job} ran without a submission that may have succeeded"


def _repeated(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    for job, starts in Counter(map(_job, _noted(evidence, budget, "job-start"))).items():
        if starts > 1:
            yield job, f"{job} started {starts} times"


def _overlapping(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    def is_before(one: NodeNote, other: NodeNote) -> bool:
        doubt = other.margin + evidence.margins.get(one.node, 0) + evidence.margins.get(other.node, 0)
        return one.line < other.line if one.node == other.node else one.time + doubt < other.time

    open_starts: dict[tuple[str, str], list[NodeNote]] = defaultdict(list)
    spans: dict[str, list[tuple[NodeNote, NodeNote]]] = defaultdict(list)
    for note in _noted(evidence, budget, *NOTES):
        starts = open_starts[note.node, _job(note)]
        if note.kind == "job-start":
            starts.append(note)
        elif starts and (start := starts.pop()).fields.get("lock") is not None:
            spans[str(start.fields["lock"])].append((start, note))
    for lock, executions in spans.items():
        budget.charge(len(executions) ** 2 // 2)
        for (start, end), (other_start, other_end) in combinations(executions, 2):
            if is_before(start, other_end) and is_before(other_start, end):
                yield _job(start), f"{_job(start)} and {_job(other_start)} ran at once under the lock {lock}"


def _idle(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    ends = _noted(evidence, budget, "job-end")
    working = {note.node for note in ends if _job(note).startswith("drain-")}
    if _has_waited(evidence):
        for node in sorted({note.node for note in ends} - working):
            yield node, f"{node} ended no job of the drain"


RULES = (
    Rule("jobs-end", _lost, _job, "accepted job that never ended", NOTES),
    Rule("jobs-were-submitted", _phantoms, _job, "job that nobody submitted", NOTES),
    Rule("jobs-run-once", _repeated, _job, "job that started twice", NOTES),
    Rule("jobs-exclusive", _overlapping, _job, "two jobs at once under a lock", NOTES),
    Rule("workers-recover", _idle, node_of, "worker that stayed idle", NOTES),
)
