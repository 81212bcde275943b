"""The crash model for the contents of one file.

Writes go to the real file at once, and the replaced data is logged until the next sync. A power cut walks
that log backwards and undoes the changes that did not reach the disk:

- Changes of size reach the disk in order, as in a journal, so a prefix of them survives. The data of an
  append survives with it, and the last append may be torn at a sector.
- Each overwritten sector keeps one of the contents that it has had, independently of the others.

A failed sync behaves as on Linux: its pages count as clean, so no later sync writes them. They can be read
until they leave the page cache, which is when the node next dies.

That is all that POSIX promises. ext4 as mounted by default keeps more: it writes dirty data back after about
30 s, and before a file replaces another by a rename, or is closed after it was emptied (`auto_da_alloc`).
"""

from __future__ import annotations

import errno
import os
import time
from bisect import bisect_right
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from random import Random

SECTOR_BYTES = 512
PAGE_BYTES = 4096
WRITEBACK_SECONDS = 30.0
"""Linux's default `dirty_expire_centisecs`."""
MAX_UNSYNCED_BYTES = 64 << 20
"""A file with more unsynced bytes than this is synced unasked, as a kernel would write it back.

This bounds the memory for undoing its changes.
"""

LOSE_ALL_WEIGHT = 3
ANY_PREFIX_WEIGHT = 2
TRUNCATION_WEIGHT = 6
"""The relative chances that no change survives a power cut, that any prefix of them does, or that a prefix
does which ends with a truncation, if there is one. The first and the last do most harm."""
TEAR_PROBABILITY = 0.5
"""The chance that a power cut tears writes into sectors, unless it loses all changes or the fault decides."""
SECTOR_SURVIVAL_PROBABILITY = 0.5
"""The chance that an overwritten sector has reached the disk, if writes are torn."""


class Write(NamedTuple):
    """A write of `length` bytes into a file of `old_size`; `replaced` is what stood there."""

    offset: int
    length: int
    old_size: int
    replaced: bytes


class Resize(NamedTuple):
    """A truncation or an allocation; `removed` is what it cut off."""

    size: int
    old_size: int
    removed: bytes


class Cut(NamedTuple):
    """How many written bytes were unsynced at a power cut, and how many of them survived.

    `age` is that of the oldest change that was lost, in seconds. `ext4` says why that file system would have
    kept it, if it would.
    """

    unsynced: int
    kept: int
    age: float = 0.0
    ext4: str = ""


class VolatileFile:
    """The unsynced changes of a real file. `descriptor` returns one that is open for reading and writing."""

    def __init__(self, descriptor: Callable[[], int]) -> None:
        self._descriptor = descriptor
        self._log: list[Write | Resize] = []
        self._log_bytes = 0
        self._times: list[float] = []
        """When each change of the log was made."""
        self._flushed = 0
        """How many changes of the log ext4 has written because of `auto_da_alloc`."""
        self._emptied = False
        """Whether it was truncated to nothing since a program last closed it."""
        self.truncated = False
        """Whether data was cut off since the last sync."""
        self._unwritten: dict[int, bytearray] = {}
        """The pages of failed syncs by number, each with what the disk holds instead."""

    @property
    def size(self) -> int:
        """The size that programs see."""
        return os.fstat(self._descriptor()).st_size

    @property
    def clean(self) -> bool:
        """Whether a power cut would change nothing."""
        return not self._log and not self._unwritten

    def write(self, data: bytes, offset: int) -> int:
        """Write, and return how many bytes were written."""
        size = self.size
        replaced = os.pread(self._descriptor(), len(data), offset) if offset < size else b""
        length = os.pwrite(self._descriptor(), data, offset)
        if self._unwritten:
            for start, _ in _pieces(offset, length, PAGE_BYTES):
                self._unwritten.pop(start // PAGE_BYTES, None)  # the whole page is dirty again
        self._append(Write(offset, length, size, replaced[:length]), max(length, SECTOR_BYTES))
        return length

    def resize(self, size: int) -> None:
        old_size = self.size
        excess = max(0, old_size - size)
        removed = os.pread(self._descriptor(), min(self._end_of_data(size) - size, MAX_UNSYNCED_BYTES), size)
        os.ftruncate(self._descriptor(), size)
        self._unwritten = {page: old for page, old in self._unwritten.items() if page < size // PAGE_BYTES}
        self.truncated |= size < old_size
        self._emptied |= size == 0 < old_size
        if size != old_size:
            self._append(Resize(size, old_size, removed), max(excess, SECTOR_BYTES))

    def _end_of_data(self, offset: int) -> int:
        """Return where the data after an offset ends. A log that is allocated ahead ends in a large hole."""
        try:
            while True:
                offset = os.lseek(
                    self._descriptor(), os.lseek(self._descriptor(), offset, os.SEEK_DATA), os.SEEK_HOLE
                )
        except OSError as error:
            return offset if error.errno == errno.ENXIO else max(offset, self.size)

    def _append(self, change: Write | Resize, size: int) -> None:
        self._log.append(change)
        self._times.append(time.monotonic())
        self._log_bytes += size
        if self._log_bytes > MAX_UNSYNCED_BYTES:
            self.sync()

    def sync(self) -> None:
        """Make all changes durable."""
        self._log.clear()
        self._times.clear()
        self._log_bytes = 0
        self._flushed = 0
        self.truncated = False

    def replaces_another(self) -> None:
        """Record that the file was renamed over another one."""
        self._flushed = len(self._log)

    def closed(self) -> None:
        """Record that a program closed the file."""
        if self._emptied:
            self._flushed = len(self._log)
            self._emptied = False

    def _on_ext4(self) -> int:
        """Return how many changes of the log ext4 would have written by now."""
        return max(self._flushed, bisect_right(self._times, time.monotonic() - WRITEBACK_SECONDS))

    def write_back(self) -> None:
        """Make durable what ext4 would have written by now."""
        count = self._on_ext4()
        del self._log[:count], self._times[:count]
        self._flushed = 0

    def sync_range(self, start: int, end: int) -> None:
        """Make the pages of a range durable, and the size up to them. Earlier appends may become holes."""
        start = start - start % PAGE_BYTES
        end = min(end + -end % PAGE_BYTES, self.size)
        writes = [change for change in self._log if isinstance(change, Write)]
        left = [write for write in writes if write.offset < start or write.offset + write.length > end]
        if not left or len(writes) < len(self._log):  # the journal keeps changes of size in order
            self.sync()
            return
        self._log.clear()
        for write in left:
            # Undoing it now puts back what is durable: the present contents, within the range.
            old_size = max(write.old_size, end)
            replaced = bytearray(write.replaced.ljust(min(write.length, old_size - write.offset), b"\0"))
            low = max(start, write.offset)
            high = min(end, write.offset + write.length)
            if low < high:
                replaced[low - write.offset : high - write.offset] = os.pread(
                    self._descriptor(), high - low, low
                )
            self._log.append(write._replace(old_size=old_size, replaced=bytes(replaced)))
        self._log_bytes = sum(max(write.length, SECTOR_BYTES) for write in left)

    def fail_sync(self) -> None:
        """Mark the dirty pages as clean without writing them. The size becomes durable."""
        for change in reversed(self._log):
            if isinstance(change, Resize):
                break  # earlier writes count as done: a sync may fail part of the way
            old = change.replaced.ljust(change.length, b"\0")
            for start, end in _pieces(change.offset, change.length, PAGE_BYTES):
                number, within = divmod(start, PAGE_BYTES)
                if number not in self._unwritten:
                    self._unwritten[number] = bytearray(
                        os.pread(self._descriptor(), PAGE_BYTES, start - within)
                    )
                self._unwritten[number][within : within + end - start] = old[
                    start - change.offset : end - change.offset
                ]
        self.sync()

    def evict(self) -> None:
        """Drop the pages of failed syncs from the cache, so that reads show what the disk holds."""
        for number, old in self._unwritten.items():
            os.pwrite(self._descriptor(), old, number * PAGE_BYTES)
        self._unwritten.clear()

    def cut_power(self, random: Random, tear: bool | None = None, *, loses_all: bool = False) -> Cut:  # noqa: FBT001  the fault's parameter
        """Lose a drawn part of the unsynced changes. With `tear` false, writes survive whole and in order."""
        self.evict()
        unsynced = sum(change.length for change in self._log if isinstance(change, Write))
        drawn = None if loses_all else self._draw_prefix(random)
        if tear is None:
            tear = drawn is not None and random.random() < TEAR_PROBABILITY
        prefix = drawn or 0
        age, ext4 = self._describe_loss(prefix)
        if tear:
            kept = self._undo(self._tear_append(prefix, random), reorder=random)
        else:
            kept = self._undo(prefix, reorder=None)
        self.sync()
        return Cut(unsynced, kept, age, ext4)

    def _draw_prefix(self, random: Random) -> int | None:
        """Choose at random how many of the file's unsynced changes, oldest first, survive a power cut.

        None means that all are lost, and that no part of a write survives either.
        """
        choices: list[int | None] = [None] * LOSE_ALL_WEIGHT
        choices += [random.randint(0, len(self._log)) for _ in range(ANY_PREFIX_WEIGHT)]
        if truncations := [number for number, change in enumerate(self._log, 1) if _shrinks(change)]:
            choices += [random.choice(truncations)] * TRUNCATION_WEIGHT
        return random.choice(choices)

    def _describe_loss(self, prefix: int) -> tuple[float, str]:
        """Describe the oldest change that is lost if only the first `prefix` survive a power cut.

        Return its age in seconds, and why ext4 would have kept it, or "" if it would not.
        """
        # If all survive in order, a torn sector of any of them may still be lost, so the first is a bound.
        oldest_lost = prefix if prefix < len(self._log) else 0
        age = time.monotonic() - self._times[oldest_lost] if self._times else 0.0
        if oldest_lost < self._flushed:
            return age, "auto_da_alloc"
        if oldest_lost < self._on_ext4():
            return age, "writeback"
        return age, ""

    def _tear_append(self, prefix: int, random: Random) -> int:
        """Let a power cut keep a part of the first lost append, up to a random sector boundary.

        `prefix` is the number of changes that survive. Return the new number, which includes that part.
        """
        change = self._log[prefix] if prefix < len(self._log) else None
        if not isinstance(change, Write):
            return prefix
        offset, length, old_size, replaced = change
        ends = [end for _, end in _pieces(offset, length, SECTOR_BYTES) if old_size < end < offset + length]
        if not ends:
            return prefix
        end = random.choice(ends)
        parts = [Write(offset, end - offset, old_size, replaced), Write(end, offset + length - end, end, b"")]
        self._log[prefix : prefix + 1] = parts
        return prefix + 1

    def _undo(self, prefix: int, reorder: Random | None) -> int:
        """Undo the unsynced changes after the first `prefix`, and return how many written bytes survive.

        With `reorder`, chance decides about each overwritten sector instead.
        """
        log = self._log
        # Nothing can survive that was written after a truncation that is undone, and nothing can be lost
        # that was written before one that survives.
        first_undone_truncation = next((at for at in range(prefix, len(log)) if _shrinks(log[at])), len(log))
        last_kept_truncation = next((at for at in reversed(range(prefix)) if _shrinks(log[at])), 0)
        left_to_chance = range(last_kept_truncation, first_undone_truncation)
        size = log[prefix].old_size if prefix < len(log) else self.size
        settled: set[int] = set()  # the sectors in which a later write has survived
        kept = 0
        for at, change in reversed(list(enumerate(log))):
            if isinstance(change, Resize):
                if at >= prefix:
                    os.ftruncate(self._descriptor(), change.old_size)
                    os.pwrite(self._descriptor(), change.removed, change.size)
                continue
            for start, end in _pieces(change.offset, change.length, SECTOR_BYTES):
                survives = at < prefix
                is_overwrite = end <= change.old_size
                if reorder is not None and at in left_to_chance and is_overwrite:
                    survives = reorder.random() < SECTOR_SURVIVAL_PROBABILITY
                if survives or start // SECTOR_BYTES in settled:
                    settled.add(start // SECTOR_BYTES)  # with all that was written to it before
                    kept += end - start if start < size else 0
                else:
                    old = change.replaced[start - change.offset : end - change.offset]
                    os.pwrite(self._descriptor(), old, start)
            if at >= prefix and change.offset + change.length > change.old_size:
                os.ftruncate(self._descriptor(), change.old_size)
        return kept


def _shrinks(change: Write | Resize) -> bool:
    return isinstance(change, Resize) and change.size < change.old_size


def _pieces(offset: int, length: int, unit: int) -> Iterator[tuple[int, int]]:
    """Split a range of bytes at the multiples of a unit; yield the start and end of each piece."""
    for start in range(offset - offset % unit, offset + length, unit):
        yield max(start, offset), min(start + unit, offset + length)
