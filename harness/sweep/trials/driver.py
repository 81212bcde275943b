"""Runs the trials of a plan one after another, in place of the workload's load.

A trial (`faults/trials.py`) is one operation on a quiet cluster, with a fault at one of its messages, and
perhaps a second one in the recovery from that. Its rival is another operation, which runs while that
message is held. Its record (`sweep/trials/log.py`) has the messages and what came of it.

The steps of a trial, which `_Trials.run` takes in this order:

1. Run the calls that come `before` it.
2. Begin the operation, and wait until the first fault strikes. See whether it has met the right message.
3. If that holds a message, run the rival, and then let the message go on.
4. Wait for the operation, for its job, and for killed nodes to come back.
5. Run the calls that show what it has left behind.
6. Wait for the second fault, and look again.

The history is then checked (`checks.py`). The next trial follows unless this one has left the cluster in
doubt. The run ends as every run does, with the workload's final operations and the ordinary verdict.

`Stage` acts on the cluster and waits. `Traffic` records the messages, and stops the one that a fault is for.
"""

from __future__ import annotations

import json
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND
from splitbrain.systems.shortening import beginning_of

from ...faults.trials import HOLDS, REPLY_HAS_DATA, REPLY_NAMES_KEY, RIVAL_SECONDS, STALL, Trial, TrialCall
from ...generators import lift
from .background import BACKGROUND_SECONDS, JOB_SECONDS, MIN_QUIET_SECONDS, REST_SECONDS, Jobs, Quiet
from .checks import TrialChecks
from .idle import unasked_roles
from .log import Message, TrialLog, TrialRecord, write_trials
from .rivals import has_work, is_blocked
from .script import KeptHistory, Ordered, OrderedOperations
from .stage import Stage
from .traffic import Stopped, Traffic

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...backends.process_cluster import ProcessCluster
    from ...faults.occurrence import FaultRecord
    from ...runner.interpreter import Recorder
    from ...runner.loop import EventLoop
    from ...runner.prepare import Prepared
    from ...store.directory import RunDirectory
    from ...workloads.base import Workload

ANSWERED = ("ok", "fail")
OF_REPLY = (REPLY_HAS_DATA, REPLY_NAMES_KEY)
"""The marks that come from a reply, which a request that was held back can't have yet."""
RETRY_SECONDS = 0.05
MAX_RESULT_CHARACTERS = 200


class TrialDriver:
    """Runs the trials of a sweep that share one cluster.

    Create it before the cluster starts, since no message between the nodes is delivered until this object has
    seen it.
    """

    def __init__(self, prepared: Prepared, cluster: ProcessCluster) -> None:
        self.faults: list[FaultRecord] = []
        """The faults that struck at messages. Kills are among those of the nemesis."""
        self._prepared = prepared
        self._cluster = cluster
        self._trials = prepared.spec.plan.trials or ()
        self._log = TrialLog()
        self._history: KeptHistory | None = None
        roles = {member.name: member.role for member in prepared.spec.members}
        self._traffic = Traffic(self._log, roles, cluster.now, cluster.answer_tap)
        cluster.on_tap = self._traffic.heard

    def recording(self, recorder: Recorder) -> Recorder:
        """Wrap the history's `recorder` so that its lines are also kept for the checks between trials."""
        self._history = KeptHistory(recorder)
        return self._history

    def drive(self, loop: EventLoop, workload: Workload) -> None:
        """Run the trials. No operation is open afterwards."""
        assert self._history is not None
        loop.interpreter.stop()
        stage, jobs = self._set_the_stage(loop, workload)
        trials = _Trials(stage, self._traffic, self._log, jobs, self._prepared)
        checks = TrialChecks(self._prepared, workload, loop, self._history)
        # The verdict on a run with one fault says all that a check after that trial would.
        needs_checks = sum(bool(trial.faults) for trial in self._trials) > 1

        self._traffic.start()
        stage.await_workers()
        for number, trial in enumerate(self._trials):
            record = trials.run(number, trial, is_last=number == len(self._trials) - 1)
            if record.unjudged or record.is_unfinished:
                break
            if trial.faults and needs_checks and not checks.check(record, _own_key(trial, self._trials)):
                break
            if record.broken and trial.stops_if_broken:
                break
        if record.is_unfinished:  # its record goes on, since the drain may show how its job is recovered
            self._traffic.hand_over_to_drain()
        else:
            self._traffic.end()
        loop.drain()
        self._log.rehearsed = checks.has_rehearsed
        self.faults = stage.faults

    def write(self, directory: RunDirectory) -> None:
        """Write down what happened in the trials."""
        write_trials(directory, self._log)

    def _set_the_stage(self, loop: EventLoop, workload: Workload) -> tuple[Stage, Jobs | None]:
        """Return the `Stage` on which trials run, and a tracker of the workload's jobs, if it has any."""
        spec = self._prepared.spec
        cluster = self._cluster
        traffic = self._traffic
        if not workload.awaited_notes:
            return Stage(loop, cluster, traffic, OrderedOperations(lift(None))), None
        options = workload.settle(spec.workload_options)
        # The workload's drain waits for the jobs that its generator saw accepted, so that must hear of ours.
        stage = Stage(
            loop, cluster, traffic, OrderedOperations(lift(workload.generator(options, Random(spec.seed))))
        )
        jobs = Jobs(stage, traffic, options.get("patience", JOB_SECONDS), spec.skip_idle / SECOND)
        forward = cluster.on_note

        def on_note(node: str, kind: str, fields: Mapping[str, Any]) -> None:
            jobs.take_note(kind, fields)
            forward(node, kind, fields)

        cluster.on_note = on_note
        return stage, jobs


class _Trials:
    """Runs single trials."""

    def __init__(
        self, stage: Stage, traffic: Traffic, log: TrialLog, jobs: Jobs | None, prepared: Prepared
    ) -> None:
        self._stage = stage
        self._traffic = traffic
        self._log = log
        self._jobs = jobs
        self._recovery = prepared.resolved.system.recovery
        """The seconds that the system has after a fault to serve again."""
        self._node_count = len(prepared.resolved.served(prepared.spec))
        self._own_thread = self._rival_thread = 0
        """The clients of the present trial's operation and rival."""
        self._quiet = Quiet(stage, traffic, log)

    def run(self, number: int, trial: Trial, *, is_last: bool) -> TrialRecord:
        """Take the steps of a trial, and return its record."""
        self._prepare(number, trial)
        record, operation = self._begin(trial)
        operation = self._repeat_until_struck(trial, record, operation)
        held = self._await_first_fault(trial, record, operation)
        if held is not None:
            self._race(trial, record, operation, held)
        self._finish(trial, record, operation, is_last=is_last)
        self._look(trial, record, has_raced=held is not None)
        self._await_second_fault(trial, record, is_last=is_last)
        if trial.settles and trial.then:
            self._quiet.wait(record.messages)
        record.ended = self._stage.now()
        if self._stage.is_cut_short:
            record.unjudged = "the run was cut short"
        return record

    # Step 1

    def _prepare(self, number: int, trial: Trial) -> None:
        self._own_thread, self._rival_thread = trial.threads(self._node_count)
        self._traffic.end()
        if trial.rest or (trial.listens and not self._quiet.has_listened):
            self._quiet.listen_at_rest(trial.rest or REST_SECONDS)
        self._traffic.prepare(number, trial)
        for call in trial.before:
            began = self._stage.now()
            self._stage.call(call, self._own_thread)
            if trial.settles:
                self._quiet.wait(self._log.between, since=began)

    # Step 2

    def _begin(self, trial: Trial) -> tuple[TrialRecord, Ordered]:
        record = TrialRecord(began=self._stage.now())
        self._log.trials.append(record)
        self._traffic.begin(record, trial.faults)
        return record, self._stage.begin(trial.operation, self._own_thread)

    def _repeat_until_struck(self, trial: Trial, record: TrialRecord, operation: Ordered) -> Ordered:
        """Repeat a trial's operation until its fault is triggered, at most `trial.repeats` times.

        Return the last call of the operation.
        """
        for _ in range(trial.repeats if trial.faults else 0):
            self._stage.watch(partial(_has_struck_or_ended, record, operation), self._stage.operation_seconds)
            if record.struck or not operation.done:
                break
            self._traffic.count_anew()
            operation = self._stage.begin(trial.operation, self._own_thread)
        return operation

    def _await_first_fault(self, trial: Trial, record: TrialRecord, operation: Ordered) -> Stopped | None:
        """Wait until a trial's first fault is triggered, or can't be any more.

        If that fault holds a message back, return the held message, and otherwise None.
        """
        if not trial.faults:
            return None
        stage = self._stage
        stage.watch(partial(_has_struck_or_ended, record, operation), stage.operation_seconds)
        stage.watch(lambda: record.struck, BACKGROUND_SECONDS)  # the step may be a worker's
        stopped = self._traffic.stopped
        if stopped is None:
            self._traffic.disarm()
            return None
        record.was_bypassed = self._is_bypassed(stopped.message, trial, record, operation)
        return stopped if stopped.fault.fault in HOLDS else None

    def _is_bypassed(self, stopped: Message, trial: Trial, record: TrialRecord, operation: Ordered) -> bool:
        """Return whether the operation finished without the held message, by sending another one like it.

        That happens when the held message came from a periodic task, and not from the operation.
        """
        if stopped.names_key or operation.done:
            return False
        elapsed = (self._stage.now() - record.began) / SECOND
        if not self._stage.watch(lambda: operation.done, max(trial.overdue_after - elapsed, 0)):
            return False
        return any(
            (other.kind, other.node) == (stopped.kind, stopped.node)
            and {*other.marks} <= {*stopped.marks, *OF_REPLY}
            for other in record.messages
            if other.sent > stopped.sent
        )

    # Step 3

    def _race(self, trial: Trial, record: TrialRecord, operation: Ordered, held: Stopped) -> None:
        """Hold an operation's message while a competing operation runs until it ends or is blocked."""
        stage = self._stage
        traffic = self._traffic
        stage.stall(held.fault.seconds)
        if trial.rival is None:
            stage.release(held)
            return
        stage.pause(trial.delay)
        traffic.turn_to("rival")
        rival = self._start_rival(trial.rival, trial, record, held.message)
        if operation.outcome == "info" and held.fault.fault != STALL:
            record.unjudged = (
                f"{trial.operation.f} gave up on the held message before its rival could end; "
                "give the program longer timeouts"
            )
        on_one_node = trial.nodes[0] == trial.nodes[1]
        stage.wait(
            lambda: rival.done or is_blocked(record.messages, stage.now(), on_one_node=on_one_node),
            RIVAL_SECONDS,
        )
        record.rival_waited = not rival.done
        if rival.done and trial.listens:
            self._quiet.wait(record.messages)
        traffic.turn_to("operation" if rival.done else "either")
        stage.release(held)
        record.rival_outcome = stage.finish(rival)
        if record.rival_outcome == "info" and all(message.side != "rival" for message in record.messages):
            record.unjudged = f"the rival {trial.rival.f} never reached the system"

    def _start_rival(self, call: TrialCall, trial: Trial, record: TrialRecord, held: Message) -> Ordered:
        """Run the competing operation until it ends or is overdue, repeating it if the trial allows.

        Returns its last call.
        """
        repeats = trial.repeats if call.f == trial.operation.f else 0
        while True:
            rival = self._stage.begin(call, self._rival_thread)
            self._stage.wait(partial(getattr, rival, "done"), trial.overdue_after)
            has_met = any(one.side == "rival" and one.kind == held.kind for one in record.messages)
            if has_met or not rival.done or not repeats:
                return rival
            repeats -= 1

    # Step 4

    def _finish(self, trial: Trial, record: TrialRecord, operation: Ordered, *, is_last: bool) -> None:
        record.outcome = self._stage.finish(operation)
        record.result = _result_of(operation)
        record.completed = self._stage.now()
        self._await_recovery(trial, record, is_last=is_last)
        if trial.listens:
            self._quiet.wait(record.messages)

    def _await_recovery(self, trial: Trial, record: TrialRecord, *, is_last: bool) -> None:
        if self._jobs is not None and record.outcome == "ok":
            record.is_unfinished = not self._jobs.wait(trial, is_last=is_last)
        if not self._stage.await_restarts(unasked_roles(record.messages)):
            record.unjudged = "a node did not come back"

    # Step 5

    def _look(self, trial: Trial, record: TrialRecord, *, has_raced: bool) -> None:
        """Run the operations that show what the trial has left behind, and that its node still serves."""
        if trial.rival is not None and not has_raced:
            self._traffic.turn_to("rival")
            self._stage.call(trial.rival, self._rival_thread)
            if trial.settles:
                self._quiet.wait(record.messages)
        self._traffic.turn_to("later")
        self._read(trial, record, self._rival_thread)
        ended = [self._insist(call, self._own_thread, ANSWERED) for call in trial.then]
        answered = {ordered.call.f for ordered in ended if ordered.outcome in ANSWERED}
        for ordered in ended:
            if ordered.call.f not in answered:
                record.unjudged = f"{ordered.call.f} had no answer afterwards, only {_result_of(ordered)}"
        self._read(trial, record, self._own_thread)

    def _read(self, trial: Trial, record: TrialRecord, thread: int) -> None:
        for call in trial.reads:
            if not record.unjudged and (last := self._insist(call, thread, ("ok",))).outcome != "ok":
                record.unjudged = f"{call.f} kept failing afterwards, with {_result_of(last)}"

    def _insist(self, call: TrialCall, thread: int, wanted: tuple[str, ...]) -> Ordered:
        """Retry a call until its outcome is in `wanted`, or the time to recover is up. Return the last try.

        A call with a value is not retried, since checkers rely on each value being sent once.
        """
        stage = self._stage
        deadline = stage.now() + round(self._recovery * SECOND)
        while True:
            ordered = stage.begin(call, thread)
            if stage.finish(ordered) in wanted or stage.now() > deadline or stage.is_cut_short:
                return ordered
            stage.pause(RETRY_SECONDS)
            if call.value is not None:  # checkers rely on each value being sent once
                return ordered

    # Step 6

    def _await_second_fault(self, trial: Trial, record: TrialRecord, *, is_last: bool) -> None:
        """Wait while the system recovers from a trial's first fault, so that its messages are recorded.

        If the trial has a second fault, wait until the message for that has come.
        """
        if all(fault.fault in HOLDS for fault in trial.faults):
            return
        stage = self._stage
        traffic = self._traffic
        if traffic.is_armed:
            stage.wait(lambda: not traffic.is_armed, self._recovery)
            traffic.disarm()
        elif unasked_roles(filter(has_work, record.messages)):
            stage.pause(MIN_QUIET_SECONDS)
        if record.struck > 1:
            self._await_recovery(trial, record, is_last=is_last)
            self._read(trial, record, self._rival_thread)


def _has_struck_or_ended(record: TrialRecord, operation: Ordered) -> bool:
    return bool(record.struck or operation.done)


def _own_key(trial: Trial, trials: Sequence[Trial]) -> Any:
    """Return a trial's key if no other trial uses it, or else None."""
    key = trial.operation.key
    if any(call.key == key for other in trials if other is not trial for call in other.calls):
        return None
    return key


def _result_of(operation: Ordered) -> str:
    if operation.done is None:
        return ""
    result = json.dumps(operation.done.error or operation.done.value, sort_keys=True)
    if operation.call.key is not None:
        result = result.replace(str(operation.call.key), "KEY")
    return beginning_of(result, MAX_RESULT_CHARACTERS)
