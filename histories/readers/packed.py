"""Opens a file for reading, and decompresses gzip, bzip2, xz or zstd, whatever the file is called."""

from __future__ import annotations

import io
import os
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, cast

from splitbrain.limits import MEGABYTE, UNPACKED

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

SAMPLE_BYTES = 16 * MEGABYTE
"""Unpacked bytes after which the size of the whole is estimated."""
PACKED = (b"\x1f\x8b", b"BZh", b"\xfd7zXZ\x00", b"\x28\xb5\x2f\xfd")
"""How packed files begin. Only those wait for the import of `xopen`, which is slow."""


class UnpackError(Exception):
    """A compressed file can't be decompressed."""


class Opened:
    """An open file whose `read` returns decompressed bytes. Pipes and devices work too."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        """Open the file, or raise OSError."""
        self._file = Path(path).open("rb")  # noqa: SIM115 - `close` does it
        try:
            head = self._file.peek(6)
            self._size = os.fstat(self._file.fileno()).st_size
        except OSError:
            self._file.close()
            raise
        self._packed = _Counted(self._file)
        self._unpacked = 0
        self._content: BinaryIO = self._file
        if head.startswith(PACKED):
            from xopen import xopen

            self._content = xopen(cast("BinaryIO", self._packed), "rb", threads=0)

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
