"""The summary of a campaign for `--json` and the reports.

Everything follows from the plan and the journal, so a campaign can be summarised while it runs or long after.
The first of these decides the exit code: an unexpected finding; an error of splitbrain; a reason
to doubt that anything was tested, above all an undetected canary; a missed bound.

Each test has a verdict of its own (`verdicts.py`), and the campaign passes only if all of them do.
"""

from __future__ import annotations

import dataclasses
import shlex
from collections import Counter
from typing import TYPE_CHECKING

from msgspec.structs import replace

from .. import steps
from ..errors import UNKNOWN
from ..judging.conclusion.summary import (
    Summary,
    about_cleared_outages,
    about_known,
    about_longest_outage,
    summary_of,
    unrepeated_crash,
)
from ..judging.rules.objections import Doubt
from ..plugins import registry
from ..report.campaign_summary import (
    BrokenRun,
    CampaignSummary,
    ClearedOutage,
    JudgedBound,
    RunsUnderFault,
    SystemUnderTest,
    Undone,
)
from ..report.code_changes import changed_files, changes_file, read_changes
from ..report.text import plural
from ..search.real.follow_up import settling_command
from ..steps import Step
from ..store.findings.known import Marks
from ..store.findings.states import CLOSED
from ..store.run_journals import RunResult, share_under_faults
from ..verdict import Cause
from .absent_hosts import read_absences
from .baseline import DamagedBaselineError, judge_bounds
from .known_rates import with_rates
from .totals import MAX_LISTED_RUNS, MORE_TIME, OUTCOMES, TestCounts, Totals
from .triage import CampaignFinding, what_was_found
from .verdicts import JudgedTest, judge_tests

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from .execute import Campaign

MAX_LISTED_ABSENCES = 3


def summarise(
    campaign: Campaign,
    today: dt.date,
    totals: Totals | None = None,
    *,
    interrupted: bool = False,
    why: str = "",
    took: float | None = None,
) -> CampaignSummary:
    """Return the summary of a campaign so far.

    `why` says what interrupted the campaign, if it was not the user. It is a clause, or whole sentences if
    the campaign can't be resumed. `took` is the seconds that the whole job has taken.

    Raises:
        UsageError: its journal is of a newer version, or the marks are invalid.
    """
    totals = totals or Totals.of_journal(campaign)
    tallies = totals.tests
    tests = [test_counts for test_counts in tallies if not test_counts.test.canary]
    runs = sum(test_counts.outcomes.total() for test_counts in tests)
    found, unlisted = what_was_found(campaign, totals.failing, totals.ran, today)
    suspected: dict[int, list[str]] = {}
    for number, shown in enumerate(found):
        found[number], by_test = with_rates(shown, tallies)
        for place, sentence in by_test.items():
            suspected.setdefault(place, []).append(sentence)
    totals.count_known_runs(found)
    marks = dataclasses.replace(Marks.of_store(campaign.store), today=today).with_known(campaign.known_until)
    totals.mark_known_outages(marks)
    unlisted = {name: runs for name, runs in unlisted.items() if not (marks.is_known(name) or runs[0].bugs)}
    judged = judge_tests(tallies, found, unlisted, suspected)
    # After an interrupt, the tests without a run get their turn later.
    doubts = [
        doubt for test in reversed(judged) if test.counts.outcomes or not interrupted for doubt in test.doubts
    ]
    doubts += totals.doubts_about_night()
    doubts.sort(key=lambda doubt: doubt.step == MORE_TIME)  # any other reason says more
    try:
        bounds = judge_bounds(campaign, totals.real_runs)
    except DamagedBaselineError as error:
        bounds = []
        doubts.append(Doubt(Cause.SET_UP, str(error), steps.CORRECT_IT))
    if interrupted:
        can_resume = not why.endswith(".")
        sentence = f"{why or 'It was interrupted'}; the same command resumes it." if can_resume else why
        doubts.insert(
            0, Doubt(Cause.INTERRUPTED, sentence, Step("resume it") if can_resume else steps.CORRECT_IT)
        )
    crash = next(
        (f"{test.title}: {unrepeated_crash(test.search)}" for test in tests if test.search.crashes), ""
    )
    of_shrinking = [
        f"Shrinking has found another bug: see `splitbrain findings show {undone.name}`."
        for undone in totals.undone
        if undone.what == "replay" and not marks.is_known(undone.name)
    ]
    unstored = " ".join(filter(None, (_about_unlisted(unlisted), crash, *of_shrinking)))
    verdict = _conclude(runs, found, totals, doubts, bounds, unstored=unstored, interrupted=interrupted)
    verdict = replace(verdict, has_usage_error=any(counts.is_set_up_wrongly for counts in tallies))
    known_runs = sum(test.known_runs for test in tests)
    about_known_runs = about_known(known_runs, are_further=verdict.valid is False)
    code = verdict.exit_code
    reason = f"{verdict.reason} {about_known_runs}".rstrip()
    if code != UNKNOWN and (unknown := sum(test_counts.outcomes["unknown"] for test_counts in tests)):
        reason += f" {unknown:,} of the runs {'was' if unknown == 1 else 'were'} UNKNOWN."
    if verdict.valid is True:
        reason += "".join(
            f" {test.title}:{told}" for test in tests if (told := about_cleared_outages(test.search))
        )
        reason += _undecided(bounds)
    absences = read_absences(campaign.folder)
    about_hosts = [f"{absence}." for absence in absences if str(absence) not in reason]
    reason = " ".join([reason, *about_hosts[-MAX_LISTED_ABSENCES:]])
    canaries = (test_counts for test_counts in tallies if test_counts.test.canary)
    return CampaignSummary(
        valid=verdict.valid,
        exit_code=code,
        reason=reason,
        steps=tuple(doubt.step for doubt in verdict.doubts[:1]) if verdict.valid == "unknown" else (),
        campaign=campaign.folder.name,
        plan=campaign.record.source,
        folder=str(campaign.folder),
        store=str(campaign.store),
        started=campaign.record.started,
        before=campaign.record.before,
        systems=_systems(campaign),
        runs=runs,
        excused=known_runs,
        seconds=round(totals.seconds, 1),
        took=None if took is None else round(took, 1),
        under_faults=share_under_faults(run for test_counts in tests for run in test_counts.real_runs),
        findings=tuple(shown.summarised() for shown in found),
        bounds=tuple(bounds),
        outages=tuple(absences),
        doubts=tuple(doubt.sentence for doubt in doubts),
        settle=tuple(
            _settling(suspicion.latest, campaign.store / suspicion.latest.where)
            for test in tests
            for suspicion in test.search.open_suspicions[:MAX_LISTED_RUNS]
            if suspicion.latest.where
        ),
        longest_outage=about_longest_outage(test.search.longest_outage for test in tests),
        cleared_outages=tuple(outage for test in tests for outage in _cleared_outages(test, campaign.store)),
        failed=tuple(BrokenRun(number=run.number, reason=run.reason) for run in totals.broken),
        canaries=tuple(replace(each.counted(), convicted=each.outcomes["invalid"] > 0) for each in canaries),
        tests=tuple(test.counted() for test in judged if not test.counts.test.canary),
        undone=() if interrupted else (*dict.fromkeys(_undone(found, judged)), *totals.undone),
        coverage=tuple(_runs_under_faults(totals)),
    )


def _cleared_outages(test: TestCounts, store: Path) -> Iterator[ClearedOutage]:
    for outage in sorted(test.search.suspicions.values(), key=lambda outage: not outage.unexplained):
        run = outage.run
        if outage.state == "cleared" and run.where:
            yield ClearedOutage(test=test.title, reason=run.doubt or run.reason, run=str(store / run.where))


def _runs_under_faults(totals: Totals) -> Iterator[RunsUnderFault]:
    for (system, on, workload, fault), counts in sorted(totals.coverage.items()):
        outcomes = {outcome: counts[outcome] for outcome in OUTCOMES}
        yield RunsUnderFault(
            system=system, on=on, workload=workload, fault=fault, runs=counts.total(), **outcomes
        )


def _conclude(
    runs: int,
    found: Sequence[CampaignFinding],
    totals: Totals,
    doubts: Sequence[Doubt],
    bounds: Sequence[JudgedBound],
    *,
    unstored: str,
    interrupted: bool,
) -> Summary:
    """Return the verdict of a campaign. `unstored` describes the failures for which it has no run, if any."""
    wanting = [shown for shown in found if shown.is_wanting]
    expected = Counter(
        shown.finding.state for shown in found if shown.night.is_failing and not shown.is_wanting
    )
    about_expected = f" Expected findings: {_counted(expected)}." if expected else ""
    if quiet := Counter(shown.night.words for shown in found if not shown.night.is_failing):
        about_expected += f" Earlier findings: {_counted(quiet)}."
    failing = sum({number: runs for shown in wanting for number, runs in shown.numbers.items()}.values())
    states = _counted(
        Counter("overdue" if shown.finding.state == "overdue" else shown.night.change for shown in wanting)
    )
    replays = sum(shown.night.where is not None and bool(shown.night.showed) for shown in wanting)
    also = f", and so did {plural(replays, 'replay')} of earlier failures" if replays else ""
    found_words = "finding needs" if len(wanting) == 1 else "findings need"
    failed = f"{failing:,} of {plural(runs, 'run')} failed{also}"
    violated = f"{len(wanting)} {found_words} attention ({states}): {failed}."
    passed = f"No {'other ' if expected else ''}violation in {plural(runs, 'run')}"
    missed = next((bound.told for bound in bounds if bound.state == "missed"), "")
    if broken := totals.broken:
        sentence = (
            f"{plural(totals.broken_runs, 'run')} could not be carried out. The first: {broken[0].reason}"
        )
        doubts = [Doubt(Cause.HARNESS_ERROR, sentence, steps.CORRECT_IT), *doubts]
    summary = summary_of(
        runs,
        f"{passed}, but {missed}" if missed else f"{passed}.",
        f"{violated} {unstored}".rstrip() if wanting else unstored,
        doubts,
        is_violated=bool(wanting or unstored),
        interrupted=interrupted,
    )
    return replace(
        summary,
        reason=summary.reason + about_expected,
        has_harness_error=bool(broken),
        has_missed_a_bound=bool(missed),
    )


def _about_unlisted(unlisted: Mapping[str, Sequence[RunResult]]) -> str:
    """Return sentences on the failures of which the store has no run, or "" if there are none."""
    sentences = []
    for name, runs in [*unlisted.items()][:MAX_LISTED_RUNS]:
        first = runs[0]
        why = first.not_stored or "the files could not be written, or were removed"
        sentences.append(
            f"{plural(sum(run.runs for run in runs), 'run')} of {first.system} showed {name}, and none is "
            f"stored, because {why}. With seed {first.seed}: {first.reason}"
        )
    return " ".join(sentences)


def _undone(found: Sequence[CampaignFinding], tests: Sequence[JudgedTest]) -> Iterator[Undone]:
    """Yield the replays, runs and repeats for which the campaign had no time."""
    for shown in found:
        if shown.night.is_postponed and shown.finding.state not in CLOSED:
            yield Undone(what="replay", name=shown.finding.id, told=f"the replay of {shown.finding.id}")
    for counts, failing, _ in tests:
        for name in counts.unchecked_marks:
            yield Undone(what="seeds", name=name, told=f"looking for another bug behind {name}")
        if counts.too_few and not failing:
            yield Undone(what="runs", name=counts.test.key, told=f"enough runs of {counts.title}")
        if counts.is_undetected_for_lack_of_time:
            yield Undone(what="runs", name=counts.test.key, told=f"the canary {counts.title}")
        if counts.unsettled and not counts.test.canary:
            yield Undone(what="outage", name=counts.test.key, told=f"settling an outage of {counts.title}")


def _settling(run: RunResult, folder: Path) -> str:
    """Return the command that repeats a run, to tell whether its suspected outage is a real one.

    A run against an already running system has no plan with longer faults to try, so it gets a plain replay.
    """
    return settling_command(run, folder) if run.settle else shlex.join(["splitbrain", "replay", str(folder)])


def _systems(campaign: Campaign) -> tuple[SystemUnderTest, ...]:
    """Return the revision of each system, and its files that have changed since the campaign before."""
    tested = {test.system for test in campaign.tests if not test.canary}
    revisions = {
        registry.find("systems", name).value.name: campaign.record.revisions.get(name, "") for name in tested
    }
    return tuple(
        SystemUnderTest(
            system=name,
            revision=revision,
            changed=tuple(changed_files(read_changes(changes_file(campaign.folder, name)))),
            commits=campaign.record.commits.get(name),
        )
        for name, revision in sorted(revisions.items())
    )


def _undecided(bounds: Sequence[JudgedBound]) -> str:
    """Return a caveat for a passing verdict about the first undecided performance bound, or ""."""
    return next((f" The bound {bound.told}" for bound in bounds if bound.state == "undecided"), "")


def _counted(states: Mapping[str, int]) -> str:
    return ", ".join(f"{many:,} {state}" for state, many in states.items())
