"""The disk and the clock of a server, whose files and code are unknown to us."""

from __future__ import annotations

import random
import shutil
from typing import TYPE_CHECKING, Any

from ..devices import NodeDevices, truncate

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from ..clocks import Clock
    from ..disks import Disk

BLOCK = 4096
MOST_BYTES = 256 << 20
"""How much of a file is searched for data to damage."""


class ServerDevices(NodeDevices):
    """What faults can do to one server besides sending it signals."""

    def __init__(
        self, folder: Path, clock: Clock | None, disk: Disk | None, environment: Mapping[str, str]
    ) -> None:
        super().__init__(folder, clock, disk, {})
        self.clock_environment = environment if clock is None else {**environment, **clock.watch()}
        """For the server alone: a clock reading by its launcher would be no evidence."""
        self.blank = True
        """Whether the node has yet to be set up."""
        self.damaged = False
        """Whether the disk lost or changed data that was synced, so that the server may refuse to run."""
        self._lying = False
        self._installed = 0
        """When the server first came up, in nanoseconds of the wall clock."""

    def came_up(self, now: int) -> None:
        """Take note that the server opened its port."""
        self._installed = self._installed or now

    def set_disk(self, **settings: Any) -> dict[str, Any]:
        """Let the disk lose syncs, be slow or be full from now on, and return how it is.

        `hits` counts the calls of the server that the disk has delayed or refused so far.
        """
        self._lying = settings["lose_syncs"]
        outcome = super().set_disk(**settings)
        assert self.disk is not None
        return outcome | self.disk.order(hits=True)

    def settle(self, power_cut: Mapping[str, Any] | None) -> dict[str, Any]:
        """Discard unsynced writes after a power cut, and say how many bytes there were.

        Raises:
            OSError: the cut can't have reached the server's data.
        """
        if power_cut is None:
            return {}
        if self.disk is None:
            raise OSError("it has no faulty disk, so the power cut was only a kill")
        if not self._files():
            raise OSError("it keeps no data in node.folder, so the power cut was only a kill")
        self.damaged |= self._lying
        return self.disk.order(cut=power_cut["seed"])

    def spoil(self, how: str, seed: int) -> dict[str, Any]:
        """Flip a bit in a file of a dead server, truncate one, or delete them all. `records` counts files."""
        files = self._files()
        self.damaged = how != "replace"
        if how in ("wipe", "replace"):
            for entry in self._folder.iterdir():
                if entry.is_dir() and not entry.is_symlink():
                    shutil.rmtree(entry)
                else:
                    entry.unlink()
            self.blank = True
            return {"records": len(files), "spoiled": len(files)}
        draw = random.Random(seed)
        draw.shuffle(files)
        # Most files of a database are never read again, and logs are preallocated with zeros.
        for path in sorted(files, key=lambda each: each.stat().st_mtime_ns < self._installed):
            offset = _data_offset(path, draw)
            if offset is not None:
                (truncate if how == "truncate" else _flip)(path, offset)
                where = {"file": str(path.relative_to(self._folder)), "offset": offset}
                return {"records": len(files), "spoiled": 1, **where}
        return {"records": len(files), "spoiled": 0}

    def _files(self) -> list[Path]:
        return [path for path in sorted(self._folder.rglob("*")) if path.is_file() and not path.is_symlink()]


def _data_offset(path: Path, draw: random.Random) -> int | None:
    """Return the position of a random byte that is not zero, or None if the file has none."""
    with path.open("rb") as file:
        data = file.read(MOST_BYTES)
    used = [start for start in range(0, len(data), BLOCK) if any(data[start : start + BLOCK].strip(b"\0"))]
    if not used:
        return None
    start = draw.choice(used)
    return draw.choice([at for at, byte in enumerate(data[start : start + BLOCK], start) if byte])


def _flip(path: Path, offset: int) -> None:
    with path.open("r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1 << offset % 8]))
    truncate(path, path.stat().st_size)  # which syncs it: the damage must outlast a power cut
