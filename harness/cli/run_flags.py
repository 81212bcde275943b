"""The flags of `run`, made of the options that `spec/options.py` declares. Other subcommands share some."""

from __future__ import annotations

from functools import wraps
from typing import TYPE_CHECKING, Any

import click

from ..limits import Bounds
from ..spec.options import OF_A_RUNNING_SYSTEM, OPTIONS, flag_of, with_settings
from .help import OF_A_RUN, option
from .options import PATH, all_of, completing, number_within

if TYPE_CHECKING:
    from collections.abc import Callable

    from .options import F


def fault_names(
    _context: click.Context, _parameter: click.Parameter, text: str | None
) -> tuple[str, ...] | None:
    """Read a list of faults, for click; None if the option was not given."""
    if text is None:
        return None
    if text == "none":
        return ()
    faults = tuple(name.strip() for name in text.split(",") if name.strip())
    if not faults:
        # An unset variable in a CI script must not pass for a run under faults.
        raise click.BadParameter("the list is empty; use none for a run without faults")
    return faults


def run_flag(name: str, text: str = "") -> Callable[[F], F]:
    """Return the click option for the run option `name`. `text` replaces the help that `run` shows."""
    declared = OPTIONS[name]
    flag = flag_of(name)
    kind: Any = None
    if isinstance(declared.takes, Bounds):
        kind = number_within(declared.takes)
    elif declared.takes:
        kind = click.Choice(declared.takes)
    return option(
        *OF_A_RUN.get(flag, [flag]),
        name,
        type=kind,
        metavar=declared.metavar or None,
        multiple=bool(declared.repeated),
        callback=fault_names if name == "faults" else None,
        shell_complete=completing(declared.names) if declared.names else None,
        help=f"{text or declared.help}{' Repeatable.' if declared.repeated else ''}",
    )


def _flags(declared: list[str]) -> Callable[[Callable[..., int]], Callable[..., int]]:
    """Return a decorator that adds these flags. A flag that stands for a setting is passed in `settings`."""

    def decorate(command: Callable[..., int]) -> Callable[..., int]:
        @wraps(command)
        def taking_settings(**options: Any) -> int:
            return command(**with_settings(options))

        return all_of(*map(run_flag, declared))(taking_settings)

    return decorate


all_run_flags = _flags(list(OPTIONS))
build_options = _flags(
    [name for name, each in OPTIONS.items() if each.is_setting and name not in OF_A_RUNNING_SYSTEM]
)
"""The flags for the servers that splitbrain starts."""
hosts_option = option(
    "--hosts", "--nodes-file", "listed", type=PATH, metavar="FILE", help="A file with one host per line."
)


def install_option(command: Callable[..., int]) -> Callable[..., int]:
    """Add `--install`. It holds for one command and its child processes, and is stored with no run."""

    @wraps(command)
    def installing(*arguments: Any, install: bool = False, **options: Any) -> int:
        if not install:
            return command(*arguments, **options)
        from ..backends.hosts.packages import installation_allowed

        if "hosts" in options and not (options["hosts"] or options["listed"]):
            raise click.UsageError("--install is for SSH hosts; name them with --host or --hosts")
        with installation_allowed():
            return command(*arguments, **options)

    return click.option("--install", is_flag=True, help="Install the packages that SSH hosts lack.")(
        installing
    )
