"""`splitbrain run SYSTEM`: deploy it, inject faults under load, and check the history."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import click

from .builds import attached_options, build_options
from .help import OptionsByTopic
from .options import (
    COUNT,
    PATH,
    POSITIVE,
    RATE,
    SECONDS,
    completing,
    emit,
    is_verbose,
    json_option,
    names_option,
    store_option,
    verbose_option,
)

if TYPE_CHECKING:
    from pathlib import Path

    from ..backends.hosts.inventory import NamedHost
    from ..faults.nemesis import Nemesis
    from ..runner.interpreter import Interpreter
    from ..runner.prepare import Prepared
    from ..store.directory import RunDirectory
    from ..verdict import Verdict


def fault_names(
    _context: click.Context, _parameter: click.Parameter, text: str | None
) -> tuple[str, ...] | None:
    """Read a list of faults, for click; None if the option was not given."""
    if text is None:
        return None
    if text == "none":
        return ()
    names = tuple(name.strip() for name in text.split(",") if name.strip())
    if not names:
        # An unset variable in a CI script must not pass for a run under faults.
        raise click.BadParameter("the list is empty; use none for a run without faults")
    return names


promise_option = names_option(
    "--promise",
    "promises",
    "Check another property too, from `splitbrain promises`, or ./file.py:Class. Repeatable.",
)
setting_option = click.option(
    "--setting",
    "settings",
    multiple=True,
    metavar="NAME=VALUE",
    help="Change a setting of the nodes, from `splitbrain systems SYSTEM`. Repeatable.",
)


host_option = names_option(
    "--host",
    "named",
    "A host that ssh reaches without a password. Repeatable: nodes are spread over the hosts.",
)
hosts_option = click.option(
    "--hosts", "listed", type=PATH, metavar="FILE", help="A file with one host per line."
)


@click.command(cls=OptionsByTopic)
@click.argument("system", shell_complete=completing("systems"))
@click.argument("arguments", nargs=-1, metavar="[-- ARGUMENTS]")
@click.option(
    "--on",
    type=click.Choice(["local", "netns", "ssh", "sim"]),
    help="Run the nodes as local processes, in network namespaces, on hosts over ssh, or in simulation "
    "[default: netns for servers and compose projects; otherwise local, unless a bug needs simulation].",
)
@host_option
@hosts_option
@click.option(
    "--nodes",
    metavar="N|ROLE=N,...",
    help="How many nodes to deploy; for a role with groups, per group [default: set by the system].",
)
@setting_option
@attached_options
@build_options
@click.option(
    "--workload",
    shell_complete=completing("workloads"),
    metavar="NAME",
    help="What clients do: a name from `splitbrain workloads`, or ./file.py:Class [default: the system's "
    "first].",
)
@click.option(
    "--faults",
    callback=fault_names,
    shell_complete=completing("faults"),
    metavar="NAME,...|none",
    help="Faults to inject at random times, from `splitbrain faults`; NAME@ROLE aims one [default: "
    "those of partition, kill and pause that SYSTEM tolerates].",
)
@click.option(
    "--time-limit",
    type=SECONDS,
    metavar="S",
    help="Seconds under load and faults. The system then gets a few more to recover [default: 30].",
)
@click.option(
    "--rate",
    type=RATE,
    metavar="R",
    help="Operations per second; 0 sends as many as the system can serve [default: 300].",
)
@click.option(
    "--concurrency",
    type=POSITIVE,
    metavar="N",
    help="How many clients send operations at the same time [default: two per node].",
)
@click.option(
    "--operation-timeout",
    type=SECONDS,
    metavar="S",
    help="Seconds after which a client stops waiting. The outcome of its operation is then unknown "
    "[default: 1].",
)
@click.option(
    "--seed",
    type=COUNT,
    metavar="N",
    help="Seed of operations and faults [default: a random one, which is printed].",
)
@names_option("--bug", "bugs", "Seed a bug into the system, from `splitbrain bugs`. Repeatable.")
@promise_option
@click.option(
    "--plan",
    metavar="FILE|RUN|bug:NAME",
    help="Use this fault plan, that of an earlier run, or the one that exposes a bug.",
)
@click.option(
    "--require",
    metavar="LIST",
    help='Bounds that the run must meet, such as "availability>=0.99,p99<=50ms". Exit code 3 if it does not.',
)
@click.option("--fail-fast", is_flag=True, help="Check during the run, and stop at the first violation.")
@store_option
@verbose_option
@json_option
def run(
    store: Path,
    *,
    arguments: tuple[str, ...],
    named: tuple[str, ...],
    listed: Path | None,
    fail_fast: bool,
    json_output: bool,
    **options: Any,
) -> int:
    """Deploy SYSTEM, inject faults while clients use it, and check its guarantees.

    \b
    SYSTEM is one of:
      raft             a reference system, from `splitbrain systems`
      etcd             a database with a built-in adapter, from the same list
      ./mydb.py:MyDb   your server's adapter, which `splitbrain init` starts
      ./mydb.toml      the same without Python
      etcd --at URL    any of those three, if it is already running
      compose.yaml     a compose project, with its test commands
      ./node -- ARGS   a program that speaks Maelstrom's protocol
      ./mine.py:Mine   a System: nodes in Python, a Python library, or a
                       lockstep program in any language

    With --bug, the faults are those that expose the bug, unless --plan or --faults says otherwise.
    """  # noqa: D301  click takes \b for "keep these lines"
    from ..runner.prepare import RunOptions, prepare  # noqa: PLC0415  keeps --help fast
    from ..spec.members import arguments_as_settings  # noqa: PLC0415  keeps --help fast

    if arguments and (":" in options["system"] or "/" not in options["system"]):
        raise click.UsageError(f"Got unexpected extra argument ({arguments[0]})")
    options["settings"] += arguments_as_settings(arguments)
    prepared = prepare(RunOptions(**options, hosts=find_hosts(named, listed)))
    return show_run(prepared, store, json_output=json_output, fail_fast=fail_fast)[0].exit_code


def find_hosts(named: tuple[str, ...], listed: Path | None) -> tuple[NamedHost, ...]:
    """Return the hosts that were named on the command line and in a file."""
    from ..backends.hosts.inventory import read_host, read_hosts  # noqa: PLC0415  keeps --help fast

    return (*map(read_host, named), *(read_hosts(listed) if listed is not None else ()))


def show_run(
    prepared: Prepared, store: Path, *, json_output: bool, fail_fast: bool = False
) -> tuple[Verdict, RunDirectory]:
    """Execute a prepared run, print its progress and verdict; return its verdict and directory."""
    from ..api import describe, execute_run  # noqa: PLC0415  as above
    from ..backends.netns.network import become_root  # noqa: PLC0415  as above
    from ..report.progress import LiveLine  # noqa: PLC0415  keeps --help fast
    from ..report.verdict import render_verdict  # noqa: PLC0415  as above

    become_root(prepared.spec.on, all_users=prepared.spec.is_of_compose_project)
    click.echo(describe(prepared), err=True)
    plan = prepared.spec.plan
    duration = plan.duration + plan.recovery

    with LiveLine() as live:

        def watch(phase: str, now: int, interpreter: Interpreter, nemesis: Nemesis) -> None:
            live.update(
                elapsed=(now - interpreter.skipped) / 1e9,
                skipped=interpreter.skipped / 1e9,
                duration=duration,
                ok=interpreter.ok,
                fail=interpreter.fail,
                info=interpreter.info,
                faults=nemesis.status.active,
                phase="" if phase == "main" else phase,
            )

        verdict, directory = execute_run(prepared, store, watch, fail_fast=fail_fast)
    document = verdict.to_json()
    emit(json.dumps(document, default=str) if json_output else render_verdict(document, verbose=is_verbose()))
    return verdict, directory
