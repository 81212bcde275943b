"""The summary of a campaign as plain data, for `--json` and the reports.

Everything follows from the plan and the journal, so a campaign can be summarised while it runs or long after.
The first of these decides the exit code: an unexpected finding; runs that could not be carried out; a reason
to doubt that anything was tested, above all an undetected canary; a missed bound.

A test with too few simulated runs is mentioned beside a pass, but does not change the exit code. The plan
sets the length, and short plans have passed since the first release that had campaigns.
"""

from __future__ import annotations

import shlex
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any

from ..conclusion.doubts import Doubt
from ..conclusion.summary import summary_of, unrepeated_crash
from ..errors import HARNESS, INVALID, MISSED, UNKNOWN, USAGE, VALID
from ..plugins import registry
from ..report.code_changes import changed_files, changes_file, read_changes
from ..report.text import plural
from ..search.extent import too_few
from ..search.real.follow_up import settling_command
from ..search.tally import SearchResult
from ..search.task import Task
from ..search.verdict import conclude_search
from ..simulation.coverage import milestones_of
from ..store.run_journals import FAILED, RunResult, share_under_faults
from ..support.typed_json import to_json
from ..verdict import Cause
from .baseline import judge_bounds
from .journal import read_runs
from .outages import read_outages
from .triage import CampaignFinding, Subject, subject_of, what_was_found

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from .execute import Campaign
    from .plan import Test

OUTCOMES = ("valid", "invalid", "unknown", FAILED)
MAX_LISTED_RUNS = 5
"""Maximum number of runs that could not be carried out and are listed individually."""
MAX_LISTED_OUTAGES = 3
GONE = "{} failed, but the details are lost: the files were removed from the store."


class TestCounts:
    """The counts of one test's runs."""

    def __init__(self, test: Test, first: int) -> None:
        self.test = test
        self.system = registry.find("systems", test.system).value
        self.name = self.system.name
        chosen = (*test.settings, *test.workload_options)
        settings = f" ({', '.join(chosen)})" if chosen else ""
        self.title = f"{self.name}{settings} on {test.on}"
        self.search = SearchResult(Task(test.system, test.bugs, test.limits), first)
        if test.shares_machine:  # real runs record no milestones
            self.search.milestones = dict.fromkeys(milestones_of(self.system), 0)
        self.outcomes: Counter[str] = Counter()
        self.real_runs: list[RunResult] = []

    def add(self, run: RunResult) -> None:
        """Count a run."""
        self.search.add(run)
        self.outcomes[run.verdict] += 1
        if not self.test.shares_machine:
            self.real_runs.append(run)

    def to_json(self) -> dict[str, Any]:
        """Return the counts."""
        test, extent = self.test, self.search.extent
        return {
            "system": self.name,
            "on": test.on,
            "workload": test.workload,
            "faults": None if test.faults is None else list(test.faults),
            "bugs": list(test.bugs),
            "settings": list(test.settings),
            **({"workload_options": list(test.workload_options)} if test.workload_options else {}),
            "runs": self.outcomes.total(),
            **{word: self.outcomes[word] for word in OUTCOMES},
            **({"extent": extent.to_json(self.system)} if extent.sizes else {}),
            "too_few": self.too_few,
        }

    @property
    def too_few(self) -> str:
        """A message if its simulated runs are too few and did not show its seeded bug, otherwise ""."""
        test = self.test
        served = test.bugs and self.outcomes["invalid"]
        return "" if not test.shares_machine or served else too_few(self.outcomes.total())

    def doubts(self) -> Iterator[Doubt]:
        """Yield reasons to doubt its valid runs."""
        test, runs, name = self.test, self.outcomes.total(), self.title
        bugs = " and ".join(test.bugs)
        if test.canary:
            if not self.outcomes["invalid"]:
                yield Doubt(
                    f"The canary, a bug ({bugs}) planted in {name} to test the campaign, was not detected "
                    f"in {runs} runs, so this campaign may have missed real bugs too."
                )
            return
        if not runs:
            yield Doubt(
                f"{name} was not run at all: the campaign ended before its turn. Give it more time or runs."
            )
            return
        for doubt in conclude_search(self.search, may_be_short=True).doubts:
            yield Doubt(f"{name}: {doubt.sentence}", doubt.cause)


def summarise(
    campaign: Campaign, today: dt.date, *, interrupted: bool = False, why: str = ""
) -> dict[str, Any]:
    """Return the summary of a campaign so far. `why` is what interrupted it, if not the user.

    Raises:
        UsageError: its journal is damaged.
    """
    tallies = [TestCounts(test, campaign.record.first) for test in campaign.tests]
    coverage: dict[tuple[str, str, str, str], Counter[str]] = defaultdict(Counter)
    ran: Counter[Subject] = Counter()
    failing: list[RunResult] = []
    broken: list[RunResult] = []
    seconds = 0.0
    for run in read_runs(campaign.folder):
        tally = tallies[run.number % len(tallies)]
        tally.add(run)
        seconds += run.seconds
        if run.verdict == FAILED:
            broken.append(run)
        if not tally.test.canary:
            ran[subject_of(run)] += 1
            for fault in run.faults or ("none",):
                coverage[run.system, run.backend, run.workload, fault][run.verdict] += 1
            if run.findings:
                failing.append(run)
    tests = [each for each in tallies if not each.test.canary]
    runs = sum(each.outcomes.total() for each in tests)
    found, gone = what_was_found(campaign, failing, ran, today)
    bounds = judge_bounds(campaign)
    begun = [each for each in tallies if each.outcomes or not interrupted]  # the others get their turn later
    doubts = [doubt for each in reversed(begun) for doubt in each.doubts()]
    if gone:
        doubts.insert(0, Doubt(GONE.format(plural(gone, "run")), Cause.HARNESS_ERROR))
    if interrupted:
        doubts.insert(
            0, Doubt(f"{why or 'It was interrupted'}; the same command resumes it.", Cause.INTERRUPTED)
        )
    crash = next(
        (f"{test.title}: {unrepeated_crash(test.search)}" for test in tests if test.search.crashes), ""
    )
    code, reason = _conclude(runs, found, broken, doubts, bounds, crash=crash, interrupted=interrupted)
    if code != UNKNOWN and (unknown := sum(each.outcomes["unknown"] for each in tests)):
        reason += f" {unknown:,} of the runs {'was' if unknown == 1 else 'were'} UNKNOWN."
    if code in (VALID, MISSED):
        reason += _barely_searched([each for each in tests if each.too_few])
    outages = read_outages(campaign.folder)
    outage_sentences = [f"{each}." for each in outages if str(each) not in reason]
    reason = " ".join([reason, *outage_sentences[-MAX_LISTED_OUTAGES:]])
    return {
        "version": 1,
        "valid": {INVALID: False, VALID: True, MISSED: True}.get(code, "unknown"),
        "exit_code": code,
        "reason": reason,
        "campaign": campaign.folder.name,
        "plan": campaign.record.source,
        "folder": str(campaign.folder),
        "store": str(campaign.store),
        "started": campaign.record.started,
        "before": campaign.record.before,
        "systems": _systems(campaign),
        "runs": runs,
        "seconds": round(seconds, 1),
        "under_faults": share_under_faults(run for each in tests for run in each.real_runs),
        "findings": [each.to_json() for each in found],
        "bounds": bounds,
        "outages": to_json(outages),
        "doubts": [doubt.sentence for doubt in doubts],
        "settle": [
            _settling(suspicion.run, campaign.store / suspicion.run.where)
            for test in tests
            for suspicion in test.search.open_suspicions[:MAX_LISTED_RUNS]
            if suspicion.run.where
        ],
        "failed": [{"number": each.number, "reason": each.reason} for each in broken[:MAX_LISTED_RUNS]],
        "canaries": [
            {**each.to_json(), "convicted": each.outcomes["invalid"] > 0}
            for each in tallies
            if each.test.canary
        ],
        "tests": [each.to_json() for each in tests],
        "coverage": [
            {
                **dict(zip(("system", "on", "workload", "fault"), key, strict=True)),
                "runs": counts.total(),
                **{word: counts[word] for word in OUTCOMES},
            }
            for key, counts in sorted(coverage.items())
        ],
    }


def _conclude(
    runs: int,
    found: Sequence[CampaignFinding],
    broken: Sequence[RunResult],
    doubts: Sequence[Doubt],
    bounds: Sequence[Mapping[str, Any]],
    *,
    crash: str,
    interrupted: bool,
) -> tuple[int, str]:
    """Return the exit code and the sentence that gives its reason. `crash` is one that left no run."""
    wanting = [each for each in found if each.is_wanting]
    expected = Counter(each.finding.state for each in found if each.night.is_failing and not each.is_wanting)
    about_expected = f" Expected findings: {_counted(expected)}." if expected else ""
    if quiet := Counter(each.night.words for each in found if not each.night.is_failing):
        about_expected += f" Earlier findings: {_counted(quiet)}."
    excused = {kind for each in found if not each.is_wanting for kind in each.kinds}
    if others := sorted(excused - {each.finding.kind for each in found}):
        about_expected += (
            " The runs that failed with a known finding also had violations of the kind "
            f"{', '.join(others)}. That doesn't fail the campaign "
            "either, although it may be another bug."
        )
    failing = len({number for each in wanting for number in each.numbers})
    states = _counted(
        Counter("overdue" if each.finding.state == "overdue" else each.night.change for each in wanting)
    )
    replays = sum(each.night.where is not None and bool(each.night.showed) for each in wanting)
    also = f", and so did {plural(replays, 'replay')} of earlier failures" if replays else ""
    found_words = "finding needs" if len(wanting) == 1 else "findings need"
    summary = summary_of(
        runs,
        f"No {'other ' if expected else ''}violation in {plural(runs, 'run')}.",
        (
            f"{len(wanting)} {found_words} attention ({states}): {failing:,} of {plural(runs, 'run')} "
            f"failed{also}."
        ),
        doubts,
        is_violated=bool(wanting),
        interrupted=interrupted,
    )
    if crash and not wanting:
        return INVALID, crash + about_expected
    if broken and summary.valid is not False:
        counted = plural(len(broken), "run")
        code = USAGE if all(Cause.SET_UP in run.causes for run in broken) else HARNESS
        return code, f"{counted} could not be carried out. The first: {broken[0].reason}{about_expected}"
    if summary.valid is True and (missed := [each for each in bounds if each["state"] == "missed"]):
        return MISSED, f"No violation in {plural(runs, 'run')}, but {missed[0]['told']}{about_expected}"
    return summary.exit_code, summary.reason + about_expected


def _settling(run: RunResult, folder: Path) -> str:
    """Return the command that settles an outage. The run of a running system has no longer plan."""
    return settling_command(run, folder) if run.settle else shlex.join(["splitbrain", "replay", str(folder)])


def _systems(campaign: Campaign) -> list[dict[str, Any]]:
    """Return the revision of each system, and its files that have changed since the campaign before."""
    tested = {test.system for test in campaign.tests if not test.canary}
    revisions = {
        registry.find("systems", name).value.name: campaign.record.revisions.get(name, "") for name in tested
    }
    return [
        {
            "system": name,
            "revision": revision,
            "changed": changed_files(read_changes(changes_file(campaign.folder, name))),
            "commits": to_json(campaign.record.commits.get(name)),
        }
        for name, revision in sorted(revisions.items())
    ]


def _barely_searched(tallies: Sequence[TestCounts]) -> str:
    """Return the sentence that qualifies a pass, about the test with the fewest runs."""
    if not tallies:
        return ""
    least = min(tallies, key=lambda each: each.outcomes.total())
    which = "1 test was" if len(tallies) == 1 else f"{len(tallies):,} tests were"
    return f" But {which} barely searched: {least.title} had {least.too_few}."


def _counted(states: Mapping[str, int]) -> str:
    return ", ".join(f"{many:,} {state}" for state, many in states.items())
