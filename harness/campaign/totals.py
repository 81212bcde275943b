"""Adds up the runs of a campaign as they come, so that its journal is read only once."""

from __future__ import annotations

from collections import Counter, defaultdict
from itertools import chain
from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.checkers.values import listed

from .. import steps
from ..faults.targets import split_aim
from ..judging.conclusion.doubts import doubts_about_known_runs, doubts_about_recurring
from ..judging.rules.objections import Doubt
from ..plugins import registry
from ..report.campaign_summary import CountedTest
from ..report.text import plural
from ..search.extent import too_few
from ..search.real.required import lacking_required
from ..search.tally import SearchResult
from ..search.task import Task
from ..search.verdict import conclude_search
from ..simulation.coverage import milestones_of
from ..steps import Step
from ..store.findings.scope import groups_of
from ..store.run_journals import FAILED, RunResult
from ..support.kept_secrets import by_name, concealed_words
from ..verdict import Cause
from .journal import read_runs
from .real import space_of
from .triage import CampaignFinding, Subject, subject_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..report.campaign_summary import Undone
    from ..store.findings.configuration import Configuration
    from ..store.findings.known import Marks
    from .execute import Campaign
    from .plan import Test

MAX_LISTED_RUNS = 5
"""Maximum number of runs that could not be carried out and are listed individually."""
MORE_TIME = Step("raise `hours` or `runs` in the campaign's file, and run it again")
OUTCOMES = ("valid", "invalid", "unknown", FAILED)


class TestCounts:
    """The counts of one test's runs."""

    def __init__(self, test: Test, first: int) -> None:
        self.test = test
        self.system = registry.find("systems", test.system).value
        self.name = self.system.name
        chosen = concealed_words((*test.settings, *test.workload_options), by_name)
        settings = f" ({', '.join(chosen)})" if chosen else ""
        self.title = f"{self.name}{settings} on {test.on}"
        self.search = SearchResult(Task(test.system, test.bugs, test.limits), first)
        if test.shares_machine:  # real runs record no milestones
            self.search.milestones = dict.fromkeys(milestones_of(self.system), 0)
        self.outcomes: Counter[str] = Counter()
        self.real_runs: list[RunResult] = []
        self.known_runs = 0
        """How many of the test's runs failed only with known findings."""
        self.known_faults: set[str] = set()
        """The groups of faults that its known findings need."""
        self.settings: Configuration | None = None
        """The configuration of its runs, once one has ended."""
        self.suspected: list[str] = []
        """Why the marked seeds suggest a second bug behind a known finding."""
        self.unchecked_marks: list[str] = []
        """The known findings for whose marked seeds there was no time."""
        self.unsettled: set[int] = set()
        """The seeds of its runs whose outages still wait for a repeat."""
        self.broken = ""
        """The error in splitbrain that first kept one of its runs from being carried out."""
        self._alike: dict[tuple[str, ...], RunResult] = {}

    def add(self, run: RunResult) -> None:
        """Count a run."""
        self.search.add(run)
        # A frequent bug fails millions of runs in a night, and the first of each kind can stand for the rest.
        self.search.failing.clear()
        if run.verdict == "invalid" and not run.causes:
            self.search.findings[-1] = self._alike.setdefault(run.kinds, self.search.findings[-1])
        self.settings = self.settings if run.settings is None else run.settings
        self.outcomes[run.verdict] += 1
        if not self.test.shares_machine:
            self.real_runs.append(run)

    def counted(self) -> CountedTest:
        """Return the counts, as a summary has them."""
        test = self.test
        extent = self.search.extent
        checks_off = tuple(sorted(self.search.checks_off))
        alarms = (f"In the run with seed {run.seed}: {run.alarm}" for run in self.real_runs if run.alarm)
        return CountedTest(
            system=self.name,
            on=test.on,
            workload=test.workload,
            faults=test.faults,
            bugs=test.bugs,
            settings=tuple(concealed_words(test.settings, by_name)),
            workload_options=test.workload_options or UNSET,
            key=test.key,
            runs=self.outcomes.total(),
            valid=self.outcomes["valid"],
            invalid=self.outcomes["invalid"],
            unknown=self.outcomes["unknown"],
            failed=self.outcomes[FAILED],
            extent=extent.reached(self.system) if extent.sizes else UNSET,
            too_few=self.too_few,
            alarm=next(alarms, ""),
            excused=self.known_runs,
            not_tested=self.not_tested() | ({"checks": checks_off} if checks_off else {}),
        )

    def not_tested(self) -> dict[str, tuple[str, ...]]:
        """Return the workloads and the faults of a real test that were in no run with a verdict."""
        test = self.test
        if test.shares_machine or test.canary or test.bugs:
            return {}
        space = space_of(test)
        judged = [run for run in self.real_runs if run.verdict in ("valid", "invalid")]
        workloads = space.workloads if test.is_searched or test.workload else self.system.workloads
        faults = space.faults if test.is_searched else test.faults or ()
        tested = {fault for run in judged for fault in (run.faults if run.tested is None else run.tested)}
        return {
            "workloads": tuple(sorted(set(workloads) - {run.workload for run in judged})),
            "faults": tuple(fault for fault in faults if split_aim(fault)[0] not in tested),
        }

    @property
    def too_few(self) -> str:
        """A phrase on the test's runs if they are too few for a pass, by the rules of `explore`, or else "".

        A test that has found its seeded bug or its weakness has had enough.
        """
        test = self.test
        runs = self.outcomes.total()
        if test.canary or (test.bugs and self.outcomes["invalid"]):
            return ""
        if test.shares_machine:
            return too_few(runs)
        untested = self._untested_faults()
        lacking = [f"the fault {listed(untested, 'or')}"] if untested else []
        if lacking := lacking + self._lacking_required():
            return f"{plural(runs, 'run')}, and none that passed had {', nor '.join(lacking)}"
        return "" if runs else "no run"

    @property
    def is_undetected_for_lack_of_time(self) -> bool:
        """Whether the test is a canary that was not detected, and has not had all its runs."""
        has_had_its_runs = self.test.runs is not None and self.outcomes.total() >= self.test.runs
        return self.test.canary and not (self.outcomes["invalid"] or has_had_its_runs)

    def _lacking_required(self) -> list[str]:
        """Return what else `explore` would still miss. A run that only a known bug has failed counts too."""
        if not (self.test.is_searched and self.real_runs):
            return []
        counted = ("valid", "invalid") if self.known_runs else ("valid",)
        passed = [run for run in self.real_runs if run.verdict in counted]
        left_out = {fault for run in self.real_runs for fault in run.left_out}
        return lacking_required(space_of(self.test), passed, left_out)

    def _untested_faults(self) -> list[str]:
        """Return the faults of a search on real processes that took effect in no run which passed.

        A known bug may fail every run with the fault that it needs, so such a run counts for that fault.
        """
        if not (self.test.is_searched and self.real_runs):
            return []
        tested: set[str] = set()
        for run in self.real_runs:
            faults = run.faults if run.tested is None else run.tested
            tested.update(run.left_out)
            if run.verdict == "valid":
                tested.update(faults)
            elif run.verdict == "invalid":
                tested.update(fault for fault in faults if groups_of([fault]) & self.known_faults)
        space = space_of(self.test)
        return [
            space.title(name)
            for name, fault in space.faults.items()
            if tested.isdisjoint((name, split_aim(name)[0], fault.name))
        ]

    @property
    def is_set_up_wrongly(self) -> bool:
        """Whether every real run of the test ended with a usage error."""
        runs = self.real_runs
        return bool(runs) and all(run.verdict == FAILED and Cause.SET_UP in run.causes for run in runs)

    def doubts(self, *, may_be_short: bool = False) -> Iterator[Doubt]:
        """Yield the reasons why this test can't count as passed, even if no run had a violation."""
        test = self.test
        runs = self.outcomes.total()
        name = self.title
        defect = f"a bug ({' and '.join(test.bugs)}) planted in" if test.bugs else "a weakened"
        if self.real_runs and runs == self.outcomes[FAILED]:
            yield Doubt(
                Cause.NEVER_CAME_UP, f"{name} could not be run: {self.real_runs[0].reason}", steps.CORRECT_IT
            )
            return
        if test.canary:
            if not self.outcomes["invalid"]:
                yield Doubt(
                    Cause.TESTED_TOO_LITTLE,
                    f"The canary, {defect} {name} to test the campaign, was not detected in "
                    f"{plural(runs, 'run')}, so this campaign may have missed real bugs too.",
                    MORE_TIME,
                )
            return
        if not runs:
            yield Doubt(
                Cause.TESTED_TOO_LITTLE,
                f"{name} was not run at all: the campaign ended before its turn.",
                MORE_TIME,
            )
            return
        too_few_left = () if test.bugs else doubts_about_known_runs(self.known_runs, self.outcomes["valid"])
        for doubt in (*conclude_search(self.search, may_be_short=True).doubts, *too_few_left):
            yield doubt._replace(sentence=f"{name}: {doubt.sentence}")
        if not may_be_short and (few := self.too_few):
            yield Doubt(Cause.TESTED_TOO_LITTLE, f"{name} had {few}.", MORE_TIME)


class Totals:
    """The sums over a campaign's runs."""

    def __init__(self, campaign: Campaign) -> None:
        self.tests = [TestCounts(test, campaign.record.first) for test in campaign.tests]
        self.coverage: dict[tuple[str, str, str, str], Counter[str]] = defaultdict(Counter)
        """The verdicts by system, backend, workload and fault."""
        self.ran: Counter[Subject] = Counter()
        self.failed_runs = 0
        self._stored: list[RunResult] = []
        self._unstored: dict[tuple[object, ...], RunResult] = {}
        self.broken: list[RunResult] = []
        """The first runs that could not be carried out because of an error in splitbrain."""
        self.broken_runs = 0
        self.undone: list[Undone] = []
        """What shrinking has left to the next night. The rest of what is undone follows from the runs."""
        self.seconds = 0.0

    @staticmethod
    def of_journal(campaign: Campaign) -> Totals:
        """Read a campaign's journal. Raises UsageError if it is damaged."""
        totals = Totals(campaign)
        for run in read_runs(campaign.folder):
            totals.add(run)
        return totals

    @property
    def failing(self) -> list[RunResult]:
        """The runs with a finding. One simulated run that was not stored stands for all `runs` like it."""
        return [*self._stored, *self._unstored.values()]

    @property
    def real_runs(self) -> list[RunResult]:
        return [run for counts in self.tests for run in counts.real_runs]

    def add(self, run: RunResult) -> None:
        """Count a run."""
        counts = self.tests[run.number % len(self.tests)]
        counts.unsettled.discard(run.seed)
        if run.follow_up and run.verdict == "unknown":
            counts.unsettled.add(run.seed)
        if run.plan is not None:  # a night has thousands of plans, and they are large
            run = replace(run, plan=None, command=(), follow_up=None)
        counts.add(run)
        self.seconds += run.seconds if run.machine_seconds is None else run.machine_seconds
        # A cluster that never came up is the user's mistake or the system's outage: a reason for UNKNOWN.
        if run.verdict == FAILED and Cause.NEVER_CAME_UP not in run.causes:
            self.broken_runs += 1
            counts.broken = counts.broken or run.reason
            self.broken = [*self.broken, run][:MAX_LISTED_RUNS]
        if not counts.test.canary:
            self.ran[subject_of(run)] += 1
            for fault in run.faults or ("none",):
                self.coverage[run.system, run.backend, run.workload, fault][run.verdict] += 1
            if run.findings:
                self._add_failure(run, counts.test)

    def _add_failure(self, run: RunResult, test: Test) -> None:
        self.failed_runs += 1
        if run.where or not test.shares_machine:
            self._stored.append(run)
            return
        key = (run.number % len(self.tests), run.findings, run.kinds, run.not_stored)
        first = self._unstored.get(key)
        self._unstored[key] = replace(first, runs=first.runs + run.runs) if first else run

    @property
    def recurring_outages(self) -> list[RunResult]:
        """The runs of all tests that had a suspected outage which nothing explains.

        The list is empty if there is only one such run.
        """
        outages = [run for search in self._searches for run in search.markable_outages]
        return outages if len(outages) > 1 else []

    @property
    def _searches(self) -> list[SearchResult]:
        return [counts.search for counts in self.tests if not counts.test.canary]

    def doubts_about_night(self) -> Iterator[Doubt]:
        """Yield a reason for UNKNOWN if several tests each had one unexplained outage that did not recur.

        Nothing is yielded if any test had two such outages, since that test judges them itself.
        """
        by_test = [search.unexplained_outages for search in self._searches]
        if all(len(outages) < 2 for outages in by_test) and sum(map(len, by_test)) > 1:
            runs = sum(search.runs for search in self._searches)
            yield from doubts_about_recurring([*chain(*by_test)], f"the night's {runs:,} runs", runs)

    def mark_known_outages(self, marks: Marks) -> None:
        """Record in each test which of its unproved outages a known finding covers."""
        for search in self._searches:
            search.mark_known_outages(marks.is_known)

    def count_known_runs(self, found: Sequence[CampaignFinding]) -> None:
        """Count for each test the runs that failed only for known findings."""
        known = [shown for shown in found if shown.finding.state == "known"]
        covered = {number: runs for shown in known for number, runs in shown.numbers.items()}
        for shown in found:
            if shown.is_wanting:
                covered = {number: runs for number, runs in covered.items() if number not in shown.numbers}
        for place, counts in enumerate(self.tests):
            counts.known_runs = sum(
                runs for number, runs in covered.items() if number % len(self.tests) == place
            )
            scopes = (shown.finding.scope for shown in known if shown.runs_in(place, len(self.tests)))
            needs = (need for scope in scopes if scope for need in scope.needs or ())
            counts.known_faults = set(chain(*needs))
