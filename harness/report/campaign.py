"""A campaign's summary as text and JUnit XML, and its progress line.

A campaign makes many runs of several tests, usually each night. Its `CampaignSummary` has:

    findings   its failures, grouped by symptom. One `is_failing` if it showed in this campaign, and is
               `wanting` if it also needs attention; otherwise it was expected
    canaries   tests with a planted bug. One is `convicted` if the campaign detected that bug
    bounds     limits on a test's measurements, each kept, missed or undecided
    doubts     the reasons why the runs are not conclusive
    coverage   how many runs had each fault

A field `told` holds the state of its finding or bound in words. A text is built from sections, which are
lists of lines; `joined` puts a blank line between them.
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import UNSET

from ..store.findings.scope import WITH, WITHOUT
from .code_changes import changes_file
from .explore import extent_in_words
from .junit import JunitCase, Suite, render_suites
from .progress import LiveLine
from .tested import not_tested_in_words
from .text import GAP, plural, printable, render_table, terminal_width, wrap
from .verdict import command_line, headline, joined

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from .campaign_summary import (
        CampaignSummary,
        CountedTest,
        DescribedTest,
        Outline,
        RunsUnderFault,
        SummarisedFinding,
    )

MAX_FINDINGS, MAX_BRIEF_FINDINGS = 10, 3
"""Findings in the text, with and without `verbose`. The others are counted, and the page has them all."""
MAX_BRIEF_LIMITS = 3
MAX_BRIEF_TESTS = 20
NEAR_A_KNOWN_FINDING = "It resembles a known finding, but differs from it as the end of its ID says."
MINUTE, HOUR = 60, 3600
_PASSED = ""
"""The outcome of a JUnit case that has passed."""


class CampaignLine(LiveLine):
    """The line on standard error while a campaign runs."""

    def campaign(self, *, runs: int, seconds: float, before: int, failures: int, left: float | None) -> None:
        """Show a campaign's progress: finished runs, their rate, failures and the time left.

        `before` of the `runs` were made before this process resumed the campaign. `left` is in seconds.
        """
        if not runs:
            self.say("making the first runs", seconds)
            return
        rate = (runs - before) / seconds if seconds else 0.0
        speed = f"{rate:.1f} runs/s" if rate >= 1 else f"{rate * MINUTE:.1f} runs/min"
        ends = "" if left is None else f"  {duration(left)} left"
        self.say(
            f"{plural(runs, 'run')}  {speed}  {failures:,} failed{ends}",
            seconds,
            state=failures > 0,
        )


def duration(seconds: float) -> str:
    """Format a duration: 40 s, 12 min, 7 h 05 min."""
    if seconds < 2 * MINUTE:
        return f"{seconds:.0f} s"
    if seconds < HOUR:
        return f"{seconds / MINUTE:.0f} min"
    return f"{int(seconds // HOUR)} h {int(seconds % HOUR // MINUTE):02} min"


def render_campaign(
    summary: CampaignSummary,
    *,
    width: int | None = None,
    verbose: bool = False,
    colour: bool | None = None,
) -> str:
    """Return a campaign's summary as text: the verdicts, the findings, caveats, and commands to run next.

    `verbose` adds the expected findings, the bounds that were kept, and the runs of each test and fault.
    """
    width = terminal_width() if width is None else width
    failing = [finding for finding in summary.findings if finding.is_failing and (verbose or finding.wanting)]
    shown = failing[: MAX_FINDINGS if verbose else MAX_BRIEF_FINDINGS]
    evidence = [
        _finding(finding, width, with_story=finding is shown[0] and finding.wanting) for finding in shown
    ]
    if len(failing) > len(shown):
        evidence.append([f"The report has {plural(len(failing) - len(shown), 'more finding')}."])
    evidence += [_earlier_finding(finding, width) for finding in summary.findings if not finding.is_failing]

    tested: list[str] = []
    for sentence in _limits(summary, verbose=verbose):
        tested += wrap(sentence, width - len(GAP), rest=GAP)
    head = headline(summary.conclusion, width, colour=colour)
    sections = [head, _verdicts(summary.tests, width, verbose=verbose), *evidence, tested]
    if verbose:
        rows = [_table_row(test) for test in [*summary.tests, *summary.canaries]]
        sections.append([render_table(rows, list(rows[0]), width=width)])
        sections.append(wrap(f"Runs under each fault: {_by_fault(summary.coverage)}.", width, rest=GAP))
    return joined([*sections, _next_commands(summary, shown)])


def _verdicts(tests: Sequence[CountedTest], width: int, *, verbose: bool) -> list[str]:
    """Return a line for each test, with its verdict and its runs. Of very many, the last are counted."""
    ordered = worst_first(test for test in tests if test.verdict)
    listed = ordered if verbose else ordered[:MAX_BRIEF_TESTS]
    lines = [
        line
        for test in listed
        for line in wrap(
            f"{what(test)}: {runs_in_words(test)}", width, f"{GAP}{str(test.verdict).upper():<7}{GAP}"
        )
    ]
    if rest := Counter(str(test.verdict).upper() for test in ordered[len(listed) :]):
        counted = ", ".join(f"{count:,} {verdict}" for verdict, count in rest.items())
        lines.append(f"{GAP}The report has {plural(rest.total(), 'more test')}: {counted}.")
    return lines


def worst_first(tests: Iterable[CountedTest]) -> list[CountedTest]:
    """Return the tests that are INVALID, then those that are UNKNOWN, and then the others."""
    return sorted(tests, key=lambda test: (test.verdict != "invalid", test.verdict != "unknown"))


def runs_in_words(test: CountedTest) -> str:
    """Count a test's runs, as in "120 runs, 3 failed for known findings"."""
    counts = {
        "failed": test.invalid - test.excused,
        "failed for known findings": test.excused,
        "undecided": test.unknown,
        "could not be made": test.failed,
    }
    parts = [
        plural(test.runs, "run"),
        *(f"{count:,} {words}" for words, count in counts.items() if count > 0),
    ]
    return ", ".join([*parts, *["too few for a pass"] * bool(test.too_few and test.verdict != "invalid")])


def about_undone(summary: CampaignSummary) -> str:
    """Return a sentence that names what a campaign left to the next one, or ""."""
    told = [undone.told for undone in summary.undone]
    if len(told) > MAX_FINDINGS:
        told[MAX_FINDINGS:] = [f"{len(told) - MAX_FINDINGS:,} more"]
    return f"Left undone, and first in the next campaign: {'; '.join(told)}." if told else ""


def _earlier_finding(finding: SummarisedFinding, width: int) -> list[str]:
    """Return the few lines of a finding that did not show in this campaign."""
    state = f"    {finding.id}  {printable(finding.told)}"
    return [finding.heading, state, *wrap(finding.replayed, width, "    ")]


def _next_commands(summary: CampaignSummary, shown: Sequence[SummarisedFinding]) -> list[str]:
    """Return the last lines: files to open and commands to run. `shown` are the failing findings above."""
    commands = [f"report: {summary.folder}/report.html"]
    commands += [f"settle: {command}" for command in summary.settle]
    commands += [f"outage: {outage.run}" for outage in summary.cleared_outages[:MAX_BRIEF_LIMITS]]
    for system in summary.systems:
        if shown and system.changed:
            changes = changes_file(Path(summary.folder), system.system)
            commands.append(f"changed since the campaign before: {changes}")
    if summary.findings:
        show_first = ["show", shown[0].id] if shown else []
        commands.append(command_line("next", "findings", *show_first, "--store", summary.store))
    return commands


def _limits(summary: CampaignSummary, *, verbose: bool) -> Iterator[str]:
    """Yield sentences on what a campaign tested, and on the caveats that its verdict's reason leaves out."""
    faults = {coverage.fault for coverage in summary.coverage} - {"none"}
    under = f"under {plural(len(faults), 'kind')} of fault" if faults else "without faults"
    yield f"Made {plural(summary.runs, 'run')} of {plural(len(summary.tests), 'test')}, {under}."
    if undone := about_undone(summary):
        yield undone
    if share := summary.under_faults:
        yield f"Real runs spent {100 * share:.0f} % of their time under faults."
    if canaries := summary.canaries:
        detected = sum(bool(canary.convicted) for canary in canaries)
        yield (
            f"Canaries (bugs that are planted to prove that the campaign can find one): {detected} of "
            f"{len(canaries)} detected."
        )
    if verbose or summary.valid is not False:
        yield from left_out(summary)
    bounds = [bound.told for bound in summary.bounds if verbose or bound.state != "kept"]
    limits = [sentence for sentence in (*bounds, *summary.doubts) if sentence not in summary.reason]
    yield from limits[: None if verbose else MAX_BRIEF_LIMITS]
    if verbose:
        yield from (f"{name}: {extent}" for name, extent in looked(summary.tests))
    elif len(limits) > MAX_BRIEF_LIMITS:
        yield f"--verbose lists {plural(len(limits) - MAX_BRIEF_LIMITS, 'more limit')}."


def left_out(summary: CampaignSummary) -> Iterator[str]:
    """Yield sentences on what a campaign's real tests did not cover, and on outages that were tolerated."""
    for test in summary.tests:
        not_tested = not_tested_in_words(test.not_tested)
        for sentence in filter(None, [test.alarm, not_tested]):
            yield f"{what(test)}. {sentence}"
    if longest := summary.longest_outage:
        yield longest
    if outages := summary.cleared_outages:
        yield (
            f"{plural(len(outages), 'run')} had an outage, but passed in a later repetition. "
            f"In {outages[0].test}: {outages[0].reason}"
        )


def looked(tests: Sequence[CountedTest]) -> Iterator[tuple[str, str]]:
    """Yield each simulated test that found nothing, as its description and what its search covered."""
    for test in tests:
        if test.extent is not UNSET and not test.invalid:
            few = f" It had {test.too_few}." if test.too_few else ""
            yield what(test), extent_in_words(test.extent) + few


def _by_fault(coverage: Sequence[RunsUnderFault]) -> str:
    """List the faults with their runs, summed over all systems; the page has them for each system."""
    runs: Counter[str] = Counter()
    for counted in coverage:
        runs[counted.fault] += counted.runs
    return ", ".join(f"{fault} {count:,}" for fault, count in sorted(runs.items())) or "none"


def rate_of(finding: SummarisedFinding) -> str:
    """Describe how many of a campaign's runs showed a finding, and since when."""
    here = finding.in_campaign
    first = finding.first
    since = f"since {first.at[:10]}" + (f" (commit {first.revision})" if first.revision else "")
    when = "for the first time" if here.first else since
    replay = " and its replay" if finding.nights and finding.nights[-1].showed else ""
    return f"{here.runs:,} of {plural(here.of, 'run')}{replay}, {when}"


def covered(coverage: Sequence[RunsUnderFault]) -> tuple[list[str], list[dict[str, str]]]:
    """Return the faults, and for each system, backend and workload how many runs had each of them."""
    faults = sorted({counted.fault for counted in coverage} - {"none"})
    faults += ["none"] if any(counted.fault == "none" for counted in coverage) else []
    rows: dict[str, dict[str, str]] = {}
    for counted in coverage:
        name = f"{counted.system} on {counted.on}, {counted.workload}"
        row = rows.setdefault(name, {"system": name})
        failed = f" ({counted.invalid:,} failed)" if counted.invalid else ""
        row[counted.fault] = f"{counted.runs:,}{failed}"
    return faults, [dict.fromkeys(faults, "") | row for row in rows.values()]


def render_campaign_junit(summary: CampaignSummary) -> str:
    """Return a test case for each test, canary, finding and bound, and the coverage as properties.

    Unexpected findings are failures, as are the tests that showed them. Expected ones are skipped, and doubts
    are errors. CI follows a case by
    its name and that of its suite, so neither has a time, a count or a seed in it.
    """
    cases = [*_test_cases(summary), *map(_finding_case, summary.findings), *_soundness_cases(summary)]
    properties: list[tuple[str, object]] = [("campaign", summary.campaign)]
    for counted in summary.coverage:
        label = f"runs of {counted.system} on {counted.on}, {counted.workload}, under {counted.fault}"
        properties.append((label, counted.runs))
    properties += [(what(test), runs_in_words(test)) for test in summary.tests]
    name = Path(summary.plan).stem
    return render_suites(Suite(name, _number_duplicates(cases), summary.seconds, properties))


def _number_duplicates(cases: Sequence[JunitCase]) -> list[JunitCase]:
    """Number the cases that repeat a name, since GitLab keeps only one of those."""
    seen: Counter[tuple[str, str]] = Counter()
    distinct = []
    for case in cases:
        seen[case.group, case.name] += 1
        number = seen[case.group, case.name]
        distinct.append(case._replace(name=f"{case.name} ({number})") if number > 1 else case)
    return distinct


def _finding_case(finding: SummarisedFinding) -> JunitCase:
    """Return a finding of a campaign as a test case, which passes once the finding is gone."""
    message = f"{finding.heading} ({finding.told}): {finding.sentence} Repeat it: {finding.command}"
    if finding.wanting:
        outcome = "failure"
    elif finding.change == "gone":
        outcome = _PASSED
    else:
        outcome = "skipped"
    details = [*(finding.brief or finding.replayed).splitlines(), "", finding.command]
    # CI follows a case by its name, and a title may change with the next run.
    return JunitCase("findings", finding.id, outcome, message, details)


def _test_cases(summary: CampaignSummary) -> Iterator[JunitCase]:
    """Yield a JUnit test case for each test, canary and performance bound of a campaign."""
    for test in summary.tests:
        outcome = {"invalid": "failure", "unknown": "error"}.get(test.verdict or "", _PASSED)
        yield JunitCase("tests", what(test), outcome, f"{runs_in_words(test)}. {test.reason or ''}")
    for canary in summary.canaries:
        outcome = _PASSED if canary.convicted else "failure"
        message = "The bug that was planted to test the campaign was not detected."
        yield JunitCase("canaries", what(canary), outcome, message)
    for bound in summary.bounds:
        outcome = {"missed": "failure", "undecided": "skipped", "kept": _PASSED}[bound.state]
        yield JunitCase("bounds", f"{bound.test}: {bound.bound}", outcome, bound.told)


def _soundness_cases(summary: CampaignSummary) -> Iterator[JunitCase]:
    """Yield the JUnit test cases about the campaign as a whole, such as "every run was carried out"."""
    errors = " ".join(dict.fromkeys(run.reason for run in summary.failed))
    yield JunitCase("campaign", "every run was carried out", "error" if summary.failed else _PASSED, errors)
    doubts = " ".join(summary.doubts)
    yield JunitCase("campaign", "the runs are conclusive", "error" if doubts else _PASSED, doubts)
    # A crash that left no run fails the campaign, but has no finding.
    is_unexplained = summary.valid is False and not any(found.wanting for found in summary.findings)
    outcome = "failure" if is_unexplained else _PASSED
    yield JunitCase("campaign", "no failure without a finding", outcome, summary.reason)


def what(test: DescribedTest) -> str:
    """Describe what a test runs, and whether it is a canary."""
    faults = test.faults
    under = "" if faults is None else f" under {', '.join(faults) or 'no faults'}"
    bugs = f" with {' and '.join(test.bugs)}" if test.bugs else ""
    workload = f", {test.workload}" if test.workload else ""
    canary = "canary: " if test.convicted is not UNSET else ""
    chosen = (*test.settings, *(test.workload_options or ()))
    settings = f" ({', '.join(chosen)})" if chosen else ""
    return f"{canary}{test.system}{settings}{bugs} on {test.on}{workload}{under}"


def _finding(finding: SummarisedFinding, width: int, *, with_story: bool) -> list[str]:
    """Return the lines of text for a finding that showed in a campaign.

    With `with_story`, a short timeline of the failure replaces the one-sentence description.
    """
    lines = [finding.heading, f"    {finding.id}  {printable(finding.told)}: {rate_of(finding)}"]
    resembles_known_finding = WITH in finding.id or WITHOUT in finding.id
    if resembles_known_finding:
        lines += wrap(NEAR_A_KNOWN_FINDING, width, "    ")
    if finding.told_settings:
        lines += wrap(finding.told_settings, width, "    ")
    if with_story and finding.brief:
        lines += [f"    {line}".rstrip() for line in finding.brief.splitlines()]
    else:
        lines += wrap(finding.sentence, width, "    ")
    return [*lines, f"    {printable(finding.command)}"]


def render_dry_run(dry_run: Outline) -> str:
    """Return what a campaign would do."""
    width = terminal_width()
    rows = [
        {
            "test": what(test),
            "share of the time": f"{test.share:.0%}",
            "most runs": f"{test.runs or 'no limit'}",
        }
        for test in dry_run.tests
    ]
    head = f"{dry_run.plan} has {plural(len(rows), 'test')}, and no mistake. Nothing was run."
    sentences = [
        f"To show that it can find bugs, it would also test a system with a deliberate bug: {what(canary)}."
        for canary in dry_run.canaries
    ]
    if dry_run.replays:
        sentences.append(f"The campaign would first replay the findings {', '.join(dry_run.replays)}.")
    if dry_run.resumes:
        sentences.append(f"The campaign would resume {dry_run.resumes}.")
    lines = [line for sentence in (*sentences, *dry_run.warnings) for line in wrap(sentence, width, rest=GAP)]
    return joined([[head], [render_table(rows, list(rows[0]), width=width)], lines])


def _table_row(test: CountedTest) -> dict[str, str]:
    """Return the row of a test in the table of `--verbose`."""
    outcomes = {"invalid": test.invalid, "unknown": test.unknown, "could not run": test.failed}
    counts = {head: f"{count:,}" if count else "" for head, count in outcomes.items()}
    return {"test": what(test), "runs": f"{test.runs:,}", **counts}
