"""Suspects a second bug behind a known finding, if a test shows it much more often than on earlier nights.

This is the only evidence on real processes against a bug with the same symptom and the same faults. The
earlier nights are those since the finding was marked, with the last one before, except for any that were
doubted themselves. Each test is compared with itself, by Fisher's exact test. A harmless change moves a rate
a little, which thousands of runs would show, so the rate must also have grown by `LEAST_FACTOR`.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from math import exp, lgamma
from typing import TYPE_CHECKING

from msgspec import structs

from ..report.text import plural
from ..store.findings.scope import ANY

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..store.findings.catalog import Finding
    from .totals import TestCounts
    from .triage import CampaignFinding

CHANCE_OF_FALSE_ALARM = 0.001
LEAST_FACTOR = 1.5


def with_rates(shown: CampaignFinding, tests: Sequence[TestCounts]) -> tuple[CampaignFinding, dict[int, str]]:
    """Add a finding's rate in each test to its record of this night.

    Also return a sentence for each test, by its index, in which a known finding is now much more frequent.
    """
    finding = shown.finding
    rates = {}
    doubts = {}
    for place, counts in enumerate(tests):
        if counts.name != finding.system or counts.test.canary:
            continue
        # A run from which the bug's faults were taken out could not show it.
        controls = sum(bool(run.without) for run in counts.real_runs if run.verdict in ("valid", "invalid"))
        judged = counts.outcomes["valid"] + counts.outcomes["invalid"] - controls
        runs = min(shown.runs_in(place, len(tests)), judged)
        rates[counts.test.key] = runs, judged
        before, of = _earlier_rate(finding, counts.test.key)
        if finding.state == "known" and has_grown(before, of, runs, judged):
            doubts[place] = (
                f"A second bug may hide behind the known finding {finding.id}. It showed in {runs:,} of "
                f"{plural(judged, 'run')}, and on earlier nights in {before:,} of {of:,}. If you know why, "
                "repeat `splitbrain findings known`."
            )
    night = structs.replace(shown.night, rates=rates, is_doubted=bool(doubts))
    return replace(shown, finding=replace(finding, nights=(*finding.nights[:-1], night))), doubts


def _earlier_rate(finding: Finding, test: str) -> tuple[int, int]:
    nights = [night for night in finding.nights[:-1] if test in night.rates]
    marked = finding.remark.marked_at
    accepted = [night for night in nights if datetime.fromisoformat(night.started) <= marked][-1:]
    if finding.remark.settings == ANY:  # before the mark was widened, such runs were another finding
        accepted = [night for night in accepted if night.rates[test][0]]
    later = [
        night for night in nights if datetime.fromisoformat(night.started) > marked and not night.is_doubted
    ]
    rates = [night.rates[test] for night in (*accepted, *later)]
    return sum(runs for runs, _ in rates), sum(of for _, of in rates)


def has_grown(before: int, of_before: int, now: int, of_now: int) -> bool:
    """Return whether `now` failures in `of_now` runs are too many for the rate that there was before."""
    if not (of_before and now) or now * of_before < LEAST_FACTOR * before * of_now:
        return False
    failures = before + now
    chance = sum(
        exp(
            _log_choose(of_now, late)
            + _log_choose(of_before, failures - late)
            - _log_choose(of_before + of_now, failures)
        )
        for late in range(now, min(failures, of_now) + 1)
    )
    return chance <= CHANCE_OF_FALSE_ALARM


def _log_choose(count: int, chosen: int) -> float:
    return lgamma(count + 1) - lgamma(chosen + 1) - lgamma(count - chosen + 1)
