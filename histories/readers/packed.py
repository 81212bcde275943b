"""Opens a file for reading, and decompresses gzip, bzip2, xz or zstd, whatever the file is called.

Every byte of a packed file is read: it may have several streams, and null bytes between them as padding.
Anything else after a stream is an error, since it may be the rest of the history.
"""

from __future__ import annotations

import io
import os
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, cast

from splitbrain.limits import MEGABYTE, UNPACKED

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

    from .pipes import Pipes

SAMPLE_BYTES = 16 * MEGABYTE
"""Unpacked bytes after which the size of the whole is estimated."""
GZIP, BZIP2, XZ = b"\x1f\x8b", b"BZh", b"\xfd7zXZ\x00"
ZSTD = (b"\x28\xb5\x2f\xfd", *(bytes([first]) + b"\x2a\x4d\x18" for first in range(0x50, 0x60)))
"""How a frame begins, or one of the skippable frames that `pzstd` puts before it."""


class UnpackError(Exception):
    """A compressed file can't be decompressed."""


class Opened:
    """An open file whose `read` returns decompressed bytes. Pipes and devices work too."""

    def __init__(self, path: str | os.PathLike[str], pipes: Pipes | None = None) -> None:
        """Open the file, or raise OSError. With `pipes`, a pipe begins at its first byte each time."""
        is_pipe = not Path(path).is_file()
        self._file = pipes.open(path) if pipes and is_pipe else Path(path).open("rb")  # noqa: SIM115 - see `close`
        try:
            head = self._file.peek(6)
            self._size = 0 if is_pipe else os.fstat(self._file.fileno()).st_size
        except OSError:
            self._file.close()
            raise
        self._packed = _Counted(self._file)
        self._unpacked = 0
        self._content: BinaryIO = self._file
        if head.startswith((BZIP2, XZ)):
            self._content = io.BufferedReader(_Streams(self._packed, is_xz=head.startswith(XZ)))
        elif head.startswith((GZIP, *ZSTD)):
            from xopen import xopen  # the import is slow

            kind = "gz" if head.startswith(GZIP) else "zst"
            self._content = xopen(cast("BinaryIO", self._packed), "rb", threads=0, format=kind)

    def read(self, size: int) -> bytes:
        """Return `size` bytes; fewer only at the end of the file.

        Raises:
            OSError: reading failed.
            UnpackError: the packed data are damaged, or unpack to more than the limit.
        """
        if self._content is self._file:
            return self._file.read(size)
        try:
            data = self._content.read(size)
        except Exception as error:  # each library of compression has errors of its own
            if isinstance(error, MemoryError) or getattr(error, "errno", None) is not None:
                raise
            raise UnpackError(f"the compressed file is truncated or damaged: {error}") from error
        self._unpacked += len(data)
        if self._unpacked >= SAMPLE_BYTES:
            # Reading up to the limit would take minutes, so extrapolate the compression ratio.
            expected = self._unpacked * max(1.0, self._size / self._packed.count)
            if expected > UNPACKED.most:
                raise UnpackError(
                    f"{UNPACKED.exceeded()}, and this file is likely to exceed it; unpack it first"
                )
        return data

    def close(self) -> None:
        self._content.close()
        self._file.close()


class _Streams(io.RawIOBase):
    """All streams of bzip2 or xz. `bz2.open` and `lzma.open` stop silently at a damaged one."""

    def __init__(self, packed: _Counted, *, is_xz: bool) -> None:
        import bz2
        import lzma

        self._packed = packed
        self._new_stream = partial(lzma.LZMADecompressor, lzma.FORMAT_XZ) if is_xz else bz2.BZ2Decompressor
        self._stream = self._new_stream()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        room = memoryview(buffer)
        while (more := self._next_input()) is not None:
            if data := self._stream.decompress(more, len(room)):
                room[: len(data)] = data
                return len(data)
        return 0

    def _next_input(self) -> bytes | None:
        """Return what to feed the stream, which may be a new one. Return None after the last."""
        if not self._stream.eof:
            more = self._packed.read(io.DEFAULT_BUFFER_SIZE) if self._stream.needs_input else b""
            if self._stream.needs_input and not more:
                raise EOFError("it ends inside a stream")
            return more
        rest = chain(
            [self._stream.unused_data], iter(partial(self._packed.read, io.DEFAULT_BUFFER_SIZE), b"")
        )
        beginning = next(filter(None, (piece.lstrip(b"\0") for piece in rest)), None)
        if beginning is not None:
            self._stream = self._new_stream()
        return beginning


class _Counted(io.RawIOBase):
    """Counts the packed bytes that were read. The first reads are short, so that the count is close."""

    def __init__(self, file: io.BufferedReader) -> None:
        self._file = file
        self.peek = file.peek
        self.count = 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        count = self._file.readinto(memoryview(buffer)[: max(64, self.count // 16)])
        self.count += count
        return count
