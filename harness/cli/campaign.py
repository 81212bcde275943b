"""`splitbrain campaign PLAN`: runs the tests of a campaign file until its budget is used up."""

from __future__ import annotations

from contextlib import contextmanager
from datetime import UTC, datetime
from time import monotonic
from typing import TYPE_CHECKING

import click

from ..backends.capabilities import is_simulated
from ..campaign.absent_hosts import HOST_WAIT_SECONDS
from ..campaign.cluster import RECONNECT_SECONDS
from ..campaign.dry_run import outline_of
from ..campaign.execute import conduct, no_room, open_campaign
from ..campaign.real import Searches
from ..campaign.results import finish
from ..campaign.totals import Totals
from ..commands.which_code import say_if_no_revision
from ..errors import VALID, UndecidedError, UsageError, is_disk_refusal
from ..plugins import registry
from ..plugins.source_files import is_ours
from ..report.campaign import CampaignLine, render_campaign, render_dry_run
from ..report.card.of_campaign import card_of_campaign
from ..runner.deployment import take_turn
from ..simulation.programs import has_python_programs
from ..support.hash_seed import pin_any_hash_seed
from ..support.resources import workers
from .options import (
    BUDGET,
    FILE,
    add_to_job_summary,
    as_json,
    console,
    emit,
    is_verbose,
    jobs_option,
    json_option,
    store_option,
    typed_command,
    verbose_option,
)
from .run_flags import install_option

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..campaign.schedule import Schedule
    from ..store.run_journals import RunResult


@contextmanager
def _full_disk_is_undecided() -> Iterator[None]:
    try:
        yield
    except (UsageError, OSError) as error:
        if not is_disk_refusal(error):
            raise
        raise UndecidedError(no_room(error)) from error


@click.command()
@click.argument("plan", type=FILE)
@jobs_option
@click.option(
    "--cluster",
    metavar="ADDRESS",
    help="Run on the workers of this Dask scheduler, such as tcp://scheduler:8786.",
)
@click.option(
    "--cluster-wait",
    type=BUDGET,
    default=RECONNECT_SECONDS,
    metavar="S",
    help="Seconds to wait when the scheduler or its last worker is lost.",
)
@click.option(
    "--host-wait",
    type=BUDGET,
    default=HOST_WAIT_SECONDS,
    metavar="S",
    help="Seconds to wait for an SSH host that can't be reached.",
)
@click.option(
    "--new-baseline",
    is_flag=True,
    help="Compare later campaigns with this one's throughput, latency and other measurements.",
)
@click.option("--dry-run", is_flag=True, help="Only check PLAN, and list what would be run.")
@click.option("--junit", type=FILE, metavar="OUT.xml", help="Write a copy of the JUnit report to this file.")
@install_option
@store_option
@verbose_option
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
    dry_run: bool = False,
    host_wait: float = HOST_WAIT_SECONDS,
    junit: Path | None = None,
) -> int:
    """Run the tests of the campaign file PLAN.

    \b
    For example:
        hours = 8
        [[tests]]
        system = ["raft", "kv"]

    It first replays the open findings of earlier nights, and reports each as still failing or gone.
    `hours` bounds all of it, with the replays, the shrinking and the report.

    If it is interrupted or killed, the same command resumes it. The results are in STORE/campaigns, as text,
    JSON, JUnit XML and a page. Exit code 1 means an unexpected finding. docs/ci.md describes the file.
    """  # noqa: D301  click takes the character itself for "don't wrap"
    begun = monotonic()
    opened = open_campaign(plan, store, datetime.now(UTC))
    if dry_run:
        outline = outline_of(opened)
        emit(as_json(outline) if json_output else render_dry_run(outline))
        return VALID
    simulated = [
        registry.find("systems", test.system).value for test in opened.tests if is_simulated(test.on)
    ]
    # Programs have their hash seed as a setting, and the command starts anew only once.
    if not (all(map(is_ours, simulated)) or any(map(has_python_programs, simulated))):
        pin_any_hash_seed()
    for name in opened.record.revisions:
        say_if_no_revision(registry.find("systems", name).value, console())
    if opened.remark:
        click.echo(opened.remark, err=True)
    click.echo(f"{'Resuming' if opened.goes_on else 'Starting'} {opened.folder}", err=True)
    for test in opened.tests if cluster is None else ():  # workers on other machines claim run by run
        take_turn(registry.find("systems", test.system).value, test.hosts)
    totals = Totals(opened)
    with CampaignLine() as line, _full_disk_is_undecided():
        runs_began = monotonic()
        before = 0

        def progress(schedule: Schedule, run: RunResult | None) -> None:
            nonlocal before, runs_began
            if run is None:
                before = schedule.runs
                runs_began = monotonic()
            failures = totals.failed_runs
            seconds = monotonic() - runs_began
            left = schedule.seconds_left
            line.campaign(runs=schedule.runs, seconds=seconds, before=before, failures=failures, left=left)

        schedule = conduct(
            opened,
            jobs=workers(jobs),
            searches=Searches(most=jobs, may_fork=True),
            totals=totals,
            cluster=cluster,
            progress=progress,
            cluster_wait=cluster_wait,
            host_wait=host_wait,
            tell=line.tell,
            begun=begun,
        )
    summary = finish(
        opened,
        schedule,
        new_baseline=new_baseline,
        tell=line.tell,
        junit=junit,
        totals=totals,
    )
    emit(as_json(summary) if json_output else render_campaign(summary, typed_command(), verbose=is_verbose()))
    add_to_job_summary(lambda: card_of_campaign(summary, typed_command()))
    return summary.exit_code
