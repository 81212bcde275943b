"""Turns the bytes of a file that a user wrote into UTF-8, however it was saved.

One encoding holds for the whole file, so different bytes never become equal text. chardet names it, from the
first line that is not ASCII. The first line that is in another encoding is noted, and callers refuse the file
with that line: its text would differ from the same text in other lines.

Every code page is read as Windows-1252. No detector tells code pages apart by a few words. Letters of another
code page then look wrong, but stay distinct.

The module is in the lowest package, since the readers of histories use it too.
"""

from __future__ import annotations

import codecs
import re

CODE_PAGE = "cp1252"
ENCODINGS = ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", CODE_PAGE, "iso8859-1")
SAMPLE_BYTES = 1024
"""How much of the deciding line is looked at."""
_NOT_ASCII = bytes(range(128, 256))
_WORD_IN_UTF8 = (
    rb"(?<![\x80-\xff])(?>(?:[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3})+)"
    rb"(?![\x80-\xff])"
)
_LETTER = rb"(?!\xef\xbb\xbf)[\xc2-\xff]"
"""The beginning of a character in UTF-8 that is neither ASCII nor a byte order mark."""


class Decoder:
    """Converts a file to UTF-8 piece by piece."""

    def __init__(self, *, counts_lines: bool = True) -> None:
        """Unless it `counts_lines`, which takes time, the numbers of lines tell only whether there is one."""
        self._counts_lines = counts_lines
        self.encoding = ""
        """Python's name of the file's encoding, or "" while all was ASCII."""
        self.first_letter = 0
        """The number of the first line that is not ASCII, or 0."""
        self.stray_line = 0
        """The number of the first line that is not in the file's encoding, or 0. It passes unchanged."""
        self.line = 1
        """The number of the line in which the next piece begins."""
        self._has_begun = False
        self._held = b""
        self._decoder: codecs.IncrementalDecoder | None = None

    @property
    def complaint(self) -> str:
        """What is wrong with `stray_line`. It completes "The line is"."""
        if self.encoding == CODE_PAGE:
            return f"in UTF-8, but line {self.first_letter} is not; save the whole file as UTF-8"
        return "not UTF-8; save the whole file as UTF-8"

    def in_utf8(self, data: bytes, *, is_last: bool = True) -> bytes:
        """Return the next piece as UTF-8, without a byte order mark. Its end may be held for the next call.

        Raises:
            UnicodeError: the file is UTF-16, and damaged.
        """
        data, self._held = self._held + data, b""
        if not self.encoding:
            data = self._decide(data, is_last=is_last)
        if self._decoder is not None:
            data = self._convert(self._decoder, data, is_last=is_last)
            if not self.first_letter and (letter := re.search(_LETTER, data)):
                self.first_letter = self.line + _line_ends(data[: letter.start()])
        self.line += _line_ends(data) if self._counts_lines else 0
        return data

    def _convert(self, decoder: codecs.IncrementalDecoder, data: bytes, *, is_last: bool) -> bytes:
        if self.encoding == CODE_PAGE:
            whole_words = data.rstrip(_NOT_ASCII)
            if not is_last and len(data) - len(whole_words) < SAMPLE_BYTES:
                data, self._held = whole_words, data[len(whole_words) :]
            if stray := re.search(_WORD_IN_UTF8, data):
                self._note_stray(data[: stray.start()])
        try:
            text = decoder.decode(data, is_last)
        except UnicodeDecodeError as error:
            if self.encoding != "utf-8":
                raise
            self._note_stray(error.object[: error.start])
            return data
        return data if self.encoding == "utf-8" else text.encode()

    def _note_stray(self, before: bytes) -> None:
        self.stray_line = self.stray_line or self.line + _line_ends(before)

    def _decide(self, data: bytes, *, is_last: bool) -> bytes:
        """Choose the encoding if `data` has the deciding line. Return what need not wait for that."""
        is_wide = not self._has_begun and b"\0" in data[:4]
        if data.isascii() and not is_wide:
            self._has_begun = True
            return data
        first = 0 if is_wide else _ascii_length(data)
        sample = data[first : first + SAMPLE_BYTES]
        if not (is_last or b"\n" in sample or len(sample) == SAMPLE_BYTES):
            self._has_begun |= first > 0
            self._held = data[first:]
            return data[:first]
        is_at_start = first == 0 and not self._has_begun
        line, end, _ = (sample + b"\n" * (is_last and len(sample) < SAMPLE_BYTES)).partition(b"\n")
        # Only a file's first bytes can be a byte order mark.
        self.encoding = _encoding_of(sample if is_wide else b" " * (not is_at_start) + line + end)
        errors = __name__ if self.encoding == CODE_PAGE else "strict"
        self._decoder = codecs.getincrementaldecoder(self.encoding)(errors)
        return data.removeprefix(codecs.BOM_UTF8) if is_at_start else data


def as_text(converted: bytes) -> str:
    """Return the text of what a `Decoder` gave. It may be cut or stray, so each other byte stays distinct."""
    return converted.decode(errors="surrogateescape")


def _line_ends(data: bytes) -> int:
    return data.count(b"\n") or data.count(b"\r")


def _ascii_length(data: bytes) -> int:
    found = re.match(rb"[\0-\x7f]*", data)
    assert found is not None
    return found.end()


def _encoding_of(sample: bytes) -> str:
    """Return the encoding of some bytes. What is no text at all is left for its reader to refuse."""
    import chardet

    name = codecs.lookup(chardet.detect(sample, include_encodings=ENCODINGS)["encoding"] or "utf-8").name
    return name.removesuffix("-sig") if name.startswith("utf") else CODE_PAGE


def _unassigned(error: UnicodeError) -> tuple[str, int]:
    """Read the five bytes that Windows-1252 lacks as browsers do. Other code pages have letters there."""
    assert isinstance(error, UnicodeDecodeError)
    return chr(error.object[error.start]), error.start + 1


codecs.register_error(__name__, _unassigned)
