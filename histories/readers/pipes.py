"""Lets a pipe be read again from its beginning, as a file can be."""

from __future__ import annotations

import io
import os
from contextlib import ExitStack
from pathlib import Path
from typing import IO, TYPE_CHECKING

from splitbrain.limits import MEGABYTE

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

MAX_IN_MEMORY = 16 * MEGABYTE
"""More of a pipe is kept in a temporary file without a name."""


class Pipes(ExitStack):
    """The pipes of one history, each with a copy of what was read from it. Leaving closes them."""

    def __init__(self) -> None:
        super().__init__()
        self._opened: dict[str, tuple[IO[bytes], IO[bytes]]] = {}

    def open(self, path: str | os.PathLike[str]) -> io.BufferedReader:
        from tempfile import SpooledTemporaryFile

        name = os.fspath(path)
        if name not in self._opened:
            pipe = self.enter_context(Path(path).open("rb"))  # noqa: SIM115
            self._opened[name] = (pipe, self.enter_context(SpooledTemporaryFile(MAX_IN_MEMORY)))  # noqa: SIM115
        return io.BufferedReader(_Again(*self._opened[name]))


class _Again(io.RawIOBase):
    """The copy, and then the rest of the pipe, which is added to the copy."""

    def __init__(self, pipe: IO[bytes], copy: IO[bytes]) -> None:
        self._pipe = pipe
        self._copy = copy
        copy.seek(0)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        room = memoryview(buffer)
        data = self._copy.read(len(room))
        if not data:
            data = self._pipe.read(len(room))
            self._copy.write(data)
        room[: len(data)] = data
        return len(data)
