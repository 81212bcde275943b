"""What a host needs for the faults of a run beside signals: clocks and disks of its nodes' own.

All of it is prepared before the first node starts, and only what the run's faults ask for. So a host that
can't do its part says so before anything has happened.
"""

from __future__ import annotations

import os
import random
from typing import TYPE_CHECKING, Any

from splitbrain.systems.runtime.log import PENDING, cut, materialise

from .clocks import Clock, Clocks
from .disks import Disk, see_mounts_alone

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path


class HostDevices:
    """`needs` says what faults ask for, `folder` is for our files, `command` is how our archive is run.

    `sudo` tells whether commands will have to be run as root of this host.
    """

    def __init__(
        self,
        needs: Collection[str],
        folder: Path,
        command: Sequence[str],
        *,
        sudo: bool,
        kind: type[NodeDevices] | None = None,
    ) -> None:
        """Prepare the host. Raises OSError if it can't be; the text is a sentence."""
        self._kind = kind or NodeDevices
        self._clocks = Clocks(folder, command[0]) if "clocks" in needs else None
        self._disks: dict[str, Disk] = {}
        self._disk_command = (*command, "disk")
        self._mounts = bool({"disks", "full-disk"}.intersection(needs))
        if self._mounts:
            see_mounts_alone(as_anybody=not sudo)

    def prepare_devices(self, folders: Mapping[str, Path]) -> dict[str, NodeDevices]:
        """Return what each node has, by the folder where it keeps its data. Raises OSError as above."""
        if self._mounts:
            self._disks = {node: Disk(folder, self._disk_command) for node, folder in folders.items()}
            for disk in self._disks.values():
                disk.wait()
        return {node: self._prepare_devices(node, folder) for node, folder in folders.items()}

    def _prepare_devices(self, node: str, folder: Path) -> NodeDevices:
        if self._clocks is None:
            return self._kind(folder, None, self._disks.get(node), {})
        clock = self._clocks.clock(node)
        return self._kind(folder, clock, self._disks.get(node), self._clocks.environment(clock))

    def remove(self) -> None:
        """Unmount the disks, and delete our files. Nobody may use them any more."""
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
        self._full = False
        self.was_full = False
        """Whether the disk had no room at some time of the node's life, which may have ended by it."""
        self._folder = folder

    def begin_incarnation(self) -> None:
        """Take note that the node is about to start."""
        self.was_full = self._full

    def settle(self, power_cut: Mapping[str, Any] | None) -> dict[str, Any]:
        """Give the disk of a dead node what it had of its writes: all, or what a power cut leaves.

        Raises:
            OSError: the files can't be read or written.
        """
        if power_cut is None:
            materialise(self._folder)
            return {}
        result = cut(self._folder, power_cut["seed"], power_cut["tear"])
        unsynced, kept = result.unsynced, result.kept
        if self.disk is not None:
            volatile = self.disk.order(cut=power_cut["seed"])
            unsynced, kept = unsynced + volatile["unsynced"], kept + volatile["kept"]
            # Of the mapping an old page may be left, which would count as news.
            (self._folder / PENDING).unlink(missing_ok=True)
        return {"unsynced": unsynced, "kept": kept, "torn": result.torn}

    def set_disk(self, **settings: Any) -> dict[str, Any]:
        """Let the disk lie, dawdle or be full from now on, and return how it is."""
        if self.disk is None:
            raise OSError("The nodes' disks are the host's own, and can't be set.")
        self._full = settings["full"]
        self.was_full = self.was_full or self._full
        return self.disk.order(**settings)

    def spoil(self, how: str, seed: int) -> dict[str, Any]:
        """Flip a bit in a file of a dead node, truncate one, or delete them all; count by lines."""
        paths = [path for path in sorted(self._folder.rglob("*")) if path.is_file() and path.name != PENDING]
        lines = sum(path.read_bytes().count(b"\n") for path in paths)
        if how == "wipe":
            for path in (*paths, self._folder / PENDING):
                path.unlink(missing_ok=True)
            return {"records": lines, "spoiled": lines}
        draw = random.Random(seed)
        sizes = [path.stat().st_size for path in paths]
        if not sum(sizes):
            return {"records": 0, "spoiled": 0}
        path = draw.choices(paths, sizes)[0]
        data = bytearray(path.read_bytes())
        if how == "truncate":
            length = draw.randrange(len(data))
            truncate(path, length)
            return {"records": lines, "spoiled": max(1, data[length:].count(b"\n"))}
        data[draw.randrange(len(data))] ^= 1 << draw.randrange(8)
        path.write_bytes(data)
        return {"records": lines, "spoiled": 1}


def truncate(path: Path, length: int) -> None:
    """Cut a file to a length, durably."""
    with path.open("r+b") as file:
        file.truncate(length)
        os.fsync(file.fileno())
