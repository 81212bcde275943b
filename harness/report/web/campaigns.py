"""The campaign pages: a list of a store's campaigns, and the summary of each."""

from __future__ import annotations

import json
import re
from collections import Counter
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from msgspec.structs import replace

from ...errors import UsageError
from ...migrations.versions import version_of
from ...store.findings.states import OPEN_STATES
from ...store.searches import newest_searches
from ...store.stored_verdict import Conclusion, word_of
from ...support.documents import typed
from ..campaign_page import render_campaign_page
from ..campaign_summary import CampaignSummary, SummarisedFinding
from ..card.of_campaign import card_of_campaign
from ..findings import allowing_its_code, state_of
from ..text import plural

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...store.findings.catalog import Finding
    from ..card.parts import Card

SUMMARY = "campaigns/*/summary.json"
MAX_NIGHTS = 60
WORST_FIRST = ("invalid", "unknown", "missed", "valid")
NEEDS_ATTENTION = re.compile(r"\d+ findings? needs? attention \([^)]*\)")


def campaigns(store: Path, found: Sequence[Finding] = ()) -> list[dict[str, Any]]:
    """Return a row for each readable campaign, the newest first. `found` are the store's findings today."""
    rows = []
    for name, document in sorted(_summaries(store).items(), reverse=True):
        conclusion = Conclusion(valid=document["valid"], reason=document["reason"])
        told = conclusion.reason
        with suppress(UsageError, ValueError):  # its own page says that it is damaged
            summary = as_of_today(typed(CampaignSummary, document), store, found)
            conclusion = summary.conclusion
            told = conclusion.reason if conclusion.valid is False else _in_brief(card_of_campaign(summary))
        rows.append(
            {
                "name": name,
                "link": f"/campaign/{quote(name)}",
                "word": word_of(conclusion).lower(),
                "runs": document["runs"],
                "reason": told,
                "plan": _plan_of(name),
            }
        )
    return rows


def _plan_of(campaign: str) -> str:
    """Return the name of a campaign's file, which follows the time in the name of its folder."""
    return campaign.split("-", 5)[-1]


def _in_brief(card: Card) -> str:
    return " ".join([card.headline, *card.texts("why")])


def newest_results(store: Path, found: Sequence[Finding]) -> list[dict[str, Any]]:
    """Return a row for the newest night of each plan and the newest search of each test, the worst first."""
    nights: dict[str, dict[str, Any]] = {}
    for night in campaigns(store, found):
        nights.setdefault(night["plan"], {**night, "what": f"The last campaign of {night['plan']}"})
    searches = [
        {
            "what": f"The last search of {search.system}, {search.ended[:16].replace('T', ' ')}",
            "link": "",
            "word": word_of(search).lower(),
            "reason": search.reason,
        }
        for search in newest_searches(store)
    ]
    return sorted([*nights.values(), *searches], key=lambda row: WORST_FIRST.index(row["word"]))


def as_of_today(summary: CampaignSummary, store: Path, found: Sequence[Finding]) -> CampaignSummary:
    """Return a summary with the present state of each finding, and with paths in the store as it lies now.

    The verdict stays the one with which the campaign ended.
    """
    today = {name: finding for finding in found for name in (finding.id, *finding.also)}
    renewed = tuple(
        _finding_today(each, today.get(each.id), summary.store, store) for each in summary.findings
    )
    wanted = [now for then, now in zip(summary.findings, renewed, strict=True) if then.wanting]
    settled = sorted(finding.id for finding in wanted if not finding.wanting)
    reason = summary.reason
    if settled:
        reason = NEEDS_ATTENTION.sub(f"It failed for {plural(len(wanted), 'finding')}", reason)
        if len(settled) == len(wanted):
            reason += " Each is known, fixed or gone by now."
        else:
            reason += f" Known, fixed or gone by now: {', '.join(settled)}."
    if summary.valid is False:  # a mark doesn't make these pass
        if unknown := [test for test in summary.tests if test.verdict == "unknown"]:
            reason += f" {plural(len(unknown), 'test')} ended UNKNOWN: {unknown[0].reason}"
        reason += next(
            (f" It missed a bound: {each.told}" for each in summary.bounds if each.state == "missed"), ""
        )
    return replace(summary, findings=renewed, reason=reason, store=str(store))


def _finding_today(
    then: SummarisedFinding, now: Finding | None, old_store: str, store: Path
) -> SummarisedFinding:
    if run := then.in_campaign.run:
        moved = str(store / Path(run).relative_to(old_store))
        then = replace(then, in_campaign=replace(then.in_campaign, run=moved))
    if now is None:
        return then
    then = replace(then, command=now.command, allow=tuple(allowing_its_code(now)))
    if now.state == then.state and now.state not in ("known", "overdue"):  # whose mark may have changed
        return then
    return replace(
        then, state=now.state, told=state_of(now), wanting=then.is_failing and now.state in OPEN_STATES
    )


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
                "word": word_of(summary.conclusion).lower(),
                "runs": summary.runs,
                "failed": sum(test.invalid for test in summary.tests),
                "changes": Counter(finding.change for finding in summary.findings),
            }
            plans.setdefault(_plan_of(name), []).append(night)
    return {plan: nights[-MAX_NIGHTS:] for plan, nights in plans.items()}


def campaign_page(store: Path, name: str, found: Sequence[Finding], *, served: bool) -> str:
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
        return render_campaign_page(as_of_today(typed(CampaignSummary, summary), store, found), served=served)
    except (UsageError, ValueError) as error:
        raise UsageError(f"The summary.json of {name} is damaged: open the report.html beside it.") from error


def campaigns_with(store: Path, finding: str) -> list[str]:
    """Return the names of the campaigns that list a finding."""
    return [
        name
        for name, summary in _summaries(store).items()
        if f'"{finding}"' in json.dumps(summary.get("findings"))
    ]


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
