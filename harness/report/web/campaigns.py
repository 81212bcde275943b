"""The campaign pages: a list of a store's campaigns, and the summary of each."""

from __future__ import annotations

import json
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from ...errors import UsageError
from ...migrations.versions import version_of
from ...store.findings.states import OPEN_STATES
from ...support.documents import typed
from ..campaign_page import render_campaign_page
from ..campaign_summary import CampaignSummary
from ..text import plural
from ..verdict import WORDS

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ...store.findings.catalog import Finding

SUMMARY = "campaigns/*/summary.json"
MAX_NIGHTS = 60


def campaigns(store: Path) -> list[dict[str, Any]]:
    """Return a row for each readable campaign, the newest first."""
    return [
        {
            "name": name,
            "link": f"/campaign/{quote(name)}",
            "word": WORDS[summary["valid"]].lower(),
            "runs": summary["runs"],
            "reason": summary["reason"],
        }
        for name, summary in sorted(_summaries(store).items(), reverse=True)
    ]


def last_campaign(store: Path, found: Sequence[Finding]) -> dict[str, Any] | None:
    """Return the row of the newest campaign, without asking for attention to findings that need none now."""
    row = next(iter(campaigns(store)), None)
    if row is None:
        return None
    with suppress(UsageError):
        summary = typed(CampaignSummary, _summaries(store)[row["name"]])
        wanting = {finding.id for finding in summary.findings if finding.wanting}
        settled = {
            name
            for finding in found
            if finding.state not in OPEN_STATES
            for name in (finding.id, *finding.also)
        }
        if wanting and wanting <= settled:
            reason = f"It failed for {plural(len(wanting), 'finding')}. Each is known, fixed or gone by now."
            return {**row, "word": "", "reason": reason}
        if done := wanting & settled:
            return {
                **row,
                "reason": f"{row['reason']} Known, fixed or gone by now: {', '.join(sorted(done))}.",
            }
    return row


def nights_by_plan(store: Path) -> dict[str, list[dict[str, Any]]]:
    """Return the runs and findings of the last campaigns of each plan, the oldest first."""
    plans: dict[str, list[dict[str, Any]]] = {}
    for name, document in sorted(_summaries(store).items()):
        with suppress(UsageError):  # its own page says that it is damaged
            summary = typed(CampaignSummary, document)
            night = {
                "name": name,
                "link": f"/campaign/{quote(name)}",
                "when": summary.started[:16].replace("T", " "),
                "word": WORDS[summary.valid].lower(),
                "runs": summary.runs,
                "failed": sum(test.invalid for test in summary.tests),
                "changes": Counter(finding.change for finding in summary.findings),
            }
            plans.setdefault(name.split("-", 5)[-1], []).append(night)
    return {plan: nights[-MAX_NIGHTS:] for plan, nights in plans.items()}


def campaign_page(store: Path, name: str) -> str:
    """Return the page of a campaign.

    Raises:
        LookupError: there is none of that name, or it has not finished.
        UsageError: its summary is damaged.
    """
    summary = _summaries(store).get(name)
    if summary is None:
        raise LookupError(f"The store has no finished campaign {name}.")
    version_of(summary, 1, f"The summary.json of {name}")
    try:
        return render_campaign_page(summary, served=True)
    except (UsageError, ValueError) as error:
        raise UsageError(f"The summary.json of {name} is damaged: open the report.html beside it.") from error


def _summaries(store: Path) -> dict[str, dict[str, Any]]:
    found = {}
    for path in store.glob(SUMMARY):
        try:
            summary = json.loads(path.read_text(encoding="utf-8"))
        except (OSError, ValueError):
            continue
        match summary:
            case {"campaign": path.parent.name, "valid": bool() | "unknown", "runs": int(), "reason": str()}:
                found[path.parent.name] = summary
    return found
