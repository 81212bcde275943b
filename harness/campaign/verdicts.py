"""The verdict on each test of a campaign, from its runs and from the findings that showed in them."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ..judging.conclusion.summary import about_known, unrepeated_crash
from ..judging.rules.objections import Doubt
from ..report.text import plural
from ..steps import Step
from ..store.findings.configuration import in_words
from ..store.findings.states import OPEN_STATES
from ..verdict import Cause

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..report.campaign_summary import CountedTest
    from ..store.run_journals import RunResult
    from .totals import TestCounts
    from .triage import CampaignFinding

LOOK_AT_FINDINGS = Step("look into that finding, and run the campaign again")


class JudgedTest(NamedTuple):
    """A test with the IDs of the findings that fail it, and its reasons for UNKNOWN."""

    counts: TestCounts
    findings: Sequence[str]
    doubts: Sequence[Doubt]

    def counted(self) -> CountedTest:
        """Return the test's counts, with its `verdict` in a word and the `reason` for that."""
        counts = self.counts
        runs = plural(counts.outcomes.total(), "run")
        if self.findings:
            verdict = "invalid"
            reason = f"It showed {', '.join(self.findings)}."
        elif counts.search.crashes:
            verdict = "invalid"
            reason = unrepeated_crash(counts.search)
        elif counts.broken:
            verdict = "unknown"
            reason = counts.broken
        elif self.doubts:
            verdict = "unknown"
            reason = self.doubts[0].sentence
        else:
            verdict = "valid"
            reason = f"No unexpected violation in {runs}. {about_known(counts.known_runs)}".rstrip()
        return replace(counts.counted(), verdict=verdict, reason=reason)


def judge_tests(
    tests: Sequence[TestCounts],
    found: Sequence[CampaignFinding],
    unlisted: Mapping[str, Sequence[RunResult]],
    suspected: Mapping[int, Sequence[str]],
) -> list[JudgedTest]:
    """Return the verdict on each test, canaries included.

    `unlisted` are the failed runs of which the store has no finding. `suspected` has, by the index of a test,
    why its known findings may hide another bug.
    """
    judged = []
    for place, counts in enumerate(tests):
        own = [
            shown
            for shown in found
            if shown.runs_in(place, len(tests)) or _is_replayed_for(shown, counts, tests)
        ]
        failing = [shown.finding.id for shown in own if shown.is_wanting]
        failing += [
            name for name, runs in unlisted.items() if any(run.number % len(tests) == place for run in runs)
        ]
        sentences = [*counts.suspected, *suspected.get(place, ())]
        for shown in own:
            sentences += _doubts_about_finding(shown, tests)
        doubts = [
            Doubt(Cause.NOT_DECIDED, f"{counts.title}: {sentence}", LOOK_AT_FINDINGS)
            for sentence in sentences
        ]
        judged.append(JudgedTest(counts, failing, [*doubts, *counts.doubts(may_be_short=bool(failing))]))
    return judged


def _is_replayed_for(shown: CampaignFinding, counts: TestCounts, tests: Sequence[TestCounts]) -> bool:
    """Return whether what became of a finding's replay counts for a test.

    It counts for those tests of the finding's system that are most like its run.
    """
    finding = shown.finding
    if shown.numbers and not shown.night.showed:
        return False
    candidates = [test for test in tests if test.name == finding.system and not test.test.canary]

    def likeness(test: TestCounts) -> tuple[bool, bool]:
        return test.settings == finding.settings, test.test.shares_machine == finding.is_simulated

    return counts in candidates and likeness(counts) == max(map(likeness, candidates))


def _doubts_about_finding(shown: CampaignFinding, tests: Sequence[TestCounts]) -> Iterator[str]:
    finding = shown.finding
    # Only a replay that was due has a reason. Whether it was postponed or refused, it has shown nothing.
    if shown.night.change == "not replayed" and shown.night.reason and finding.state in OPEN_STATES:
        advice = f" If you have fixed it, say so with `splitbrain findings fixed {finding.id}`."
        yield (
            f"The open finding {finding.id} may still be there. {shown.night.reason}"
            f"{'' if shown.night.is_postponed else advice}"
        )
    # A mark that was made without the finding's runs doesn't say for which settings the user meant it.
    seen = {test.settings or () for place, test in enumerate(tests) if shown.runs_in(place, len(tests))}
    if finding.state == "known" and shown.is_first and finding.scope is None and len(seen) > 1:
        yield (
            f"The known finding {finding.id} showed with {', and with '.join(map(in_words, sorted(seen)))}, "
            "and its mark names no settings. Say which it covers, with `splitbrain findings known` and "
            "--setting or --any-setting."
        )
