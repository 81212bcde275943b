"""The sweep of an application: each fault at each message of each operation, and again in its recovery."""

from __future__ import annotations

from enum import Enum, auto
from itertools import accumulate
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.checkers.values import listed
from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ...faults import trials
from ...faults.plan import Plan
from ...faults.trials import MESSAGE_FAULTS, Mark, MessagePoint, Trial
from ...judging.trials import TRIALS_RAN
from ...runner.trials.idle import Polling
from ...spec.trial_log import TrialLog, TrialRecord, read_trials
from ...verdict import Cause
from .accounts import ADVICE_ON_TIMERS, books_as_json, doubts_of, sentence_on_rivals_write, sentence_on_unread
from .background_writes import background_writes_add_up
from .beats import Timers
from .books import Books, Entry, Reason, books_of, unknown_writes_of_rivals
from .calls import calls_of
from .declared import read_declared
from .lessons import Exercise, exercises
from .message_faults import MessageFaults, script_of
from .occasional import OccasionalSteps, remark_on_occasional_steps
from .pace import Pace
from .races import LATE_RIVAL_SECONDS, Races, doubts_on_rivals, remarks_on_rivals
from .scenarios import Lessons, Scenario
from .steps import Observed, Steps

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ...runner.prepare import Prepared
    from ...store.directory import RunDirectory
    from .grid import Experiment, Script

LOAD_SECONDS = 3.0
BATCH_SECONDS = 120.0
"""How long the calls of one run's trials may take. Beside that, the start of a cluster costs little."""
UNEXPLAINED = (Reason.UNSWEPT, Reason.AMBIGUOUS, Reason.UNRELATED)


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
        self._faults = MessageFaults(usual, faults, lease)
        super().__init__({name: MESSAGE_FAULTS[name] for name in self._faults.names})
        system, workload = usual.resolved.system, usual.resolved.workload
        self._has_jobs = bool(workload.awaited_notes)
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
        self._polling, self._timers, self._pace, self._races = Polling(()), Timers(), Pace(), Races()
        self._occasional = OccasionalSteps(self._calls)
        self._usual: set[MessagePoint] = set()
        self._usual_marks: dict[tuple[str, MessagePoint], set[Mark]] = {}
        self._recovery_kinds: set[MessagePoint] = set()
        """The requests that get a second fault."""
        self._doubts_on_steps: list[str] = []
        """They count once the controls have passed. Otherwise the steps are learned anew."""
        self._is_thorough = False
        self._books, self._log = Books(), TrialLog()
        if missing := self._calls.missing:
            self.doubts.append(f"{listed(missing)} can't run alone again and again, and was not swept.")

    # Learning

    @property
    def teaches_steps(self) -> bool:
        return self._lesson is Lesson.STEPS

    def _exercises(self) -> list[Exercise]:
        return exercises(self._calls, self._declared, is_thorough=self._is_thorough)

    def next_lesson(self) -> Plan | None:
        match self._lesson:
            case Lesson.STEPS:
                return self._plan(self._calls.trials([script for _, script in self._exercises()]))
            case Lesson.CONTROLS:
                return self._plan(map(self._pace.timed, self._calls.trials(self._controls())))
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
        is_enough = self._learn_steps(log, run) if lesson is Lesson.STEPS else self._check_rivals(log)
        if not is_enough:
            self._is_thorough, self._lesson = True, Lesson.STEPS
            return []
        if lesson is Lesson.STEPS and self._controls():
            self._lesson = Lesson.CONTROLS
            return []
        self.doubts += self._doubts_on_steps
        return self._learned

    def _check_rivals(self, controls: TrialLog) -> bool:
        """Doubt each write that only a rival sent. Return False if a thorough look may explain it."""
        scripts = zip(self._controls(), controls.trials, strict=False)
        # `sweeps` may name a rival that is no operation of the workload, and so has no steps.
        records = (record for script, record in scripts if script.rival in self._calls.names)
        unknown = unknown_writes_of_rivals(records, self._books)
        self._doubts_on_steps += map(sentence_on_rivals_write, unknown)
        for record in controls.trials:
            self._book_news(record, ())
        return self._is_thorough or not unknown

    def _controls(self) -> list[Script]:
        """Return the trials without their faults.

        An operation that nothing follows has been run already. A race on one node has the usual calls.
        """
        scripts = (
            replace(script, faults=())
            for script in map(script_of, self._learned)
            if script.nodes[0] != script.nodes[1]
        )
        return list(
            dict.fromkeys(script for script in scripts if script.rival or script.reads or script.then)
        )

    def _step_back(self, problem: str, *, was_invalid: bool) -> None:
        """Begin again on the workload's own keys, since a system need not know others; or else give up."""
        self.remarks.clear()
        self._faults.remarks.clear()
        self._books, self._log = Books(), TrialLog()
        if self._calls.has_fresh_keys and not self._has_jobs:
            self._calls.has_fresh_keys, self._lesson = False, Lesson.STEPS
            self.remarks.append(f"The trials use the workload's own keys. With fresh ones, {problem}")
            return
        self.doubts.append(f"Nothing was swept: without any fault, {problem}")
        if was_invalid:
            self._lesson = Lesson.LOAD

    def _learn_steps(self, log: TrialLog, run: RunDirectory) -> bool:
        """Make the experiments and the books. Return False if a thorough look may explain more."""
        lessons = Lessons(self._calls, self._declared, self._exercises(), log)
        scenarios = {name: list(lessons.scenarios(name)) for name in self._calls.names}
        every = [scenario for own in scenarios.values() for scenario in own]
        in_order = sorted(every, key=lambda scenario: scenario.only_reads)  # the sweep may be stopped early
        self._learned = [experiment for one in in_order for experiment in self._faults.at_steps(one)]
        tried = {(script.operation, script.faults[0].at) for script in map(script_of, self._learned)}
        books = books_of(log, lessons, every, tried)
        self._timers, self._pace = lessons.timers, Pace(lessons.runs, has_jobs=self._has_jobs)
        is_unexplained = any(entry.reason in UNEXPLAINED for entry in books)
        if not self._has_jobs:  # each of those is waited for
            on_fresh_keys = (own[0] for own in scenarios.values())
            is_unexplained |= not background_writes_add_up(log, lessons, on_fresh_keys)
        if (is_unexplained or self._pace.has_to_settle) and not self._is_thorough:
            return False
        firsts = [first for name in self._calls.names for first in lessons.first_calls(name)]
        at_first_calls = [experiment for first in firsts for experiment in self._faults.at_steps(first)]
        self._occasional = OccasionalSteps(self._calls, at_first_calls, lessons.runs)
        self._races = Races(lessons.runs, [*every, *firsts])
        self._books, self._log, self._polling = books, log, lessons.polling
        self._usual, self._usual_marks = lessons.usual_points(), lessons.usual_marks()
        self.learned_from = [str(run.path)]
        self.remarks += self._faults.remarks
        self._doubts_on_steps = [*doubts_of(books), *self._doubts_on(lessons, scenarios)]
        if shared := [name for name in self._calls.names if not self._calls.starts_afresh(name)]:
            self.remarks.append(
                f"{listed(shared)} got no fresh keys, so trials may meet the data of earlier ones."
            )
        return True

    def _doubts_on(self, lessons: Lessons, scenarios: Mapping[str, Sequence[Scenario]]) -> Iterator[str]:
        """Yield a sentence for each operation that was not seen to do its work."""
        steps = {name: {step for one in own for step in one.steps} for name, own in scenarios.items()}
        for name, own in steps.items():
            if not own:
                yield f"No message of {name} was seen."
            elif gone := self._owed.get(name, set()) - own:
                yield (
                    f"{name} used up the workload's keys, so `{min(gone, key=str)}` was not swept. Add an "
                    "operation that sets a fresh key up."
                )
            elif refusal := lessons.refusal_of(name):
                yield (
                    f"{name} {refusal}, so perhaps only its refusal was swept. In the adapter's `sweeps`, "
                    "name the operations that have to run before it."
                )
        if all(len(own) == 1 and next(iter(own)).asker == CLIENTS for own in steps.values()):
            yield "Each operation was a single request, so there was no step inside it to try."

    def _problem_in(self, log: TrialLog, verdict: Mapping[str, Any]) -> str:
        """Say why nothing can be learned from a run without faults, or return ""."""
        if len(log.trials) < len(self._exercises()):
            if log.trials and log.trials[-1].unjudged:
                return f"{log.trials[-1].unjudged}."
            return f"the run ended early: {verdict['reason']}"
        lessons = Lessons(self._calls, self._declared, self._exercises(), log)
        for name, steps in lessons.need_own_keys().items():
            self._owed[name] = steps
            return f"{name} never sent `{min(steps, key=str)}`."
        for name, error in lessons.never_succeeded().items():
            return f"{name} never succeeded: {error}."
        return ""

    # Trying

    def plan(self, experiments: Sequence[Experiment]) -> Plan:
        first, warm_up = script_of(experiments[0]), self._warm_up(experiments[0])
        scripts = [*warm_up, *map(script_of, experiments)]
        if first.is_first and self._has_jobs:
            # The fault may cost the only job, and a run without jobs proves nothing.
            scripts.append(replace(first, faults=()))
        planned = [self._pace.timed(trial, is_first=first.is_first) for trial in self._calls.trials(scripts)]
        for place, experiment in enumerate(experiments, len(warm_up)):
            if experiment.attempts:
                planned[place] = self._pace.timed(planned[place], is_first=first.is_first, is_second_try=True)
            if experiment.was_turned_away:
                planned[place] = replace(planned[place], delay=LATE_RIVAL_SECONDS)
        return self._plan(planned)

    def _warm_up(self, first: Experiment) -> list[Script]:
        """Return what runs before a run's first experiment, so that connections and scripts are set up."""
        if script_of(first).is_first:
            return []
        return self._occasional.lead_up(first) or [replace(script_of(first), faults=())]

    def _plan(self, planned: Iterable[Trial]) -> Plan:
        # What a set-up leaves to the background would be taken for the steps of the operation.
        planned = (
            replace(trial, settles=trial.listens and (self._pace.has_to_settle or bool(trial.before)))
            for trial in planned
        )
        return Plan(seed=0, duration=0.0, recovery=self._recovery, trials=tuple(planned))

    def may_share_a_run(self, one: Experiment, other: Experiment) -> bool:
        """The second try of a lost reply follows no other fault: see `_may_be_out_of_retries`."""
        if script_of(one).is_first or (other.fault == trials.LOSE_REPLY and other.attempts):
            return one is other
        if self._occasional.lead_up(one) or self._occasional.lead_up(other):
            return one is other
        if one.group != other.group or not self._has_jobs:
            return one.group == other.group
        # A job's recovery takes longer than a cluster's start, and a loss in company needs a second drain.
        if len(script_of(one).faults) > 1:
            return one is other
        # A restart would revive a worker that another fault has stranded, before the drain sees that.
        return (one.fault == trials.KILL) == (other.fault == trials.KILL)

    def first_batch(self, experiments: Sequence[Experiment]) -> list[Experiment]:
        """Slow trials are spread over more clusters, which run side by side and report sooner."""
        batch = super().first_batch(experiments)
        seconds = accumulate(self._pace.seconds_of(script_of(experiment)) for experiment in batch)
        return batch[: max(1, sum(total <= BATCH_SECONDS for total in seconds))]

    def observe(self, experiments: Sequence[Experiment], run: RunDirectory) -> list[Observed]:
        log = read_trials(run)
        records = log.trials[len(self._warm_up(experiments[0])) :]
        observed = [
            Observed(
                is_reached=self._is_reached(script_of(experiment), record),
                astray=self._why_astray(script_of(experiment), record),
                is_tentative=record.rival_waited or _may_be_out_of_retries(record, records),
                is_turned_away=self._races.is_turned_away(experiment, record),
                rival_failed=self._races.has_failed(experiment, record),
                began=record.began / SECOND,
                unjudged=record.unjudged or self._newly_unread(record),
                passed=record.passed,
                broken=frozenset(record.broken),
                is_suspect=bool(record.broken or record.unjudged or record.is_unfinished),
                is_certain=not log.rehearsed,
                follow_ups=list(self._faults.in_recovery(experiment, record, self._polling, self._usual)),
                at_first_call=self._occasional.at_first_call(experiment),
            )
            for experiment, record in zip(experiments, records, strict=False)
        ]
        for experiment, seen, record in zip(experiments, observed, records, strict=False):
            self._book_news(record, seen.follow_ups)
            if seen.at_first_call and not seen.is_reached:
                self.remarks.append(remark_on_occasional_steps(experiment))
        return observed

    def _is_reached(self, script: Script, record: TrialRecord) -> bool:
        """Return whether each fault struck, and the first did not meet a timer's message of that label."""
        if record.struck < len(script.faults):
            return False
        first = script.faults[0]
        usual = self._usual_marks.get((script.operation, first.at), set())
        struck = [
            one for one in (*record.messages, *record.others) if one.fault and one.kind == first.at.kind
        ]
        return not struck or any(usual.issubset(message.marks) for message in struck)

    def _why_astray(self, script: Script, record: TrialRecord) -> str:
        if not record.was_bypassed or self._timers.is_only_periodic(script.faults[0].at.kind):
            return ""
        return f"it seems to have struck a periodic task's request with that label. {ADVICE_ON_TIMERS}"

    def _newly_unread(self, record: TrialRecord) -> str:
        """Name a link that can't be read and that only a fault has brought into use, or return ""."""
        for link in record.unread:
            entry = Entry(Reason.UNREAD, link.asker, link.asked, link.protocol)
            if entry not in self._books:
                return sentence_on_unread(entry)
        return ""

    def _book_news(self, record: TrialRecord, second_faults: Sequence[Experiment]) -> None:
        """List the messages that the lesson did not have, unless they get a second fault."""
        known = {entry[1:] for entry in self._books if entry.reason is not Reason.AFTER_A_FAULT}
        self._recovery_kinds.update(script_of(second).faults[-1].at.kind for second in second_faults)
        for message in (*record.messages, *record.others):
            entry = Entry(Reason.AFTER_A_FAULT, message.asker, message.asked, message.label)
            if message.kind in self._recovery_kinds:
                del self._books[entry]
            elif entry[1:] not in known and message.sent <= record.ended:  # later ones are the drain's
                self._books[entry] += 1

    def doubts_on(self, experiments: Sequence[Experiment]) -> list[str]:
        return list(doubts_on_rivals(experiments))

    def caveats(self, experiments: Sequence[Experiment]) -> list[str]:
        return list(remarks_on_rivals(experiments))

    def books(self) -> dict[str, Any] | None:
        return books_as_json(self._books, self._log.links) if self._books else None


def _may_be_out_of_retries(record: TrialRecord, of_its_run: Sequence[TrialRecord]) -> bool:
    """Return whether a write lost its reply on a cluster that had already repeated a lost request.

    The retry is what does the harm, and a budget or a circuit breaker may have ruled it out by then.
    """
    if not any(message.fault == trials.LOSE_REPLY and message.may_write for message in record.messages):
        return False
    return any(_has_retried(earlier) for earlier in of_its_run if earlier.began < record.began)


def _has_retried(record: TrialRecord) -> bool:
    lost = {one.kind for one in record.messages if one.fault in (trials.LOSE_REQUEST, trials.LOSE_REPLY)}
    return any(one.kind in lost and one.faults_before and one.side == "operation" for one in record.messages)
