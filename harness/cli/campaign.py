"""`splitbrain campaign PLAN`: many runs by a plan, until its budget is used up."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING

import click

from .options import BUDGET, JOBS, emit
from .run import json_option, store_option

if TYPE_CHECKING:
    from ..campaign.journal import Run
    from ..campaign.schedule import Schedule


@click.command()
@click.argument("plan", type=click.Path(path_type=Path, dir_okay=False))
@click.option("--jobs", type=JOBS, metavar="J", help="Processes that simulate [default: one a core].")
@click.option(
    "--cluster",
    metavar="ADDRESS",
    help="Run on the workers of this Dask scheduler, such as tcp://scheduler:8786.",
)
@click.option(
    "--cluster-wait",
    type=BUDGET,
    default=60.0,
    metavar="S",
    help="Seconds to wait when the scheduler or its last worker is lost [default: 60].",
)
@click.option(
    "--new-baseline",
    is_flag=True,
    help="Make this campaign's measurements the baseline for later ones.",
)
@store_option
@json_option
def campaign(
    plan: Path,
    store: Path,
    *,
    jobs: int | None,
    cluster: str | None,
    cluster_wait: float,
    new_baseline: bool,
    json_output: bool,
) -> int:
    """Run the tests of the campaign file PLAN.

    \b
    Such as this one:
        hours = 8
        [[tests]]
        system = ["raft", "kv"]

    Interrupted or killed, it goes on where it was when the same command is given again. What it came to is
    in STORE/campaigns, as text, JSON, JUnit's XML and a page. It fails (exit code 1) if a finding is not
    expected. docs/campaigns.md has all that a plan can say.
    """  # noqa: D301  click takes the character itself for "don't wrap"
    from ..campaign.execute import conduct, open_campaign  # noqa: PLC0415  keeps --help fast
    from ..campaign.results import finish  # noqa: PLC0415  as above
    from ..report.campaign import CampaignLine, render_campaign  # noqa: PLC0415  as above
    from ..support.workers import cores  # noqa: PLC0415  as above
    from .findings import shrink_finding  # noqa: PLC0415  as above

    opened = open_campaign(plan, store, datetime.now(UTC))
    if opened.remark:
        click.echo(opened.remark, err=True)
    click.echo(f"{'Going on with' if opened.goes_on else 'Beginning'} {opened.folder}", err=True)
    with CampaignLine() as line:
        begun, failures, before = monotonic(), 0, 0

        def progress(schedule: Schedule, run: Run | None) -> None:
            nonlocal failures, before
            before = schedule.runs if run is None else before
            failures += run is not None and bool(run.findings)
            line.campaign(
                runs=schedule.runs,
                seconds=monotonic() - begun,
                before=before,
                failures=failures,
                left=schedule.seconds_left,
            )

        schedule = conduct(
            opened,
            jobs=jobs or cores(),
            cluster=cluster,
            progress=progress,
            cluster_wait=cluster_wait,
            tell=line.tell,
        )
    summary = finish(opened, schedule, new_baseline=new_baseline, shrink=shrink_finding, tell=line.tell)
    emit(json.dumps(summary) if json_output else render_campaign(summary))
    return int(summary["exit_code"])
