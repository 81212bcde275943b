"""Finishes a campaign: stores its baseline, shrinks new findings, and writes its reports."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from ..errors import UsageError
from ..findings.catalog import SMALLEST, Finding
from ..findings.lookup import look_up
from ..findings.nights import FAILING, Night, record_nights
from ..findings.outages import record_outages
from ..report.campaign import MAX_FINDINGS, render_campaign, render_campaign_junit
from ..report.run_page import write_report
from ..runner.signals import interrupts
from ..search.real.shrink_run import MAX_REAL_SHRINKS, is_worth_shrinking
from ..store.directory import RunDirectory
from ..support.files import replace_file
from ..support.outputs import JUNIT, write_output
from ..support.subcommand import Subcommand
from ..support.typed_json import from_json
from ..web.in_store import write_pages
from .baseline import keep_baseline
from .record import SUMMARY, write_record
from .summary import summarise
from .totals import Totals

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from .execute import Campaign
    from .schedule import Schedule

    Shrink = Callable[[Path, Finding, float], object]

REAL_SHRINK_FACTOR = 4
"""A real finding is shrunk this many times longer than a simulated one, since its runs are slow."""


def finish(
    campaign: Campaign,
    schedule: Schedule,
    *,
    new_baseline: bool,
    shrink: Shrink,
    tell: Callable[[str], object],
    junit: Path | None = None,
    totals: Totals | None = None,
) -> dict[str, Any]:
    """Write the reports of a campaign that ended or was stopped, and return its summary.

    `shrink` gets the store, a finding and seconds; `tell` gets sentences about progress. `junit` gets a copy
    of the JUnit report. `totals` are those that `conduct` has kept. An interrupt ends only the shrinking.

    Raises:
        UsageError: a file can't be written.
    """
    today = datetime.now(UTC).date()
    totals = totals or Totals.of_journal(campaign)
    with interrupts() as interrupted:
        summary = summarise(campaign, today, totals, interrupted=schedule.stopped, why=schedule.why_stopped)
        if not schedule.stopped:
            record_nights(
                campaign.store,
                (from_json(Night, finding["nights"][-1], "") for finding in summary["findings"]),
            )
            record_outages(campaign.store, totals.recurring_outages, campaign.folder.name)
        _write_summary(campaign, summary, junit)  # in case the shrinking is killed
    if not schedule.stopped and not interrupted():
        try:
            _explain(campaign, summary["findings"], shrink, tell)
        except KeyboardInterrupt:
            tell("Shrinking was interrupted; `splitbrain findings shrink` goes on with it.")
    with interrupts():
        if not schedule.stopped:
            summary = summarise(campaign, today, totals)  # with the smaller replays
            _write_summary(campaign, summary, junit)
        write_pages(campaign.store, summary)
        if not schedule.stopped:
            # After the last summary, or the campaign would be compared with itself.
            if keep_baseline(campaign, totals.real_runs, renew=new_baseline):
                tell(f"Later campaigns are compared with this one's measurements, in {campaign.baseline}.")
            ended = datetime.now(UTC).isoformat(timespec="seconds")
            write_record(campaign.folder, replace(campaign.record, ended=ended))
    return summary


def _write_summary(campaign: Campaign, summary: Mapping[str, Any], junit: Path | None) -> None:
    text = render_campaign(summary, width=100, verbose=True, colour=False)
    replace_file(campaign.folder / "summary.txt", text + "\n")
    replace_file(campaign.folder / SUMMARY, json.dumps(summary, indent=1) + "\n")
    for file in filter(None, (campaign.folder / "junit.xml", junit)):
        write_output(file, render_campaign_junit(summary), JUNIT)


def _explain(
    campaign: Campaign, findings: Iterable[Mapping[str, Any]], shrink: Shrink, tell: Callable[[str], object]
) -> None:
    """Shrink the findings that showed in a campaign where useful, and write a report on one run of each.

    Findings of seeded bugs are left out, and at most `MAX_FINDINGS` are handled.
    """
    store = campaign.store
    seconds = campaign.plan.shrink
    plans = 0
    failing = (
        finding for finding in findings if finding["change"] in FAILING and finding["state"] != "seeded"
    )
    for finding in islice(failing, MAX_FINDINGS):
        name = finding["id"]
        run = finding["in_campaign"]["run"]
        try:
            # The time of an earlier night may not have sufficed, and a small run is soon shown to be gone.
            is_due = (
                Path(finding["replay"]).parent != store / SMALLEST or name in finding["nights"][-1]["showed"]
            )
            if seconds and finding["simulated"] and is_due:
                tell(f"Looking for the smallest run that shows {name}")
                shrink(store, look_up(store, name, datetime.now(UTC)), seconds)
            elif (
                seconds
                and run
                and plans < MAX_REAL_SHRINKS
                and finding["wanting"]
                and is_worth_shrinking(RunDirectory(Path(run)), name, finding["kind"])
            ):
                tell(f"Looking for the faults that {name} needs")
                plans += 1
                _shrink_plan(run, finding["kind"], REAL_SHRINK_FACTOR * seconds)
            if run is not None:
                write_report(RunDirectory(Path(run)))
        except UsageError as error:  # the finding is reported regardless
            tell(f"{name}: {error}")


def _shrink_plan(run: str, kind: str, seconds: float) -> None:
    """Shrink a real run in a process of its own, which may have to become root. Raises UsageError."""
    words = ["shrink", run, "--kind", kind, "--time-limit", str(seconds)]
    with TemporaryDirectory(prefix="splitbrain-") as store:
        result = Subcommand(words, Path(store), 2 * seconds, takes_store=False).wait()
    if result.get("error"):
        raise UsageError(result["reason"])
