"""Sequential, chunked input from a history file.

Nothing here seeks, so pipes and devices work too. The first bytes stay available for format detection. The
read size grows with the caller's unconsumed data, so even a file of one line takes linear time.
"""

from __future__ import annotations

import codecs
import os
import re
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from splitbrain.decoding import CODE_PAGE, Decoder
from splitbrain.limits import LINE, MEGABYTE, default_memory_limit, resident_megabytes

from ..errors import Caveat, HistoryError, MemoryLimitError
from .packed import Opened, UnpackError

if TYPE_CHECKING:
    from collections.abc import Iterator

CHUNK_BYTES = 1 << 18
MARK = "\N{BYTE ORDER MARK}"
"""It begins a line where two files were joined, and is dropped there."""
UTF8_LETTER = rb"[\xc2-\xdf][\x80-\xbf]|[\xe0-\xf4][\x80-\xbf]{2}"


class Entry(NamedTuple):
    """One entry of a history with the 1-based line that it begins on."""

    line: int
    fields: dict[str, Any]


class Block(NamedTuple):
    """Consecutive lines, each with its end; `first` is the 1-based number of the first one.

    `torn` marks the last line of a file that does not end in a newline; it comes alone, as it is.
    """

    first: int
    text: bytes
    torn: bool

    @property
    def lines(self) -> list[bytes]:
        """The lines without their ends."""
        return self.text.split(b"\n") if self.torn else self.text[:-1].split(b"\n")


def check_memory(name: str, max_memory_mb: float | None, wanted: int = 0) -> None:
    """Raise `MemoryLimitError` if `wanted` more bytes would put this process over the limit."""
    limit = default_memory_limit() if max_memory_mb is None else max_memory_mb
    if resident_megabytes() + wanted / MEGABYTE > limit:
        reached = f"the memory limit of {limit:g} MB was reached while the history was read"
        raise MemoryLimitError(name, None, f"{reached}; more --max-memory may help")


class Source:
    """An open history file. Raises `HistoryError` where the file can't be opened or read as text."""

    def __init__(
        self, path: str | os.PathLike[str], max_memory_mb: float | None = None, *, is_whole: bool = True
    ) -> None:
        self._max_memory_mb = max_memory_mb
        self.is_whole = is_whole
        """False if the history has further files."""
        self.name = os.fspath(path)
        self.notes: list[str] = []
        self._newlines = 0
        self._has_ended_line = False
        self._decoder = codecs.getincrementaldecoder("utf-8")()
        try:
            self._file = Opened(path)
        except (OSError, ValueError) as error:
            if isinstance(error, FileNotFoundError):
                missing = "there is no such file. Check its name, and which folder you are in."
                raise HistoryError(self.name, None, missing) from error
            reason = error.strerror if isinstance(error, OSError) else error
            raise HistoryError(self.name, None, f"cannot be read: {reason}") from error
        self._ahead = b""
        self._as_saved = Decoder()
        self._exhausted = False
        self._ends_lines_with_cr = False

    def __enter__(self) -> Self:
        try:
            self._look_ahead()
        except BaseException:
            self._file.close()
            raise
        return self

    def __exit__(self, *_exception: object) -> None:
        self._file.close()

    @property
    def _ended(self) -> bool:
        return self._exhausted and not self._ahead

    @property
    def head(self) -> bytes:
        """The first bytes, until something is read: a chunk of them, and more while they are blank."""
        return self._ahead

    def _look_ahead(self) -> None:
        self._ahead = self._read(CHUNK_BYTES)
        while not self._exhausted and not self._ahead.strip():
            self._ahead += self._read_more(len(self._ahead))
        # Old Macs and "CSV (Macintosh)" end lines with CR alone. A cell may still hold an LF.
        if self._ahead.count(b"\r") > self._ahead.count(b"\r\n") + self._ahead.count(b"\n"):
            self._ends_lines_with_cr = True
            self._ahead = self._ahead.replace(b"\r", b"\n")

    def skip_title(self, length: int) -> None:
        """Leave out the first bytes, which are whole lines. The other lines keep their numbers."""
        title = self._ahead[:length]
        self._ahead = b"\n" * title.count(b"\n") + self._ahead[length:]
        lines = sum(bool(line.strip()) for line in title.splitlines())
        self.notes.append(Caveat(f"skipped {lines} of the file's lines, which are a title"))

    def keep_undecodable(self) -> None:
        """Make `read_text` return lone surrogates for bytes that are not UTF-8, and raise nothing."""
        self._decoder.errors = "surrogateescape"

    def read_text(self, size: int) -> str:
        """Return about `size` more characters; an empty string only at the end of the file.

        `size` is the length of the caller's unfinished entry, or `CHUNK_BYTES` if that is more.
        """
        text = ""
        while not text and not self._ended:
            data = self._take(size)
            try:
                text = self._decoder.decode(data, final=self._ended)
            except UnicodeDecodeError as error:
                bad = error.object[: error.start].count(b"\n") + self._newlines + 1
                raise HistoryError(self.name, bad, "not UTF-8") from error
            is_line_start = self._has_ended_line
            self._has_ended_line = text.endswith("\n") if text else is_line_start
            text = (text.removeprefix(MARK) if is_line_start else text).replace(f"\n{MARK}", "\n")
        self._newlines += text.count("\n")
        return text

    def blocks(self) -> Iterator[Block]:
        """Yield all lines, a chunk's worth at a time."""
        first = 1
        for text, torn in self.whole_lines():
            yield Block(first, text, torn)
            first += text.count(b"\n")
            self._newlines = first - 1

    def whole_lines(self) -> Iterator[tuple[bytes, bool]]:
        """Yield the text of each block and whether it is torn. Does not count lines, even for errors."""
        rest = b""
        while not self._ended:
            data = rest + self._take(len(rest))
            end = data.rfind(b"\n", len(rest)) + 1
            text, rest = data[:end], data[end:]
            if text:
                yield self._without_marks(text), False
        if rest:
            yield self._without_marks(rest), True

    def _without_marks(self, lines: bytes) -> bytes:
        if not self._as_saved.encoding:  # all was ASCII so far
            return lines
        return lines.removeprefix(codecs.BOM_UTF8).replace(b"\n" + codecs.BOM_UTF8, b"\n")

    def _take(self, held: int) -> bytes:
        if self._ahead:
            data, self._ahead = self._ahead, b""
            return data
        return self._read_more(held)

    def _read_more(self, held: int) -> bytes:
        """Read more for a caller that holds `held` bytes of an unfinished line or entry."""
        if held > LINE.most:
            raise HistoryError(self.name, self._newlines + 1, f"{LINE.exceeded()}; is the file damaged?")
        size = max(CHUNK_BYTES, min(held, LINE.most - held))
        if not self._exhausted:
            check_memory(self.name, self._max_memory_mb, held + 2 * size)  # the caller joins the two
        return self._read(size)

    def _read(self, size: int) -> bytes:
        try:
            data = self._file.read(size)
        except UnpackError as error:
            raise HistoryError(self.name, None, str(error)) from error
        except OSError as error:
            raise HistoryError(self.name, None, f"reading failed: {error.strerror}") from error
        self._exhausted = len(data) < size
        data = self._in_utf8(data)
        return data.replace(b"\r", b"\n") if self._ends_lines_with_cr else data

    def _in_utf8(self, data: bytes) -> bytes:
        was_decided = bool(self._as_saved.encoding)
        try:
            converted = self._as_saved.in_utf8(data, is_last=self._exhausted)
        except UnicodeError as error:
            raise HistoryError(self.name, None, f"the file is UTF-16, and damaged: {error}") from error
        if self._as_saved.encoding == CODE_PAGE:
            if not was_decided:
                self.notes.append(f"{self.name} is not UTF-8, so it was read as Windows-1252")
            # Its UTF-8 letters would differ from the same letters in the history's other files.
            if not self.is_whole and re.search(UTF8_LETTER, data):
                raise HistoryError(self.name, None, "only a part of it is UTF-8; save all of it as UTF-8")
        return converted
