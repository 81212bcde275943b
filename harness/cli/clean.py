"""`splitbrain clean`: undo what runs against a running system have left."""

from __future__ import annotations

import json

import click

from ..errors import UNKNOWN, VALID, UsageError
from ..plugins import registry
from ..servers.adapter import Servers
from ..servers.attached.cleaning import remove_data, remove_leftovers
from ..servers.attached.commands import Shell, failure_of
from ..servers.attached.settings import endpoints_of, pinned
from ..servers.builds import AT
from ..support.guests import remember_secrets, scrubber
from ..support.visits import Visit, all_visits
from .options import emit, json_option


@click.command()
@click.argument("system", required=False)
@click.option(
    "--at", "urls", multiple=True, metavar="URL", help="An endpoint, with its password. Repeatable."
)
@click.option("--forget", is_flag=True, help="Only list what is left, and never mention it again.")
@json_option
def clean(system: str | None, urls: tuple[str, ...], *, forget: bool, json_output: bool) -> int:
    """End the faults, and remove the data, that runs with --at have left when they were killed.

    With SYSTEM and --at, also remove the data that any other run has left at those endpoints, such as one on
    another machine. Only names that begin with splitbrain_ and twelve hexadecimal digits are touched.
    """
    if system is not None and (forget or not urls):
        raise UsageError("SYSTEM needs --at URL, and can't be combined with --forget.")
    for url in urls:
        remember_secrets(url)
    done: list[str] = []
    left: list[str] = []
    going_on = []
    for visit in all_visits():
        if not visit.claim():
            going_on.append(visit.guest)
            continue
        try:
            if forget:
                _forget(visit, done)
            else:
                _undo(visit, done, left)
        finally:
            visit.release()
    if system is not None:
        _sweep(system, urls, going_on, done, left)
    said = "\n".join([*done, *left]) or "Nothing of ours was left."
    emit(json.dumps({"done": done, "left": left}) if json_output else said)
    return UNKNOWN if left else VALID


def _forget(visit: Visit, done: list[str]) -> None:
    done += [f"Forgotten: {sentence}" for sentence in visit.what_is_left()]
    visit.undo, visit.has_data = {}, False


def _undo(visit: Visit, done: list[str], left: list[str]) -> None:
    endpoints = {endpoint.url: endpoint for endpoint in endpoints_of(visit.settings)}
    for fault, order in list(visit.undo.items()):
        password = endpoints[order["environment"]["SPLITBRAIN_URL"]].password
        shell = Shell(order["folder"], order["environment"], password, scrubber(endpoints.values()), None)
        outcome = shell.run(order["command"], order["timeout"])
        if outcome["code"] == 0:
            del visit.undo[fault]
            visit.save()
            done.append(f"Ended {fault}: `{order['command']}`.")
        else:
            left.append(f"{fault} may still be on: {failure_of(order['command'], outcome)}.")
    if not visit.has_data:
        return
    where = f"{visit.guest}_* at {' and '.join(endpoints)}"
    if failures := remove_data(visit).failures:
        left.append(f"{where} is still there. {' '.join(failures)}")
    else:
        done.append(f"Removed {where}.")


def _sweep(system: str, urls: tuple[str, ...], going_on: list[str], done: list[str], left: list[str]) -> None:
    found = registry.find("systems", system)
    if not issubclass(found.value, Servers):
        raise UsageError(f"{system} is no adapter of a server, so it has left nothing.")
    settings = {**found.value.settings, **pinned({AT: " ".join(urls)})}
    answer = remove_leftovers(found.reference if found.file else system, settings, going_on)
    done += [f"Removed {guest}_*." for guest in answer.removed]
    left += answer.failures
