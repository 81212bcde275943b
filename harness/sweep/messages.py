"""The sweep of an application: each fault at each message of each operation, and again in its recovery."""

from __future__ import annotations

from collections import Counter
from itertools import accumulate
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.checkers.values import listed
from splitbrain.systems.contract import SECOND

from ..backends.base import CLIENTS
from ..faults import trials
from ..faults.plan import Plan
from ..faults.trials import MESSAGE_FAULTS
from ..verdict import Cause
from .baseline import (
    THOROUGH_REST_SECONDS,
    BaselineCall,
    Planned,
    Purpose,
    calls_in,
    on_fresh_keys,
    plan_repeats,
    plan_survey,
)
from .calls import calls_of
from .credit import (
    LATE_RIVAL_SECONDS,
    Races,
    aims_by_novelty,
    caveats_on,
    credited_reply,
    doubts_on_rivals,
    may_have_struck_a_timer,
    needs_second_try,
)
from .declared import read_declared
from .grid import Result
from .inventory import OF_OPERATIONS, Entry, Inventory, Status
from .message_faults import TIERS, MessageFaults, script_of, second_node_of
from .pace import Pace
from .rest import Rest, surely_at_rest
from .scenarios import OperationInState, scenarios_of
from .steps import Observed, Steps, counted
from .survey import Survey
from .trials.background import REST_SECONDS
from .trials.log import TrialLog, read_trials
from .trials.verdict import TRIALS_RAN

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ..faults.trials import MessagePoint, Trial
    from ..runner.prepare import Prepared
    from ..store.directory import RunDirectory
    from ..store.stored_verdict import StoredVerdict
    from .grid import Experiment, TrialOutline
    from .trials.log import TrialRecord

LOAD_SECONDS = 3.0
MAX_JOB_RATE = 8.0
"""The most jobs a second in the run with the workload's plain load.

Each job has to end, and a worker may poll for only one at a time.
"""
BATCH_SECONDS = 45.0
"""The seconds that the trials of one run may take together.

A run that is cut short is lost, but starting another cluster takes seconds.
"""


class MessageSteps(Steps):
    """The part of a sweep that injects faults at the messages which a workload's operations cause.

    `faults` and `lease` are the user's choices, if any.

    Raises:
        UsageError: there is no such fault, or the workload or the adapter's `sweeps` can't be used.
    """

    per_run = 60
    own_sanity_check = TRIALS_RAN
    tiers = tuple(TIERS.values())

    def __init__(self, usual: Prepared, faults: Sequence[str] | None, lease: float | None) -> None:
        self._faults = MessageFaults(usual, faults, lease)
        super().__init__({name: MESSAGE_FAULTS[name] for name in self._faults.names})
        system, workload = usual.resolved.system, usual.resolved.workload
        self._has_jobs = bool(workload.awaited_notes)
        self._rate = usual.spec.rate
        self._calls = calls_of(usual)
        self._sizes = Counter(member.role for member in usual.spec.members)
        self._recovery = system.recovery if self._calls.finals else 0.0  # they may expect it to catch up
        self._declared = read_declared(system, self._calls.names, workload.other_functions)
        self._is_thorough = self._has_seen_violation = False
        self._pace = Pace()
        self._races = Races()
        self._inventory = Inventory()
        self._rest = Rest((), ())
        self._usual: set[MessagePoint] = set()
        """The requests that were seen in the runs without faults."""
        self._planned: list[Planned] = []
        """The trials of the next baseline run, if one is needed."""
        if self._calls.names:
            self._begin_baseline()
        if missing := self._calls.missing:
            self.doubts.append(
                f"{listed(missing)} can't run alone again and again, as a sweep requires, so no fault was "
                "injected at its messages."
            )

    def load(self) -> tuple[Plan, float]:
        rate = min(self._rate, MAX_JOB_RATE) if self._has_jobs else self._rate
        return Plan(seed=0, duration=LOAD_SECONDS, recovery=self._recovery), rate

    # Learning

    def _begin_baseline(self) -> None:
        """Plan the first run without faults, which finds the states in which to sweep each operation.

        A workload of background jobs skips that run, since each job is a key of its own.
        """
        self._survey = Survey(self._calls, self._declared)
        self._surveyed: tuple[list[Planned], TrialLog] | None = None
        if self._has_jobs:
            self._plan_repeats()
        else:
            self._planned = plan_survey(self._calls, self._declared, is_thorough=self._is_thorough)

    def _plan_repeats(self) -> None:
        ways = [way.script for way in self._survey.ways()]
        controls = [control for way in ways for control in self._controls(self._survey.with_aftermath(way))]
        log = self._surveyed[1] if self._surveyed else None
        self._planned = plan_repeats(on_fresh_keys(self._calls, self._declared), ways, controls, log)

    def _controls(self, script: TrialOutline) -> Iterator[TrialOutline]:
        """Yield the variants of a trial that are run without its fault, to show that they pass by themselves.

        There is one for each competing operation. A trial with no competing operation and no later calls is
        left out, since it has run already.
        """
        rivals = self._survey.rivals_of(script.operation)
        if not rivals and (script.reads or script.then):
            yield script
        yield from (replace(script, rival=rival) for rival in rivals)
        apart = self._survey.rivals_on_other_keys(script.operation)
        yield from (replace(script, rival=rival, has_two_keys=True) for rival in apart)

    def next_baseline(self) -> Plan | None:
        if not self._planned:
            return None
        planned = self._calls.trials([script for _, script in self._planned])
        settles = self._survey.has_background
        return self._plan(
            replace(one, settles=settles and one.listens and bool(one.before)) for one in planned
        )

    def learn(self, run: RunDirectory, verdict: StoredVerdict) -> list[Experiment]:
        log, planned, self._planned = read_trials(run), self._planned, []
        self.learned_from.append(str(run.path))
        if problem := _problem_in(log, planned, verdict):
            self._step_back(problem)
        elif self._has_jobs or self._surveyed:
            return self._learn_steps([*filter(None, [self._surveyed]), (planned, log)])
        else:
            self._learn_states(planned, log)
        return []

    def _learn_states(self, planned: list[Planned], log: TrialLog) -> None:
        made = calls_in(planned, log, Rest([log], log.idle))
        self._survey = Survey(self._calls, self._declared, made, is_thorough=self._is_thorough)
        if needed := self._survey.needs_own_keys():
            self._step_back(f"{needed[0]} never sent `{needed[1]}`.")
        else:
            self._surveyed = planned, log
            self._plan_repeats()

    def _step_back(self, problem: str) -> None:
        """Handle a failed run without faults: start again on the workload's own keys, or else give up.

        A system need not accept any other keys.
        """
        if self._calls.has_fresh_keys and not self._has_jobs:
            self._calls.has_fresh_keys = False
            self.remarks.append(f"The trials use the workload's own keys. With fresh ones, {problem}")
            self._begin_baseline()
        else:
            self.doubts.append(f"Nothing was swept: without any fault, {problem}")

    def _learn_steps(self, runs: Sequence[tuple[list[Planned], TrialLog]]) -> list[Experiment]:
        """Learn the operations' steps from the runs without faults, and return the experiments for them.

        If some writes are unexplained, a more thorough run without faults is first planned, and nothing is
        returned.
        """
        logs = [log for _, log in runs]
        # The first calls of a quick survey don't wait for their work, which may then be heard at rest.
        heard = logs if self._is_thorough else logs[-1:]
        rest = Rest(logs, logs[-1].idle if self._has_jobs else surely_at_rest(logs, heard))
        made = [call for planned, log in runs for call in calls_in(planned, log, rest)]
        scenarios = scenarios_of(self._survey.ways(), made)
        inventory = Inventory(logs, made, scenarios, self._calls.names)
        if inventory.has_stray_writes and not (self._is_thorough or self._has_jobs):
            self._is_thorough = True
            self._begin_baseline()
            return []
        self._rest = rest
        self._inventory = inventory
        self._races = Races(made, scenarios)
        self._pace = Pace(made, scenarios, has_jobs=self._has_jobs)
        self._usual = _requests_of(call for call in made if call.purpose is not Purpose.FIRST)
        self.learned_from = self.learned_from[-len(runs) :]
        self.doubts += [*inventory.doubts(), *self._doubts_on(scenarios)]
        experiments = [
            experiment
            for scenario in scenarios
            for experiment in self._faults.at_steps(
                scenario,
                self._survey,
                second_node_of(scenario, scenarios) if self._calls.has_several_nodes else None,
            )
        ]
        self.remarks += self._faults.remarks
        if shared := [name for name in self._calls.names if not self._calls.starts_afresh(name)]:
            self.remarks.append(
                f"{listed(shared)} got no fresh keys, so trials may meet the data of earlier ones."
            )
        return experiments

    def _doubts_on(self, scenarios: Sequence[OperationInState]) -> Iterator[str]:
        """Yield a sentence for each operation that was not seen to do its work."""
        for name in self._calls.names:
            if not any(scenario.steps for scenario in scenarios if scenario.way.operation == name):
                yield f"No message of {name} was seen, so the sweep injected no fault into that operation."
            elif refusal := self._survey.refusal_of(name):
                yield (
                    f"{name} {refusal}, so faults may never have hit it while it did real work. In the "
                    "adapter's `sweeps`, "
                    "name the operations that have to run before it."
                )
        if all([step.point.asker for step in scenario.steps] == [CLIENTS] for scenario in scenarios):
            yield (
                "Each operation was a single request, so there was no step inside it at which to inject a "
                "fault."
            )

    # Trying

    def _scripts(self, experiments: Sequence[Experiment]) -> list[tuple[TrialOutline, Experiment | None]]:
        """Return the outlines of one run's trials, each with its experiment, or with None for a warm-up.

        Each combination of an operation and its set-up first runs once without its fault, to open
        connections.
        """
        scripts: list[tuple[TrialOutline, Experiment | None]] = []
        warm = set()
        for experiment in experiments:
            script = script_of(experiment)
            plain = replace(script, faults=())
            if not script.is_first and (script.operation, script.before, script.nodes[0]) not in warm:
                warm.add((script.operation, script.before, script.nodes[0]))
                scripts.append((plain, None))
            scripts.append((script, experiment))
            if script.is_first and self._has_jobs:  # the fault may cost the only job, and a run needs one
                scripts.append((plain, None))
        if any(aims_by_novelty(script) for script, _ in scripts):  # the usual values have to be heard first
            rest = THOROUGH_REST_SECONDS if self._is_thorough else REST_SECONDS
            scripts[0] = replace(scripts[0][0], rest=rest), scripts[0][1]
        return scripts

    def plan(self, experiments: Sequence[Experiment]) -> Plan:
        scripts = self._scripts(experiments)
        planned = []
        made = self._calls.trials([script for script, _ in scripts])
        for (script, experiment), trial in zip(scripts, made, strict=True):
            is_second_try = experiment is not None and bool(experiment.attempts or experiment.misses)
            timed = self._pace.timed(trial, is_first=script.is_first, is_second_try=is_second_try)
            if experiment is not None and experiment.misses and trial.before and self._survey.has_background:
                # The baseline runs waited after a set-up, and a short lease that it took has run out by then.
                timed = replace(timed, listens=True, settles=True)
            delay = LATE_RIVAL_SECONDS if experiment is not None and experiment.was_turned_away else 0.0
            # The first finding is confirmed at once. Later ones are not worth a new cluster each.
            stops = len(experiments) > 1 and not self._has_seen_violation
            planned.append(replace(timed, delay=delay, stops_if_broken=stops))
        return self._plan(planned)

    def _plan(self, planned: Iterable[Trial]) -> Plan:
        return Plan(seed=0, duration=0.0, recovery=self._recovery, trials=tuple(planned))

    def may_share_a_run(self, one: Experiment, other: Experiment) -> bool:
        if self._needs_own_cluster(one) or self._needs_own_cluster(other):
            return one is other
        # A restart would revive a worker that another fault has stranded, before the drain sees that.
        return not self._has_jobs or (one.fault == trials.KILL) == (other.fault == trials.KILL)

    def _needs_own_cluster(self, experiment: Experiment) -> bool:
        script = script_of(experiment)
        # A job's recovery takes longer than a cluster's start, and a loss in company needs a second drain.
        if script.is_first or (self._has_jobs and len(script.faults) > 1):
            return True
        return experiment.fault == trials.LOSE_REPLY and bool(experiment.attempts)  # see `needs_second_try`

    def first_batch(self, experiments: Sequence[Experiment]) -> list[Experiment]:
        """Return as many of the experiments as fit into the time of one run.

        This spreads slow trials over more clusters, which run side by side and report sooner.
        """
        batch = super().first_batch(experiments)
        seconds = accumulate(self._pace.seconds_of(script_of(experiment)) for experiment in batch)
        return batch[: max(1, sum(total <= BATCH_SECONDS for total in seconds))]

    def observe(self, experiments: Sequence[Experiment], run: RunDirectory) -> list[Observed]:
        log = read_trials(run)
        observed = []
        for place, ((script, experiment), record) in enumerate(
            zip(self._scripts(experiments), log.trials, strict=False)
        ):
            if experiment is None:
                continue
            self._inventory.add_trial(record)
            self._has_seen_violation |= bool(record.broken)
            reply = None if may_have_struck_a_timer(script, record, log) else credited_reply(script, record)
            observed.append(
                Observed(
                    has_struck=record.struck == len(script.faults),
                    is_reached=reply is not None,
                    struck_reply=reply,
                    is_tentative=needs_second_try(script, record, log.trials[:place]),
                    worker=self._struck_worker(script, record),
                    is_turned_away=self._races.is_turned_away(experiment, record),
                    rival_failed=self._races.has_failed(experiment, record),
                    began=record.began / SECOND,
                    unjudged=record.unjudged or self._inventory.newly_unread(record),
                    passed=record.passed,
                    broken=frozenset(record.broken),
                    is_suspect=bool(record.broken or record.unjudged or record.is_unfinished),
                    is_certain=not log.rehearsed,
                    follow_ups=list(self._faults.in_recovery(experiment, record, self._rest, self._usual)),
                )
            )
        return observed

    def _struck_worker(self, script: TrialOutline, record: TrialRecord) -> str | None:
        """Return the worker whose write a trial's fault hit, if another worker could have had that job.

        Otherwise, or if the trial has several faults, return None.
        """
        role = script.faults[0].at.asker
        is_by_chance = role in self._rest.workers and self._sizes[role] > 1
        if not is_by_chance or len(script.faults) > 1 or not script.expected.may_write:
            return None
        return next((message.node for message in (*record.messages, *record.others) if message.fault), None)

    # The verdict

    def doubts_on(self, experiments: Sequence[Experiment]) -> list[str]:
        return list(doubts_on_rivals(experiments))

    def caveats(self, experiments: Sequence[Experiment]) -> list[str]:
        return list(caveats_on(experiments))

    def messages(self, experiments: Sequence[Experiment]) -> list[Entry]:
        return self._inventory.entries(experiments)

    def extent(self, experiments: Sequence[Experiment]) -> str:
        statuses = [entry.status for entry in self.messages(experiments)]
        passed = (script_of(experiment) for experiment in experiments if experiment.result is Result.OK)
        kinds = sum(map(statuses.count, OF_OPERATIONS))
        calls = max((one.calls_on_a_key for one in passed), default=0)
        sentence = (
            f"{statuses.count(Status.STRUCK):,} of {counted(kinds, 'kind')} of message were hit by a fault, "
            f"with at most {counted(calls, 'call')} on a key."
        )
        if others := statuses.count(Status.AT_REST):
            sentence += (
                f" No fault was injected at {counted(others, 'kind')} that the cluster also sends by itself."
            )
        return sentence


def _problem_in(log: TrialLog, planned: Sequence[Planned], verdict: StoredVerdict) -> str:
    """Return why a sweep can't learn its steps from a run without faults, or "" if it can."""
    if verdict.violations:
        return f"one operation at a time broke a property: {verdict.reason}"
    if Cause.HARNESS_ERROR in verdict.causes:  # every trial would be undecided as well
        return f"a run had an error: {verdict.reason}"
    if len(log.trials) < len(planned):
        unjudged = log.trials[-1].unjudged if log.trials else ""
        return f"{unjudged}." if unjudged else f"the run ended early: {verdict.reason}"
    records = [
        (script.operation, record)
        for (purpose, script), record in zip(planned, log.trials, strict=True)
        if purpose not in (Purpose.FIRST, Purpose.OWN_KEY)
    ]
    succeeded = {name for name, record in records if record.outcome == "ok"}
    return next(
        (f"{name} never succeeded: {record.result}." for name, record in records if name not in succeeded), ""
    )


def _requests_of(calls: Iterable[BaselineCall]) -> set[MessagePoint]:
    """Return the requests that these calls sent, except for polls that found nothing."""
    return {
        message.kind
        for call in calls
        for message in call.messages
        if message.names_key or not call.rest.like(message, is_awaited=True)
    }
