"""Parses the requested cluster sizes and settings, and builds the members."""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.systems.json_text import parse
from splitbrain.systems.topology import Up

from ..backends.capabilities import BUILDS, RUNNING_SYSTEM, STEPS, can
from ..errors import UsageError, check_limit, meant
from ..limits import NODES
from ..support.kept_secrets import revealed
from ..support.server_settings import (
    CHECK,
    DISK_SETTINGS,
    LOAD,
    PROJECT_OPTIONS,
    SKIP_IDLE,
    is_build_setting,
    is_running_system_setting,
    only_for_projects,
    skip_idle_seconds,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

SORTS = {
    bool: "true or false",
    int: "a number",
    float: "a number",
    list: "a JSON list",
    tuple: "a JSON list",
    dict: "a JSON object",
}
"""The values that a setting accepts, by the type of its default."""


def read_members(system: type[System], sizes: str) -> tuple[Member, ...]:
    """Return the members of a cluster of these sizes.

    Raises:
        UsageError: the sizes can't be read, or the protocol makes no sense with them.
    """
    try:
        return system.members(read_sizes(system, sizes))
    except ValueError as error:
        raise UsageError(f"{system.name}: {str(error).removesuffix('.')}.") from error


def read_sizes(system: type[System], text: str) -> dict[str, int]:
    """Return how many members each role has, from "5" or "participant=5,coordinator=1".

    A number alone is for the one role that can have another size.

    Raises:
        UsageError: it is neither, several roles could have that size, or they are too many.
    """
    sizes: dict[str, int] = {}
    for part in filter(None, (piece.strip() for piece in text.split(","))):
        name, equals, number = part.rpartition("=")
        if not number.isdecimal() or (equals and not name):
            raise UsageError(
                f"--nodes takes a number, or a comma-separated list of ROLE=NUMBER, not {text!r}."
            )
        if not name:
            free = [key for key, role in system.roles.items() if not role.fixed] or list(system.roles)
            if len(free) != 1:
                example = ",".join(f"{role_name}={role.count}" for role_name, role in system.roles.items())
                raise UsageError(f"{system.name} has several roles; use --nodes {example}.")
            name = free[0]
        check_limit(NODES, float(number), "ask for fewer with --nodes")
        sizes[name] = int(float(number))
    total = sum(sizes.get(name, role.count) * role.groups for name, role in system.roles.items())
    check_limit(NODES, total, "ask for fewer with --nodes")
    return sizes


def read_settings(system: type[System], words: Iterable[str], sizes: str) -> dict[str, Any]:
    """Parse settings such as "policy=random" and "election=[0.2, 0.4]".

    Only declared settings are accepted, since a misspelt one would silently test the default.

    Raises:
        UsageError: the setting is unknown, has the wrong type, or is rejected by the system.
    """
    # A setting that is only varied has its default in the code of a node or client.
    defaults = {
        **{name: values[0] for name, values in system.variations.items() if values},
        **system.settings,
    }
    settings: dict[str, Any] = {}
    for word in words:
        name, equals, text = word.partition("=")
        if not equals:
            raise UsageError(f"--setting takes NAME=VALUE, not {word!r}.")
        if _is_of_endpoints(system, name):
            settings |= {name: text} if name in (LOAD, CHECK) else {}  # the others are pinned
            continue
        if name in PROJECT_OPTIONS and not can(system, BUILDS):
            raise only_for_projects(name, system.name)
        if is_build_setting(name) or name in (*DISK_SETTINGS, SKIP_IDLE):
            _check_for_servers(system, name, text)
            settings[name] = text
            continue
        if name not in defaults:
            known = ", ".join(sorted(defaults)) or "none"
            raise UsageError(f"{system.name} has no setting {name!r}{meant(name, defaults)}; it has {known}.")
        settings[name] = _value(name, text, defaults[name])
    if settings:
        _validate_settings(system, settings, read_members(system, sizes))
    return settings


def _check_for_servers(system: type[System], setting: str, text: str) -> None:
    """Raise `UsageError` if a setting that only real servers have doesn't fit."""
    if setting == SKIP_IDLE:
        if not can(system, BUILDS):
            raise UsageError(f"--skip-idle is for real servers; {system.name} skips idle time with --on sim.")
        skip_idle_seconds({setting: text})
    elif not can(system, BUILDS):
        lacks = "choice of disk" if setting in DISK_SETTINGS else "image or other build"
        raise UsageError(f"{system.name} is not a real server, so it has no {lacks}.")


def _is_of_endpoints(system: type[System], setting: str) -> bool:
    """Return whether `setting` is a `server.` setting of an already running system, tested with `--at`.

    Raise `UsageError` if the setting needs `--at` and that is missing, or can't be used with `--at`.
    """
    if not can(system, RUNNING_SYSTEM):
        if is_running_system_setting(setting):
            raise UsageError(f"--{setting.split('.')[1]} is for a running system; add --at URL.")
        return False
    if setting.startswith("server.") and not (is_running_system_setting(setting) or setting in (LOAD, CHECK)):
        option = setting.replace("server.", "--").replace("_", "-")
        raise UsageError(f"{option} is for servers that splitbrain starts, so it can't be used with --at.")
    return setting.startswith("server.")


def arguments_as_settings(arguments: tuple[str, ...]) -> tuple[str, ...]:
    """Return a program's arguments as a setting. It runs in its own folder, so ./paths are made absolute."""
    words = [
        str(Path(argument).absolute()) if argument.startswith(("./", "../")) else argument
        for argument in arguments
    ]
    return (f"args={json.dumps(words)}",) if words else ()


def as_typed(settings: Mapping[str, Any]) -> str:
    """Return settings as --setting takes them, with commas between."""
    return ", ".join(
        f"{name}={value if isinstance(value, str) else json.dumps(value, separators=(',', ':'))}"
        for name, value in settings.items()
    )


def _validate_settings(system: type[System], settings: Mapping[str, Any], usual: Sequence[Member]) -> None:
    """Validate settings by building all nodes and calling `serves`: only the system knows their ranges."""
    given = revealed(dict(settings), asks=False)
    members = [original._replace(settings={**original.settings, **given}) for original in usual]
    names = [original.name for original in usual]
    refusal = f"{system.name} can't work with {as_typed(settings)}"
    try:
        if can(system, STEPS):
            for member in members:
                system.roles[member.role].node(member, members)
        serves = system.serves(Up(members, names))
    except Exception as error:
        raise UsageError(f"{refusal}: {str(error).removesuffix('.')}.") from error
    if not serves and system.serves(Up(usual, names)):
        # Such a run would never be required to make progress.
        raise UsageError(f"{refusal}: it could not serve requests even with all of {', '.join(names)} up.")


def _value(name: str, text: str, default: Any) -> Any:
    """Parse a value as JSON, unless the default is a string. A null default accepts any value."""
    if isinstance(default, str):
        return text
    try:
        value = parse(text)
    except (ValueError, RecursionError):
        value = text
    sort = SORTS.get(type(default))
    if sort not in (None, SORTS.get(type(value))):
        raise UsageError(f"The setting {name} takes {sort}, such as {json.dumps(default)}, not {text!r}.")
    return value
