"""A campaign's summary as a self-contained HTML page without scripts.

It begins with the verdict on each test, and with what has changed since the night before. What a reader
seldom needs is folded. Its links are the addresses of the served pages (`web/in_store.py` leads them to
files).
"""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

from msgspec.structs import replace

from ..store.findings.states import OPEN_STATES
from ..store.stored_verdict import word_of
from ..support.documents import Json, typed
from .campaign import (
    about_undone,
    covered,
    duration,
    left_out,
    looked,
    rate_of,
    runs_in_words,
    what,
    worst_first,
)
from .campaign_summary import CampaignSummary, CountedTest, SummarisedFinding
from .pages import render

NEWS = ("new", "returned", "gone")


class FindingRow(NamedTuple):
    """A finding on the page, with its rate and the address of a run if it failed in this campaign."""

    finding: SummarisedFinding
    rate: str
    link: str
    report: str
    command: str


def render_campaign_page(summary: CampaignSummary | Json, *, served: bool = False) -> str:
    """Return the page of a campaign, to be written into its folder, or among the served ones."""
    summary = typed(CampaignSummary, summary)
    faults, coverage = covered(summary.coverage)
    rows = [_row(finding, summary.store) for finding in summary.findings]
    news = [row for row in rows if row.finding.change in NEWS and row.finding.state != "seeded"]
    others = [row for row in rows if row not in news]
    before = summary.before
    return render(
        "campaign.html",
        layout="site.html" if served else "base.html",
        served=served,
        static=True,
        title=f"Campaign {summary.campaign}",
        started=summary.started[:16].replace("T", " "),
        took=duration(summary.seconds if summary.took is None else summary.took),
        verdicts=[
            _with_bounds(test, summary)
            for test in worst_first(test for test in summary.tests if test.verdict)
        ],
        runs_in_words=runs_in_words,
        word=word_of(summary.conclusion),
        before=before and {"name": before, "link": f"/campaign/{quote(str(before))}"},
        is_first=not before and before is not False,
        systems=summary.systems,
        news=news,
        still_open=[row for row in others if row.finding.state in OPEN_STATES],
        expected=[row for row in others if row.finding.state not in OPEN_STATES],
        bounds=summary.bounds,
        measured=_format_measurement,
        tests=[*summary.tests, *summary.canaries],
        what=what,
        looked=list(looked(summary.tests)),
        doubts=[*summary.doubts, *filter(None, [about_undone(summary)]), *left_out(summary)],
        faults=faults,
        coverage=coverage,
        store=summary.store,
        plan=summary.plan,
        runs=summary.runs,
        reason=summary.reason,
        failed=summary.failed,
    )


def _with_bounds(test: CountedTest, summary: CampaignSummary) -> CountedTest:
    """Return a test whose verdict is "missed" if only a bound keeps it from passing."""
    missed = [bound.told for bound in summary.bounds if bound.state == "missed" and bound.key == test.key]
    return replace(test, verdict="missed", reason=missed[0]) if missed and test.verdict == "valid" else test


def _row(finding: SummarisedFinding, store: str) -> FindingRow:
    run = finding.in_campaign.run if finding.is_failing else None
    return FindingRow(
        finding,
        rate=rate_of(finding) if finding.is_failing else "",
        link=f"/finding/{quote(finding.id)}",
        report=f"/run/{quote(str(Path(run).relative_to(store)))}" if run else "",
        command=f"{finding.command} {shlex.join(finding.allow)}".rstrip(),
    )


def _format_measurement(value: float | None) -> str:
    return "" if value is None else f"{value:,.4g}"
