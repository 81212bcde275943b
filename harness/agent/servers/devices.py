"""The disk and the clock of a server, whose files and code are unknown to us."""

from __future__ import annotations

import random
import shutil
from typing import TYPE_CHECKING, Any

from ..devices import NodeDevices
from ..disk.crash_points import WITHOUT_DATA
from ..disk.damage import Damage, files_under

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from ..clock.process_clocks import Clock
    from ..disk.mounts import Disk


TICK_NS = 10_000_000
"""The kernel dates a file by a clock that may lag this much."""


class ServerDevices(NodeDevices):
    """The disk and clock faults of one server."""

    def __init__(
        self, folder: Path, clock: Clock | None, disk: Disk | None, environment: Mapping[str, str]
    ) -> None:
        super().__init__(folder, clock, disk, {})
        self.clock_environment = environment if clock is None else {**environment, **clock.watch()}
        """The environment with the variable by which reads of the fake clock are recorded.

        Only the server gets it, since a read by its launcher would not show that the server sees the fault.
        """
        self.blank = True
        """Whether the node has yet to be set up."""
        self._damage = Damage(self.real_folder)
        self._installed = 0
        """When the server first came up, in nanoseconds of the wall clock."""

    def came_up(self, now: int) -> None:
        """Record that the server opened its port."""
        self._installed = self._installed or now

    def set_disk(self, **settings: Any) -> dict[str, Any]:
        """Let the disk lose syncs, be slow or be full from now on, and return how it is.

        `hits` counts the calls of the server that the disk has delayed or refused so far.
        """
        return self._configure(settings)

    def settle(self, power_cut: Mapping[str, Any] | None) -> dict[str, Any]:
        """Discard unsynced writes after a power cut, and say how many bytes there were.

        Raises:
            OSError: it has no faulty disk, or that has ended.
        """
        if self.disk is not None:
            self.disk.order("died")
        if power_cut is None:
            return {}
        if self.disk is None:
            raise OSError("it has no faulty disk, so the power cut was only a kill")
        has_data = any(map(self._holds_data, files_under(self.real_folder)))
        return self._cut_power(power_cut) | ({} if has_data else {WITHOUT_DATA: True})

    def _holds_data(self, file: Path) -> bool:
        """Return whether the server has written a file since it first came up, but for a lock or a pid."""
        status = file.stat()
        is_of_process = {"pid", "lock"}.intersection(file.name.lower().split(".")) or not status.st_size
        return not is_of_process and status.st_ctime_ns >= self._installed - TICK_NS

    def spoil(self, how: str, seed: int, pattern: str | None = None) -> dict[str, Any]:
        """Flip a bit in a file of a dead server, truncate one, or delete them all. `records` counts files."""
        self.tell_disk("sync")  # or a later power cut would undo writes on top of the damage
        if how not in ("wipe", "replace"):
            return self._damage.inflict(how, pattern, self._installed, random.Random(seed))
        count = sum(1 for _ in files_under(self.real_folder))
        for entry in self.real_folder.iterdir():
            if entry.is_dir() and not entry.is_symlink():
                shutil.rmtree(entry)
            else:
                entry.unlink()
        self.blank = True
        return {"records": count, "spoiled": count}
