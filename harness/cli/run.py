"""`splitbrain run SYSTEM`: deploy it, inject faults under load, and check the history."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import click

from ..errors import VALID
from .help import OptionsByTopic, option
from .options import (
    POSITIVE,
    add_to_job_summary,
    completing,
    console,
    emit,
    is_verbose,
    json_option,
    junit_option,
    store_option,
    typed_command,
    verbose_option,
    write_junit_if_asked,
)
from .run_flags import all_run_flags, hosts_option, install_option

if TYPE_CHECKING:
    from pathlib import Path

    from ..backends.hosts.inventory import NamedHost
    from ..runner.prepare import Prepared
    from ..spec.options import RunOptions
    from ..store.directory import RunDirectory
    from ..store.stored_verdict import Repetitions
    from ..verdict import Verdict


@click.command(cls=OptionsByTopic)
@click.argument("system", shell_complete=completing("systems"))
@click.argument("arguments", nargs=-1, metavar="[-- ARGUMENTS]")
@all_run_flags
@hosts_option
@install_option
@click.option("--fail-fast", is_flag=True, help="Check during the run, and stop at the first violation.")
@option(
    "--runs",
    "--test-count",
    "runs",
    type=POSITIVE,
    default=1,
    metavar="N",
    help="Repeat the test with the next seeds, until a run has a violation that is not marked as known.",
)
@option(
    "--leave-running",
    "--leave-db-running",
    "leave_running",
    is_flag=True,
    help="Keep the nodes up after the run, for a look at them, until Ctrl-C.",
)
@click.option("--dry-run", is_flag=True, help="Print the plan of faults and how long it takes; run nothing.")
@junit_option
@store_option
@verbose_option
@json_option
def run(
    store: Path,
    *,
    arguments: tuple[str, ...],
    hosts: tuple[str, ...],
    listed: Path | None,
    fail_fast: bool,
    json_output: bool,
    leave_running: bool = False,
    runs: int = 1,
    dry_run: bool = False,
    **options: Any,
) -> int:
    """Deploy SYSTEM, inject faults while clients use it, and check its answers.

    \b
    SYSTEM is one of:
      raft             a reference system, from `splitbrain systems`
      etcd             a database with a built-in adapter, from the same list
      ./mydb.py:Mydb   your server's adapter, as `splitbrain init` writes it
      ./mydb.toml      the same without Python
      etcd --at URL    any of those three, if it is already running
      compose.yaml     a compose project, with its test commands
      ./node -- ARGS   a program that speaks Maelstrom's protocol
      ./mine.py:Mine   a System: nodes in Python, a Python library, or a
                       lockstep program in any language

    With --bug, the faults are those that expose the bug, unless --plan or --faults says otherwise.
    """  # noqa: D301  click takes \b for "keep these lines"
    from ..commands.run_series import conclude_run_series, run_series
    from ..errors import UNKNOWN
    from ..judging.conclusion.summary import ManyRuns
    from ..report.card.of_conclusion import card_of_conclusion
    from ..report.card.text import as_text
    from ..spec.members import arguments_as_settings
    from ..spec.options import RunOptions
    from ..verdict import failed

    refuse_extra_arguments(options["system"], arguments)
    options["settings"] += arguments_as_settings(arguments)
    asked = RunOptions(**options, hosts=find_hosts(hosts, listed))
    if dry_run:
        show_plan(asked, json_output=json_output)
        return VALID
    say = (lambda text: click.echo(f"\n{text}", err=True)) if leave_running else None
    verdicts = []
    for verdict in run_series(asked, runs, store, console(), fail_fast=fail_fast, leave_running=say):
        show_verdict(verdict, json_output=json_output)
        verdicts.append(verdict)
        # If the job is killed during the next run, this report is all that it leaves.
        unfinished = failed(f"It ended after {len(verdicts)} of {runs} runs.", UNKNOWN, "further runs")
        write_junit_if_asked([each.to_json() for each in (*verdicts, *[unfinished] * (len(verdicts) < runs))])
    if runs == 1:
        return verdicts[0].exit_code
    write_junit_if_asked([each.to_json() for each in verdicts])
    summary = conclude_run_series(verdicts, store)
    if len(verdicts) > 1:
        card = card_of_conclusion(summary.stated(ManyRuns))
        add_to_job_summary(lambda: card)
        if not json_output:  # with --json, each line of the output is one run
            emit(f"\n{as_text(card)}")
    return summary.exit_code


def refuse_extra_arguments(system: str, arguments: tuple[str, ...]) -> None:
    """Raise a usage error if a system that is no program is given arguments."""
    if arguments and (":" in system or "/" not in system):
        raise click.UsageError(f"Got unexpected extra argument ({arguments[0]})")


def find_hosts(named: tuple[str, ...], listed: Path | None) -> tuple[NamedHost, ...]:
    """Return the hosts that were named on the command line and in a file."""
    from ..backends.hosts.inventory import read_host, read_hosts
    from ..plugins.allowed_code import remember_hosts

    hosts = (*map(read_host, named), *(read_hosts(listed) if listed is not None else ()))
    remember_hosts(host.line() for host in hosts)
    return hosts


def show_plan(options: RunOptions, *, json_output: bool) -> None:
    """Print the faults that a run would have, and how long it would take."""
    from ..execute import describe
    from ..report.planned_run import render_planned_run
    from ..runner.expected_time import expected_time
    from ..runner.prepare import prepare
    from ..support.typed_json import to_json

    prepared = prepare(options)
    plan, time = prepared.spec.plan, expected_time(prepared)
    if json_output:
        emit(json.dumps({"plan": to_json(plan), "seconds": time._asdict()}))
    else:
        emit(render_planned_run(describe(prepared), plan, time))


def show_run(
    prepared: Prepared, store: Path, *, json_output: bool, fail_fast: bool = False
) -> tuple[Verdict, RunDirectory]:
    """Execute a prepared run, print its progress and verdict; return its verdict and directory."""
    from ..commands.run import run_with_progress

    verdict, directory = run_with_progress(prepared, store, console(), fail_fast=fail_fast)
    show_verdict(verdict, json_output=json_output)
    return verdict, directory


def show_verdict(verdict: Verdict, *, json_output: bool, repetitions: Repetitions | None = None) -> None:
    """Print a verdict. With `repetitions`, it stands for a series of replays."""
    from msgspec.structs import replace

    from ..report.card.of_run import card_of
    from ..report.verdict import render_verdict
    from ..support.typed_json import to_json

    shown = replace(verdict.stored, regression=repetitions)
    card = card_of(shown, typed_command())
    add_to_job_summary(lambda: card, verdict.run)
    if json_output:
        more = {"regression": to_json(repetitions)} if repetitions else {}
        emit(json.dumps(verdict.to_json() | more, default=str))
    else:
        emit(render_verdict(shown, card, verbose=is_verbose()))
