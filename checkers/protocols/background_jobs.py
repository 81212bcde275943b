"""The properties of a job queue. Clients `submit` jobs, and workers note `job-start` and `job-end`.

A job's id tells its part in the run (`workloads/background_jobs.py`):

    job-N      submitted under faults. If that was ok, the job is accepted
    drain-N    submitted after the faults, to see that the queue works while older jobs are awaited
    last       the drain has waited as long as it should. Without it, a job that is missing may still come
    filler-N   keeps the queue busy while the drain waits for its own jobs. It need not end
    very-last  the drain has waited as long for those
    ready      the adapter's own, to see if the workers are up. No property counts it
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import Broken, Property

from .reading import check_no_bad_event

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.properties import ClientOperation, NodeNote, Reads, Run

START, END = "job-start", "job-end"
DRAIN, LAST, READY = "drain-", "last", "ready"
FILLER, VERY_LAST = "filler-", "very-last"

MOST_WITNESSES = 10
MIN_JOBS_OF_OTHERS = 32
"""A worker counts as idle only if the other workers finished at least this many jobs after the faults.

With fewer, it may just not have had its turn.
"""


class _Jobs:
    """The submission and the notes of each job, in the order of time."""

    def __init__(self, run: Run) -> None:
        self.submitted = {str(call.value): call for call in run.operations if call.f == "submit"}
        self.notes: dict[str, list[NodeNote]] = defaultdict(list)
        for note in sorted((*run.noted(START), *run.noted(END)), key=lambda note: (note.time, note.line)):
            if note.fields["job"] != READY:
                self.notes[note.fields["job"]].append(note)
        self.drained = [note for job in self.notes if job.startswith(DRAIN) for note in self.of(job, END)]

    def of(self, job: str, kind: str) -> list[NodeNote]:
        return [note for note in self.notes.get(job, ()) if note.kind == kind]

    def unfinished(self) -> list[str]:
        """Return the accepted jobs that the run waited for after the faults, and that did not end."""
        unawaited = (LAST, FILLER, VERY_LAST) if VERY_LAST in self.submitted else (LAST, FILLER, DRAIN)
        accepted = (job for job, call in self.submitted.items() if call.status == "ok")
        return [job for job in accepted if not job.startswith(unawaited) and not self.of(job, END)]

    def life(self, job: str) -> tuple[tuple[NodeNote | ClientOperation, str], ...]:
        """Return a job's submission and its notes of starting and ending, with remarks, as evidence."""
        outcomes = {"ok": "accepted", "fail": "refused", "info": "outcome unknown"}
        call = self.submitted.get(job)
        notes = [
            (note, f"{job} {'starts' if note.kind == START else 'ends'}") for note in self.notes.get(job, ())
        ]
        return (*([(call, outcomes[call.status])] if call is not None else []), *notes)

    def drain_seconds(self) -> float:
        """Return for how many seconds the run waited for the remaining jobs after the faults had ended."""
        times = [
            call.time or 0 for job, call in self.submitted.items() if job.startswith((DRAIN, LAST, VERY_LAST))
        ]
        return (max(times) - min(times)) / SECOND


class _JobProperty(Property):
    reads: ClassVar[Reads] = {END: {"job": str}, START: {"job": str}}

    def untested(self, run: Run) -> str:
        """Return a sentence if no job was seen to start and end, so that nothing was tested, or ""."""
        jobs = _Jobs(run)
        is_tested = any(jobs.of(job, START) and jobs.of(job, END) for job in jobs.notes)
        return "" if is_tested else f"No worker reported the events {START!r} and {END!r} for a job"


class JobsEnd(_JobProperty):
    """Each accepted job ends at least once."""

    name: ClassVar[str] = "jobs-end"
    summary: ClassVar[str] = "each accepted job ends at least once"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield a violation for each accepted job that had not ended when the run stopped waiting for it.

        At most `MOST_WITNESSES` jobs are reported.
        """
        jobs = _Jobs(run)
        missing = jobs.unfinished()
        if missing:
            check_no_bad_event(run, "job-")
        # Workers that never note an end were not taught to, which is no fault of the queue.
        if jobs.submitted.keys().isdisjoint((LAST, VERY_LAST)) or _JobProperty.untested(self, run):
            return
        later = f"{len(jobs.drained):,} later jobs ended" if jobs.drained else "no later job ended either"
        for job in missing[:MOST_WITNESSES]:
            others = f", nor did {len(missing) - 1:,} more" if len(missing) > 1 else ""
            yield Broken(
                "LOST",
                f"The accepted {job} never {'ended' if jobs.of(job, START) else 'started'}{others}. In the "
                f"{jobs.drain_seconds():.0f} s after the faults, {later}.",
                jobs.life(job),
            )

    def untested(self, run: Run) -> str:
        """Return a sentence on why the run can't show that all jobs end, or "" if it can.

        It can't if no job was seen to start and end, if the run ended before some jobs did, or if none of the
        jobs that were accepted after the faults ended.
        """
        jobs = _Jobs(run)
        if untested := super().untested(run):
            return untested
        if missing := len(jobs.unfinished()):
            return f"The run ended before {missing:,} jobs did"
        had_jobs = any(job.startswith(DRAIN) and call.status == "ok" for job, call in jobs.submitted.items())
        return "No job that was accepted after the faults ended" if had_jobs and not jobs.drained else ""

    def kept(self, run: Run) -> str:
        jobs = _Jobs(run)
        ended = sum(call.status == "ok" and bool(jobs.of(job, END)) for job, call in jobs.submitted.items())
        return f"All {ended:,} accepted jobs ended."


class JobsWereSubmitted(_JobProperty):
    """No job runs that nobody submitted, or whose submission certainly failed."""

    name: ClassVar[str] = "jobs-were-submitted"
    summary: ClassVar[str] = "no job runs that was never submitted, or that was refused"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield a violation for each job that ran although nobody submitted it, or its submission failed.

        At most `MOST_WITNESSES` jobs are reported.
        """
        jobs = _Jobs(run)
        phantoms = [
            job for job in jobs.notes if job not in jobs.submitted or jobs.submitted[job].status == "fail"
        ]
        for job in phantoms[:MOST_WITNESSES]:
            why = "its submission failed" if job in jobs.submitted else "nobody submitted it"
            yield Broken("PHANTOM", f"{jobs.notes[job][0].node} ran {job}, although {why}.", jobs.life(job))

    def kept(self, run: Run) -> str:
        del run
        return "Only submitted jobs ran."


class JobsRunOnce(_JobProperty):
    """No job starts twice."""

    name: ClassVar[str] = "jobs-run-once"
    summary: ClassVar[str] = "each job starts at most once"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield jobs that started again."""
        jobs = _Jobs(run)
        repeated = [job for job in jobs.notes if len(jobs.of(job, START)) > 1]
        for job in repeated[:MOST_WITNESSES]:
            nodes = ", then on ".join(note.node for note in jobs.of(job, START)[:3])
            yield Broken(
                "DUP", f"{job} started {len(jobs.of(job, START))} times: on {nodes}.", jobs.life(job)
            )
        if not repeated:
            check_no_bad_event(run, "job-")

    check_so_far = check

    def kept(self, run: Run) -> str:
        del run
        return "No job started twice."


class JobsExclusive(_JobProperty):
    """Jobs whose `job-start` names the same `lock` run one at a time."""

    name: ClassVar[str] = "jobs-exclusive"
    summary: ClassVar[str] = "jobs with the same lock run one at a time"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the first two executions under each lock that certainly overlapped."""
        # Without a start that was lost, an end would be paired with an earlier one.
        check_no_bad_event(run, "job-")
        for lock, executions in _executions(run).items():
            running: list[tuple[NodeNote, NodeNote]] = []
            for start, end in executions:
                running = [other for other in running if other[1].time >= start.time]
                overlaps = (
                    other for other in running if run.before(start, other[1]) and run.before(other[0], end)
                )
                if (other := next(overlaps, None)) is not None:
                    first = other[0].fields["job"]
                    second = start.fields["job"]
                    says = (f"{first} starts", f"{first} ends", f"{second} starts", f"{second} ends")
                    yield Broken(
                        "MUTEX",
                        f"{second} ran on {start.node} while {first} ran on {other[0].node}, both under the "
                        f"lock {lock}.",
                        tuple(zip((*other, start, end), says, strict=True)),
                    )
                    break
                running.append((start, end))

    def untested(self, run: Run) -> str:
        """Return a sentence if no two jobs ran under the same lock, so that nothing was tested, or ""."""
        is_tested = any(len(executions) > 1 for executions in _executions(run).values())
        return "" if is_tested else f"No two jobs with the same `lock` in {START!r} ended"

    def kept(self, run: Run) -> str:
        del run
        return "Jobs with the same lock ran one at a time."


def _executions(run: Run) -> dict[str, list[tuple[NodeNote, NodeNote]]]:
    """Return the starts and ends under each lock, by the time of the start.

    A start without an end was killed at an unknown time, and proves no overlap. If a job started twice on a
    node, an end is paired with the later start: the job ran at least from then.
    """
    executions = defaultdict(list)
    for notes in _Jobs(run).notes.values():
        started: dict[str, list[NodeNote]] = defaultdict(list)
        for note in notes:
            if note.kind == START:
                started[note.node].append(note)
            elif started[note.node] and (start := started[note.node].pop()).fields.get("lock") is not None:
                executions[str(start.fields["lock"])].append((start, note))
    return {lock: sorted(pairs, key=lambda pair: pair[0].time) for lock, pairs in executions.items()}


class WorkersRecover(_JobProperty):
    """Each node that ever ended a job does so again after the faults."""

    name: ClassVar[str] = "workers-recover"
    summary: ClassVar[str] = "every worker takes jobs again after the faults"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield a violation for each worker that finished no job after the faults.

        Nothing is yielded if the other workers finished some jobs, but fewer than `MIN_JOBS_OF_OTHERS`.
        """
        jobs = _Jobs(run)
        if idle := self._idle(jobs):
            check_no_bad_event(run, "job-")
        if LAST not in jobs.submitted or 0 < len(jobs.drained) < MIN_JOBS_OF_OTHERS:
            return
        for node, note in idle.items():
            yield Broken(
                "IDLE",
                f"{node} finished no job in the {jobs.drain_seconds():.0f} s after the faults, while other "
                f"workers finished {len(jobs.drained):,}.",
                ((note, f"its last job, {note.fields['job']}, ends"),),
            )

    def untested(self, run: Run) -> str:
        """Return a sentence on why the run can't show that the workers recover, or "" if it can.

        It can't if no job was seen to start and end, or if too few jobs ran after the faults to reach every
        worker.
        """
        idle = " and ".join(self._idle(_Jobs(run)))
        return super().untested(run) or (
            f"Too few jobs ran after the faults to see {idle} work again" if idle else ""
        )

    def kept(self, run: Run) -> str:
        del run
        return "Every worker took jobs again after the faults."

    @staticmethod
    def _idle(jobs: _Jobs) -> dict[str, NodeNote]:
        """Return the workers that finished none of the jobs that were submitted after the faults.

        Each comes with the note of the last job that it did finish.
        """
        ends = sorted((note for job in jobs.notes for note in jobs.of(job, END)), key=lambda note: note.time)
        working = {note.node for note in jobs.drained}
        return {note.node: note for note in ends if note.node not in working}
