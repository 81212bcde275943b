"""Parses host specifications, given on the command line or one per line in a file.

# name as for ssh        optional settings
db1
admin@db2                address=10.0.0.2 ports=7000-7010
db3                      via=openssh
"""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Literal

from msgspec import Struct

from ...errors import UsageError, check_limit
from ...limits import NODES
from ...support.typed_json import load_text

if TYPE_CHECKING:
    from pathlib import Path

PORTS = (20400, 20499)
"""The default port range for nodes."""
MAX_LINE_CHARS = 10_000
CHOICES = {"via": ("paramiko", "openssh"), "network": ("trusted",)}

Client = Literal["paramiko", "openssh"]


class NamedHost(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """A host specification. Omitted values come from the ssh configuration."""

    name: str
    """As `ssh` takes it: an alias, `user@host`, or `ssh://user@host:port`."""
    address: str | None = None
    """The address for nodes and clients, if it differs from that of its sshd."""
    ports: str = f"{PORTS[0]}-{PORTS[1]}"
    """The ports on which nodes may listen."""
    folder: str | None = None
    """The folder for all our files on the host, instead of one in /var/tmp."""
    via: Client | None = None
    config: str | None = None
    """A file for `ssh -F`."""
    network: Literal["trusted"] | None = None
    """Whether all who reach the host may use the test's servers, so that it needs no firewall."""

    def __post_init__(self) -> None:
        first, _, last = self.ports.partition("-")
        if not (first.isdecimal() and last.isdecimal() and 0 < int(first) <= int(last) < 1 << 16):
            raise ValueError(f"`ports` must be FIRST-LAST, such as {PORTS[0]}-{PORTS[1]}, not {self.ports}")

    def line(self) -> str:
        """Return this host as a line of a hosts file: its name, and its non-default settings."""
        usual = NamedHost(self.name)
        settings = {name: getattr(self, name) for name in self.__struct_fields__}
        changed = [f"{name}={value}" for name, value in settings.items() if value != getattr(usual, name)]
        return shlex.join([self.name, *changed])


def read_host(line: str) -> NamedHost:
    """Parse a host name followed by optional `setting=value` pairs.

    Raises:
        UsageError: the line is empty, or a setting is unknown or invalid.
    """
    if len(line) > MAX_LINE_CHARS:
        raise UsageError(
            f"A line of {len(line):,} characters is too long for a host; expected NAME [setting=value]."
        )
    try:
        name, *settings = shlex.split(line.replace("\N{NO-BREAK SPACE}", " "), comments=True) or [""]
    except ValueError as error:
        raise UsageError(f"{line!r} is not a valid host: {str(error).lower()}.") from error
    if not name or name.startswith("-") or "=" in name:
        raise UsageError(f"{line!r} names no host; expected NAME [setting=value].")
    if not "".join([name, *settings]).isprintable():
        raise UsageError(f"{line!r} is not a valid host: it contains a control character.")
    known = [each for each in NamedHost.__struct_fields__ if each != "name"]
    given = {}
    for setting in settings:
        key, equals, value = setting.partition("=")
        if not equals or key not in known:
            raise UsageError(
                f"The host {name} has no setting {setting!r}; the settings are {', '.join(known)}."
            )
        if not value or key in given:
            raise UsageError(f"The host {name} needs exactly one value for `{key}`.")
        if value not in CHOICES.get(key, [value]):
            raise UsageError(f"The host {name}: `{key}` must be {' or '.join(CHOICES[key])}, not {value}.")
        given[key] = value
    try:
        return NamedHost(name, **given)  # type: ignore[arg-type]  # checked above
    except ValueError as error:
        raise UsageError(f"The host {name}: {error}.") from error


def read_hosts(path: Path) -> tuple[NamedHost, ...]:
    """Read a file with a host on each line; `#` begins a comment.

    Raises:
        UsageError: it can't be read, or a line is wrong.
    """
    hosts = []
    for number, line in enumerate(load_text(path, "The hosts file").split("\n"), 1):
        if line.partition("#")[0].strip():
            try:
                hosts.append(read_host(line))
                check_limit(NODES, len(hosts), "name fewer hosts")
            except UsageError as error:
                raise UsageError(f"{path}:{number}: {error}") from error
    if not hosts:
        raise UsageError(f"{path} names no host.")
    return tuple(hosts)
