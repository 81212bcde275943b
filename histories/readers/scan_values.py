"""The parts of the scanner that find the end of a value, in JSON or in EDN.

A *simple* value is made of whole numbers, null, true, false, strings without escapes, keywords, and vectors
of these. It is checked here, and copied as JSON without blanks, so that equal values are equal texts. Of any
other value only the end is found; the general parser checks it later.

A negative place means that the text is not understood. Every line ends with a line feed, which is part of no
value, so nothing here runs past the end of the text.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.kernels.runtime import part

from ..columns import eight_bytes

if TYPE_CHECKING:
    from ..columns import Buffer, Text

SPACE, TAB, RETURN, LINE_END, QUOTE, BACKSLASH = b' \t\r\n"\\'
OPEN_LIST, CLOSE_LIST, OPEN_MAP, CLOSE_MAP, OPEN_ROUND, CLOSE_ROUND = b"[]{}()"
COMMA, COLON, SEMICOLON, HASH, MINUS, UNDERSCORE, QUESTION, EQUALS, NUL = b",:;#-_?=\0"
CARET, AT, BACKTICK, TILDE, APOSTROPHE, LESS = b"^@`~'<"
ZERO, NINE, SMALL_A, SMALL_Z, LARGE_A, LARGE_Z = b"09azAZ"
MAX_SCANNED_DEPTH = 50
"""Deeper values are left to the general parser, which has the real limit."""
_TENTH = (2**63 - 1) // 10
"""Whole numbers below ten times this fit into 64 bits."""


def word_of(text: str) -> int:
    """Pack a word of at most seven letters into an integer."""
    return int.from_bytes(text.encode(), "little")


NULL, NIL, TRUE, FALSE = map(word_of, ("null", "nil", "true", "false"))


@part
def as_word(text: Text, begin: int, end: int) -> int:
    """Return a piece of text as `word_of` does, or 0 if it is too long."""
    word = 0
    for place in range(end - 1 if end - begin <= 7 else -1, begin - 1, -1):
        word = word << 8 | text[place]
    return word


@part
def after_blanks(text: Text, at: int, edn: int) -> int:
    """Return the next place that is not blank. In EDN a comma is blank."""
    while text[at] in (SPACE, TAB, RETURN) or (edn and text[at] == COMMA):
        at += 1
    return at


@part
def _ends_atom(letter: int) -> bool:
    return letter in (
        SPACE,
        COMMA,
        CLOSE_LIST,
        CLOSE_MAP,
        CLOSE_ROUND,
        OPEN_LIST,
        OPEN_MAP,
        TAB,
        RETURN,
        LINE_END,
    )


@part
def after_word(text: Text, at: int) -> int:
    """Return the end of the letters, digits and usual marks that begin here."""
    while True:
        letter = text[at]
        if not (
            SMALL_A <= letter <= SMALL_Z
            or MINUS <= letter <= NINE
            or LARGE_A <= letter <= LARGE_Z
            or letter in (UNDERSCORE, QUESTION)
        ):
            return at
        at += 1


@part
def after_name(text: Text, at: int, edn: int) -> int:
    """Return the end of a string without escapes or, in EDN, of a keyword."""
    if edn and text[at] == COLON:
        end = after_word(text, at + 1)
        return end if end > at + 1 and _ends_atom(text[end]) else -1
    if text[at] != QUOTE:
        return -1
    at += 1
    while text[at] != QUOTE:
        if text[at] == BACKSLASH or text[at] < SPACE:
            return -1
        at += 1
    return at + 1


@part
def read_integer(text: Text, at: int) -> tuple[int, int]:
    """Return the end and the value of a 64-bit integer in canonical form."""
    begin = end = at + (text[at] == MINUS)
    size = 0
    while ZERO <= text[end] <= NINE and size < _TENTH:
        size = size * 10 + text[end] - ZERO
        end += 1
    if end == begin or (text[begin] == ZERO and end > at + 1) or not _ends_atom(text[end]):
        return -1, 0
    return end, -size if begin > at else size


@part
def after_integer(text: Text, at: int) -> int:
    end, _ = read_integer(text, at)
    return end


@part
def after_null(text: Text, at: int, edn: int) -> int:
    length = 3 if edn else 4
    is_null = eight_bytes(text, at) & (1 << 8 * length) - 1 == (NIL if edn else NULL)
    return at + length if is_null and _ends_atom(text[at + length]) else -1


@part
def after_simple(text: Text, at: int, edn: int, copy: Buffer, written: int) -> tuple[int, int]:
    """Copy a simple value. Return its end, and that of the copy."""
    depth = 0
    while True:
        if text[at] == OPEN_LIST and depth < MAX_SCANNED_DEPTH:
            copy[written] = OPEN_LIST
            at = after_blanks(text, at + 1, edn)
            written = written + 1
            depth = depth + 1
            if text[at] != CLOSE_LIST:
                continue
        else:
            at, written = _after_atom(text, at, edn, copy, written)
            if at < 0 or depth == 0:
                return at, written
            at = after_blanks(text, at, edn)
        while text[at] == CLOSE_LIST:
            copy[written] = CLOSE_LIST
            written = written + 1
            depth = depth - 1
            if depth == 0:
                return at + 1, written
            at = after_blanks(text, at + 1, edn)
        if not edn:
            if text[at] != COMMA:
                return -1, 0
            at = after_blanks(text, at + 1, edn)
        copy[written] = COMMA
        written += 1


@part
def _after_atom(text: Text, at: int, edn: int, copy: Buffer, written: int) -> tuple[int, int]:
    if text[at] in (QUOTE, COLON):
        end = after_name(text, at, edn)
    elif text[at] <= NINE:
        end = after_integer(text, at)
    else:
        end = after_word(text, at)
        word = as_word(text, at, end)
        if word not in (TRUE, FALSE, NIL if edn else NULL) or not _ends_atom(text[end]):
            return -1, 0
        word = NULL if word == NIL else word
        while word:
            copy[written] = word & 0xFF
            word = word >> 8
            written = written + 1
        return end, written
    if end < 0:
        return -1, 0
    for place in range(at, end):
        copy[written + place - at] = text[place]
    if text[at] == COLON:
        copy[written] = copy[written + end - at] = QUOTE
        written += 1
    return end, written + end - at


@part
def after_any(text: Text, at: int, edn: int) -> int:
    """Return the end of any value that stays on its line, with the tags in front of it."""
    while edn and text[at] == HASH and SMALL_A <= text[at + 1] <= SMALL_Z:
        at = after_word(text, at + 1)
        if not _ends_atom(text[at]):
            return -1
        at = after_blanks(text, at, edn)
    if text[at] == HASH and text[at + 1] == OPEN_MAP:
        at += 1
    if text[at] == QUOTE:
        return _after_string(text, at)
    if text[at] in (OPEN_LIST, OPEN_MAP, OPEN_ROUND):
        return _after_brackets(text, at)
    end = at
    while not _ends_atom(text[end]):
        if _is_strange(text[end]) or text[end] in (HASH, QUOTE, APOSTROPHE, OPEN_ROUND):
            return -1
        end += 1
    return end if end > at else -1


@part
def _is_strange(letter: int) -> bool:
    """Return whether a byte outside strings could end a form or line unnoticed by these loops."""
    return letter in (BACKSLASH, SEMICOLON, CARET, AT, BACKTICK, LESS) or letter < SPACE or letter >= TILDE


@part
def _after_string(text: Text, at: int) -> int:
    at += 1
    while text[at] != QUOTE:
        at += text[at] == BACKSLASH
        if text[at] in (LINE_END, RETURN):
            return -1
        at += 1
    return at + 1


@part
def _after_brackets(text: Text, at: int) -> int:
    depth = 0
    while True:
        if text[at] == QUOTE:
            at = _after_string(text, at)
        elif _is_strange(text[at]):
            return -1
        else:
            depth += (text[at] in (OPEN_LIST, OPEN_MAP, OPEN_ROUND)) - (
                text[at] in (CLOSE_LIST, CLOSE_MAP, CLOSE_ROUND)
            )
            at += 1
        if at < 0 or depth == 0:
            return at
