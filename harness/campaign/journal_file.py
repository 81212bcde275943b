"""An append-only file of JSON lines, from which an interrupted campaign or bug matrix resumes.

Each line is appended with a single write. Work counts as finished once its line is complete, so a killed
process loses no result and repeats none.
"""

from __future__ import annotations

import fcntl
import os
from typing import TYPE_CHECKING, Any, Self

import msgspec

from splitbrain.systems.runtime.notes_file import drop_torn_line

from ..errors import NO_ROOM, UndecidedError, UsageError, writing

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

_OPEN: set[int] = set()
"""The file descriptors of the journals that this process has open."""


def _close_in_fork() -> None:
    """Close the journals in a forked child.

    A forked run may outlive a campaign that was killed, and its lock would keep that campaign from resuming.
    """
    while _OPEN:
        os.close(_OPEN.pop())


os.register_at_fork(after_in_child=_close_in_fork)


class JournalFile:
    """A journal, open for appending and locked against other processes. Each line begins with `tag: value`.

    Unless the file `is_ours`, the user has named it, and it is refused if it holds anything else.

    Raises:
        UsageError: the file can't be written, is no journal, or is in use by another process.
    """

    def __init__(self, path: Path, tag: str, value: object, *, is_ours: bool = False) -> None:
        self._path = path
        self._header = {tag: value}
        with writing(path):
            path.parent.mkdir(parents=True, exist_ok=True)
            self._file = os.open(path, os.O_CREAT | os.O_RDWR | os.O_APPEND, 0o644)
        try:
            fcntl.flock(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            os.close(self._file)
            raise UsageError(f"{path} is in use by another process; wait for it, or stop it.") from error
        except OSError:
            pass  # this file system has no locks
        start = f'{{"{tag}":'.encode()
        # After a power cut, a file may hold zeros where its first line was.
        if not is_ours and not start.startswith(os.pread(self._file, len(start), 0).rstrip(b"\0")):
            os.close(self._file)
            raise UsageError(f"{path} was not written by this command; name another file, or remove it.")
        drop_torn_line(self._file)
        _OPEN.add(self._file)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        _OPEN.discard(self._file)
        os.close(self._file)

    def write(self, record: msgspec.Struct) -> None:
        """Append a line. Raises UndecidedError if the disk is full."""
        line = msgspec.json.encode({**self._header, **msgspec.to_builtins(record)}) + b"\n"
        try:
            while line:  # a disk that fills up takes a part of the line, and refuses the rest
                line = line[os.write(self._file, line) :]
        except OSError as error:
            if error.errno not in NO_ROOM:
                raise
            raise UndecidedError(
                f"{self._path} can't be written: the disk is full. Free some space, and run the same command "
                "to resume."
            ) from error


def _refuse(sentence: str) -> None:
    raise UsageError(sentence)


def read_lines(
    path: Path, damaged: Callable[[str], object] = _refuse
) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each complete line of a journal, as a pair of its location (for messages) and its content.

    A missing file yields nothing. For a line that can't be decoded, `damaged` gets a sentence instead.
    """
    if not path.exists():
        return
    with path.open("rb") as lines:
        for number, line in enumerate(lines, start=1):
            if line.endswith(b"\n"):
                place = f"{path}, line {number},"
                try:
                    yield place, msgspec.json.decode(line, type=dict)
                except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
                    damaged(f"{place} is damaged: {error}.")
