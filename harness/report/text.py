"""Text helpers for the terminal: wrapping, escaping, numbers and tables."""

from __future__ import annotations

import json
import math
import os
import re
import sys
from contextlib import suppress
from itertools import zip_longest
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

DEFAULT_WIDTH = 100
MIN_WIDTH, MAX_WIDTH = 40, 160

GAP = "  "
MIN_COLUMN_WIDTH = 18
"""A column is made no narrower than this to fit a table; if that is not enough, rows become paragraphs."""
MIN_MARKED_WIDTH = 8
"""A narrower column has no room to mark where a word is broken."""
_UNBREAKABLE = re.compile(r"\d s\b|\b\w{1,12} -> \w{1,12}\b|(?<=\s)--[a-z-]+ '[^']{1,60}'")
"""Text that stays on one line, such as `3 s`, `1 -> 2` and an option with a quoted value."""
_BREAKS = re.compile(r"[\t\n\r]+")


def terminal_width() -> int:
    """Return the width to lay text out for: the terminal's, or 100 columns where there is none."""
    # As `shutil.get_terminal_size`, whose module loads three compressors and would slow down every check.
    stated = os.environ.get("COLUMNS", "")
    width = int(stated) if stated.isdecimal() else 0
    with suppress(OSError):
        width = width or os.get_terminal_size(1).columns
    return max(MIN_WIDTH, min(MAX_WIDTH, width or DEFAULT_WIDTH))


def colours_wanted() -> bool:
    """Whether standard output is a colour terminal, and NO_COLOR is not set."""
    return sys.stdout.isatty() and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb"


def shorten(text: str, longest: int) -> str:
    """Cut the middle out of a text that is too long."""
    if len(text) <= longest:
        return text
    head = (longest - 1) * 2 // 3
    tail = longest - 1 - head
    return text[:head].rstrip() + "…" + (text[-tail:].lstrip() if tail else "")


def as_json(value: Any, longest: int = 60) -> str:
    """Return a value as JSON on one line, shortened and without control characters."""
    return shorten(printable(json.dumps(value, ensure_ascii=False, default=str)), longest)


def printable(text: str) -> str:
    """Replace line breaks and tabs by a space, and other control characters by U+FFFD."""
    if text.isprintable():
        return text
    spaced = _BREAKS.sub(" ", text)
    return "".join(each if each.isprintable() else "\N{REPLACEMENT CHARACTER}" for each in spaced)


def number(value: float) -> str:
    """Return a number to about four digits, without an exponent."""
    digits = max(0, 3 - math.floor(math.log10(abs(value)))) if value and math.isfinite(value) else 0
    text = f"{value:,.{digits}f}"
    return text.rstrip("0").rstrip(".") if digits else text


def wrap(text: str, width: int, first: str = "", rest: str | None = None) -> list[str]:
    """Break a text into lines; `first` goes before the first, `rest` (default: blanks) before the others."""
    rest = " " * len(first) if rest is None else rest
    text = _UNBREAKABLE.sub(lambda found: found[0].replace(" ", "\N{NO-BREAK SPACE}"), printable(text))
    room = width - max(len(first), len(rest))
    may_break = "https://" not in text  # a link has to stay whole
    if may_break and len(first) + len(text) > width and room >= MIN_MARKED_WIDTH:
        text = " ".join(_in_pieces(word, room) for word in text.split(" "))
    lines = _wrapped(
        text, width, first, subsequent_indent=rest, break_on_hyphens=False, break_long_words=may_break
    )
    return [line.replace("\N{NO-BREAK SPACE}", " ") for line in lines] or [first.rstrip()]


def _in_pieces(word: str, room: int) -> str:
    """Break a word that fits on no line. The breaks are marked like cuts, since the word may be a secret."""
    size = room - 2
    return word if len(word) <= room else "… …".join(word[at : at + size] for at in range(0, len(word), size))


def _wrapped(text: str, width: int, initial_indent: str = "", **options: Any) -> list[str]:
    """Break a printable text into lines, as `textwrap.wrap` does."""
    if len(initial_indent) + len(text) <= width:
        return [initial_indent + text.rstrip()] if text.strip() else []
    import textwrap

    return textwrap.wrap(text, width, initial_indent=initial_indent, **options)


def clock(seconds: float, decimals: int = 3) -> str:
    """Return a time of the run, by default to the millisecond."""
    return f"{seconds:,.{decimals}f} s"


def plural(count: int, noun: str) -> str:
    """Return "1 run", "2 runs"."""
    return f"{count:,} {noun}" if count == 1 else f"{count:,} {noun}s"


def render_table(
    rows: Sequence[Mapping[str, str]], columns: Sequence[str], *, width: int | None = None
) -> str:
    """Return the rows under their column names; too wide a table wraps its widest columns.

    Where that is not enough, each row is a paragraph with its first column as the head.
    """
    if not rows:
        return "none"
    width = terminal_width() if width is None else width
    cells = [[printable(str(row.get(column, ""))) for column in columns] for row in rows]
    heads = [column.replace("_", " ") for column in columns]
    widths = _fitted([max(map(len, column)) for column in zip(heads, *cells, strict=True)], width)
    if widths is None:
        return "\n\n".join(_paragraph(heads, row, width) for row in cells)
    lines = [_line(heads, widths), _line(["-" * each for each in widths], widths)]
    for row in cells:
        broken = [_wrapped(cell, each) or [""] for cell, each in zip(row, widths, strict=True)]
        lines += [_line(line, widths) for line in zip_longest(*broken, fillvalue="")]
    return "\n".join(lines)


def render_paragraph(row: Mapping[str, str], *, width: int | None = None) -> str:
    """Return a row as a paragraph with its first value as the head, the others beside their names."""
    cells = [printable(str(value)) for value in row.values()]
    return _paragraph([name.replace("_", " ") for name in row], cells, width or terminal_width())


def _fitted(widths: Sequence[int], width: int) -> list[int] | None:
    """Narrow the widest columns until a table fits into `width`. Return the widths, or else None."""
    fitted = list(widths)
    spare = width - len(GAP) * (len(fitted) - 1)
    while sum(fitted) > spare:
        widest = max(range(len(fitted)), key=fitted.__getitem__)
        if fitted[widest] <= MIN_COLUMN_WIDTH:
            return None
        fitted[widest] -= 1
    return fitted


def _line(cells: Sequence[str], widths: Sequence[int]) -> str:
    return GAP.join(cell.ljust(each) for cell, each in zip(cells, widths, strict=True)).rstrip()


def _paragraph(heads: Sequence[str], row: Sequence[str], width: int) -> str:
    margin = max(map(len, heads[1:]), default=0) + len(GAP) * 2
    lines = [row[0]]
    for head, cell in zip(heads[1:], row[1:], strict=True):
        lines += _wrapped(
            cell,
            width,
            initial_indent=f"{GAP}{head}".ljust(margin),
            subsequent_indent=" " * margin,
            break_on_hyphens=False,
        )
    return "\n".join(lines)
