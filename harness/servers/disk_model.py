"""The settings that make a server's power cuts milder. Like builds, they are hidden from the adapter."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Mapping

DISK, SPARE = DISK_SETTINGS = "server.disk", "server.spare"
DISKS = ("posix", "ext4")


def disk_model(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the further arguments of each power cut, for the faulty disk.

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
