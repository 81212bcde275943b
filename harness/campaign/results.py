"""Finishes a campaign: stores its baseline, shrinks new findings, and writes its reports."""

from __future__ import annotations

import json
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..errors import UndecidedError, UsageError, is_disk_refusal
from ..report.campaign import render_campaign, render_campaign_junit
from ..report.campaign_words import MAX_FINDINGS
from ..report.run_page import write_report
from ..report.web.in_store import write_pages
from ..runner.signals import interrupts
from ..spec.sharing import secrets_to_withhold
from ..store.directory import RunDirectory
from ..store.findings.catalog import SMALLEST
from ..store.findings.nights import record_nights
from ..store.findings.outages import record_outages
from ..support.files import replace_file
from ..support.outputs import JUNIT, write_output
from ..support.typed_json import to_json
from .baseline import keep_baseline
from .execute import no_room
from .record import SUMMARY, write_record
from .shrinking import shrink_findings
from .summary import summarise
from .totals import Totals

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ..report.campaign_summary import CampaignSummary, SummarisedFinding, Undone
    from .execute import Campaign
    from .schedule import Schedule


def finish(
    campaign: Campaign,
    schedule: Schedule,
    *,
    new_baseline: bool,
    tell: Callable[[str], object],
    junit: Path | None = None,
    totals: Totals | None = None,
) -> CampaignSummary:
    """Write the reports of a campaign that ended or was stopped, and return its summary.

    `tell` gets sentences about progress, and `junit` a copy of the JUnit report. `totals` are those that
    `conduct` has kept. An interrupt ends only the shrinking. If the disk is full, the summary is still
    returned, as that of a campaign which can be resumed.

    Raises:
        UsageError: a file can't be written.
    """
    totals = totals or Totals.of_journal(campaign)
    try:
        return _finish(campaign, schedule, totals, new_baseline=new_baseline, tell=tell, junit=junit)
    except (UsageError, UndecidedError, OSError) as error:
        if not is_disk_refusal(error):
            raise
        schedule.stopped = True
        schedule.why_stopped = no_room(error)
    tell(schedule.why_stopped)
    summary = _summary(campaign, schedule, totals)
    if junit is not None:
        with suppress(UsageError):  # it may be on another disk
            report = secrets_to_withhold(Path(summary.store)).mask(render_campaign_junit(summary))
            write_output(junit, report, JUNIT)
    return summary


def _finish(
    campaign: Campaign,
    schedule: Schedule,
    totals: Totals,
    *,
    new_baseline: bool,
    tell: Callable[[str], object],
    junit: Path | None,
) -> CampaignSummary:
    with interrupts() as interrupted:
        summary = _summary(campaign, schedule, totals)
        if not schedule.stopped:
            record_nights(
                campaign.store,
                (finding.nights[-1] for finding in summary.findings),
            )
            record_outages(campaign.store, totals.recurring_outages, campaign.folder.name)
        _write_summary(campaign, summary, junit)  # in case the shrinking is killed
    if not schedule.stopped and not interrupted():
        try:
            totals.undone += _shrink_failing(campaign, summary.findings, schedule.deadline(), tell)
        except KeyboardInterrupt:
            tell("Shrinking was interrupted; `splitbrain findings shrink` goes on with it.")
    with interrupts():
        until = schedule.deadline_of_pages()
        if not schedule.stopped:
            summary = _summary(campaign, schedule, totals)  # with the smaller replays
            _write_summary(campaign, summary, junit)
        if not (schedule.stopped or interrupted()):
            _write_run_reports(summary.findings, until, tell)
        if not write_pages(campaign.store, summary, until):
            tell("There was no time for the pages of all findings; `splitbrain serve` shows them.")
        if not schedule.stopped:
            # After the last summary, or the campaign would be compared with itself.
            if keep_baseline(campaign, totals.real_runs, renew=new_baseline):
                tell(f"Later campaigns are compared with this one's measurements, in {campaign.baseline}.")
            ended = datetime.now(UTC).isoformat(timespec="seconds")
            write_record(campaign.folder, replace(campaign.record, ended=ended))
    return summary


def _summary(campaign: Campaign, schedule: Schedule, totals: Totals) -> CampaignSummary:
    return summarise(
        campaign,
        datetime.now(UTC).date(),
        totals,
        interrupted=schedule.stopped,
        why=schedule.why_stopped,
        took=schedule.seconds_used,
    )


def _write_summary(campaign: Campaign, summary: CampaignSummary, junit: Path | None) -> None:
    text = render_campaign(summary, width=100, verbose=True, colour=False)
    replace_file(campaign.folder / "summary.txt", text + "\n")
    replace_file(campaign.folder / SUMMARY, json.dumps(to_json(summary), indent=1) + "\n")
    report = render_campaign_junit(summary)
    write_output(campaign.folder / "junit.xml", report, JUNIT)
    if junit is not None:
        write_output(junit, secrets_to_withhold(Path(summary.store)).mask(report), JUNIT)


def _shrink_failing(
    campaign: Campaign,
    findings: Iterable[SummarisedFinding],
    deadline: float,
    tell: Callable[[str], object],
) -> list[Undone]:
    """Shrink the findings that showed in a campaign where useful. Those of seeded bugs are not shrunk.

    Returns those for whose shrinking there was no time before the monotonic `deadline`.
    """
    due = {}
    for finding in _first_failing(findings):
        # The time of an earlier night may not have sufficed, and a small run is soon shown to be gone.
        is_small = Path(finding.replay).parent == campaign.store / SMALLEST
        has_shown_again = finding.id in finding.nights[-1].showed
        is_due = (has_shown_again or not is_small) if finding.simulated else finding.wanting
        if is_due and finding.state != "seeded":
            due[finding.id] = finding.in_campaign.run
    return shrink_findings(campaign, due, deadline, tell)


def _first_failing(findings: Iterable[SummarisedFinding]) -> list[SummarisedFinding]:
    failing = [finding for finding in findings if finding.is_failing]
    return sorted(failing, key=lambda finding: finding.state == "seeded")[:MAX_FINDINGS]


def _write_run_reports(
    findings: Iterable[SummarisedFinding], deadline: float, tell: Callable[[str], object]
) -> None:
    """Write a report on one run of each finding that showed, until the monotonic `deadline`."""
    failing = _first_failing(findings)
    if failing:
        tell("Writing the report")
    for finding in failing:
        try:
            if (run := finding.in_campaign.run) and monotonic() < deadline:
                write_report(RunDirectory(Path(run)))
        except UsageError as error:  # the finding is reported regardless
            tell(f"{finding.id}: {error}")
