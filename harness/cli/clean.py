"""`splitbrain clean`: undo what runs against a running system have left, and remove abandoned hosts."""

from __future__ import annotations

import json
import shlex
from contextlib import nullcontext
from dataclasses import asdict, dataclass, field

import click

from splitbrain.checkers.values import listed

from ..errors import UNKNOWN, VALID, UndecidedError, UsageError
from ..plugins import registry
from ..servers.adapter import Servers
from ..servers.endpoints import remember_secrets, scrubber
from ..servers.hazards import hazards_in
from ..servers.running import leftovers
from ..servers.running.cleaning import Removal, remove_data, remove_leftovers
from ..servers.running.commands import Shell, failure_of
from ..servers.running.settings import endpoints_of, pinned
from ..servers.running.undo import UndoRecord, undo_records
from ..servers.running.urls import endpoints_in
from ..sql.leftovers import drop_tables_of
from ..support.server_settings import ACCEPT, AT
from .options import accept_option, emit, json_option, leftover_option, refuse_options

HERE = "--this-environment"


@dataclass
class _Report:
    """Sentences on what was `done`, on what should have been and is `left`, and on what is `kept`."""

    done: list[str] = field(default_factory=list)
    left: list[str] = field(default_factory=list)
    kept: list[str] = field(default_factory=list)


@click.command()
@click.argument("system", required=False)
@click.option(
    "--at",
    "urls",
    multiple=True,
    metavar="URL",
    help=("The URL of a node of the running system, with its password. Repeatable."),
)
@leftover_option
@accept_option
@click.option(
    HERE,
    "is_here",
    is_flag=True,
    help=("End faults with this shell's environment variables, even if the run had others."),
)
@click.option(
    "--forget",
    is_flag=True,
    help=("Remove nothing: list what runs have left behind, and stop reminding you of it."),
)
@json_option
def clean(
    system: str | None,
    urls: tuple[str, ...],
    *,
    names: tuple[str, ...],
    accept: tuple[str, ...],
    is_here: bool,
    forget: bool,
    json_output: bool,
) -> int:
    """End the faults, and remove the data, that `run --at` and `sql` have left when they were killed.

    With SYSTEM and --at, also remove what dead runs of other machines have left at those endpoints. Such a
    run counts as dead once `clean` has seen it silent for a day. Data that is not provably ours is only
    listed.

    Hosts of `splitbrain hosts create` are removed if they have crashed, and only listed if they are up.
    """
    if system is not None and (forget or not urls):
        raise UsageError("SYSTEM needs --at URL, and can't be combined with --forget.")
    if system is None and (names or accept):
        raise UsageError(f"{leftovers.OPTION} and --accept need SYSTEM and --at URL.")
    refuse_options([HERE] * forget, "is not for --forget, which runs no command")
    named = leftovers.data_names_in(names)
    report = _Report()
    live = []
    for url in urls:
        remember_secrets(url)
        endpoints_in(url)
    for record in undo_records():
        if not record.claim():
            live.append(record.data_name)
            continue
        try:
            if forget:
                report.done += [f"Forgotten: {sentence}" for sentence in record.what_is_left()]
                record.undo = {}
                record.has_data = False
            else:
                _undo(record, report, is_here=is_here)
        finally:
            record.release()
    if not forget:
        _remove_abandoned_hosts(report)
    if system is not None:
        found = registry.find("systems", system)
        if not issubclass(found.value, Servers):
            raise UsageError(f"{system} is no server that --at can test, so there is nothing to clean up.")
        settings = {**found.value.settings, **pinned({AT: " ".join(urls)})}
        settings[ACCEPT] = ",".join(hazards_in(accept))
        removal = remove_leftovers(
            found.reference if found.file else system, settings, named=named, live=live
        )
        report.done += [f"Removed {data_name}_*." for data_name in removal.removed]
        report.left += removal.failures
        report.kept += removal.kept
    summary = "\n".join([*report.done, *report.kept, *report.left]) or "splitbrain has left nothing behind."
    emit(json.dumps(asdict(report)) if json_output else summary)
    return UNKNOWN if report.left else VALID


def _remove_abandoned_hosts(report: _Report) -> None:
    from ..backends.hosts.made.lasting import all_lasting_hosts

    for hosts in all_lasting_hosts():
        file = hosts.hosts_file
        if hosts.is_up:  # their file may only have been moved
            named = hosts.name_for_removal
            command = shlex.join(["splitbrain", "hosts", "remove", str(named)])
            report.kept.append(f"The hosts of {named} are still up; `{command}` removes them.")
            continue
        hosts.remove()
        report.done.append(f"Removed the hosts of {file or hosts.folder}, since they were down.")


def _undo(record: UndoRecord, report: _Report, *, is_here: bool) -> None:
    doubts = {
        fault: "" if is_here else _doubt(record, order["command"]) for fault, order in record.undo.items()
    }
    with nullcontext() if is_here or record.surroundings is None else record.surroundings.entered():
        for fault, doubt in doubts.items():
            if doubt:
                report.left.append(
                    f"{fault} may still be on. `{record.undo[fault]['command']}` was not run, because "
                    f"{doubt}, so it might reach another system. Set the variables as the run had them; or, "
                    f"if the command is right as it is here, add {HERE}."
                )
            else:
                _end_fault(record, fault, report)
        if record.has_data:
            _remove_data(record, report)


def _doubt(record: UndoRecord, command: str) -> str:
    """Return why `command` might now act on another target than in its run, or "" if nothing changed."""
    if record.surroundings is None:
        return "an earlier release did not record the run's variables"
    changed = record.surroundings.differences(command)
    return f"the run had other values of {listed(changed)}" if changed else ""


def _end_fault(record: UndoRecord, fault: str, report: _Report) -> None:
    endpoints = {each.url: each for each in endpoints_of(record.settings)}
    order = record.undo[fault]
    known_endpoint = endpoints.get(order["environment"]["SPLITBRAIN_URL"])
    password = "" if known_endpoint is None else known_endpoint.password
    shell = Shell(order["folder"], order["environment"], password, scrubber(endpoints.values()), None)
    outcome = shell.run(order["command"], order["timeout"])
    if outcome["code"] == 0:
        del record.undo[fault]
        record.save()
        report.done.append(f"Ended {fault}: `{order['command']}`.")
    else:
        report.left.append(f"{fault} may still be on: {failure_of(order['command'], outcome)}.")


def _remove_data(record: UndoRecord, report: _Report) -> None:
    where = f"{record.pattern} at {' and '.join(record.endpoints)}"
    removal = _drop_tables(record) if record.engine else remove_data(record)
    record.was_found |= removal.was_found
    report.kept += removal.kept
    if removal.failures:
        report.left.append(f"{where} is still there, as far as we know. {' '.join(removal.failures)}")
    elif not record.was_found:
        report.left.append(
            f"{where} was not found, so that may now be another database. If the data is gone, run "
            "`splitbrain clean --forget`."
        )
    else:
        record.has_data = False
        unchecked = (
            f"The adapter was told to remove {where}; without `guest_names`, that can't be checked. See"
            " for yourself that the data is gone."
        )
        gone = f"Removed {where}." if removal.was_found else f"{where} is gone."
        report.done.append(gone if removal.is_checked else unchecked)
    record.save()


def _drop_tables(record: UndoRecord) -> Removal:
    try:
        return Removal(was_found=bool(drop_tables_of(record)))
    except (UsageError, UndecidedError) as error:
        return Removal(failures=[str(error)])
