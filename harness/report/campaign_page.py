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

from ..store.findings.states import OPEN_STATES
from ..store.stored_verdict import word_of
from ..support.documents import Json, typed
from .campaign import covered, duration
from .campaign_summary import CampaignSummary, SummarisedFinding
from .campaign_words import rate_of, runs_in_words, what, with_bounds, worst_first
from .card.of_campaign import card_of_campaign
from .measurements import bounded_figure
from .pages import render

NEWS = ("new", "returned", "gone")
WITH_A_SECTION = (
    "VALID",
    "INVALID",
    "UNKNOWN",
    "MISSED",
    "more tests",
    "failure",
    "more",
    "expected",
    "earlier",
)
"""The rows of the card that the page tells at greater length."""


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
    card = card_of_campaign(summary)
    return render(
        "campaign.html",
        layout="site.html" if served else "base.html",
        served=served,
        static=True,
        title=f"Campaign {summary.campaign}",
        started=summary.started[:16].replace("T", " "),
        took=duration(summary.seconds if summary.took is None else summary.took),
        verdicts=[
            with_bounds(test, summary) for test in worst_first(test for test in summary.tests if test.verdict)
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
        measured=bounded_figure,
        tests=[*summary.tests, *summary.canaries],
        what=what,
        faults=faults,
        coverage=coverage,
        store=summary.store,
        plan=summary.plan,
        runs=summary.runs,
        card=card._replace(rows=[row for row in card.rows if row.label not in WITH_A_SECTION]),
        failed=summary.failed,
    )


def _row(finding: SummarisedFinding, store: str) -> FindingRow:
    run = finding.in_campaign.run if finding.is_failing else None
    return FindingRow(
        finding,
        rate=rate_of(finding) if finding.is_failing else "",
        link=f"/finding/{quote(finding.id)}",
        report=f"/run/{quote(str(Path(run).relative_to(store)))}" if run else "",
        command=f"{finding.command} {shlex.join(finding.allow)}".rstrip(),
    )
