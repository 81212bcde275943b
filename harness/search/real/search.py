"""The search loop: runs the cases of a source while there is time and CPU."""

from __future__ import annotations

import shutil
from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from pathlib import Path
from statistics import median
from time import monotonic, sleep
from typing import TYPE_CHECKING, Any, Protocol

from msgspec import structs

from splitbrain.systems.contract import SECOND

from ...conclusion.tally import Tally, Undecided
from ...errors import HarnessError, UndecidedError, UsageError, writing
from ...findings.fingerprint import Fingerprint, fingerprints
from ...judging.judge import judge_and_keep
from ...judging.rules.thresholds import real_patience
from ...judging.signatures import HEADLINE, hidden_shape
from ...plugins.revisions import revision_of
from ...runner.run import FAILED_START
from ...runner.unfinished import scratch_store, with_what_was_recorded
from ...spec.options import run_words
from ...store.directory import RunDirectory, move_run
from ...store.run_journals import RunResult, record_runs
from ...support.subcommand import Subcommand
from ...support.typed_json import to_json
from ...support.workers import cores
from .coverage import Feature, leader_changes
from .dense import has_dense_cases
from .generate import SKIPPED_OUTAGE
from .points import Points
from .random_cases import RandomCases
from .runs import OF_DENSE_CASES, OF_SERVERS, Capacity, write_plan

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ...faults.plan import Plan
    from .cases import RealCase
    from .space import RealSpace

POLL_SECONDS = 0.05
START_SECONDS = 3.0
"""Approximate overhead of a run beyond its plan."""
MOST_FAILURES = 5
OVERTIME_FACTOR = 1.1
"""Runs that go on after this many times the search's time are cut off. They then need a moment to end."""
CUT_OFF = "The search ran out of time while this run was still waiting for the system to recover."


@dataclass(frozen=True)
class CaseRun:
    """A case that was run. `result` is its line in the store's journal, and `run` its directory, if kept."""

    case: RealCase
    plan: Plan
    result: RunResult
    ended: float
    """Seconds into the search at which the run ended. While it goes on, those at which it began."""
    finding: Fingerprint | None = None
    run: Path | None = None
    leader_changes: int = 0
    occurrences: Sequence[Mapping[str, Any]] = ()
    """The faults that struck, as in the `context` of its verdict."""
    other_findings: Sequence[Fingerprint] = ()
    hit: Mapping[str, Sequence[str]] = field(default_factory=dict)
    not_tested: Mapping[str, Any] = field(default_factory=dict)
    """Both as in the `coverage` of its verdict."""

    @property
    def findings(self) -> list[Fingerprint]:
        """A finding for each distinct violation, that of its headline first."""
        if self.finding is None:
            return []
        return [self.finding, *self.other_findings]


@dataclass
class Progress:
    """The state of a search. `seen` counts the runs that showed each feature."""

    case_runs: list[CaseRun] = field(default_factory=list)
    seen: Counter[Feature] = field(default_factory=Counter)
    points: Points = field(default_factory=Points)
    last_new: int = 0
    """The number of the last run that showed something new."""
    running: int = 0
    most_at_once: int = 0
    seconds: float = 0.0
    interrupted: bool = False
    cut_off: int = 0
    """The runs that don't count, because the time ran out before they had ended."""
    left_out: dict[str, str] = field(default_factory=dict)
    """The default faults that a host can't have, each with the reason."""

    @property
    def findings(self) -> dict[str, list[CaseRun]]:
        """The failed runs, by the id of their finding."""
        found: dict[str, list[CaseRun]] = {}
        for case_run in self.case_runs:
            for finding in case_run.findings:
                found.setdefault(finding.id, []).append(case_run)
        return found

    @property
    def tally(self) -> Tally:
        """The sums over the runs so far."""
        return Tally.of((case_run.result for case_run in self.case_runs), interrupted=self.interrupted)

    @property
    def undecided(self) -> dict[int, Undecided]:
        """The reason of each run that decided nothing, by seed."""
        return self.tally.undecided


@dataclass(frozen=True)
class Budget:
    """When a search ends, and how many clusters it runs at once. None is no limit; for `jobs`, by load."""

    seconds: float | None = None
    runs: int | None = None
    jobs: int | None = None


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
        self._running: dict[Subcommand, CaseRun] = {}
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
        progress, capacity = (
            self.progress,
            Capacity(self._budget.jobs, OF_DENSE_CASES if self._is_dense else OF_SERVERS),
        )
        try:
            while not is_enough(progress) and (self._running or self._wants_more()):
                # A run that is only being checked has no cluster any more, so the next one may begin.
                clusters = sum(not _is_torn_down(process.store) for process in self._running)
                keeps_up = len(self._running) <= 2 * clusters + 1
                if self._wants_more() and keeps_up and capacity.has_room(clusters):
                    if (case := self._next_case()) is not None:
                        progress.most_at_once = max(progress.most_at_once, clusters + 1)
                        self._start(case, work)
                    elif not self._running:
                        break
                sleep(POLL_SECONDS)
                self._collect()
                if self._is_over_time():
                    self._cut_off()
                    break
        except KeyboardInterrupt:
            progress.interrupted = True
        finally:
            for each in self._running:
                each.interrupt()
            for each, begun in self._running.items():
                verdict = with_what_was_recorded(each.stopped_verdict(), each.store)
                # A sweep learns only from whole runs. The scratch store still keeps those that failed.
                if verdict["valid"] is False and isinstance(self._source, RandomCases):
                    self._add(begun, verdict, each.store)
        return progress

    def _seconds_for_faults(self) -> float:
        """Return how long the faults of a run that starts now may last."""
        if self._budget.seconds is None:
            return float("inf")
        left = self._budget.seconds - (monotonic() - self._began)
        return left - self._overhead()

    def _overhead(self) -> float:
        """Return the seconds that a run takes beyond its faults: as measured, once some have ended."""
        beyond = [each.result.seconds - _fault_seconds(each.case) for each in self.progress.case_runs]
        guess = START_SECONDS + min(self._space.system.recovery, START_SECONDS)
        if not (beyond and self._keeps_time):
            return guess
        return median(beyond) if self._is_dense else max(guess, median(beyond))

    def _longest_wait(self) -> float:
        """Return the most seconds beyond its faults that a run has taken which recovered, and passed."""
        passed = [each for each in self.progress.case_runs if each.result.verdict == "valid"]
        waits = [
            each.result.seconds - _fault_seconds(each.case) for each in passed if not each.plan.safety_only
        ]
        return max([self._overhead(), *waits])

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

    def _is_over_time(self) -> bool:
        progress = self.progress
        if not self._keeps_time or progress.seconds < OVERTIME_FACTOR * (self._budget.seconds or 0):
            return False
        return bool(progress.case_runs) or not self.warning_about_time()

    def _cut_off(self) -> None:
        """End the runs that still go on. One counts if it has a verdict, or seemed to be stuck."""
        now, usual = self.progress.seconds, self._longest_wait() + self._space.system.recovery
        for process in self._running:
            process.interrupt()
        for process in list(self._running):
            verdict, begun = with_what_was_recorded(process.wait(), process.store), self._running.pop(process)
            is_late = now - begun.ended > _faults_due(begun, verdict) + usual
            if verdict["valid"] in (True, False):
                self._add(begun, verdict, process.store)
            elif verdict.get("run") and is_late and not begun.plan.safety_only:
                self._add(begun, {**verdict, "reason": CUT_OFF}, process.store)
            else:
                self.progress.cut_off += 1
        self._collect()

    def _wants_more(self) -> bool:
        started = len(self.progress.case_runs) + len(self._running)
        if self._budget.runs is not None and started >= self._budget.runs:
            return False
        return not started or self._seconds_for_faults() > min(self._space.system.recovery, START_SECONDS)

    def _next_case(self) -> RealCase | None:
        # Two heavy loads would take the CPU from each other, unless there is plenty.
        is_free = sum(
            case_run.case.is_heavy and not _is_torn_down(process.store)
            for process, case_run in self._running.items()
        ) < max(1, cores() // 2)
        return self._source.next_case(self._seconds_for_faults(), may_be_heavy=is_free)

    def _start(self, case: RealCase, work: Path) -> None:
        plan, folder = case.plan(self._space), work / str(case.seed)
        self._last_seed = case.seed
        options, system = case.options(self._space), self._space.system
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
        )
        words = run_words(replace(options, plan=write_plan(folder / "plan.json", plan)))
        # The run may wait for a node before its faults, after each episode, and twice at its end.
        patience = max(real_patience(system.recovery) / SECOND, getattr(system, "startup", 0.0))
        longest = plan.duration + plan.recovery + (len(case.episodes) + 3) * patience
        longest += self._space.usual[case.workload].spec.skip_idle / SECOND
        longest += sum(trial.patience for trial in plan.trials or ())
        self._running[Subcommand(words, folder, longest, self._main)] = CaseRun(
            case, plan, result, monotonic() - self._began
        )

    def _collect(self) -> None:
        self.progress.seconds = monotonic() - self._began
        for process in list(self._running):
            if (verdict := process.poll()) is not None:
                self._add(
                    self._running.pop(process), with_what_was_recorded(verdict, process.store), process.store
                )
        self.progress.running = len(self._running)

    def _add(self, begun: CaseRun, verdict: Mapping[str, Any], work: Path) -> None:
        progress = self.progress
        if verdict.get("lacks") and self._may_leave_out and self._leave_out(verdict["lacks"], verdict["why"]):
            return
        self._raise_if_hopeless(verdict, work)
        verdict = self._with_news_first(verdict)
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
            hit=coverage.get("hit", {}),
            not_tested=coverage.get("not_tested", {}),
            occurrences=(verdict.get("context") or {}).get("faults", ()),
        )
        progress.case_runs.append(case_run)
        if self._source.keeps(case_run):
            case_run = progress.case_runs[-1] = self._keep(case_run, verdict, work)
        run = None
        if verdict.get("run"):
            run = case_run.run or Path(verdict["run"])
        self._source.learn(case_run, verdict, run)
        record_runs(self._store, [case_run.result])
        if not (verdict.get("error") and verdict.get("run")):  # a history that could not be checked stays
            shutil.rmtree(work, ignore_errors=True)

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
        # After a run has worked, a usage error is a slow start or the like.
        if verdict.get("error") == "usage" and len(progress.undecided) == len(progress.case_runs):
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


def _faults_due(begun: CaseRun, verdict: Mapping[str, Any]) -> float:
    """Return the seconds into a run at which the faults that it had begun should have ended.

    Each episode waits for the recovery from the one before, so a healthy run may be far behind its plan.
    """
    planned = _fault_seconds(begun.case)
    if any(episode.length == SKIPPED_OUTAGE for episode in begun.case.episodes):
        return planned  # its own times include those that were skipped
    lasts = {fault.id: fault.lasts for fault in begun.plan.faults}
    struck = (verdict.get("context") or {}).get("faults", ())
    return max([planned, *(each["began"] + lasts.get(each["id"], 0.0) for each in struck)])


def _is_torn_down(store: Path) -> bool:
    """Return whether the one run of a store has ended, so that only its check is left."""
    run = next(store.glob("*/latest"), None)
    return run is not None and (run / "history.jsonl").exists() and not RunDirectory(run).is_going_on()
