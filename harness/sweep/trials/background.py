"""Waits for the work that an operation leaves to the background: its job, or whatever else it causes."""

from __future__ import annotations

from collections import Counter
from copy import deepcopy
from itertools import count, cycle
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.protocols.background_jobs import END
from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ...faults.trials import Trial, TrialCall
from ...servers.idle.waits import MAX_LEG
from .idle import Polling

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .log import Message, TrialLog
    from .stage import Stage
    from .traffic import Traffic

REST_SECONDS = 2.5
"""How long the cluster at rest is listened to. Most polls and heartbeats are at most two seconds apart."""
MIN_QUIET_SECONDS = 0.25
"""Work in the background is over after this much silence, or after two of the cluster's polls."""
STRETCHES = (1.0, 1.35, 1.1, 1.0, 1.2)
"""Factors by which the lengths of successive waits are varied.

Equal waits could keep in step with a periodic task, whose messages would then seem to be caused by the
operation.
"""
BACKGROUND_SECONDS = 2 * REST_SECONDS
"""How long a worker may take to begin with what an operation has left for it."""
JOB_SECONDS = 12.0
"""The seconds for which a trial waits for its job.

A later job is left to the end of the run, which waits for the workload's `patience`.
"""
FILLER_AFTER_SECONDS, FILLER_SECONDS = 4.0, 1.0
FIRST_FILLER, FILLER_THREAD = 100_001, 1


class Quiet:
    """Detects when a cluster's background work is over, so that it sends only what it does when idle."""

    def __init__(self, stage: Stage, traffic: Traffic, log: TrialLog) -> None:
        self._stage = stage
        self._traffic = traffic
        self._log = log
        self._polling: Polling | None = None
        self._seconds = MIN_QUIET_SECONDS
        self._stretches = cycle(STRETCHES)

    @property
    def has_listened(self) -> bool:
        return self._polling is not None

    def listen_at_rest(self, seconds: float) -> None:
        """Leave the cluster idle for `seconds`, and record which requests it sends unasked, and how often."""
        stage = self._stage
        stage.pause(2 * MIN_QUIET_SECONDS)
        self._traffic.end()  # so that a busy poller has room in the record again
        began = stage.now()
        stage.pause(seconds)
        heard = [message for message in self._log.between if (message.answered or -1) >= began]
        self._log.idle += deepcopy([*heard, *self._traffic.unanswered()])
        self._polling = Polling(self._log.idle)
        # A blocking pop is answered as soon as there is work. Only polls that come back empty delay it.
        if polls := Counter((message.node, message.kind) for message in heard):
            two_polls = 2 * seconds / min(polls.values())
            self._seconds = min(max(two_polls, MIN_QUIET_SECONDS), REST_SECONDS)

    def wait(self, messages: Sequence[Message], since: int = 0) -> None:
        """Wait until the growing list `messages` has got nothing but routine polls for a while.

        Each other request that was sent from the time `since` on must also have its reply.
        """
        polling = self._polling
        stage = self._stage
        began = self._stage.now()
        assert polling is not None
        seconds = self._seconds * (next(self._stretches) if self._seconds > MIN_QUIET_SECONDS else 1)

        def is_quiet() -> bool:
            caused = [one for one in messages if one.sent >= since and not polling.is_usual(one)]
            if any(message.answered is None and not _may_stay_open(message) for message in caused):
                return False
            times = [message.answered or message.sent for message in caused]
            return stage.now() - max([began, *times]) > seconds * SECOND

        stage.wait(is_quiet, BACKGROUND_SECONDS)


def _may_stay_open(message: Message) -> bool:
    """Return whether a request may stay unanswered although the cluster's work is over.

    A message that a fault hit may never be answered, and our clients may be waiting for such a message.
    """
    return message.fault is not None or message.asker == CLIENTS


class Jobs:
    """Tracks which background jobs have ended, and waits for the job of a trial.

    A job may take `patience` seconds, plus `skippable` seconds with `--skip-idle`. Many queues recover old
    jobs only when new ones come. So while a job is late, filler jobs are submitted, which belong to no trial.
    """

    def __init__(self, stage: Stage, traffic: Traffic, patience: float, skippable: float) -> None:
        self._stage = stage
        self._traffic = traffic
        self._patience = patience
        self._skippable = skippable
        self._ended: set[str] = set()
        self._fillers = count(FIRST_FILLER)

    def take_note(self, kind: str, fields: Mapping[str, Any]) -> None:
        """Record that a job has ended, if a worker's note of this `kind` says so."""
        if kind == END:
            self._ended.add(str(fields.get("job")))

    def wait(self, trial: Trial, *, is_last: bool) -> bool:
        """Wait for a trial's job, and return whether it has ended."""
        stage = self._stage
        job = str(trial.operation.value)
        began = self._stage.now()

        def waited() -> float:
            return (stage.now() - began) / SECOND

        def is_over() -> bool:
            if job in self._ended or stage.is_cut_short or waited() > self._patience + self._skippable:
                return True
            have_all_struck = bool(trial.faults) and not self._traffic.is_armed
            return have_all_struck and (is_last or waited() > JOB_SECONDS)  # the drain takes over

        stage.wait(is_over, FILLER_AFTER_SECONDS)
        while not is_over():
            self._submit_filler(trial.operation.f)
            if not stage.wait(is_over, FILLER_SECONDS) and self._skippable:
                stage.stall(min(waited(), MAX_LEG / SECOND), is_over)
        return job in self._ended

    def _submit_filler(self, f: str) -> None:
        job = f"job-{next(self._fillers)}"
        with self._traffic.for_nobody(job):
            self._stage.call(TrialCall(f, value=job), FILLER_THREAD)
