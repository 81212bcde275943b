"""Runs the trials of a plan one after another, until one of them leaves the cluster in doubt.

The run then ends as every run does, with the workload's final operations and the ordinary verdict.
"""

from __future__ import annotations

import json
from collections import Counter
from copy import deepcopy
from random import Random
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.protocols.background_jobs import END
from splitbrain.systems.contract import SECOND

from ...faults.trials import HOLDS, RIVAL_SECONDS, Call, Trial
from ...generators import lift
from ...spec.trial_log import Message, TrialLog, TrialRecord, write_trials
from ..idle_time import MAX_LEG
from .checks import TrialChecks
from .idle import Polling, unasked_roles
from .owners import NOBODY
from .script import KeptHistory, Ordered, Script
from .stage import Stage
from .traffic import Stopped, Traffic

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ...backends.process_cluster import ProcessCluster
    from ...faults.occurrence import FaultRecord
    from ...store.directory import RunDirectory
    from ...workloads.base import Workload
    from ..interpreter import Recorder
    from ..loop import Phases
    from ..prepare import Prepared

OPERATION, RIVAL = 0, 1
"""The threads of the two sides. They prefer different nodes, so that no lock in one process hides a race."""
IDLE_SECONDS = 2.5
"""How long the cluster at rest is listened to. Most polls and heartbeats are at most two seconds apart."""
MIN_QUIET_SECONDS = 0.25
"""Work in the background is over after this much silence, or after two of the cluster's polls."""
BLOCKED_SECONDS = 0.4
"""A rival that waits this long for one reply, or repeats one request, waits for the held operation's lock."""
REPEATS_WHEN_BLOCKED = 3
JOB_SECONDS = 12.0
"""A job that takes longer to recover is left to the drain, which has the workload's patience."""
FILLER_AFTER_SECONDS, FILLER_SECONDS = 4.0, 1.0
"""Many queues recover old jobs only when new ones come."""
FIRST_FILLER = 100_000
ANSWERED = ("ok", "fail")
RETRY_SECONDS = 0.05
MAX_RESULT_CHARACTERS = 200


class TrialDriver:
    """The trials of a run, if it has any. Make it before the cluster opens: every message waits for it."""

    def __init__(self, prepared: Prepared, cluster: ProcessCluster) -> None:
        self.log = TrialLog()
        self.faults: list[FaultRecord] = []
        """The faults that struck at messages. Kills are among those of the nemesis."""
        self._trials = prepared.spec.plan.trials or ()
        self._prepared, self._cluster = prepared, cluster
        self._recovery = prepared.resolved.system.recovery
        roles = {member.name: member.role for member in prepared.spec.members}
        self._traffic = Traffic(roles, cluster.now, cluster.answer_tap)
        cluster.on_tap = self._traffic.heard
        self._polling: Polling | None = None
        self._quiet_seconds = MIN_QUIET_SECONDS
        self._ended_jobs: set[str] = set()
        self._fillers = 0

    def recording(self, recorder: Recorder) -> Recorder:
        """Return the recorder for the run's interpreter."""
        if not self._trials:
            return recorder
        self._history = KeptHistory(recorder)
        return self._history

    def write(self, directory: RunDirectory) -> None:
        """Write down what happened in the trials."""
        if self._trials:
            write_trials(directory, self.log)

    def drive(self, phases: Phases, workload: Workload) -> None:
        """Run the trials in place of the workload's load. No operation is open afterwards."""
        spec, trials = self._prepared.spec, self._trials
        if not trials:
            return
        self._phases, self._workload = phases, workload
        self._options = workload.settle(spec.workload_options)
        listener = None
        if workload.awaited_notes:  # its drain waits for the jobs that its generator saw accepted
            listener = workload.generator(self._options, Random(spec.seed))
            self._cluster.on_note = self._noting_jobs(self._cluster.on_note)
        self._stage = Stage(phases, self._cluster, self._traffic, Script(lift(listener)))
        checks = TrialChecks(self._prepared, workload, phases, self._history)
        is_shared = sum(bool(trial.faults) for trial in trials) > 1
        phases.interpreter.stop()

        self._stage.await_workers()
        for number, trial in enumerate(trials):
            record = self._run(number, trial)
            if record.unjudged or record.is_unfinished or phases.cut_short:
                break
            if trial.faults and is_shared and not checks.check(record, self._own_key(trial)):
                break
        if not record.is_unfinished:  # or else the drain may still show how its job is recovered
            self._traffic.follow(None, None)
        self.log.rehearsed = checks.has_rehearsed
        self._traffic.calling = None
        self._traffic.armed.clear()
        phases.drain()
        self.faults = self._stage.faults

    def _own_key(self, trial: Trial) -> Any:
        key = trial.operation.key
        if any(call.key == key for other in self._trials if other is not trial for call in other.calls):
            return None
        return key

    def _noting_jobs(self, forward: Callable[..., None]) -> Callable[..., None]:
        def on_note(node: str, kind: str, fields: Mapping[str, Any]) -> None:
            if kind == END:
                self._ended_jobs.add(str(fields.get("job")))
            forward(node, kind, fields)

        return on_note

    def _run(self, number: int, trial: Trial) -> TrialRecord:
        stage, traffic = self._stage, self._traffic
        if trial.listens and self._polling is None:
            self._listen_at_rest()
        traffic.follow(None, None)
        traffic.calling, traffic.key = number, trial.operation.key
        for call in trial.calls:
            traffic.owners.give(call.key or call.value, number)
        for call in trial.before:
            stage.call(call, OPERATION)

        record = TrialRecord(began=stage.now())
        self.log.trials.append(record)
        traffic.follow(number, record, trial.faults)
        operation = stage.begin(trial.operation, OPERATION)
        has_raced = self._await_first_fault(trial, record, operation)
        record.outcome, record.result = stage.finish(operation), _result_of(operation)
        self._await_recovery(trial, record)
        if trial.listens:
            self._await_quiet(record)

        traffic.side = "later"
        if trial.rival is not None and not has_raced:
            stage.call(trial.rival, RIVAL)
        self._look(trial, record)
        if any(fault.fault not in HOLDS for fault in trial.faults):
            self._await_second_fault(trial, record)
        record.ended = stage.now()
        if self._phases.cut_short:
            record.unjudged = "the run was cut short"
        return record

    def _await_first_fault(self, trial: Trial, record: TrialRecord, operation: Ordered) -> bool:
        """Wait until the first fault has struck or can't any more. Return whether the rival has run."""
        stage, traffic = self._stage, self._traffic
        if not trial.faults:
            return False
        stage.wait(lambda: record.struck or operation.done, 2 * self._phases.interpreter.timeout / SECOND)
        if not stage.wait(lambda: record.struck, 2 * IDLE_SECONDS):  # the step may be a worker's
            traffic.armed.clear()
        if traffic.stopped is None:
            return False
        self._race(trial, record, traffic.stopped)
        return True

    def _race(self, trial: Trial, record: TrialRecord, held: Stopped) -> None:
        """Hold a message while the rival runs to its end, or until it waits for the held operation."""
        stage, traffic = self._stage, self._traffic
        stage.stall(held.fault.seconds)
        if trial.rival is None:
            stage.release(held)
            return
        traffic.side = "rival"
        rival = stage.begin(trial.rival, RIVAL)
        stage.wait(lambda: rival.done or is_blocked(record.messages, stage.now()), RIVAL_SECONDS)
        traffic.side = "either"
        if rival.done:
            traffic.side = "operation"
        stage.release(held)
        if stage.finish(rival) == "info" and all(message.side != "rival" for message in record.messages):
            record.unjudged = f"the rival {trial.rival.f} never reached the system"

    def _await_recovery(self, trial: Trial, record: TrialRecord) -> None:
        if self._workload.awaited_notes and record.outcome == "ok":
            self._await_job(trial, record)
        if not self._stage.await_restarts(unasked_roles(record.messages)):
            record.unjudged = "a node did not come back"

    def _await_job(self, trial: Trial, record: TrialRecord) -> None:
        stage, traffic, began = self._stage, self._traffic, self._stage.now()
        skippable = self._prepared.spec.skip_idle / SECOND
        patience = self._options.get("patience", JOB_SECONDS) + skippable
        is_last = trial is self._trials[-1]

        def has_ended() -> bool:
            return str(trial.operation.value) in self._ended_jobs

        def is_over() -> bool:
            waited = (stage.now() - began) / SECOND
            if has_ended() or self._phases.cut_short or waited > patience:
                return True
            return bool(trial.faults) and not traffic.armed and (is_last or waited > JOB_SECONDS)

        stage.wait(is_over, FILLER_AFTER_SECONDS)
        while not is_over():
            self._submit_filler(trial.operation.f)
            if not stage.wait(is_over, FILLER_SECONDS) and skippable:
                waited = (stage.now() - began) / SECOND
                stage.stall(min(waited, MAX_LEG / SECOND), is_over)
        record.is_unfinished = not has_ended()

    def _submit_filler(self, f: str) -> None:
        traffic = self._traffic
        self._fillers += 1
        job = f"job-{FIRST_FILLER + self._fillers}"
        traffic.owners.give(job, NOBODY)
        calling, traffic.calling = traffic.calling, NOBODY
        self._stage.call(Call(f, value=job), RIVAL)
        traffic.calling = calling

    def _await_second_fault(self, trial: Trial, record: TrialRecord) -> None:
        """Give the recovery time to show its steps, and to reach those at which a fault waits."""
        stage, traffic = self._stage, self._traffic
        if traffic.armed:
            stage.wait(lambda: not traffic.armed, self._recovery)
            traffic.armed.clear()
        elif unasked_roles(message for message in record.messages if message.marks):
            stage.pause(MIN_QUIET_SECONDS)
        if record.struck > 1:
            self._await_recovery(trial, record)
            self._read(trial, record, RIVAL)

    def _look(self, trial: Trial, record: TrialRecord) -> None:
        """Run the operations that show what the trial has left behind, and that its node still serves."""
        self._read(trial, record, RIVAL)
        ended = [self._insist(call, OPERATION, ANSWERED) for call in trial.then]
        answered = {ordered.call.f for ordered in ended if ordered.outcome in ANSWERED}
        for ordered in ended:
            if ordered.call.f not in answered:
                record.unjudged = f"{ordered.call.f} had no answer afterwards, only {_result_of(ordered)}"
        self._read(trial, record, OPERATION)

    def _read(self, trial: Trial, record: TrialRecord, thread: int) -> None:
        for call in trial.reads:
            if not record.unjudged and (last := self._insist(call, thread, ("ok",))).outcome != "ok":
                record.unjudged = f"{call.f} kept failing afterwards, with {_result_of(last)}"

    def _insist(self, call: Call, thread: int, wanted: tuple[str, ...]) -> Ordered:
        """Repeat a call until it ends as wanted, while the system may still recover. Return the last try."""
        stage = self._stage
        deadline = stage.now() + round(self._recovery * SECOND)
        while True:
            ordered = stage.begin(call, thread)
            if stage.finish(ordered) in wanted or stage.now() > deadline or self._phases.cut_short:
                return ordered
            stage.pause(RETRY_SECONDS)
            if call.value is not None:  # checkers rely on each value being sent once
                return ordered

    def _listen_at_rest(self) -> None:
        """Learn what the cluster says when nobody asks it anything, and how often."""
        traffic, rest = self._traffic, TrialRecord(began=self._stage.now())
        traffic.calling = None
        self._stage.pause(2 * MIN_QUIET_SECONDS)
        traffic.follow(None, rest)
        self._stage.pause(IDLE_SECONDS)
        self.log.idle = deepcopy([*rest.messages, *traffic.unanswered()])
        self._polling = Polling(self.log.idle)
        # A blocking pop is answered as soon as there is work. Only polls that come back empty delay it.
        polls = Counter((message.node, message.kind) for message in rest.messages if message.answered)
        if polls:
            two_polls = 2 * IDLE_SECONDS / min(polls.values())
            self._quiet_seconds = min(max(two_polls, MIN_QUIET_SECONDS), IDLE_SECONDS)

    def _await_quiet(self, record: TrialRecord) -> None:
        polling, stage, began = self._polling, self._stage, self._stage.now()
        assert polling is not None

        def is_quiet() -> bool:
            times = [message.answered or message.sent for _, message in polling.steps(record.messages)]
            return stage.now() - max([began, *times]) > self._quiet_seconds * SECOND

        stage.wait(is_quiet, 2 * IDLE_SECONDS)


def is_blocked(messages: list[Message], now: int) -> bool:
    """Return whether the rival waits for a database, or asks it the same again and again."""
    askers = {message.asker for message in messages}
    # A service that is slow to answer may be at work. Pollers repeat themselves whatever the rival does.
    others = unasked_roles(
        message for message in messages if message.side == "operation" or not message.marks
    )
    asked = [
        message
        for message in messages
        if message.side == "rival"
        and message.asked not in askers
        and (message.marks or message.asker not in others)
    ]
    old = [message for message in asked if now - message.sent > BLOCKED_SECONDS * SECOND]
    if any(message.answered is None for message in old):
        return True
    latest = asked[-REPEATS_WHEN_BLOCKED:]
    is_repeating = len(latest) == REPEATS_WHEN_BLOCKED and len({message.kind for message in latest}) == 1
    return is_repeating and any(message.kind == latest[0].kind for message in old)


def _result_of(operation: Ordered) -> str:
    if operation.done is None:
        return ""
    result = json.dumps(operation.done.error or operation.done.value, sort_keys=True)
    if operation.call.key is not None:
        result = result.replace(str(operation.call.key), "KEY")
    return result[:MAX_RESULT_CHARACTERS]
