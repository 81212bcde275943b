"""Decides whether the value of a setting or of a server's variable may leave this machine.

No name or form tells a secret from other values. So a value is withheld unless we know that it is harmless,
because it consists only of

- switches, such as `true` and `off`;
- small numbers: at most `MAX_DIGITS` digits in all, which is enough for a port, or a round size or time;
- the run's own addresses and folders, and those of the Linux distribution; and
- words that stand in the source which is passed on with it, or in that of the built-in parts that it uses.
"""

from __future__ import annotations

import os
import re
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from splitbrain import systems

from ..support.distribution import DISTRIBUTION

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

MAX_DIGITS = 5
SWITCH = re.compile(
    r"true|false|null|none|yes|no|on|off|(en|dis)abled|localhost|127\.0\.0\.1|0\.0\.0\.0", re.IGNORECASE
)
_WORD = re.compile(r"""[^\s,:;=/@"'\[\]{}()]+""")
_WITH_NUMBER = re.compile(r"(\D*?)(\d+)(\.\d+)?(\D*)")
_UNIT = re.compile(r"-?|[kmgt]i?b?|[num]?s|[bhd%]|min", re.IGNORECASE)
_BUILT_IN = re.compile(rb"splitbrain\.(?:servers\.adapters|systems)(?:\.| import )(\w+)")


class Vocabulary:
    """What is known to be harmless in one run: its `sources`, and its `own` addresses and folders."""

    def __init__(self, sources: Iterable[bytes], own: Iterable[str] = ()) -> None:
        self._sources = list(sources)
        places = sorted({place for place in own if place.strip("/")}, key=len, reverse=True)
        self._own = re.compile(rf"(?<![\w.])(?:{'|'.join(map(re.escape, places)) or '(?!)'})(?![^\W_])")

    def unknown_words(self, value: str) -> list[str]:
        """Return the parts of a value that are not known to be harmless."""
        if not value or self._has(value):
            return []
        rest = re.sub(r"/[^\s,:;=]+", _unless_of_distribution, self._own.sub(" ", value))
        unknown = []
        numbers = []
        digits = 0
        for word in _WORD.findall(rest):
            if SWITCH.fullmatch(word) or self._has(word):
                continue
            parts = _WITH_NUMBER.fullmatch(word)
            if parts and all(_UNIT.fullmatch(text) or self._has(text) for text in (parts[1], parts[4])):
                numbers.append(word)
                digits += _significant_digits(parts[2])
            else:
                unknown.append(word)
        return unknown + numbers * (digits > MAX_DIGITS)

    def _has(self, text: str) -> bool:
        word = os.fsencode(text)
        alone = re.compile(rb"(?<![A-Za-z0-9])" + re.escape(word) + rb"(?![A-Za-z0-9])")
        return any(word in source and alone.search(source) for source in self._sources)


def built_in_sources(code: list[bytes]) -> Iterator[bytes]:
    """Yield the source of our adapters and systems that some code imports, or of all if there is no code."""
    names = {name.decode() for source in code for name in _BUILT_IN.findall(source)}
    for folder in (Path(__file__).parents[1] / "servers/adapters", Path(systems.__file__).parent):
        yield from (_source_of(part) for part in folder.glob("*") if not code or part.stem in names)


@cache
def _source_of(part: Path) -> bytes:
    files = part.rglob("*.py") if part.is_dir() else [part] * (part.suffix == ".py")
    return b"\n".join(file.read_bytes() for file in files)


def _unless_of_distribution(path: re.Match[str]) -> str:
    return (
        " "
        if DISTRIBUTION.match(path[0].replace("/usr/local", "/usr")) and os.path.lexists(path[0])
        else path[0]
    )


def _significant_digits(number: str) -> int:
    """Count the digits that tell something. A power of two or of ten is as easy to guess as one digit."""
    if len(number) <= MAX_DIGITS:
        return len(number)
    if len(number) < 20 and number[0] != "0" and int(number).bit_count() <= 2:
        return 1
    return len(number.rstrip("0")) if number.endswith("000") else len(number)
