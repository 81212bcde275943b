"""Checks the options of a run that come from Python, and converts them to `RunOptions`."""

from __future__ import annotations

import math
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ..backends.hosts.inventory import read_host, read_hosts
from ..errors import UsageError, meant
from ..limits import Bounds
from ..support.durations import as_seconds
from .members import arguments_as_settings, as_typed
from .options import OPTIONS, RunKeywords, RunOptions, with_settings

LISTS_OF_NAMES = ("faults", "bugs", "promises", "hosts")
"""The keywords that take a list of names, which may also be given as one text with commas."""


def run_options(system: str, keywords: Mapping[str, Any], others: tuple[str, ...] = ()) -> RunOptions:
    """Validate the keyword arguments of `splitbrain.run`, and return them as `RunOptions`.

    `others` names further keywords that the calling function accepts.

    Raises:
        UsageError: a keyword is unknown, or its value is out of bounds.
    """
    given = {name: value for name, value in keywords.items() if value is not None and name != "allow"}
    known = [*RunKeywords.__annotations__, *others]
    for name, value in given.items():
        if name not in known:
            raise UsageError(
                f"There is no option {name!r}{meant(name, known)}; the options are {', '.join(known)}."
            )
        given[name] = _checked(name, value)
    given = with_settings({name: _converted(name, value) for name, value in given.items()})
    given["settings"] += arguments_as_settings(given.pop("arguments", ()))
    return RunOptions(system, **given)


def _checked(name: str, value: Any) -> Any:
    takes = OPTIONS[name].takes if name in OPTIONS else None
    if not isinstance(takes, Bounds):
        if takes and value not in takes:
            raise UsageError(f"`{name}` must be one of {', '.join(takes)}, not {value!r}.")
        return value
    if takes.is_duration:
        value = as_seconds(value, f"`{name}`")
    # Not `takes.most`: released programs may pass more, and `prepare` checks the size of the run.
    is_number = isinstance(value, int | takes.kind) and 0 <= value < math.inf
    if not is_number or (takes.positive and not value):
        whole = "whole " if takes.kind is int else ""
        least = "above 0" if takes.positive else "of at least 0"
        raise UsageError(f"`{name}` must be a {whole}number {least}, not {value!r}.")
    return value


def _is_file_name(hosts: object) -> bool:
    """Return whether `hosts` names a file. No host's name begins with a dot or a slash."""
    if isinstance(hosts, str):
        return hosts.startswith((".", "/")) or os.path.isfile(hosts)  # noqa: PTH113  it takes any text
    return isinstance(hosts, Path)


def _converted(name: str, value: Any) -> Any:
    """Convert the value of the keyword `name` to the form that its command-line flag would give."""
    if name == "hosts" and _is_file_name(value):
        return tuple(read_hosts(Path(value)))
    if name in LISTS_OF_NAMES:
        names = [item.strip() for item in value.split(",")] if isinstance(value, str) else value
        return tuple(map(read_host, names) if name == "hosts" else (item for item in names if item != "none"))
    if name in ("nodes", "settings", "workload_options") and isinstance(value, Mapping):
        pairs = tuple(as_typed({key: item}) for key, item in value.items())
        return ",".join(pairs) if name == "nodes" else pairs
    if name == "workload_options" and isinstance(value, str):
        return (value,)
    if name in ("nodes", "plan"):
        return str(value)
    return tuple(value) if isinstance(value, list) else value
