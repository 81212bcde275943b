"""Per-node clocks and disks, for clock and disk faults.

Only the devices that the run's faults need are prepared, all before the first node starts. A host that lacks
support therefore refuses the run before anything has happened.
"""

from __future__ import annotations

import random
from contextlib import suppress
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any

from splitbrain.systems.runtime.log import DISK_REPLACED, PENDING, cut, materialise

from .clock.process_clocks import Clock, Clocks
from .disk.mounts import Disk, enter_mount_namespace
from .lacking import providing

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

IDLE_TIME = "idle-time"
"""The capability that a run asks of a host if it may skip idle time."""
NEED_DISKS = frozenset({"disks", "full-disk"})
"""The capabilities for which the faulty disks are mounted."""


class HostDevices:
    """The clocks and disks of one host.

    `needs` has the capabilities that faults require, `folder` holds our files, and `command` runs our
    archive. `sudo` is true if commands will have to run as root of this host.
    """

    def __init__(
        self,
        needs: Collection[str],
        folder: Path,
        command: Sequence[str],
        *,
        sudo: bool,
        kind: type[NodeDevices] | None = None,
        clock_files: Mapping[str, str] | None = None,
    ) -> None:
        """Prepare the host. Raises OSError if it lacks support."""
        self._kind = kind or NodeDevices
        self._clocks = None
        if "clocks" in needs or IDLE_TIME in needs:
            with providing(["clocks"]):
                self._clocks = Clocks(folder, command[0], may_skip=IDLE_TIME in needs, uploaded=clock_files)
        self._disks: dict[str, Disk] = {}
        self._disk_command = (*command, "disk")
        self._mounts = bool(NEED_DISKS.intersection(needs))
        if self._mounts:
            with providing(NEED_DISKS):
                enter_mount_namespace(allow_user_namespace=not sudo)

    def prepare_devices(self, folders: Mapping[str, Path], seed: int = 0) -> dict[str, NodeDevices]:
        """Return each node's devices, given its data folder. Raises OSError if the host lacks support."""
        if self._mounts:
            with providing(NEED_DISKS):
                for node, folder in folders.items():
                    self._disks[node] = Disk(folder, self._disk_command, f"{seed}/{node}")
                for disk in self._disks.values():
                    disk.wait()
        devices = {}
        for node, folder in folders.items():
            clock = self._clocks.clock(node) if self._clocks else None
            environment = self._clocks.environment(clock) if self._clocks and clock else {}
            devices[node] = self._kind(folder, clock, self._disks.get(node), environment)
        return devices

    def remove(self) -> None:
        """Unmount the disks and delete our files. They must no longer be in use."""
        for disk in self._disks.values():
            disk.remove()
        if self._clocks is not None:
            self._clocks.remove()


class NodeDevices:
    """The clock and the disk of one node, where it has its own, and what it needs in its environment."""

    def __init__(
        self, folder: Path, clock: Clock | None, disk: Disk | None, environment: Mapping[str, str]
    ) -> None:
        self.environment = environment
        self.clock = clock
        self.disk = disk
        self.disk_model: Mapping[str, Any] = {}
        """The options that make this node's power cuts lose less (`servers/disk_model.py`)."""
        self.had_bad_disk = False
        """Whether the disk was full or failing at any time of the current incarnation."""
        self._full = self._failing = False
        self._folder = folder
        self.real_folder = folder if disk is None else disk.real_folder

    @property
    def folder(self) -> Path:
        """The data folder as the node sees it. Unlike `real_folder`, it outlasts a faulty disk."""
        return self._folder

    @property
    def skipped(self) -> int:
        """The idle time that was skipped so far."""
        return 0 if self.clock is None else self.clock.skipped

    def begin_incarnation(self) -> None:
        """Record that the node is about to start."""
        self.had_bad_disk = self._full or self._failing

    def tell_disk(self, order: str, **arguments: Any) -> None:
        """Give the faulty disk, if there is one, an order without a result."""
        if self.disk is not None:
            with suppress(OSError):  # a disk that has ended is reported by `settle`
                self.disk.order(order, **arguments)

    def _faulty_disk(self) -> Disk:
        if self.disk is None:
            raise OSError("The nodes use the host's own disk, so disk faults can't be injected.")
        return self.disk

    def settle(self, power_cut: Mapping[str, Any] | None) -> dict[str, Any]:
        """Update the disk of a dead node: keep all writes, or only those that survive a power cut.

        Raises:
            OSError: the files can't be read or written.
        """
        if self.disk is not None:
            self.disk.order("died")
        if power_cut is None:
            materialise(self._folder)
            return {}
        result = cut(self._folder, power_cut["seed"], power_cut["tear"], loses_all=power_cut.get("keep") == 0)
        outcome = {"unsynced": result.unsynced, "kept": result.kept, "torn": result.torn}
        if self.disk is not None:
            volatile = self._cut_power(power_cut)
            outcome |= volatile | {name: outcome[name] + volatile[name] for name in ("unsynced", "kept")}
            # A stale page of the mapping may remain, and would be read as new data.
            (self._folder / PENDING).unlink(missing_ok=True)
        return outcome

    def _cut_power(self, power_cut: Mapping[str, Any]) -> dict[str, Any]:
        drawn = {key: power_cut[key] for key in ("seed", "tear", "names")}
        loses_all = power_cut.get("keep") == 0
        return self._faulty_disk().order("cut_power", **drawn, loses_all=loses_all, **self.disk_model)

    def set_disk(self, **settings: Any) -> dict[str, Any]:
        """Let the disk ignore syncs, be slow or be full from now on, and return its settings."""
        outcome = self._configure(settings)
        del outcome["hits"]  # only a server has to be seen to meet the fault
        return outcome

    def _configure(self, settings: Mapping[str, Any]) -> dict[str, Any]:
        self._full = settings["full"]
        self.had_bad_disk |= self._full
        return self._faulty_disk().order("configure", **settings)

    def fail_call(self, error: str) -> dict[str, Any]:
        """Let the next write, sync or rename fail, or with "" none. Return which call has failed."""
        self._failing = bool(error)
        self.had_bad_disk |= self._failing
        return self._faulty_disk().order("fail_call", error=error)

    def spoil(self, how: str, seed: int, pattern: str | None = None) -> dict[str, Any]:
        """Damage the data of a dead node: flip a bit in a file, truncate a file, or delete all files.

        Return the number of `records` (lines) that there were, and how many of them were `spoiled`.
        """
        self.tell_disk("sync")  # or a later power cut would undo writes on top of the damage
        folder = self.real_folder
        paths = [path for path in sorted(folder.rglob("*")) if path.is_file() and path.name != PENDING]
        paths = [path for path in paths if fnmatchcase(str(path.relative_to(folder)), pattern or "*")]
        lines = sum(path.read_bytes().count(b"\n") for path in paths)
        if how in ("wipe", "replace"):
            for path in (*paths, folder / PENDING):
                path.unlink(missing_ok=True)
            if lines:
                self._folder.with_name(DISK_REPLACED).touch()
            return {"records": lines, "spoiled": lines}
        draw = random.Random(seed)
        sizes = [path.stat().st_size for path in paths]
        if not sum(sizes):
            return {"records": 0, "spoiled": 0}
        path = draw.choices(paths, sizes)[0]
        data = bytearray(path.read_bytes())
        if how == "truncate":
            length = draw.randrange(len(data))
            path.write_bytes(data[:length])
            return {"records": lines, "spoiled": max(1, data[length:].count(b"\n"))}
        data[draw.randrange(len(data))] ^= 1 << draw.randrange(8)
        path.write_bytes(data)
        return {"records": lines, "spoiled": 1}
