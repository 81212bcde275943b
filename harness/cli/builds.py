"""The options that choose the build, the disk and the clock of a real server. They are short for settings."""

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
        "A shell command that uses the published ports. It must pass again after each fault.",
    ),
    "check": ("COMMAND", "A shell command that must pass at the end of a run with --load."),
    "without": ("SERVICE,...", "Services to leave out."),
}


def as_settings(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return a command's parameters with these options moved into `settings`."""
    words = [f"server.{name}={options[name]}" for name in OPTIONS if options.get(name) is not None]
    others = {name: value for name, value in options.items() if name not in OPTIONS}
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
