"""The options for a real server's build, disk, clock or endpoints. They are short for settings."""

from __future__ import annotations

from functools import wraps
from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

OPTIONS = {
    "image": ("REF", "Run the server from an OCI image: NAME:TAG, or any reference that skopeo accepts."),
    "program": ("PATH", "The server's executable, or the folder that holds it."),
    "upgrade_to": ("PATH|REF", "Add the `upgrade` fault, a rolling restart onto this program or image."),
    "disk": (
        "[posix|ext4]",
        "What a power cut may lose: all that POSIX allows (default), or what ext4 would.",
    ),
    "spare": ("PATTERN,...", "Files that power cuts leave alone, to get past a bug that is known."),
    "skip_idle": (
        "DURATION",
        "Give a late job or recovery this long, such as 2h, and skip the time in which all nodes sleep.",
    ),
    "load": (
        "COMMAND",
        "A shell command that uses the published ports or endpoints. It must pass again after each fault.",
    ),
    "check": ("COMMAND", "A shell command that must pass at the end of a run with --load."),
    "without": ("SERVICE,...", "Services to leave out."),
}
OF_A_RUNNING_SYSTEM = {
    "at": ("URL", "Test the system that is already running there. Repeat it for each endpoint."),
    "begin": ("NAME=COMMAND", "Define a fault by the shell command that begins it. Repeatable."),
    "end": ("NAME=COMMAND", "The command that ends that fault. It always runs."),
    "probe": ("NAME=COMMAND", "A command whose output that fault changes, as evidence of its effect."),
    "commands": ("FILE", "A TOML file with such faults."),
}


def as_settings(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return a command's parameters with these options moved into `settings`."""
    words = [f"server.{name}={options[name]}" for name in OPTIONS if options.get(name) is not None]
    if any(options.get(name) for name in OF_A_RUNNING_SYSTEM):
        from ..servers.attached.settings import as_words  # noqa: PLC0415  keeps --help fast

        words += as_words(options)
    others = {name: value for name, value in options.items() if name not in (*OPTIONS, *OF_A_RUNNING_SYSTEM)}
    return others | {"settings": (*options.get("settings", ()), *words)}


def build_options(command: Callable[..., int]) -> Callable[..., int]:
    """Give a command these options. It gets their values among its `settings`."""

    @wraps(command)
    def with_settings(**options: Any) -> int:
        return command(**as_settings(options))

    decorated: Callable[..., int] = with_settings
    for name, (metavar, text) in reversed(OPTIONS.items()):
        decorated = click.option(f"--{name.replace('_', '-')}", metavar=metavar, help=text)(decorated)
    return decorated


def attached_options(command: Callable[..., int]) -> Callable[..., int]:
    """Give a command that has `build_options` those of a running system too."""
    for name, (metavar, text) in reversed(OF_A_RUNNING_SYSTEM.items()):
        command = click.option(f"--{name}", metavar=metavar, multiple=name != "commands", help=text)(command)
    return command
