"""Streaming reader for a JSON array of objects.

The standard library's `raw_decode` finds where an element ends. The element is then parsed like a line of
JSON lines, so that both formats reject the same input. Most elements are instead cut apart where one
seems to end: if each piece then parses, the cuts were right.
"""

from __future__ import annotations

import json
import re
from itertools import accumulate, repeat
from typing import TYPE_CHECKING, cast

from ..errors import HistoryError, TornHistoryError
from .json_objects import MAX_ENTRY_DEPTH, parse_object, parse_plain
from .source import CHUNK_BYTES, Entry, Records, Source

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

BLANK = re.compile(r"[ \t\r\n]*")
NEXT_OBJECT = re.compile(r'([ \t\r\n]*,?[ \t\r\n]*)(\{\s*"[^"]*")')
"""What stands between two objects, and the beginning of the second up to its first name."""


class Window:
    """The unconsumed part of the text, with the line number of its first character."""

    def __init__(self, source: Source) -> None:
        self._source = source
        self.decoder = json.JSONDecoder()
        self.text = ""
        self.start = 0
        self.line = 1
        self.ended = False
        self._may_cut = True

    def extend(self) -> None:
        """Drop the consumed text and read at least as much as remains."""
        self.text = self.text[self.start :]
        self.start = 0
        more = self._source.read_text(max(CHUNK_BYTES, len(self.text)))
        self.ended = not more
        self.text += more
        self._may_cut = True

    def advance(self, end: int) -> None:
        """Consume the text before `end`."""
        self.line += self.text.count("\n", self.start, end)
        self.start = end

    def peek(self) -> str:
        """Skip blanks and return the next character, or an empty string at the end of the file."""
        while True:
            blank = BLANK.match(self.text, self.start)
            assert blank is not None
            self.advance(blank.end())
            if self.start < len(self.text):
                return self.text[self.start]
            if self.ended:
                return ""
            self.extend()

    def is_at_end(self) -> bool:
        """Return whether only blanks remain, or the closing line of a Markdown fence."""
        if self.peek() != "`":
            return not self.peek()
        while not self.ended and not self.text[self.start :].strip().strip("`"):
            self.extend()
        return self.text[self.start :].strip() == "```"

    def take_alike(self, separator: str) -> Iterator[Entry | Records]:
        """Right after an object, consume the next ones that follow a separator and begin alike, if any."""
        while taken := self._alike(separator):
            yield from taken
            if self.ended or len(self.text) - self.start > CHUNK_BYTES:
                return
            self.extend()

    def _alike(self, separator: str) -> Sequence[Entry | Records]:
        """Consume them in one piece of the file, but for the last, which may not be whole. It has one try."""
        following = NEXT_OBJECT.match(self.text, self.start) if self._may_cut else None
        if following is None or following[1].strip() != separator:
            return []
        self._may_cut = False
        end = self.text.rfind(following[0], following.end())
        if end < 0 or "\0" in (text := self.text[following.start(2) : end]):
            return []
        pieces = text.replace(following[0], f"\0{following[2]}").encode().split(b"\0")
        first, between = self.line + following[1].count("\n"), following[1].count("\n")
        if between and text.count("\n") == between * (len(pieces) - 1):
            lines: Sequence[int] = range(first, first + between * len(pieces), between)
        else:
            lines = [
                *accumulate(map(between.__add__, map(bytes.count, pieces[:-1], repeat(b"\n"))), initial=first)
            ]
        taken: Sequence[Entry | Records]
        if (columns := self._source.columns) and (fields := columns.parse(pieces)):
            taken = [Records(lines, fields)]
        else:
            taken = list(
                map(tuple.__new__, repeat(Entry), zip(lines, parse_plain(pieces) or (), strict=False))
            )
        if taken:
            self.line, self.start = lines[-1] + pieces[-1].count(b"\n"), end
        return taken


def read_json_array(source: Source) -> Iterator[Entry | Records]:
    """Yield the entries of a JSON array; raises `TornHistoryError` if the file ends inside it."""
    window = Window(source)
    opening = window.peek()
    if not opening:
        return
    if opening != "[":
        raise HistoryError(source.name, window.line, f"found {opening!r}, expected a JSON array of objects")
    yield from read_elements(window, source)
    if not window.is_at_end():
        raise HistoryError(
            source.name, window.line, "something follows the array, expected the end of the file"
        )


def read_elements(window: Window, source: Source) -> Iterator[Entry | Records]:
    """Consume the array at the window's position and yield its elements."""
    window.advance(window.start + 1)
    if window.peek() != "]":
        yield read_element(window, source)
        while (following := window.peek()) != "]":
            if not following:
                raise TornHistoryError(
                    source.name, window.line, "the file ends inside the array, expected , or ]"
                )
            if following != ",":
                raise HistoryError(
                    source.name, window.line, f"found {following!r}, expected , or ] after an element"
                )
            window.advance(window.start + 1)
            if window.peek() != "]":  # allow a trailing comma
                yield read_element(window, source)
                yield from window.take_alike(",")
    window.advance(window.start + 1)


def read_entries(window: Window, source: Source) -> Iterator[Entry]:
    """Do the same for a source that has no `columns`, so that each element comes by itself."""
    assert source.columns is None
    return cast("Iterator[Entry]", read_elements(window, source))


def read_element(window: Window, source: Source) -> Entry:
    """Consume and return the object at the window's position."""
    while True:
        try:
            _, end = window.decoder.raw_decode(window.text, window.start)
            break
        except RecursionError as error:
            raise HistoryError(
                source.name, window.line, f"nested deeper than {MAX_ENTRY_DEPTH} levels"
            ) from error
        except ValueError as error:
            if not window.ended:
                window.extend()
                continue
            raise _broken(window, source, error) from error
    line = window.line
    fields = parse_object(window.text[window.start : end].encode(), source.name, line)
    window.advance(end)
    return Entry(line, fields)


def _broken(window: Window, source: Source, error: ValueError) -> HistoryError:
    if not isinstance(error, json.JSONDecodeError):
        return HistoryError(source.name, window.line, f"not JSON: {error}")
    line = window.line + window.text.count("\n", window.start, error.pos)
    unfinished = not window.text[error.pos :].strip() or error.msg.startswith("Unterminated string")
    kind = TornHistoryError if unfinished else HistoryError
    return kind(source.name, line, f"not JSON: {error.msg}; expected an object")
