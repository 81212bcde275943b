"""`splitbrain hosts`: make hosts, see whether they can be used, and clean up what runs left there."""

from __future__ import annotations

import json
from functools import partial
from itertools import cycle
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import click

from ..backends.hosts.admin import PlannedTest, Report, visit
from ..backends.hosts.admin import check as check_hosts
from ..backends.hosts.admin import clean as clean_hosts
from ..backends.hosts.failures import refuse
from ..backends.hosts.made.sshd_hosts import host_names
from ..errors import VALID, UndecidedError, UsageError
from ..report.hosts import hosts_document, render_hosts, render_made_hosts, usable_in_words
from ..report.text import printable
from .options import PATH, emit, json_option, names_option
from .run import find_hosts
from .run_flags import hosts_option, install_option, run_flag

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ..backends.hosts.inventory import NamedHost
    from ..backends.hosts.remote import Host

CHECK_SECONDS = 20.0
"""Timeout of each step of connecting to a host, for `check`."""
CLEAN_SECONDS = 20.0
"""The same timeout for `clean`."""
MAX_MADE_HOSTS = 32

host_option = names_option("--host", "named", "A host that ssh reaches without a password. Repeatable.")
file_argument = click.argument("file", type=PATH, default="hosts")


@click.group(no_args_is_help=False)
def hosts() -> None:
    """Make SSH hosts on this machine, check the hosts for a run, or clean up after one."""


@hosts.command()
@file_argument
@click.option(
    "--count", type=click.IntRange(1, MAX_MADE_HOSTS), default=3, metavar="N", help="How many hosts to make."
)
@click.option("--bare", is_flag=True, help="Give them only sshd and a few tools: no Python, and no server.")
@json_option
def create(file: Path, *, count: int, bare: bool, json_output: bool) -> int:
    """Make SSH hosts on this machine, and list them in FILE for --hosts [default: hosts].

    Each host has its own sshd, files, processes and network, and the programs that this machine has in /usr.
    Only this machine reaches them, with a key that is made for them. They stay up until `splitbrain hosts
    remove`, or until the machine restarts. This needs root.
    """
    from ..backends.hosts.made import lasting

    made = lasting.create(file, count, bare=bare)
    addresses = {name: str(made.network[number]) for number, name in enumerate(host_names(count), start=1)}
    if json_output:
        emit(json.dumps({"file": str(file), "config": str(made.config), "hosts": addresses}))
    else:
        emit(render_made_hosts(file, made.config, addresses))
    return VALID


@hosts.command()
@file_argument
@json_option
def remove(file: Path, *, json_output: bool) -> int:
    """Remove the hosts that `create` has made for FILE, with all their data [default: hosts].

    FILE is deleted too, unless you have edited it.
    """
    from ..backends.hosts.made import lasting

    lasting.hosts_of(file).remove()
    emit(json.dumps({"removed": str(file)}) if json_output else f"Removed the hosts of {file}.")
    return VALID


@hosts.command()
@click.argument("system", required=False)
@run_flag("faults")
@run_flag("nodes")
@host_option
@hosts_option
@install_option
@json_option
def check(named: tuple[str, ...], listed: Path | None, *, json_output: bool, **test: Any) -> int:
    """Check whether nodes can run on some hosts, and with which faults.

    This logs in to each host, lists its capabilities, and tests its connections to the others. With
    SYSTEM it also lists the packages that are missing for it and its faults. Then it starts its nodes as a
    run does, and stops them again.

    Exit codes: 0 all are usable; 2 one is unreachable or its disk is full; 64 one is misconfigured.
    """
    wanted = find_hosts(named, listed)
    if not test.get("system") and (any(test.values()) or click.get_current_context().params.get("install")):
        raise UsageError("Name the system that these options are for, as in `splitbrain hosts check etcd`.")
    planned = _planned(wanted, test) if wanted and test.get("system") else None
    reports = _visit(wanted, partial(check_hosts, patience=CHECK_SECONDS, test=planned))
    if planned is None or any(report.failure for report in reports.values()):
        return _show(reports, json_output=json_output)
    try:
        remarks = _start_nodes(wanted, test)
    except (UsageError, UndecidedError) as refusal:
        _show(reports, refusal=str(refusal), json_output=json_output)
        return refusal.exit_code
    return _show(reports, remarks, json_output=json_output)


def _start_nodes(wanted: tuple[NamedHost, ...], test: Mapping[str, Any]) -> Sequence[str]:
    """Start and stop a system's nodes, and return the remarks on its uploads. Raises what a run would."""
    from ..runner.deployment import cluster_for, source_of_launches
    from ..runner.prepare import RunOptions, prepare

    # A run leaves out those of its default faults that the hosts can't have.
    prepared = prepare(RunOptions(**{**test, "faults": test.get("faults") or ()}, hosts=wanted))
    with TemporaryDirectory(prefix="check-") as folder:
        cluster = cluster_for(prepared.resolved, prepared.spec, Path(folder, "nodes"))
        wrong_program = source_of_launches(prepared.resolved, prepared.spec).program_check(cluster)
        with cluster:
            if why := wrong_program():
                raise UsageError(why)
            return cluster.placement.remarks


def _planned(wanted: tuple[NamedHost, ...], test: Mapping[str, Any]) -> PlannedTest:
    from ..runner.deployment import cluster_for
    from ..runner.prepare import RunOptions, prepare

    prepared = prepare(RunOptions(**test, hosts=wanted))
    cluster = cluster_for(prepared.resolved, prepared.spec, Path())  # it is never opened
    cluster.selector.close()
    assert cluster.placement.supplies is not None
    homes = {node: host.name for node, host in zip(cluster.nodes, cycle(wanted))}
    return PlannedTest(cluster.placement.supplies, homes, cluster.needs)


@hosts.command()
@host_option
@hosts_option
@json_option
def clean(named: tuple[str, ...], listed: Path | None, *, json_output: bool) -> int:
    """Undo what earlier runs left on hosts: faults, processes, files.

    Active runs are left alone. A run that loses its controller cleans up by itself after about ten seconds.
    Use this command when that was not possible, for example because the host restarted.
    """
    task = partial(clean_hosts, patience=CLEAN_SECONDS)
    return _show(_visit(find_hosts(named, listed), task), is_check=False, json_output=json_output)


def _visit(
    wanted: Sequence[NamedHost], task: Callable[[Sequence[Host]], Mapping[str, Report]]
) -> Mapping[str, Report]:
    if not wanted:
        raise UsageError("Name the hosts with --host or --hosts.")
    return visit(wanted, task)


def _show(
    reports: Mapping[str, Report],
    remarks: Sequence[str] = (),
    refusal: str = "",
    *,
    is_check: bool = True,
    json_output: bool,
) -> int:
    """Print each host's report, with the remarks or refusal that a run would give. Return the exit code."""
    if json_output:
        emit(json.dumps({**hosts_document(reports), "remarks": remarks, "refusal": refusal or None}))
    else:
        refused = f"A run would be refused: {refusal}".splitlines() if refusal else ()
        conclusion = [usable_in_words(reports, is_refused=bool(refusal))] if is_check else []
        emit("\n".join([render_hosts(reports), *map(printable, (*remarks, *refused)), *conclusion]))
    failures = {name: report.failure for name, report in reports.items() if report.failure is not None}
    return refuse(failures).exit_code if failures else VALID
