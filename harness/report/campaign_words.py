"""The words for a campaign's tests and findings, which its text, its page and its JUnit report share."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

from .text import plural

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .campaign_summary import CampaignSummary, CountedTest, DescribedTest, SummarisedFinding

MAX_FINDINGS = 10
"""So many findings are named in a sentence or a list. The others are counted."""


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


def with_bounds(test: CountedTest, summary: CampaignSummary) -> CountedTest:
    """Return a test whose verdict is "missed" if only a bound keeps it from passing."""
    missed = [bound.told for bound in summary.bounds if bound.state == "missed" and bound.key == test.key]
    return replace(test, verdict="missed", reason=missed[0]) if missed and test.verdict == "valid" else test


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


def rate_of(finding: SummarisedFinding) -> str:
    """Describe how many of a campaign's runs showed a finding, and since when."""
    here = finding.in_campaign
    first = finding.first
    since = f"since {first.at[:10]}" + (f" (commit {first.revision})" if first.revision else "")
    when = "for the first time" if here.first else since
    replay = " and its replay" if finding.nights and finding.nights[-1].showed else ""
    return f"{here.runs:,} of {plural(here.of, 'run')}{replay}, {when}"
