"""The search loop: runs the cases of a source while there is time and CPU."""

from __future__ import annotations

import shutil
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from statistics import median
from time import monotonic, sleep
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from msgspec import structs

from splitbrain.systems.contract import SECOND

from ...conclusion.suspicions import has_outage
from ...errors import HarnessError, UndecidedError, UsageError, writing
from ...findings.fingerprint import fingerprints
from ...judging.elections import two_leaders_in
from ...judging.judge import judge_and_keep
from ...judging.rules.thresholds import real_patience
from ...judging.signatures import HEADLINE, hidden_shape
from ...plugins.revisions import revision_of
from ...runner.run import FAILED_START
from ...runner.unfinished import scratch_store, with_what_was_recorded
from ...spec.options import run_words
from ...store.directory import RunDirectory, move_run
from ...store.run_journals import FAILED, RunResult, record_runs
from ...support.internal_errors import internal_error
from ...support.typed_json import to_json
from ...support.workers import cores
from .agenda import Agenda, FollowUp
from .coverage import leader_changes
from .dense import has_dense_cases
from .follow_up import PLAN_FILE, PlannedRun, was_swamped
from .generate import SKIPPED_OUTAGE
from .progress import CaseRun as CaseRun  # noqa: PLC0414  sources of cases take both from here
from .progress import Progress as Progress  # noqa: PLC0414
from .random_cases import RandomCases
from .runs import OF_DENSE_CASES, OF_SERVERS, Capacity, write_plan

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...support.subcommand import Subcommand
    from .cases import RealCase
    from .space import RealSpace

POLL_SECONDS = 0.05
START_SECONDS = 3.0
"""Approximate overhead of a run beyond its plan."""
MOST_FAILURES = 5
OVERTIME_FACTOR = 1.1
"""Runs that go on after this many times the search's time are cut off. They then need a moment to end."""


@dataclass(frozen=True)
class Budget:
    """When a search ends, and how many clusters it runs at once. None is no limit; for `jobs`, by load."""

    seconds: float | None = None
    runs: int | None = None
    jobs: int | None = None
    overtime: float = 0.0
    """Further seconds that the search may take because it follows up outages."""


class _Running(NamedTuple):
    """A run that is under way."""

    begun: CaseRun
    planned: PlannedRun
    needs_the_machine: bool


class CaseSource(Protocol):
    """Where the cases of a search come from: `random_cases.py`, or a sweep."""

    def next_case(self, seconds: float, *, may_be_heavy: bool) -> RealCase | None:
        """Return a case whose faults should fit into `seconds`, or None if there is none until a run ends."""

    def keeps(self, case_run: CaseRun) -> bool:
        """Return whether the run of a case stays in the store."""

    def learn(self, case_run: CaseRun, verdict: Mapping[str, Any], run: Path | None) -> None:
        """Take the result of a case. `run` is its directory, if it has one; it may be gone afterwards."""


class RealSearch:
    """One search. Each run gets a line in the journal of `store`, and those worth reading are kept there.

    With `main`, the function behind the command line, its runs are forks of this process.
    """

    def __init__(
        self,
        space: RealSpace,
        store: Path,
        budget: Budget,
        seed: int,
        source: CaseSource | None = None,
        *,
        main: Callable[[Sequence[str]], int] | None = None,
    ) -> None:
        self.progress = Progress()
        self._began = monotonic()
        self._space, self._store, self._budget, self._main = space, store, budget, main
        self._possible = space
        """The space without the faults that a host has refused."""
        self._last_seed = seed - 1
        self._is_dense = source is None and has_dense_cases(space)
        self._may_leave_out = source is None and not space.has_named_faults
        self._source = source or RandomCases(space, seed, self.progress)
        self._keeps_time = source is None and budget.seconds is not None  # a sweep ends by itself
        self._follows_up = source is None  # a sweep repeats its trials itself
        self._agenda = Agenda(self.progress)
        self._capacity = Capacity(budget.jobs, OF_DENSE_CASES if self._is_dense else OF_SERVERS)
        self._running: dict[Subcommand, _Running] = {}
        self._revision = revision_of(space.system)
        self._failures = 0

    def run(self, is_enough: Callable[[Progress], bool]) -> Progress:
        """Search until the budget is used up, an interrupt comes, or `is_enough`, which is asked often.

        Raises:
            UsageError: the store can't be written, or the system can't be run as asked.
            UndecidedError: the first cluster did not come up.
            HarnessError: run after run fails for a reason of the harness.
        """
        with scratch_store(self._store, "explore") as work:
            return self._search(is_enough, work)

    def _search(self, is_enough: Callable[[Progress], bool], work: Path) -> Progress:
        progress = self.progress
        try:
            while not is_enough(progress) and (self._start_next(work) or self._running):
                sleep(POLL_SECONDS)
                self._collect()
                self._cut_off()
        except KeyboardInterrupt:
            progress.interrupted = True
        except (UsageError, UndecidedError, HarnessError) as error:
            if not progress.findings:
                raise
            progress.stuck = str(error)
        except Exception as error:
            if not progress.case_runs:
                raise
            progress.stuck = f"The search met {internal_error(error)}. Please report that."
        finally:
            for process in self._running:
                process.interrupt()
            for process, running in self._running.items():
                verdict = with_what_was_recorded(process.stopped_verdict(), process.store)
                # A sweep learns only from whole runs. The scratch store still keeps those that failed.
                if verdict["valid"] is False and isinstance(self._source, RandomCases):
                    self._add(running, verdict, process.store)
        return progress

    def _start_next(self, work: Path) -> bool:
        """Start a follow-up or a new case, if one is due and the machine has room. Return whether it did."""
        # A run that is only being checked has no cluster any more, so the next one may begin.
        clusters = {
            process: run for process, run in self._running.items() if not _is_torn_down(process.store)
        }
        started = len(self.progress.case_runs) + len(self._running)
        if self._budget.runs is not None and started >= self._budget.runs:
            return False
        if len(self._running) > 2 * len(clusters) + 1 or any(
            run.needs_the_machine for run in clusters.values()
        ):
            return False
        has_time = self._seconds_for_faults() > min(self._space.system.recovery, START_SECONDS)
        has_new_cases = has_time or not (started or self.progress.cut_off)
        left = self._deadline(is_follow_up=True) - self.progress.seconds
        follow_up = self._agenda.due(left, has_new_cases=has_new_cases)
        needs_the_machine = follow_up is not None and follow_up.needs_the_machine and self._agenda.may_pass
        if not (follow_up or has_new_cases) or (needs_the_machine and clusters):
            return False
        are_at_work = all(_is_at_work(process.store) for process in clusters)
        if not self._capacity.has_room(
            len(clusters), are_at_work=are_at_work, ended=len(self.progress.case_runs)
        ):
            return False
        if follow_up is not None:
            self._agenda.begin(follow_up)
            self._start(follow_up.case, follow_up.planned, work, needs_the_machine=needs_the_machine)
        elif (case := self._next_case()) is not None:
            self._last_seed = case.seed
            self._start(case, PlannedRun(case.options(self._space), case.plan(self._space)), work)
        else:
            return False
        self.progress.most_at_once = max(self.progress.most_at_once, len(clusters) + 1)
        return True

    def _seconds_for_faults(self) -> float:
        """Return how long the faults of a run that starts now may last."""
        if self._budget.seconds is None:
            return float("inf")
        left = self._budget.seconds + self._made_up() - (monotonic() - self._began)
        return left - self._overhead()

    def _made_up(self) -> float:
        """Return the seconds of overtime that go to new cases, because follow-ups have taken their time."""
        return min(self._agenda.spent, self._budget.overtime / 2)

    def _overhead(self) -> float:
        """Return the seconds that a run takes beyond its faults: as measured, once some have ended."""
        usual = [case_run for case_run in self.progress.case_runs if not case_run.result.is_follow_up]
        beyond = [case_run.result.seconds - _fault_seconds(case_run.case) for case_run in usual]
        guess = START_SECONDS + min(self._space.system.recovery, START_SECONDS)
        if not (beyond and self._keeps_time):
            return guess
        return median(beyond) if self._is_dense else max(guess, median(beyond))

    def warning_about_time(self) -> str:
        """Say that the search may take longer than its time, if one run can. That run is then finished."""
        system, seconds = self._space.system, self._budget.seconds
        patience, startup = real_patience(system.recovery) / SECOND, getattr(system, "startup", START_SECONDS)
        if seconds is None or seconds >= startup + system.recovery + patience:
            return ""
        return (
            f"--time-limit {seconds:g} may be exceeded, because the search always finishes its first run. "
            f"In a run, {system.name} may take {startup:g} s to start, and {patience:g} s to recover from a "
            "fault."
        )

    def _deadline(self, *, is_follow_up: bool) -> float:
        """Return the seconds into the search at which a run is cut off."""
        if not self._keeps_time or (self.warning_about_time() and not self.progress.case_runs):
            return float("inf")
        overtime = self._budget.overtime if is_follow_up and self._agenda.may_pass else self._made_up()
        return OVERTIME_FACTOR * (self._budget.seconds or 0) + overtime

    def _cut_off(self) -> None:
        """End the runs whose time is over. One counts if it has a verdict or an outage."""
        late = [
            process
            for process, running in self._running.items()
            if self.progress.seconds >= self._deadline(is_follow_up=running.planned.number > 0)
        ]
        for process in late:
            process.interrupt()
        for process in late:
            verdict, running = (
                with_what_was_recorded(process.wait(), process.store),
                self._running.pop(process),
            )
            self.progress.seconds = monotonic() - self._began
            if verdict["valid"] in (True, False) or "outage" in (verdict.get("context") or {}):
                self._add(running, verdict, process.store)
            else:
                self.progress.cut_off += 1

    def _next_case(self) -> RealCase | None:
        # Two heavy loads would take the CPU from each other, unless there is plenty.
        is_free = sum(
            running.begun.case.is_heavy and not _is_torn_down(process.store)
            for process, running in self._running.items()
        ) < max(1, cores() // 2)
        return self._source.next_case(self._seconds_for_faults(), may_be_heavy=is_free)

    def _start(
        self, case: RealCase, planned: PlannedRun, work: Path, *, needs_the_machine: bool = False
    ) -> None:
        options, plan, system = planned.options, planned.plan, self._space.system
        if self._follows_up and self._space.varies_load and case.load is None:
            options = self._capacity.fitted(options, self._space.usual[case.workload].spec)
        if self._follows_up and self._has_come_up():
            plan = structs.replace(plan, known_to_start=True)
        planned = replace(planned, options=options, plan=plan)
        result = RunResult(
            system=system.name,
            backend=options.on or "",
            workload=case.workload,
            faults=tuple(sorted({fault.fault for fault in plan.faults})),
            seed=case.seed,
            bugs=options.bugs,
            started=datetime.now(UTC).isoformat(timespec="seconds"),
            revision=self._revision,
            command=tuple(run_words(options)),
            plan=to_json(plan),
            is_follow_up=planned.number > 0,
        )
        # The run may wait for a node before its faults, after each episode, and twice at its end.
        patience = max(real_patience(system.recovery) / SECOND, getattr(system, "startup", 0.0))
        longest = plan.duration + plan.recovery + (len(case.episodes) + 3) * patience
        longest += self._space.usual[case.workload].spec.skip_idle / SECOND
        longest += sum(trial.patience for trial in plan.trials or ())
        process = planned.start(work / f"{case.seed}-{planned.number}", longest, self._main)
        begun = CaseRun(case, plan, result, monotonic() - self._began)
        self._running[process] = _Running(begun, planned, needs_the_machine)

    def _has_come_up(self) -> bool:
        """Return whether the cluster of any run so far has."""
        has_run = any(case_run.result.verdict != FAILED for case_run in self.progress.case_runs)
        return has_run or any(_is_at_work(process.store) for process in self._running)

    def _collect(self) -> None:
        self.progress.seconds = monotonic() - self._began
        for process in list(self._running):
            if (verdict := process.poll()) is not None:
                self._add(
                    self._running.pop(process), with_what_was_recorded(verdict, process.store), process.store
                )
        self.progress.running = len(self._running)

    def _add(self, running: _Running, verdict: Mapping[str, Any], work: Path) -> None:
        progress, begun = self.progress, running.begun
        if verdict.get("lacks") and self._may_leave_out and self._leave_out(verdict["lacks"], verdict["why"]):
            return
        self._raise_if_hopeless(verdict, work)
        verdict = (
            progress.optional.take("A second look at a run", partial(self._with_news_first, verdict))
            or verdict
        )
        findings = fingerprints(self._space.system.name, verdict.get("violations") or ())
        result = begun.result.with_verdict(verdict, *(finding.id for finding in findings))
        coverage = verdict.get("coverage", {})
        case_run = replace(
            begun,
            result=structs.replace(result, seconds=round(progress.seconds - begun.ended, 3)),
            ended=progress.seconds,
            finding=next(iter(findings), None),
            other_findings=findings[1:],
            leader_changes=leader_changes(verdict),
            two_leaders=two_leaders_in(verdict.get("remarks", ())),
            hit=coverage.get("hit", {}),
            not_tested=coverage.get("not_tested", {}),
            occurrences=(verdict.get("context") or {}).get("faults", ()),
        )
        progress.case_runs.append(case_run)
        if (self._follows_up and has_outage(result)) or self._source.keeps(case_run):
            case_run = progress.case_runs[-1] = self._keep(case_run, verdict, work)
        run = None
        if verdict.get("run"):
            run = case_run.run or Path(verdict["run"])
        if self._follows_up:
            case_run = progress.case_runs[-1] = self._take_up(case_run, running.planned, verdict)
            progress.optional.take(
                "The coverage of a run", partial(self._source.learn, case_run, verdict, run)
            )
        else:
            self._source.learn(case_run, verdict, run)
        record_runs(self._store, [case_run.result])
        if not (verdict.get("error") and verdict.get("run")):  # a history that could not be checked stays
            shutil.rmtree(work, ignore_errors=True)

    def _take_up(self, case_run: CaseRun, planned: PlannedRun, verdict: Mapping[str, Any]) -> CaseRun:
        """Queue a follow-up if a run leaves a suspicion open. Return the run, with its `settle`."""
        case, result = case_run.case, case_run.result
        usual = self._space.usual[case.workload].spec
        if is_busy := "busy" in (verdict.get("context") or {}) and not planned.plan.safety_only:
            self._capacity.back_off(
                len(self._running) + 1, planned.options, usual, has_served=not has_outage(result)
            )
        elif not has_outage(result):
            self._capacity.recover()
        suspicion = self.progress.tally.suspicions.get(case.seed)
        if suspicion is None or suspicion.state != "open":
            return case_run
        following = planned.follow_up(verdict, self._space.system, usual.operation_timeout)
        if case.is_heavy and was_swamped(verdict, usual.rate):
            self._capacity.give_up_heavy_loads()
            following = replace(following, options=self._capacity.fitted(following.options, usual))
        seconds = (
            _fault_seconds(case)
            + following.plan.duration
            - case.plan(self._space).duration
            + self._overhead()
        )
        self._agenda.add(FollowUp(case, following, seconds, needs_the_machine=is_busy))
        if case_run.run is None:
            return case_run
        write_plan(case_run.run / PLAN_FILE, following.plan)
        return replace(case_run, result=structs.replace(result, settle=tuple(run_words(following.options))))

    def _leave_out(self, lacks: Sequence[str], why: str) -> bool:
        """Go on without the faults that need what a host lacks. Return whether that can help."""
        before, after = self._possible, self._possible.without(lacks)
        gone = {*before.faults, *before.weather} - {*after.faults, *after.weather}
        if not after.faults or not (gone or self.progress.left_out or before.may_mount != after.may_mount):
            return False
        self.progress.left_out |= dict.fromkeys(sorted(gone), why)
        if after != before:
            self._possible = after
            self._source = RandomCases(after, self._last_seed + 1, self.progress)
        return True

    def _with_news_first(self, verdict: Mapping[str, Any]) -> Mapping[str, Any]:
        """If a violation is the headline of no earlier run, make it this run's, and rewrite its verdict.

        Otherwise a frequent bug would hide all others.
        """
        known = {case_run.finding.shape for case_run in self.progress.case_runs if case_run.finding}
        if not verdict.get("violations") or (shape := hidden_shape(verdict["violations"], known)) is None:
            return verdict
        run = RunDirectory(Path(verdict["run"]))
        run.write(HEADLINE, {"version": 1, "shape": shape})
        return {**verdict, **judge_and_keep(run).to_json(), "run": verdict["run"]}

    def _raise_if_hopeless(self, verdict: Mapping[str, Any], work: Path) -> None:
        progress = self.progress
        has_decided = any(each.result.verdict in ("valid", "invalid") for each in progress.case_runs)
        # After a run has worked, a usage error is a slow start or the like.
        if verdict.get("error") == "usage" and not has_decided:
            raise UsageError(self._keep_failed_start(verdict["reason"], work, FAILED_START)[0])
        if verdict.get("error") == "undecided" and not progress.case_runs:  # the first cluster never served
            raise UndecidedError(self._keep_failed_start(verdict["reason"], work, FAILED_START)[0])
        self._failures = self._failures + 1 if verdict.get("error") == "harness" else 0
        if self._failures >= MOST_FAILURES and not progress.findings:
            raise HarnessError(
                f"{self._failures} runs in a row could not be carried out: {verdict['reason']}"
            )

    def _keep(self, case_run: CaseRun, verdict: Mapping[str, Any], work: Path) -> CaseRun:
        result = case_run.result
        if not verdict.get("run"):
            reason, kept = self._keep_failed_start(result.reason, work, f"{FAILED_START}-{result.seed}")
            return replace(case_run, result=structs.replace(result, reason=reason), run=kept)
        name = f"{datetime.fromisoformat(result.started):%Y-%m-%dT%H-%M-%S}-{result.seed}"
        run = move_run(RunDirectory(Path(verdict["run"])), self._store, name).path
        return replace(case_run, result=structs.replace(result, where=f"{run.parent.name}/{name}"), run=run)

    def _keep_failed_start(self, reason: str, work: Path, name: str) -> tuple[str, Path | None]:
        """Move what a failed start left into the store. Return the updated reason, and the new path."""
        left = next(work.glob(f"*/{FAILED_START}"), None)
        if left is None:
            return reason, None
        kept = self._store / left.parent.name / name
        with writing(kept):
            kept.parent.mkdir(exist_ok=True)
            shutil.rmtree(kept, ignore_errors=True)
            left.rename(kept)
        return reason.replace(str(left), str(kept)), kept


def _fault_seconds(case: RealCase) -> float:
    if case.load is not None:
        return case.load.seconds
    return sum(episode.seconds for episode in case.episodes if episode.length != SKIPPED_OUTAGE)


def _is_at_work(store: Path) -> bool:
    """Return whether the clients of the one run of a store have begun."""
    with suppress(OSError):  # a run that fails to start removes its folder
        return any(history.stat().st_size for history in store.glob("*/latest/history.jsonl"))
    return False


def _is_torn_down(store: Path) -> bool:
    """Return whether the one run of a store has ended, so that only its check is left."""
    run = next(store.glob("*/latest"), None)
    return run is not None and (run / "history.jsonl").exists() and not RunDirectory(run).is_going_on()
