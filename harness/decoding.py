"""Turns the bytes of a file that a user wrote into UTF-8, however it was saved.

One encoding holds for the whole file, so different bytes never become equal text. The first line that is not
ASCII decides it: damage further down is then reported with its line, and changes no other value.

Every code page is read as Windows-1252. No detector tells code pages apart by a few words, and two files of
one history must agree. Letters of another code page then look wrong, but stay distinct.

The module is in the lowest package, since the readers of histories use it too.
"""

from __future__ import annotations

import codecs
import re

CODE_PAGE = "cp1252"
ENCODINGS = ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", CODE_PAGE, "iso8859-1")
SAMPLE_BYTES = 1024
"""How much of the deciding line is looked at."""


class Decoder:
    """Converts a file to UTF-8 piece by piece. What is UTF-8 already passes as it is, and is not checked."""

    def __init__(self) -> None:
        self.encoding = ""
        """Python's name of the file's encoding, or "" while all was ASCII."""
        self._has_begun = False
        self._held = b""
        self._decoder: codecs.IncrementalDecoder | None = None

    def in_utf8(self, data: bytes, *, is_last: bool = True) -> bytes:
        """Return the next piece as UTF-8, without a byte order mark. Its end may be held for the next call.

        Raises:
            UnicodeError: the file is UTF-16, and damaged.
        """
        if not self.encoding:
            data = self._decide(self._held + data, is_last=is_last)
        return data if self._decoder is None else self._decoder.decode(data, is_last).encode()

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
        if not self.encoding.startswith("utf-8"):
            errors = __name__ if self.encoding == CODE_PAGE else "strict"
            self._decoder = codecs.getincrementaldecoder(self.encoding)(errors)
        return data.removeprefix(codecs.BOM_UTF8) if is_at_start else data


def _ascii_length(data: bytes) -> int:
    found = re.match(rb"[\0-\x7f]*", data)
    assert found is not None
    return found.end()


def _encoding_of(sample: bytes) -> str:
    """Return the encoding of some bytes. What is no text at all is left for its reader to refuse."""
    import chardet

    name = codecs.lookup(chardet.detect(sample, include_encodings=ENCODINGS)["encoding"] or "utf-8").name
    return name if name.startswith("utf") else CODE_PAGE


def _unassigned(error: UnicodeError) -> tuple[str, int]:
    """Read the five bytes that Windows-1252 lacks as browsers do. Other code pages have letters there."""
    assert isinstance(error, UnicodeDecodeError)
    return chr(error.object[error.start]), error.start + 1


codecs.register_error(__name__, _unassigned)
