"""The settings of a run against a running system: its endpoints, and the commands of its faults.

Each option, such as `--at` or `--begin`, arrives as a setting whose value is the text that the user typed.
`pinned` turns these typed settings into the settings that the run stores. A stored URL has no password, and
all commands are stored in one JSON text, so that a replay needs no file.
"""

from __future__ import annotations

import json
import re
import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

from msgspec import Meta, Struct

from ...errors import UsageError
from ...plugins.allowed_code import allowed_urls, allowing, is_named_by_user
from ...support.durations import seconds_in
from ...support.server_settings import ACCEPT, AT, CHECK, COMMANDS, LOAD, RECOVERY, STEPS_OF_A_FAULT
from ...support.typed_json import from_json, load_text, parse_toml, to_json
from ..endpoints import PASSWORD, Endpoint
from ..hazards import hazards_in
from .urls import OF_LIBPQ, endpoints_in

if TYPE_CHECKING:
    from collections.abc import Mapping

MAX_ENDPOINTS = 16
MAX_RECOVERY_SECONDS = 3600
COMMAND_SECONDS = 60.0
MIN_PASSWORD_CHARACTERS = 6
"""Commands are searched only for passwords of at least this length. A shorter one may occur by chance."""


class Commands(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """The shell commands that begin and end one fault. `probe` prints something that the fault changes."""

    begin: str
    end: str | None = None
    probe: str | None = None
    timeout: Annotated[float, Meta(gt=0, le=3600)] = COMMAND_SECONDS
    """Seconds for each command."""
    aimed: bool | None = None
    """Whether the fault hits only the endpoint that its variables, such as `SPLITBRAIN_HOST`, name.

    If this is None, it does if `begin` uses one of those variables.
    """

    @property
    def is_aimed(self) -> bool:
        uses_target = re.search(r"\bSPLITBRAIN_(NODE|NUMBER|HOST|PORT|URL)\b", self.begin) is not None
        return uses_target if self.aimed is None else self.aimed


class _File(Struct, forbid_unknown_fields=True):
    faults: dict[str, Any]
    version: Annotated[int, Meta(ge=1, le=1)] = 1


def endpoints_of(settings: Mapping[str, Any]) -> list[Endpoint]:
    """Return the endpoints of a run, with the passwords that this process knows. Raises UsageError."""
    return [Endpoint.parse(url) for url in str(settings[AT]).split()]


def commands_of(settings: Mapping[str, Any]) -> dict[str, Commands]:
    """Return the commands of each fault by name, from a run's stored settings. Raises UsageError."""
    try:
        given = json.loads(settings.get(COMMANDS, "{}"))
    except (TypeError, ValueError):
        raise UsageError(f"The setting {COMMANDS} is damaged; give --commands a TOML file.") from None
    return from_json(dict[str, Commands], given, COMMANDS)


def recovery_of(settings: Mapping[str, Any]) -> float | None:
    """Return the seconds that the user gives the system to recover, if any. Raises UsageError."""
    if RECOVERY not in settings:
        return None
    seconds = seconds_in(str(settings[RECOVERY]))
    if seconds is not None and 0 < seconds <= MAX_RECOVERY_SECONDS:
        return seconds
    raise UsageError(f"--recovery takes seconds, up to {MAX_RECOVERY_SECONDS:,}, not {settings[RECOVERY]!r}.")


def pinned(settings: Mapping[str, Any]) -> dict[str, str]:
    """Validate the `--at` settings as the user typed them, and return the form that a run stores.

    Raises:
        UsageError: a URL or a command is wrong. The message has no password.
    """
    endpoints = _checked_endpoints(str(settings[AT]).split())
    faults = _faults(settings)
    own = [str(settings[name]) for name in (LOAD, CHECK) if name in settings]
    if CHECK in settings and LOAD not in settings:
        raise UsageError("--check looks at what a load has left behind, so it needs --load.")
    if not all(command.strip() for command in own):
        raise UsageError("--load and --check each take a shell command, which can't be empty.")
    for command in (*own, *(text for fault in faults.values() for text in fault.values())):
        _check_has_no_password(str(command), endpoints)
    found = {AT: " ".join(endpoint.url for endpoint in endpoints)}
    if ACCEPT in settings:
        found[ACCEPT] = ",".join(hazards_in([str(settings[ACCEPT])]))
    if RECOVERY in settings:
        found[RECOVERY] = f"{recovery_of(settings):g}"
    if faults:
        found[COMMANDS] = json.dumps(faults)
        commands_of(found)
    return found


def _checked_endpoints(urls: list[str]) -> list[Endpoint]:
    endpoints = [endpoint for url in urls for endpoint in endpoints_in(url)]
    if not 0 < len(endpoints) <= MAX_ENDPOINTS:
        raise UsageError(f"--at takes a URL without blanks, and can be given up to {MAX_ENDPOINTS} times.")
    for endpoint in endpoints:
        # libpq may take its host from an option, a service file or the environment.
        if not (endpoint.host or endpoint.socket or endpoint.scheme in OF_LIBPQ):
            raise UsageError(f"{endpoint} has to name one host at least, as in http://db1:2379.")
        if sum(other.url == endpoint.url for other in endpoints) > 1:
            raise UsageError(f"{endpoint} is named twice; for more clients, use --concurrency.")
    return endpoints


def _faults(settings: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """Return each fault's commands from `--commands`, overridden by `--begin`, `--end` and `--probe`."""
    given = str(settings.get(COMMANDS, "{}"))
    if given.startswith("{"):
        faults = to_json(commands_of({COMMANDS: given}))
    else:
        document = parse_toml(load_text(Path(given), "The file of commands"), Path(given))
        tables = from_json(_File, document, given).faults
        faults = {
            name: to_json(from_json(Commands, own, f"{given}: [faults.{name}]"))
            for name, own in tables.items()
        }
    for setting, command in settings.items():
        step, _, name = setting.removeprefix("server.").partition(".")
        if setting.startswith("server.") and step in STEPS_OF_A_FAULT:
            faults.setdefault(name, {})[step] = command
    for name, fault in faults.items():
        if not re.fullmatch(r"[a-z][a-z0-9_-]*", name) or name == "none":
            raise UsageError(f"A fault needs a name such as stop-member, not {name!r}.")
        for step in STEPS_OF_A_FAULT:
            if not str(fault.get(step, "none")).strip():  # as from an unset variable in a CI script
                raise UsageError(f"The `{step}` command of the fault {name} is empty.")
        if "begin" not in fault:
            raise UsageError(f"The fault {name} has no command that begins it; add --begin '{name}=COMMAND'.")
    return dict(faults)


def _check_has_no_password(command: str, endpoints: list[Endpoint]) -> None:
    for endpoint in endpoints:
        password = endpoint.password
        if len(password) >= MIN_PASSWORD_CHARACTERS and password in command and password not in endpoint.url:
            raise UsageError(
                f"A command contains the password of {endpoint}, and commands are stored with the run; write "
                f"${PASSWORD} in single quotes instead, which each command gets."
            )


def admit(settings: Mapping[str, Any]) -> None:
    """Raise `UsageError` if the endpoints and commands come from a file, and the user hasn't allowed them."""
    if is_named_by_user():
        return
    allowed = {endpoint.url for url in allowed_urls() for endpoint in endpoints_in(url)}
    endpoints = endpoints_of(settings)
    if allowed.issuperset(endpoint.url for endpoint in endpoints):
        return
    faults = commands_of(settings).values()
    commands = [getattr(fault, step) for fault in faults for step in STEPS_OF_A_FAULT]
    commands += [settings.get(LOAD), settings.get(CHECK)]
    deeds = f"write to {' and '.join(map(str, endpoints))}"
    if settings.get(ACCEPT):
        deeds += f" with --accept {settings[ACCEPT]}"
    if quoted := [f"`{command}`" for command in commands if command]:
        deeds += f", and run {', '.join(quoted)} on this machine"
    options = shlex.join(allowing(endpoint.url for endpoint in endpoints))
    raise UsageError(f"This would {deeds}; if you trust that, add {options}")
