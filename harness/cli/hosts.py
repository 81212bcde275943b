"""`splitbrain hosts`: see whether hosts can be used, and clean up what runs left there."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING

import click

from ..errors import VALID, UsageError
from .options import emit
from .run import find_hosts, host_option, hosts_option

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from ..backends.hosts.admin import Report
    from ..backends.hosts.inventory import NamedHost
    from ..backends.hosts.remote import Host

CHECK_SECONDS = 10.0
"""Timeout of each step of connecting to a host, for `check`."""
CLEAN_SECONDS = 20.0
"""The same timeout for `clean`."""

json_option = click.option("--json", "json_output", is_flag=True, help="Print one JSON object on one line.")


@click.group(no_args_is_help=False)
def hosts() -> None:
    """Check the hosts that nodes are to run on, or clean up what runs left there."""


@hosts.command()
@host_option
@hosts_option
@json_option
def check(named: tuple[str, ...], listed: Path | None, *, json_output: bool) -> int:
    """Tell whether nodes can run on hosts, and with which faults.

    All are logged in to at once. Each tells what it has, and connects to the others.

    Exit codes: 0 all can be used; 2 one doesn't answer or is full; 64 something has to be changed.
    """
    from ..backends.hosts.admin import check as check_hosts  # noqa: PLC0415  keeps --help fast

    task = partial(check_hosts, patience=CHECK_SECONDS)
    return _show(find_hosts(named, listed), task, json_output=json_output)


@hosts.command()
@host_option
@hosts_option
@json_option
def clean(named: tuple[str, ...], listed: Path | None, *, json_output: bool) -> int:
    """Undo what earlier runs left on hosts: faults, processes, files.

    Runs that are going on are left alone. Without its controller a run ends and cleans up by itself, after
    some ten seconds; this is for what not even that survived, such as a restart of the host.
    """
    from ..backends.hosts.admin import clean as clean_hosts  # noqa: PLC0415  keeps --help fast

    task = partial(clean_hosts, patience=CLEAN_SECONDS)
    return _show(find_hosts(named, listed), task, json_output=json_output)


def _show(
    wanted: Sequence[NamedHost],
    task: Callable[[Sequence[Host]], Mapping[str, Report]],
    *,
    json_output: bool,
) -> int:
    """Do something on all hosts, print what is known of each, and return the exit code."""
    from ..backends.hosts.admin import visit  # noqa: PLC0415  keeps --help fast
    from ..backends.hosts.failures import refuse  # noqa: PLC0415  as above
    from ..report.hosts import hosts_document, render_hosts  # noqa: PLC0415  as above

    if not wanted:
        raise UsageError("Name the hosts with --host or --hosts.")
    reports = visit(wanted, task)
    emit(json.dumps(hosts_document(reports)) if json_output else render_hosts(reports))
    failures = {name: report.failure for name, report in reports.items() if report.failure is not None}
    return refuse(failures).exit_code if failures else VALID
