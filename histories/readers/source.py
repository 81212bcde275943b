"""Sequential, chunked input from a history file.

Nothing here seeks, so pipes and devices work too. The first bytes stay available for format detection. The
read size grows with the caller's unconsumed data, so even a file of one line takes linear time.

Readers get whole characters in UTF-8, without the codes that colour a terminal.
"""

from __future__ import annotations

import codecs
import os
import re
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from splitbrain.decoding import as_text, encoding_of, line_ends
from splitbrain.limits import LINE, MEGABYTE, default_memory_limit, resident_megabytes

from ..errors import EncodingError, HistoryError, MemoryLimitError, NoHistoryError, TornHistoryError
from .binary import what_it_is
from .left_out import SAMPLE_LINES, LeftOut, names_in
from .packed import Opened, UnpackError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..dialects.opening import Fields
    from .json_columns import JsonColumns
    from .pipes import Pipes

CHUNK_BYTES = 1 << 18
CHUNKS_FOR_COLUMNS = 4
"""So many are read at once for `JsonColumns`, since each batch of columns has a cost of its own."""
MARK = "\N{BYTE ORDER MARK}"
"""It begins a line where two files were joined, and is dropped there."""
COLOUR = r"\x1b(?:\[[0-9;:?]*+[A-Za-z]|\(B|\][^\a\x1b\n]*+(?:\a|\x1b\\))"
"""Colours and movements of the cursor, and then titles and links."""
MAX_COLOUR_CHARS = 1000
"""So much of a chunk's end is searched for a code that the next chunk finishes."""


class Entry(NamedTuple):
    """One entry of a history with the 1-based line that it begins on."""

    line: int
    fields: dict[str, Any]


class Records(NamedTuple):
    """Many entries as columns, with the line of each."""

    lines: Sequence[int]
    fields: Fields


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
        self,
        path: str | os.PathLike[str],
        max_memory_mb: float | None = None,
        *,
        is_whole: bool = True,
        left_out: LeftOut | None = None,
        encoding: str | None = None,
        pipes: Pipes | None = None,
        is_only_shown: bool = False,
        counts_lines: bool = True,
    ) -> None:
        """Open a file. If it `is_only_shown`, no verdict rests on it, so wrong bytes are replaced."""
        self.left_out = left_out or LeftOut()
        self._errors = "replace" if is_only_shown else "strict"
        self._encoding = encoding
        self._max_memory_mb = max_memory_mb
        self.is_whole = is_whole
        """False if the history has further files."""
        self.name = os.fspath(path)
        self.notes: list[str] = []
        self.columns: JsonColumns | None = None
        """What parses its entries, once they are known to go to a table. Readers may then yield `Records`."""
        self._has_ended_line = False
        try:
            self._file = Opened(path, pipes)
        except (OSError, ValueError) as error:
            if isinstance(error, FileNotFoundError):
                missing = "there is no such file. Check its name, and which folder you are in."
                raise HistoryError(self.name, None, missing) from error
            reason = error.strerror if isinstance(error, OSError) else error
            raise HistoryError(self.name, None, f"cannot be read: {reason}") from error
        self._ahead = b""
        self._as_saved: codecs.IncrementalDecoder | None = None
        self._counts_lines = counts_lines
        self._lines_read = 0
        self._is_head = True
        self._unfinished_colour = ""
        self._ends_inside_character = False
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
            self._lines_read += self._ahead.count(b"\r")
            self._ahead = self._ahead.replace(b"\r", b"\n")

    def skip_title(self, length: int) -> None:
        """Leave out the first bytes, which are whole lines. The other lines keep their numbers."""
        title, rest = self._ahead[:length], self._ahead[length:]
        self._ahead = b"\n" * title.count(b"\n") + rest
        below = rest.split(b"\n", SAMPLE_LINES)[:SAMPLE_LINES]
        self.left_out.know_names(names_in(as_text(b"\n".join(below))))
        self.left_out.know_lines(self.name, (line for line in below if b":" in line))
        for number, line in enumerate(as_text(title).split("\n"), 1):
            self.left_out.add(self.name, number, line)

    def read_text(self, size: int) -> str:
        """Return about `size` more characters; an empty string only at the end of the file.

        `size` is the length of the caller's unfinished entry, or `CHUNK_BYTES` if that is more.
        """
        text = ""
        while not text and not self._ended:
            data = self._take(size)
            text = data.decode()
        return text

    def blocks(self) -> Iterator[Block]:
        """Yield all lines, a chunk's worth at a time. The source must have been told to count them."""
        first = 1
        for text, torn in self.whole_lines():
            yield Block(first, text, torn)
            first = self._lines_read + 1

    def whole_lines(self) -> Iterator[tuple[bytes, bool]]:
        """Yield the text of each block and whether it is torn."""
        rest = b""
        while not self._ended:
            data = rest + self._take(len(rest))
            end = data.rfind(b"\n", len(rest)) + 1
            text, rest = data[:end], data[end:]
            if text:
                yield text, False
        if self._ends_inside_character:
            raise TornHistoryError(self.name, self._lines_read + 1, "it ends inside a character")
        if rest:
            yield rest, True

    def _take(self, held: int) -> bytes:
        data, self._ahead = self._ahead or self._read_more(held), b""
        return data

    def _read_more(self, held: int) -> bytes:
        """Read more for a caller that holds `held` bytes of an unfinished line or entry."""
        if held > LINE.most:
            raise HistoryError(self.name, self._lines_read + 1, f"{LINE.exceeded()}; is the file damaged?")
        size = max(CHUNK_BYTES * (CHUNKS_FOR_COLUMNS if self.columns else 1), min(held, LINE.most - held))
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
        data = self._plain(self._decoded(data)).encode()
        data = data.replace(b"\r", b"\n") if self._ends_lines_with_cr else data
        self._lines_read += data.count(b"\n") if self._counts_lines else 0
        return data

    def _decoded(self, data: bytes) -> str:
        if self._as_saved is None:
            self._encoding = encoding_of(data, self._encoding)
            self._as_saved = codecs.getincrementaldecoder(self._encoding)(self._errors)
        try:
            text = self._as_saved.decode(data)
        except UnicodeDecodeError as error:
            if self._is_head and (what := what_it_is(data)):
                raise NoHistoryError(self.name, None, what) from error
            before = error.object[: error.start].decode(error.encoding, "replace")
            raise self._not_text(self._lines_read + line_ends(before) + 1) from error
        except UnicodeError as error:  # UTF-16 without its mark
            raise self._not_text(1) from error
        self._is_head = False
        # A writer that was killed may have left half of a character in the last line.
        self._ends_inside_character = self._exhausted and bool(self._as_saved.getstate()[0])
        return text

    def _not_text(self, line: int) -> HistoryError:
        name = str(self._encoding).removesuffix("-sig").upper()
        return EncodingError(
            self.name,
            line,
            f"not {name}. If the whole file is in another encoding, name that, as in --encoding cp1252 for "
            "Western European Windows. If only some of its lines are, save all of it as UTF-8",
        )

    def _plain(self, text: str) -> str:
        """Return some text without colours, and without the byte order marks of joined files."""
        text, self._unfinished_colour = self._unfinished_colour + text, ""
        if "\x1b" in text:
            text = re.sub(COLOUR, "", text)
            begun = text.find("\x1b", max(text.rfind("\n") + 1, len(text) - MAX_COLOUR_CHARS))
            if begun >= 0 and not self._exhausted:
                text, self._unfinished_colour = text[:begun], text[begun:]
        is_line_start = self._has_ended_line
        self._has_ended_line = text.endswith("\n") if text else is_line_start
        if MARK not in text:
            return text
        return (text.removeprefix(MARK) if is_line_start else text).replace(f"\n{MARK}", "\n")
