"""Clients submit jobs while faults are injected, and workers note when each starts and ends.

After the faults a final phase, called `drain`, waits for the accepted jobs.

The drain goes on submitting meanwhile, for three reasons: many queues
recover old jobs only when they are busy, each worker has to show that it works again, and a job is lost, and
not merely late, only if later ones overtake it. Last it waits for those later jobs, since a fault may have
left a queue that drops some. `checkers/protocols/background_jobs.py` has the properties and the jobs' IDs.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any

from splitbrain.checkers.protocols.background_jobs import DRAIN, END, FILLER, LAST, READY, VERY_LAST
from splitbrain.systems.contract import SECOND

from ..generators import Answer, Completion, Context, Generator, Pending
from .base import Operations, Workload, at_least

BURST = 16
"""The most unfinished jobs that the final phase submits.

They are submitted at once, so that one worker can't take them all.
"""
BURST_INTERVAL_NS = SECOND
POLL_NS = SECOND // 20
MAX_AWAITED_ENDS = 3
"""How often the completion of one job may extend the deadline of the final phase.

A job that is redelivered endlessly must not extend it for ever.
"""


@dataclass
class _Ledger:
    """What the clients and the workers have done so far. Notes reach it from outside the generators."""

    accepted: set[str] = field(default_factory=set)
    probes: set[str] = field(default_factory=set)
    """The jobs that the final phase has submitted and waits for, as far as they were accepted."""
    fillers: set[str] = field(default_factory=set)
    ended: set[str] = field(default_factory=set)
    workers: set[str] = field(default_factory=set)
    recovered: set[str] = field(default_factory=set)
    horizon: int = 0
    """The earliest time from which the final phase counts its timeout, the option `patience`."""
    old_ends: int = 0
    """How often a job from before the final phase has ended, which extends that phase's deadline.

    A job that seems lost may only be waiting behind others that run again.
    """
    ends_in_drain: Counter[str] = field(default_factory=Counter)

    def awaited(self) -> int:
        """Return the number of unfinished accepted jobs, plus the workers not yet seen to recover."""
        return len(self.accepted - self.ended) + len(self.workers - self.recovered)


class BackgroundJobs(Workload):
    """`patience` is how many seconds the drain waits after the last old job ended, or a worker came back.

    It has to exceed the longest time for which the queue may hold a job back, such as a visibility timeout.
    """

    name = "background-jobs"
    summary = "submit jobs to workers that note their start and end; drain after recovery"
    functions = ("submit",)
    checked_properties = ("jobs-were-submitted",)
    usual_promises = ("jobs-end",)
    awaited_notes = (END,)
    options = {"patience": 60.0}
    longest_silence = 86_400.0  # the drain has a deadline of its own
    cannot_show = "bugs in arguments, results, priorities or schedules, since a job is only an ID"

    def __init__(self) -> None:
        self._ledger = _Ledger()

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, patience=1)
        return _Submit(self._ledger)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        """Return the final phase, which waits for all accepted jobs while it goes on submitting new ones."""
        return _Drain(self._ledger, round(options["patience"] * SECOND))

    def take_completion(self, done: Completion) -> None:
        """Learn of a job that a test has submitted."""
        _Submit(self._ledger).after(done)

    def wait_at_least_until(self, time: int) -> None:
        self._ledger.horizon = time

    def take_note(self, node: str, kind: str, fields: Mapping[str, Any]) -> None:
        """Learn that a job has ended."""
        job = str(fields.get("job"))
        if kind == END and job != READY:
            self._ledger.ended.add(job)
            self._ledger.workers.add(node)
            if job.startswith(DRAIN):
                self._ledger.recovered.add(node)
            elif not job.startswith(FILLER) and self._ledger.ends_in_drain[job] < MAX_AWAITED_ENDS:
                self._ledger.ends_in_drain[job] += 1
                self._ledger.old_ends += 1


@dataclass(frozen=True)
class _Submit(Operations):
    ledger: _Ledger
    count: int = 0

    def next(self, context: Context) -> Answer:
        return context.invocation("submit", None, f"job-{self.count + 1}"), replace(
            self, count=self.count + 1
        )

    def after(self, done: Completion) -> Generator:
        if done.type == "ok":
            self.ledger.accepted.add(done.invocation.value)
        return self


@dataclass(frozen=True)
class _Drain(Operations):
    """The generator of the final phase, which waits until the accepted jobs have run.

    First it waits for the jobs from before, and for each worker to work again. Then (`is_closing`) it waits
    for the jobs that it has submitted itself.
    """

    ledger: _Ledger
    patience: int
    count: int = 0
    is_closing: bool = False
    awaited: int | None = None
    """How many jobs and workers were missing when the deadline last moved."""
    old_ends: int = 0
    deadline: int = 0
    burst: int = 0
    """The jobs that are left to submit at once."""
    next_burst: int = 0
    submitting: int = 0
    is_over: bool = False

    def next(self, context: Context) -> Answer:
        now = context.time
        drain = self._with_news(now)
        if drain.is_over or not (drain.awaited or drain.submitting):
            return None, drain
        if now >= drain.deadline:
            if drain.is_closing or self.ledger.accepted - self.ledger.ended:
                last = VERY_LAST if drain.is_closing else LAST
                return context.invocation("submit", None, last), replace(drain, is_over=True)
            # Only workers are missing, which may be standbys. The drain's own jobs still have to end.
            closing = replace(drain.closing(now), submitting=drain.submitting + 1)
            return context.invocation("submit", None, LAST), closing
        if now >= drain.next_burst:
            # More would build a backlog, behind which a job that is delivered again would seem lost.
            submitted = self.ledger.fillers if drain.is_closing else self.ledger.probes
            room = BURST - len(submitted - self.ledger.ended)
            drain = replace(drain, burst=room, next_burst=now + BURST_INTERVAL_NS)
        if drain.burst <= 0 or not drain.awaited:
            return Pending(now + POLL_NS), drain
        drain = replace(drain, count=drain.count + 1, burst=drain.burst - 1, submitting=drain.submitting + 1)
        prefix = FILLER if drain.is_closing else DRAIN
        return context.invocation("submit", None, f"{prefix}{drain.count}"), drain

    def closing(self, now: int) -> "_Drain":
        return replace(self, is_closing=True, awaited=None, burst=0, next_burst=now + BURST_INTERVAL_NS)

    def _with_news(self, now: int) -> "_Drain":
        """Return this generator with its deadline extended, if the workers have made progress meanwhile."""
        ledger = self.ledger
        drain = self
        if drain.awaited is None:  # the drain begins
            ledger.ends_in_drain.clear()
        if not drain.is_closing and not ledger.awaited():
            drain = drain.closing(now)
        awaited = len(ledger.probes - ledger.ended) if drain.is_closing else ledger.awaited()
        if (awaited, ledger.old_ends) != (drain.awaited, drain.old_ends):
            drain = replace(
                drain,
                awaited=awaited,
                old_ends=ledger.old_ends,
                deadline=max(now, ledger.horizon) + self.patience,
            )
        return drain

    def after(self, done: Completion) -> Generator:
        job = done.invocation.value
        if done.type == "ok":
            accepted = self.ledger.probes if job.startswith(DRAIN) else self.ledger.fillers
            accepted.add(job)
        return replace(self, submitting=self.submitting - 1)
