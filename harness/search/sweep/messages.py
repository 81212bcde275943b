"""The sweep of an application: each fault at each message of each operation, and again in its recovery."""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.checkers.values import listed
from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ...errors import UsageError, meant
from ...faults import trials
from ...faults.plan import Plan
from ...faults.trials import HOLDS, MESSAGE_FAULTS, FaultName, MessageFault, MessagePoint
from ...judging.trials import TRIALS_RAN
from ...runner.trials.idle import Polling, unasked_roles
from ...runner.trials.labels.connection import PROTOCOLS
from ...servers.adapter import Servers
from ...servers.roles import roles_of
from ...spec.trial_log import TrialLog, TrialRecord, read_trials
from ...verdict import Cause
from .calls import calls_of
from .grid import Experiment, Script
from .scenarios import Lessons, Scenario, lesson_scripts, read_declared
from .steps import Observed, Steps

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...runner.prepare import Prepared
    from ...store.directory import RunDirectory

USUAL_LEASE_SECONDS = 1.0
LONGEST_LEARNED_LEASE_SECONDS = 10.0
"""A stall is spent at every step, so the user has to ask for a longer one."""
STALL_MARGIN_SECONDS = 0.1
LOAD_SECONDS = 3.0


class Lesson(Enum):
    """The runs without faults that come before any experiment."""

    STEPS = auto()
    CONTROLS = auto()
    """Each trial without its fault. Only if they pass can a fault be the cause of anything."""
    LOAD = auto()
    """If not, the workload's own load tells a broken system from operations that can't stand alone."""


class MessageSteps(Steps):
    """The messages of a run's workload. `faults` and `lease` are the user's choices, if any.

    Raises:
        UsageError: there is no such fault, or the workload or the adapter's `sweeps` can't be used.
    """

    per_run = 60
    own_gate = TRIALS_RAN

    def __init__(self, usual: Prepared, faults: Sequence[str] | None, lease: float | None) -> None:
        for name in set(faults or ()).difference(MESSAGE_FAULTS):
            raise UsageError(
                f"A sweep of messages has no fault {name!r}{meant(name, MESSAGE_FAULTS)}; it has "
                f"{', '.join(MESSAGE_FAULTS)}."
            )
        self._chosen = [name for name in MESSAGE_FAULTS if faults is None or name in faults]
        super().__init__({name: MESSAGE_FAULTS[name] for name in self._chosen})
        system, workload = usual.resolved.system, usual.resolved.workload
        assert issubclass(system, Servers)
        self._lease = lease
        skippable = min(usual.spec.skip_idle / SECOND, trials.MAX_STALL_SECONDS - STALL_MARGIN_SECONDS)
        self._longest_learned_lease = max(LONGEST_LEARNED_LEASE_SECONDS, skippable)
        self._has_jobs = bool(workload.awaited_notes)
        self._mortal = {name for name, role in roles_of(system).items() if "kill" in (role.tolerates or ())}
        self._calls = calls_of(usual)
        self._recovery = 0.0
        if self._calls.finals:  # they may expect that the system has caught up
            self._recovery = system.recovery
        self._declared = read_declared(system, self._calls.names, workload.other_functions)
        self._lesson: Lesson | None = None
        if self._calls.names:
            self._lesson = Lesson.STEPS
        self._learned: list[Experiment] = []
        self._owed: dict[str, set[MessagePoint]] = {}
        """The steps for whose sake fresh keys were given up."""
        self._polling = Polling(())
        self._usual: set[MessagePoint] = set()
        if missing := self._calls.missing:
            self.doubts.append(f"{listed(missing)} can't run alone again and again, and was not swept.")

    # Learning

    def next_lesson(self) -> Plan | None:
        match self._lesson:
            case Lesson.STEPS:
                return self._plan(lesson_scripts(self._calls, self._declared))
            case Lesson.CONTROLS:
                return self._plan(self._controls())
            case Lesson.LOAD:
                return Plan(seed=0, duration=LOAD_SECONDS, recovery=self._recovery)
        return None

    def learn(self, run: RunDirectory, verdict: Mapping[str, Any]) -> list[Experiment]:
        lesson, self._lesson = self._lesson, None
        if lesson is Lesson.LOAD:
            return []
        log, problem = read_trials(run), ""
        if verdict["violations"]:
            problem = f"one operation at a time broke a property: {verdict['reason']}"
        elif Cause.HARNESS_ERROR in verdict.get("causes", ()):  # every trial would be undecided as well
            problem = f"a run had an error: {verdict['reason']}"
        elif lesson is Lesson.STEPS:
            problem = self._problem_in(log, verdict)
        if problem:
            self._step_back(problem, was_invalid=bool(verdict["violations"]))
            return []
        if lesson is Lesson.STEPS:
            self._learned = self._experiments_from(log)
            if self._controls():
                self._lesson = Lesson.CONTROLS
                return []
        return self._learned

    def _controls(self) -> list[Script]:
        """Return the trials without their faults. An operation that nothing follows has been run already."""
        scripts = (replace(_script_of(experiment), faults=()) for experiment in self._learned)
        return list(
            dict.fromkeys(script for script in scripts if script.rival or script.reads or script.then)
        )

    def _step_back(self, problem: str, *, was_invalid: bool) -> None:
        """Begin again on the workload's own keys, since a system need not know others; or else give up."""
        self.remarks.clear()
        if self._calls.has_fresh_keys and not self._has_jobs:
            self._calls.has_fresh_keys, self._lesson = False, Lesson.STEPS
            self.remarks.append(f"The trials use the workload's own keys. With fresh ones, {problem}")
            return
        self.doubts.append(f"Nothing was swept: without any fault, {problem}")
        if was_invalid:
            self._lesson = Lesson.LOAD

    def _experiments_from(self, log: TrialLog) -> list[Experiment]:
        lessons = Lessons(self._calls, self._declared, log)
        self._polling = lessons.polling
        for record in log.trials[len(self._calls.names) :]:
            self._usual.update(point for point, _ in self._polling.steps(record.messages))
        self._note_unread(log)
        experiments: list[Experiment] = []
        has_inner_steps = False
        for name in self._calls.names:
            scenarios = list(lessons.scenarios(name))
            if not any(scenario.steps for scenario in scenarios):
                self.doubts.append(f"No message of {name} was seen.")
            if gone := self._owed.get(name, set()).difference(*(scenario.steps for scenario in scenarios)):
                self.doubts.append(
                    f"{name} used up the workload's keys, so `{min(gone, key=str)}` was not swept. Add an "
                    "operation that sets a fresh key up."
                )
            if left_out := lessons.left_out(name, scenarios):
                self.remarks.append(
                    f"Not swept in {name}: {len(left_out)} of its messages, which came seldom or late in a "
                    f"loop, such as `{min(left_out, key=str)}`."
                )
            for scenario in scenarios:
                has_inner_steps |= len(scenario.steps) > 1 or any(
                    step.asker != CLIENTS for step in scenario.steps
                )
                experiments += self._experiments(scenario)
        if shared := [name for name in self._calls.names if not self._calls.starts_afresh(name)]:
            self.remarks.append(
                f"{listed(shared)} got no fresh keys, so trials may meet the data of earlier ones."
            )
        if not has_inner_steps and not self.doubts:
            self.doubts.append("Each operation was a single request, so there was no step inside it to try.")
        return experiments

    def _problem_in(self, log: TrialLog, verdict: Mapping[str, Any]) -> str:
        """Say why nothing can be learned from a run without faults, or return ""."""
        if len(log.trials) < len(lesson_scripts(self._calls, self._declared)):
            if log.trials and log.trials[-1].unjudged:
                return f"{log.trials[-1].unjudged}."
            return f"the run ended early: {verdict['reason']}"
        lessons = Lessons(self._calls, self._declared, log)
        for name, steps in lessons.need_own_keys().items():
            self._owed[name] = steps
            return f"{name} never sent `{min(steps, key=str)}`."
        for name, error in lessons.never_succeeded().items():
            return f"{name} never succeeded: {error}."
        return ""

    def _note_unread(self, log: TrialLog) -> None:
        readable = listed([protocol.name for protocol in PROTOCOLS])
        for link in dict.fromkeys(link for record in log.trials for link in record.unread):
            sentence = f"What {link.asker} asks of {link.asked} was not swept: it is {link.protocol}."
            if link.protocol == "TLS":
                sentence += " Switch TLS off for the test."
            else:
                sentence += f" There are labels for {readable}."
            # Our own request to a service only begins the operation, whose steps are that service's.
            if link.asker == CLIENTS and any(point.asker == link.asked for point in self._usual):
                self.remarks.append(sentence)
            else:
                self.doubts.append(sentence)

    def _experiments(self, scenario: Scenario) -> Iterator[Experiment]:
        stall = round(self._lease_of(scenario) + STALL_MARGIN_SECONDS, 3)
        # With several requests, our client is a library under test. A single one is all of the operation.
        is_library = sum(point.asker == CLIENTS for point in scenario.steps) > 1
        for point in scenario.steps:
            for name in self._faults_at(point):
                if point.asker == CLIENTS and not is_library and name != trials.LOSE_REPLY:
                    continue
                seconds = 0.0
                if name == trials.STALL:
                    seconds = stall
                fault = MessageFault(name, point, seconds)
                for rival in _rivals_for(name, scenario):
                    script = replace(scenario.script, rival=rival, faults=(fault,))
                    yield Experiment(
                        group=scenario.title, step=str(point), fault=name, rival=rival, how=script
                    )

    def _faults_at(self, point: MessagePoint) -> list[FaultName]:
        impossible: list[FaultName] = []
        if point.is_known_by_reply:
            impossible += [trials.HOLD_REQUEST, trials.LOSE_REQUEST]
        if point.asker not in self._mortal:
            impossible.append(trials.KILL)
        return [name for name in self._chosen if name not in impossible]

    def _lease_of(self, scenario: Scenario) -> float:
        if self._lease is not None:
            return self._lease
        if scenario.lease <= self._longest_learned_lease:
            return scenario.lease or USUAL_LEASE_SECONDS
        if trials.STALL in self._chosen:
            self.remarks.append(
                f"{scenario.title} takes a lease of {scenario.lease:g} s, which no stall outlasted. "
                f"Add --skip-idle {scenario.lease:g}s, or --lease {scenario.lease:g} to wait in true time."
            )
        return USUAL_LEASE_SECONDS

    # Trying

    def plan(self, experiments: Sequence[Experiment]) -> Plan:
        """Begin with the first trial without its fault, so that connections and scripts are set up."""
        scripts = [_script_of(experiment) for experiment in experiments]
        return self._plan([replace(scripts[0], faults=()), *scripts])

    def _plan(self, scripts: Sequence[Script]) -> Plan:
        return Plan(seed=0, duration=0.0, recovery=self._recovery, trials=self._calls.trials(scripts))

    def may_share_a_run(self, one: Experiment, other: Experiment) -> bool:
        if one.group != other.group or not self._has_jobs:
            return one.group == other.group
        # A job's recovery takes longer than a cluster's start, and a loss in company needs a second drain.
        if len(_script_of(one).faults) > 1:
            return one is other
        # A restart would revive a worker that another fault has stranded, before the drain sees that.
        return (one.fault == trials.KILL) == (other.fault == trials.KILL)

    def observe(self, experiments: Sequence[Experiment], run: RunDirectory) -> list[Observed]:
        log = read_trials(run)
        return [
            Observed(
                is_reached=record.struck == len(_script_of(experiment).faults),
                began=record.began / SECOND,
                unjudged=record.unjudged,
                passed=record.passed,
                broken=frozenset(record.broken),
                is_suspect=bool(record.broken or record.unjudged or record.is_unfinished),
                is_certain=not log.rehearsed,
                follow_ups=list(self._second_faults(experiment, record)),
            )
            for experiment, record in zip(experiments, log.trials[1:], strict=False)
        ]

    def _second_faults(self, first: Experiment, record: TrialRecord) -> Iterator[Experiment]:
        """Yield faults at the steps that only a recovery has."""
        script = _script_of(first)
        if len(script.faults) > 1 or first.fault in HOLDS:
            return
        group = f"{first.group}, recovering from {script.faults[0]}"
        for point in self._recovery_steps(record):
            for name in self._faults_at(point):
                if name not in HOLDS:
                    how = replace(script, faults=(*script.faults, MessageFault(name, point)))
                    yield Experiment(group=group, step=str(point), fault=name, how=how)

    def _recovery_steps(self, record: TrialRecord) -> list[MessagePoint]:
        """Return the new messages after a fault that name the key, and the others of a worker that helps.

        The role that was struck also sends whatever a restart or a new connection takes.
        """
        workers = unasked_roles(record.messages)
        later = (message for message in record.messages if message.faults_before)
        new = {
            point: message
            for point, message in self._polling.steps(later)
            if point.occurrence == 1 and point not in self._usual
            if message.side == "operation" or message.asker in workers
        }
        struck = {message.asker for message in record.messages if message.fault}
        helpers = {message.asker for message in new.values() if message.names_key} & (workers - struck)
        return [point for point, message in new.items() if message.names_key or message.asker in helpers]


def _rivals_for(fault: FaultName, scenario: Scenario) -> Sequence[str | None]:
    """A stall needs no rival: another worker may take the job over meanwhile."""
    if fault not in HOLDS or (fault == trials.STALL and not scenario.rivals):
        return [None]
    return scenario.rivals


def _script_of(experiment: Experiment) -> Script:
    assert isinstance(experiment.how, Script)
    return experiment.how
