"""`splitbrain run SYSTEM`: deploy it, inject faults under load, and check the history."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import click

from ..errors import UsageError
from .help import OptionsByTopic, option
from .options import (
    POSITIVE,
    completing,
    console,
    emit,
    is_verbose,
    json_option,
    junit_option,
    store_option,
    verbose_option,
    write_junit_if_asked,
)
from .run_flags import all_run_flags, hosts_option, install_option

if TYPE_CHECKING:
    from pathlib import Path

    from ..backends.hosts.inventory import NamedHost
    from ..runner.prepare import Prepared
    from ..store.directory import RunDirectory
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
    from dataclasses import replace

    from ..backends.capabilities import is_simulated
    from ..runner.prepare import RunOptions, prepare
    from ..spec.members import arguments_as_settings
    from ..verdict import Cause

    refuse_extra_arguments(options["system"], arguments)
    options["settings"] += arguments_as_settings(arguments)
    asked = RunOptions(**options, hosts=find_hosts(hosts, listed))
    verdicts = []
    for _ in range(runs):
        prepared = prepare(asked)
        if leave_running:
            if is_simulated(prepared.spec.on) or prepared.spec.endpoints:
                raise UsageError("--leave-running is for real nodes that splitbrain starts; leave it out.")
            prepared = replace(prepared, leave_running=lambda text: click.echo(f"\n{text}", err=True))
        verdicts.append(verdict := show_run(prepared, store, json_output=json_output, fail_fast=fail_fast)[0])
        write_junit_if_asked([each.to_json() for each in verdicts])
        is_new_failure = runs > 1 and verdict.valid is False and not _is_known(verdict, prepared, store)
        if is_new_failure or Cause.INTERRUPTED in verdict.causes:
            break
        asked = replace(asked, seed=prepared.spec.seed + 1)
    if runs == 1:
        if verdicts[0].valid is False:
            from ..judging.conclusion.stored import record_doubt

            record_doubt(store, verdicts[0])
        return verdicts[0].exit_code
    return _conclude(verdicts, store, json_output=json_output)


def _is_known(verdict: Verdict, prepared: Prepared, store: Path) -> bool:
    """Return whether a run has failed only for findings that are marked as known."""
    from ..store.findings.known import Marks

    marks = Marks.of_store(store)
    violations = [violation.to_json() for violation in verdict.violations]
    findings = marks.findings_in(
        prepared.resolved.system.name, violations, prepared.spec.faults, prepared.configuration
    )
    return all(marks.is_known(finding.id, finding.former_ids) for finding in findings)


def _conclude(verdicts: list[Verdict], store: Path, *, json_output: bool) -> int:
    """Combine the verdicts of a command's runs, store the result if it is INVALID, and return its exit code.

    The result is printed if there were several runs. With `--json` it is not, so that each line of the output
    remains one run.
    """
    from ..judging.conclusion.stored import record_conclusion
    from ..judging.conclusion.summary import ManyRuns, conclude_series
    from ..report.text import terminal_width
    from ..report.verdict import headline

    summary = conclude_series(verdicts)
    record_conclusion(store, summary.stated(ManyRuns))
    if len(verdicts) > 1 and not json_output:
        emit("\n".join(["", *headline(summary.stated(ManyRuns), terminal_width())]))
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


def show_run(
    prepared: Prepared, store: Path, *, json_output: bool, fail_fast: bool = False
) -> tuple[Verdict, RunDirectory]:
    """Execute a prepared run, print its progress and verdict; return its verdict and directory."""
    from ..commands.run import run_with_progress

    verdict, directory = run_with_progress(prepared, store, console(), fail_fast=fail_fast)
    show_verdict(verdict.to_json(), json_output=json_output)
    return verdict, directory


def show_verdict(document: dict[str, Any], *, json_output: bool) -> None:
    """Print a verdict, given in its JSON form."""
    from ..report.tested import without_known_values
    from ..report.verdict import render_verdict
    from ..store.stored_verdict import StoredVerdict
    from ..support.documents import typed

    if json_output:
        emit(json.dumps(document, default=str))
    else:
        verdict = typed(StoredVerdict, document)
        emit(render_verdict(verdict if is_verbose() else without_known_values(verdict), verbose=is_verbose()))
