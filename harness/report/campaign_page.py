"""A campaign's summary as a self-contained HTML page without scripts.

It begins with what has changed since the night before, and folds what a reader seldom needs. Its links are
the addresses of the served pages (`web/in_store.py` leads them to files).
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from ..findings.catalog import OPEN_STATES
from .campaign import change_of, covered, duration, heading_of, is_failing, left_out, looked, rate_of, what
from .pages import render
from .verdict import WORDS

if TYPE_CHECKING:
    from collections.abc import Mapping

NEWS = ("new", "returned", "gone")


def render_campaign_page(summary: Mapping[str, Any], *, served: bool = False) -> str:
    """Return the page of a campaign, to be written into its folder, or among the served ones."""
    faults, coverage = covered(summary["coverage"])
    found = [_finding(each, summary["store"]) for each in summary["findings"]]
    news = [each for each in found if each["change"] in NEWS and each["state"] != "seeded"]
    others = [each for each in found if each not in news]
    before = summary.get("before")
    return render(
        "campaign.html",
        layout="site.html" if served else "base.html",
        served=served,
        static=True,
        title=f"Campaign {summary['campaign']}",
        started=summary["started"][:16].replace("T", " "),
        took=duration(summary["seconds"]),
        word=WORDS[summary["valid"]],
        before=before and {"name": before, "link": f"/campaign/{quote(before)}"},
        is_first="before" in summary and not before,
        systems=summary.get("systems", ()),
        news=news,
        still_open=[each for each in others if each["state"] in OPEN_STATES],
        expected=[each for each in others if each["state"] not in OPEN_STATES],
        bounds=[
            {**each, **{name: _measured(each[name]) for name in ("median", "baseline")}}
            for each in summary["bounds"]
        ],
        tests=[{**each, "what": what(each)} for each in [*summary["tests"], *summary["canaries"]]],
        looked=list(looked(summary["tests"])),
        doubts=[*summary["doubts"], *left_out(summary)],
        faults=faults,
        coverage=coverage,
        **{name: summary[name] for name in ("store", "plan", "runs", "reason", "failed")},
    )


def _finding(each: Mapping[str, Any], store: str) -> dict[str, Any]:
    run = each["in_campaign"]["run"]
    return {
        "brief": "",
        "replayed": "",
        **each,
        "heading": heading_of(each),
        "change": change_of(each),
        "rate": rate_of(each) if is_failing(each) else "",
        "link": f"/finding/{quote(each['id'])}",
        "report": f"/run/{quote(str(Path(run).relative_to(store)))}" if run and is_failing(each) else "",
    }


def _measured(value: float | None) -> str:
    return "" if value is None else f"{value:,.4g}"
