"""The write-ahead log of one node: one record per line, checksummed, synced in groups.

    crc32 of the JSON text (8 hex digits), space, JSON text, newline

*Torn tail.* A crash can leave the last record partly written. It was never synced, so no effect depends on
it. Recovery truncates it and returns its text for inspection.

*Corruption.* A bad record before the last was synced once, so something else damaged it. Skipping it could
lose acknowledged state, so recovery fails.

*Unsynced bytes.* A real disk keeps them in the page cache. They survive the death of the process, and a power
cut loses some or all of them. To model both without privileges, unsynced bytes never reach the log file. They
wait in a shared mapping, `pending.map`, which outlives the process:

    8 bytes  length: the number of pending bytes (native order)
    8 bytes  offset: the length of the log file without them
    the bytes

A sync writes them to the log, fsyncs it, and sets length to 0. After a node is killed, its supervisor decides
which of them reached the disk: `materialise` writes all of them to the log, `cut` a seeded prefix. Each step
changes one aligned word, after writing the bytes that the word covers, so a kill between any two instructions
leaves either the old or the new state:

- length > 0: the log is synced up to `offset`. Anything after that is from an unfinished sync, and is also in
  the pending bytes. Both functions begin by truncating the log there.
- length = 0: the log is synced to its end, and `offset` is unused.

Both functions leave length 0, so they are idempotent.

`replace` swaps the whole log by renaming a synced file over it. It also syncs the directory, because
otherwise the rename could be lost. Its records were synced as a whole, so none of them can be torn, not even
the last. A first line `# replaced N`, checksummed like a record, tells recovery how many those are. So a
bad first line counts as torn only if it begins like a record: any other may have been that heading.
"""

from __future__ import annotations

import json
import mmap
import os
import random
import re
import time
import zlib
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from ..contract import Json

DISK = "disk"
"""The subfolder of a node's folder that holds its persistent data. A separate disk may be mounted there."""

DISK_REPLACED = "disk-replaced"
"""The name of a marker file beside the `DISK` folder, which tells the node that its disk was wiped."""

PENDING = "pending.map"
LOG = "log"
HEADER_BYTES = 16
CHECKSUM_BYTES = 9
"""Bytes in a record's checksum and the space after it."""
REPLACED = b"# replaced "
_START_OF_RECORD = re.compile(rb"[0-9a-f]{0,8}\Z|[0-9a-f]{8} (?!#)")
_INITIAL_PENDING_BYTES = 1 << 20
_TAIL = 8


class DiskError(Exception):
    """The log can't be used. The message is a full sentence with the location and the reason."""


class Recovered(NamedTuple):
    """The result of recovery: the complete records, and the text of a torn one (or None)."""

    records: Sequence[Json]
    torn: str | None
    size: int
    """Bytes in the complete records, which is the offset of a torn one."""


class Log:
    """The log of a running node.

    `fsync=False` skips the system call (for benchmarks). `delay` adds that many seconds to each sync, to
    model a slow disk.
    """

    def __init__(self, directory: Path, *, fsync: bool = True, delay: float = 0.0) -> None:
        """Recover the log in `directory` into `recovered`, or create an empty log.

        Raises:
            DiskError: a record that was synced is corrupt, or the disk failed.
        """
        self._directory = directory
        self._path = directory / LOG
        self._fsync = fsync
        self._delay = delay
        try:
            materialise(directory)
            self._descriptor = os.open(self._path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o644)
            self.recovered = recover(self._path)
            if self.recovered.torn is not None:
                os.ftruncate(self._descriptor, self.recovered.size)
            self._sync_file()
            _sync_directory(directory)
            self._offset = os.lseek(self._descriptor, 0, os.SEEK_END)
            self._pending = Pending(directory, self._offset)
        except OSError as error:
            raise self._failure("can't be opened", error) from error

    @property
    def waiting(self) -> bool:
        """Whether anything waits for a sync."""
        return self._pending.length > 0

    def append(self, record: str) -> None:
        """Queue a record of JSON text for the next sync. Raise DiskError if the disk failed."""
        try:
            self._pending.append(record_line(record))
        except OSError as error:
            raise self._failure("can't be written", error) from error

    def sync(self) -> None:
        """Make every appended record durable.

        Raises:
            DiskError: the disk failed. After a failed fsync it is unknown what is durable, and a second fsync
                may falsely succeed, so the node must exit.
        """
        data = self._pending.waiting()
        try:
            _write_all(self._descriptor, data)
            self._sync_file()
        except OSError as error:
            raise self._failure("can't be synced", error) from error
        self._offset += len(data)
        self._pending.clear(self._offset)

    def replace(self, records: Sequence[str]) -> None:
        """Replace the whole log by records of JSON text, atomically and durably.

        Raises:
            DiskError: the disk failed; the old log or the new is in place.
        """
        if self.waiting:
            self.sync()
        data = b"".join(map(record_line, (f"{REPLACED.decode()}{len(records)}", *records)))
        temporary = self._path.with_suffix(".new")
        flags = os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC
        try:
            descriptor = os.open(temporary, flags, 0o644)
            _write_all(descriptor, data)
            os.close(self._descriptor)
            self._descriptor = descriptor
            self._sync_file()
            temporary.replace(self._path)
            _sync_directory(self._directory)
        except OSError as error:
            raise self._failure("can't be replaced", error) from error
        self._offset = len(data)
        self._pending.clear(self._offset)

    def close(self) -> None:
        """Close the files. Pending bytes stay in the mapping."""
        self._pending.close()
        os.close(self._descriptor)

    def _sync_file(self) -> None:
        if self._delay:
            time.sleep(self._delay)
        if self._fsync:
            os.fsync(self._descriptor)

    def _failure(self, what: str, error: OSError) -> DiskError:
        return DiskError(
            f"The log {self._path} {what}: {error.strerror}; free or repair the disk and start again."
        )


def record_line(record: str) -> bytes:
    """Return the line that holds a record."""
    text = record.encode()
    return b"%08x %s\n" % (zlib.crc32(text), text)


def recover(path: Path) -> Recovered:
    """Read the records of a log file, up to a torn tail.

    Raises:
        DiskError: a record that can't have been torn is bad or missing.
        OSError: the file can't be read.
    """
    records: list[Json] = []
    replaced = 0
    size = 0
    torn = None
    with path.open("rb") as file:
        for line in file:
            text = line[CHECKSUM_BYTES:].removesuffix(b"\n")
            is_intact = line.endswith(b"\n") and line[:CHECKSUM_BYTES] == b"%08x " % zlib.crc32(text)
            if not is_intact:
                if file.read(1):
                    raise _corruption(path, len(records) + 1, size, "is corrupt and is not the last record")
                may_be_heading = text.startswith(REPLACED) or not _START_OF_RECORD.match(line)
                if size == 0 and may_be_heading:
                    raise _corruption(path, 1, size, "is corrupt and may be part of a snapshot")
                torn = text.decode(errors="replace")
                break
            if size == 0 and text.startswith(REPLACED):
                replaced = int(text.removeprefix(REPLACED))
            else:
                records.append(json.loads(text))
            size += len(line)
    if len(records) < replaced:
        raise _corruption(path, len(records) + 1, size, "is corrupt or missing, and is part of a snapshot")
    return Recovered(records, torn, size)


def _corruption(path: Path, record: int, offset: int, flaw: str) -> DiskError:
    return DiskError(
        f"Record {record} of the log {path} (at byte {offset}) {flaw}. Synced data was damaged, so the node "
        "won't start with this log."
    )


def _write_all(descriptor: int, data: bytes) -> None:
    view = memoryview(data)
    while view:
        view = view[os.write(descriptor, view) :]


def _sync_directory(directory: Path) -> None:
    descriptor = os.open(directory, os.O_RDONLY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


class PowerCutOutcome(NamedTuple):
    """The result of a power cut: unsynced bytes, how many were kept, and whether a record was torn."""

    unsynced: int
    kept: int
    torn: bool


class Pending:
    """The node's view of `pending.map`."""

    def __init__(self, directory: Path, offset: int) -> None:
        """Open the mapping, empty, for a log of `offset` bytes."""
        self._descriptor = os.open(directory / PENDING, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o644)
        if os.fstat(self._descriptor).st_size < HEADER_BYTES + _INITIAL_PENDING_BYTES:
            os.ftruncate(self._descriptor, HEADER_BYTES + _INITIAL_PENDING_BYTES)
        self._map = mmap.mmap(self._descriptor, 0)
        self._words = memoryview(self._map)[:HEADER_BYTES].cast("Q")
        self.length = 0
        self.clear(offset)

    def append(self, data: bytes) -> None:
        """Queue bytes for the next sync."""
        end = self.length + len(data)
        if HEADER_BYTES + end > len(self._map):
            self._grow(HEADER_BYTES + end)
        self._map[HEADER_BYTES + self.length : HEADER_BYTES + end] = data
        self.length = end
        self._words[0] = end

    def waiting(self) -> bytes:
        """Return the pending bytes."""
        return self._map[HEADER_BYTES : HEADER_BYTES + self.length]

    def clear(self, offset: int) -> None:
        """Record that the log is synced to its end, `offset`, and nothing is pending."""
        self._words[0] = 0
        self._words[1] = offset
        self.length = 0

    def close(self) -> None:
        """Unmap the file. Pending bytes stay in it."""
        self._words.release()
        self._map.close()
        os.close(self._descriptor)

    def _grow(self, size: int) -> None:
        """Extend the file and map it again, keeping its contents."""
        os.ftruncate(self._descriptor, 2 * size)
        self._words.release()
        self._map.close()
        self._map = mmap.mmap(self._descriptor, 0)
        self._words = memoryview(self._map)[:HEADER_BYTES].cast("Q")


def materialise(directory: Path) -> int:
    """Write all unsynced bytes of a dead node to its log, as a page cache would, and return their number."""
    return _settle(directory, len).kept


def cut(directory: Path, seed: int, tear: bool | None = None, *, loses_all: bool = False) -> PowerCutOutcome:
    """Write a seeded prefix of the unsynced bytes of a dead node to its log, as a power cut would.

    With `tear` the prefix ends inside a record's JSON, if any record is pending. `tear=False` keeps only
    complete records. None lets the seed decide. With `loses_all` the prefix is empty.
    """
    return _settle(directory, lambda data: 0 if loses_all else _prefix(data, random.Random(seed), tear))


def _settle(directory: Path, choose: Callable[[bytes], int]) -> PowerCutOutcome:
    """Durably append the chosen prefix of the pending bytes to the log, and discard the rest."""
    try:
        descriptor = os.open(directory / PENDING, os.O_RDWR | os.O_CLOEXEC)
    except FileNotFoundError:
        return PowerCutOutcome(0, 0, torn=False)
    try:
        header = memoryview(os.pread(descriptor, HEADER_BYTES, 0))
        length, offset = header.cast("Q") if len(header) == HEADER_BYTES else (0, 0)
        if length == 0:
            return PowerCutOutcome(0, 0, torn=False)
        data = os.pread(descriptor, length, HEADER_BYTES)
        kept = choose(data)
        _write_tail(directory / LOG, offset, data[:kept])
        os.pwrite(descriptor, bytes(8), 0)
    finally:
        os.close(descriptor)
    return PowerCutOutcome(len(data), kept, torn=kept > 0 and data[kept - 1 : kept] != b"\n")


def _write_tail(log: Path, offset: int, data: bytes) -> None:
    with log.open("r+b") as file:
        file.truncate(offset)
        file.seek(offset)
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


def _prefix(data: bytes, draw: random.Random, tear: bool | None) -> int:
    """Choose how many bytes survive."""
    if tear is None:
        return draw.randint(0, len(data))
    ends = [index + 1 for index, byte in enumerate(data) if byte == ord("\n")]
    if not tear:
        return draw.choice([0, *ends])
    end = draw.choice(ends)
    start = data.rfind(b"\n", 0, end - 1) + 1
    first = start + CHECKSUM_BYTES + 1
    last = end - 2
    # Half of all tears fall near the record's end, where a reader that trusts a torn record is most likely to
    # accept it.
    if draw.random() < 0.5:
        first = max(first, last - _TAIL)
    return draw.randint(first, last) if first <= last else end
