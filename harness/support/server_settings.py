"""The settings `server.*`, which store the options that only servers have. Adapters don't see them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import UsageError, check_limit
from ..limits import DURATION
from .durations import as_seconds

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

IMAGE, PROGRAM, UPGRADE_TO = BUILD_SETTINGS = "server.image", "server.program", "server.upgrade_to"
COMPOSE = "server.compose"
"""The ID of a resolved compose project, which has the images of its services."""
LOAD, CHECK, WITHOUT = PROJECT_OPTIONS = "server.load", "server.check", "server.without"
AT, COMMANDS = "server.at", "server.commands"
"""The endpoints of a running system, with blanks between them, and its faults."""
ACCEPT, RECOVERY = "server.accept", "server.recovery"
"""The hazards that its owner accepts, with commas between them, and the seconds that it has to recover."""
STEPS_OF_A_FAULT = ("begin", "end", "probe")
"""`server.STEP.NAME` is one command of the fault NAME, as it was typed."""
SKIP_IDLE = "server.skip_idle"
TRUE_TIME = "server.true_time"
"""Set by `replay --true-time`: the run waits as long as `--skip-idle` allows, and skips nothing."""
DISK, SPARE = DISK_SETTINGS = "server.disk", "server.spare"
DISKS = ("posix", "ext4")


def names_running_system(settings: Iterable[str]) -> bool:
    """Return whether settings, typed as NAME=VALUE, include the `--at` URLs of a running system."""
    return any(word.partition("=")[0] == AT for word in settings)


def is_running_system_setting(name: str) -> bool:
    """Return whether a setting is about a running system (`running/settings.py`)."""
    of_faults = tuple(f"server.{step}." for step in STEPS_OF_A_FAULT)
    return name in (AT, COMMANDS, ACCEPT, RECOVERY) or name.startswith(of_faults)


def only_for_projects(setting: str, system: str) -> UsageError:
    """Return the error for using a compose project's option, such as `--load`, with another system."""
    with_at = "" if setting == WITHOUT else "; a running system takes it with --at"
    return UsageError(
        f"{setting.replace('server.', '--')} is for a compose file, and {system} is not one{with_at}."
    )


def is_build_setting(name: str) -> bool:
    """Return whether a setting chooses a server's image or program, or is one of a compose project.

    That includes `server.image.ROLE`, for a role with its own image.
    """
    return name in (*BUILD_SETTINGS, COMPOSE, *PROJECT_OPTIONS) or name.startswith(f"{IMAGE}.")


def skip_idle_seconds(settings: Mapping[str, Any]) -> float:
    """Return how much of the nodes' time a run may skip while it waits; 0 if none.

    Raises:
        UsageError: the setting is no duration.
    """
    seconds = as_seconds(str(settings.get(SKIP_IDLE, 0)), "--skip-idle")
    check_limit(DURATION, seconds, "give --skip-idle a shorter one")
    return seconds


def disk_model(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments that `--disk` and `--spare` add to each power cut on the faulty disk.

    Raises:
        UsageError: there is no such disk, or a pattern can't match.
    """
    disk = settings.get(DISK, DISKS[0])
    if disk not in DISKS:
        raise UsageError(f"There is no disk {disk!r}; use --disk {' or --disk '.join(DISKS)}.")
    spare = [pattern.strip().removeprefix("./") for pattern in str(settings.get(SPARE, "")).split(",")]
    for pattern in spare:
        if pattern.startswith("/"):
            raise UsageError(f"--spare {pattern}: the pattern must be relative to the node's data folder.")
    return {"ext4": disk == "ext4", "spare": list(filter(None, spare))}
