"""Finds what is left of a secret in a text that was shortened.

Agents, the judge, reports and the servers themselves all shorten texts, at either end or in the middle. Most
of them do so before it is known what has to be withheld, since a run keeps such values until it is passed on.

Our own cuts are marked (`systems/shortening.py`). Beside such a mark, whatever could be the beginning or the
end of a secret is taken away, even one character. It gets no placeholder: the text was cut anyway, and after
a match by chance a placeholder would tell how the secret begins.

Others don't mark their cuts in this way. So any other part counts if it can hardly be there by chance:

- it has `RANDOM_CHARACTERS` letters and digits in a row that look random; or
- it stands alone, and has `BLOCK` characters that look random, that stand beside an ellipsis, or that are
  several words of a passphrase; or
- it stands alone, and has `PLAIN_CHARACTERS` of any kind.

Only the characters of the words that make a value secret are counted. Its other words, such as the user's
folder, stand in many places.
"""

from __future__ import annotations

import re
from collections import defaultdict
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from mmap import mmap

BLOCK = 8
"""A secret is looked for in blocks of this size. They cover both its ends, and any part of twice the size."""
RANDOM_CHARACTERS = 16
PLAIN_CHARACTERS = 20
MANY_BLOCKS = 200
"""With more, it is quicker to look at each place of a text than to search the text for each block."""
AT_A_CUT = 32
"""Up to this length, a part at a cut must be a secret's beginning or end. A longer one may be any part."""
_ELLIPSES = ("…".encode(), b"...", b"\\u2026")
_IN_AN_ESCAPE = re.compile(rb"\\(u[0-9a-fA-F]{0,3})?\Z")
_OUR_ELLIPSIS = re.compile(r"…|\\u2026".encode())
_BLANKS = re.compile(rb"\s+")
_LOOKS_RANDOM = re.compile(rb"\d[A-Za-z]|[A-Za-z]\d|[a-z][A-Z]")
_SEVERAL_WORDS = re.compile(rb"[A-Za-z][ \0][A-Za-z]")
_LONG_WORD = re.compile(rb"[A-Za-z0-9]{%d,}" % RANDOM_CHARACTERS)
_GOES_ON = re.compile(rb"[-_/:.]?[A-Za-z0-9]")
_CAME_BEFORE = re.compile(rb"(?<!\\)(?<!\\u202)[A-Za-z0-9][-_/]?\Z")
"""The end of an escape, such as that of a line break in JSON, begins no word."""


class _Block(NamedTuple):
    secret: bytes
    offset: int
    telling: bytes
    """The secret, with a null byte for each character that is harmless."""
    placeholder: str


class Parts:
    """The secrets whose parts are looked for."""

    def __init__(self) -> None:
        self._blocks: dict[bytes, list[_Block]] = defaultdict(list)
        self._secrets: list[_Block] = []
        self._beginnings: set[bytes] = set()
        self._ends: set[bytes] = set()
        self._all = bytearray()

    def add(self, secret: bytes, placeholder: str, words: Iterable[bytes] = ()) -> None:
        """Add a secret. If only some of its `words` make it one, name them."""
        if len(secret) <= BLOCK:
            return
        telling = bytearray(len(secret))
        for word in list(words) or [secret]:
            for found in re.finditer(re.escape(word), secret):
                telling[found.start() : found.end()] = word
        self._secrets.append(_Block(secret, 0, bytes(telling), placeholder))
        for offset in {*range(0, len(secret) - BLOCK, BLOCK), len(secret) - BLOCK}:
            if any(telling[offset : offset + BLOCK]):
                block = self._secrets[-1]._replace(offset=offset)
                self._blocks[secret[offset : offset + BLOCK]].append(block)

    def add_ends(self, secret: bytes) -> None:
        """Add a text whose beginnings and ends are looked for at our cuts. A space stands for any blanks."""
        secret = _BLANKS.sub(b" ", secret)
        sizes = range(1, min(len(secret), AT_A_CUT) + 1)
        self._beginnings.update(secret[:size] for size in sizes)
        self._ends.update(secret[-size:] for size in sizes)
        self._all += secret + b"\0"

    def at_cuts(self, data: bytes | mmap) -> Iterator[tuple[int, int]]:
        """Yield the start and the end of all that stands at one of our cuts, and may be part of a secret."""
        after_last_cut = -AT_A_CUT - 1
        for cut in _OUR_ELLIPSIS.finditer(data) if self._all else ():
            left, right = cut.span()
            yield from self._long_parts_around(data, left, right)
            for start in range(max(left - AT_A_CUT, 0), left):
                text = _BLANKS.sub(b" ", data[start:left])
                is_part = text in self._beginnings or (start == after_last_cut and text in self._all)
                if is_part and _is_text(text) and not _IN_AN_ESCAPE.search(data[max(start - 5, 0) : start]):
                    yield start, left
                    break
            for end in range(min(right + AT_A_CUT, len(data)), right, -1):
                text = _BLANKS.sub(b" ", data[right:end])
                if text in self._ends and _is_text(text):
                    yield right, end
                    break
            after_last_cut = right

    def _long_parts_around(self, data: bytes | mmap, left: int, right: int) -> Iterator[tuple[int, int]]:
        start, end = left - AT_A_CUT, right + AT_A_CUT
        if start >= 0 and data[start:left] in self._all:
            while start and data[start - 1 : left] in self._all:
                start -= 1
            yield start, left
        if end <= len(data) and data[right:end] in self._all:
            while end < len(data) and data[right : end + 1] in self._all:
                end += 1
            yield right, end

    def find(self, data: bytes | mmap) -> Iterator[tuple[int, int, str]]:
        """Yield the start and the end of each part in some data, with the placeholder of its secret."""
        matched: dict[tuple[bytes, int], range] = {}
        found = ((at, block) for at, text in self._places_of_blocks(data) for block in self._blocks[text])
        for at, (secret, offset, telling, placeholder) in chain(found, self._beside_ellipses(data)):
            shift = at - offset
            if at in matched.get((secret, shift), ()):
                continue
            start, end = at, at + BLOCK
            while start > max(shift, 0) and data[start - 1] == secret[start - 1 - shift]:
                start -= 1
            while end < min(len(data), shift + len(secret)) and data[end] == secret[end - shift]:
                end += 1
            matched[secret, shift] = range(start, end)
            # At the secret's own ends, anything may stand beside it.
            before = data[max(start - BLOCK, 0) : start] if start > shift else b""
            after = data[end : end + BLOCK] if end < shift + len(secret) else b""
            is_whole = end - start == len(secret)
            if not is_whole and _counts(telling[start - shift : end - shift], before, after):
                yield start, end, placeholder

    def _beside_ellipses(self, data: bytes | mmap) -> Iterator[tuple[int, _Block]]:
        """A text that was shortened twice may have a small part from the middle of a secret."""
        for ellipsis in _OUR_ELLIPSIS.finditer(data) if self._secrets else ():
            for at in (max(ellipsis.start() - BLOCK, 0), ellipsis.end()):
                text = data[at : at + BLOCK]
                for each in self._secrets if len(text) == BLOCK else ():
                    if (offset := each.secret.find(text)) >= 0:
                        yield at, each._replace(offset=offset)

    def _places_of_blocks(self, data: bytes | mmap) -> Iterator[tuple[int, bytes]]:
        if len(self._blocks) > min(MANY_BLOCKS, len(data)):
            texts = (data[at : at + BLOCK] for at in range(len(data) - BLOCK + 1))
            yield from ((at, text) for at, text in enumerate(texts) if text in self._blocks)
            return
        for text in self._blocks:
            at = -1
            while (at := data.find(text, at + 1)) >= 0:
                yield at, text


def _is_text(text: bytes) -> bool:
    """Quotes and brackets alone may belong to the page or the JSON in which the text stands."""
    return bool(text.strip(b" \"'<>\\"))


def _counts(part: bytes, before: bytes, after: bytes) -> bool:
    if any(map(_LOOKS_RANDOM.search, _LONG_WORD.findall(part))):
        return True
    is_marked = before.endswith(_ELLIPSES) or after.startswith(_ELLIPSES)
    if not is_marked and (_CAME_BEFORE.search(before) or _GOES_ON.match(after)):
        return False
    least = (
        BLOCK if is_marked or _LOOKS_RANDOM.search(part) or _SEVERAL_WORDS.search(part) else PLAIN_CHARACTERS
    )
    return len(part) - part.count(0) >= least
