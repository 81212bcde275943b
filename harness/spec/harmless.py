"""Decides whether something that a node is given may leave this machine.

No name or form tells a secret from other values. So a value is withheld unless we know that it is harmless,
because it consists only of

- switches, such as `true` and `off`, and the `USUAL_WORDS` of well-known servers;
- small numbers: at most `MAX_DIGITS` digits in all, which is enough for a port, a version, or a round size or
  time;
- the run's own names, addresses and folders, and those of the Linux distribution;
- the names of options, such as `--data-dir`; and
- words that stand in the source which is passed on with it, or in that of the built-in parts that it uses.

A command or a file is judged word by word, so that only its `unknown_pieces` are withheld.
"""

from __future__ import annotations

import os
import re
from functools import cache, lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from splitbrain import systems

from ..support.distribution import DISTRIBUTION

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

MAX_DIGITS = 5
HOUR = 3600
SWITCH = re.compile(
    r"true|false|null|none|yes|no|on|off|(en|dis)abled|localhost|127\.0\.0\.1|0\.0\.0\.0", re.IGNORECASE
)
USUAL_WORDS = re.compile(
    r"always|everysec|local|remote_(write|apply)|majority|available|linearizable|snapshot([-_]isolation)?"
    r"|read[-_](un)?committed|repeatable[-_]read|((strict|strong-session)-)?serializable"
    r"|postgres|mariadbd|mysqld|mongod|(redis|valkey|nats|rabbitmq)-server",
    re.IGNORECASE,
)
"""The choices for the settings of the built-in adapters, and the programs of their servers."""
OPTION = re.compile(r"--[a-z]+([-_.][a-z]+)*|-[A-Za-z]")
_WORD = re.compile(r"""[^\s,:;=/@"'\[\]{}()]+""")
_TOKEN = re.compile(r"""\d+(?: \d+)+(?![\w.])|[^\s,;"'\[\]{}()<>]+""")
"""A value in a command or a file. Numbers in a row count as one, as those of a card do."""
_LABEL = re.compile(r"([^=:]+)[=:](?!//)")
_WITH_NUMBER = re.compile(r"(\D*?)(\d+)(\.\d+)?(\D*)")
_VERSION = re.compile(r"v?\d\d?\.\d\d?\.\d\d?")
_UNIT = re.compile(r"-?|[kmgt]i?b?|[num]?s|[bhd%]|min", re.IGNORECASE)
_BUILT_IN = re.compile(rb"splitbrain\.(?:servers\.adapters|servers|systems)(?:\.| import )(\w+)")
_SIBLING = re.compile(rb"^from (?:\.|splitbrain\.servers\.)(\w+) import", re.MULTILINE)


class Piece(NamedTuple):
    """A stretch of a line that is not known to be harmless, because of some `words`."""

    text: str
    words: list[str]
    after: str
    """The harmless word before it, which is often its name."""


class Vocabulary:
    """What is known to be harmless in one run: its `sources`, and its `own` names, addresses and folders."""

    def __init__(self, sources: Iterable[bytes], own: Iterable[str] = ()) -> None:
        self._sources = list(sources)
        places = sorted({place for place in own if place.strip("/")}, key=len, reverse=True)
        any_place = "|".join(map(re.escape, places)) or "(?!)"
        self._own = re.compile(rf"(?<![^\W_])(?:{any_place})(?::\d{{1,5}})?(?![^\W_])")

    def learn(self, value: str) -> None:
        """Take a value for harmless from now on, as when the user has released it."""
        self._sources.append(os.fsencode(value))

    def unknown_words(self, value: str) -> list[str]:
        """Return the parts of a value that are not known to be harmless."""
        if not value or self._has(value):
            return []
        rest = re.sub(r"/[^\s,:;=]+", _unless_of_distribution, self._own.sub(" ", value))
        unknown = []
        numbers = []
        digits = 0
        for word in _WORD.findall(rest):
            if any(form.fullmatch(word) for form in (SWITCH, USUAL_WORDS, OPTION)) or self._has(word):
                continue
            parts = _WITH_NUMBER.fullmatch(word)
            if parts and all(_UNIT.fullmatch(text) or self._has(text) for text in (parts[1], parts[4])):
                numbers.append(word)
                digits += _significant_digits(parts[2])
            elif _VERSION.fullmatch(word):
                numbers.append(word)
                digits += sum(map(str.isdecimal, word))
            elif not self._has(word.lstrip("-")):
                unknown.append(word)
        return unknown + numbers * (digits > MAX_DIGITS)

    def unknown_pieces(self, line: str, after: str = "") -> list[Piece]:
        """Return what is not known to be harmless in a line of a file, or in an argument that comes `after`.

        Unknown words in a row make one piece, since they may be a passphrase.
        """
        pieces: list[Piece] = []
        first: int | None = None
        for token in _TOKEN.finditer(line):
            start, end = token.span()
            while (label := _LABEL.match(line, start, end)) and not self.unknown_words(label[1]):
                start, after, first = label.end(), label[1], None
            if not (words := self.unknown_words(line[start:end])):
                after, first = line[start:end] or after, None
            elif first is None:
                first = start
                pieces.append(Piece(line[start:end], words, after))
            else:
                pieces[-1] = Piece(line[first:end], pieces[-1].words + words, after)
        return pieces

    def _has(self, text: str) -> bool:
        word = os.fsencode(text)
        return any(_stands_in(word, source) for source in self._sources)


@lru_cache(maxsize=1 << 16)
def _stands_in(word: bytes, source: bytes) -> bool:
    """Return whether a word stands alone in a source. Each run of a store asks for the same words."""
    if word not in source:
        return False
    return bool(re.search(rb"(?:(?<![A-Za-z0-9])|(?<=\\[nrt]))%b(?![A-Za-z0-9])" % re.escape(word), source))


def built_in_sources(code: list[bytes]) -> list[bytes]:
    """Return the source of our adapters and systems that some code imports, or of all if there is no code."""
    names = frozenset(name.decode() for source in code for name in _BUILT_IN.findall(source))
    return [_joined_sources(names if code else None)]


@cache
def _joined_sources(names: frozenset[str] | None) -> bytes:
    servers = Path(__file__).parents[1] / "servers"
    parts = [*servers.glob("adapters/*"), servers / "s3.py", *Path(systems.__file__).parent.glob("*")]
    text = b"\n".join(
        file.read_bytes() for part in parts if names is None or part.stem in names for file in _files_of(part)
    )
    bases = {name.decode() for name in _SIBLING.findall(text)} & {part.stem for part in parts}
    return text if names is None or bases <= names else _joined_sources(names | bases)


def _files_of(part: Path) -> Iterator[Path]:
    yield from part.rglob("*.py") if part.is_dir() else [part] * (part.suffix == ".py")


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
    if len(number) < 20 and number[0] != "0":
        if int(number).bit_count() <= 2:
            return 1
        if not int(number) % HOUR and not number.endswith("000"):
            return len(str(int(number) // HOUR))
    return len(number.rstrip("0")) if number.endswith("000") else len(number)
