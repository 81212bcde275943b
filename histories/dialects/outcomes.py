"""Combines what the fields of a record say about its outcome."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

from ..coded import Coded, combined
from .reading import ANY, SKIP

if TYPE_CHECKING:
    from collections.abc import Container

    from ..columns import Column
    from .reading import Reading
    from .records import Table

StatedMeaning: TypeAlias = tuple[str, str, str]
"""An outcome, such as "ok", with the field and the value in a record that state it."""
PRECEDENCE = ("invoke", SKIP, "info", "fail", "absent", "mismatch", "error", "ok")
"""The outcomes by priority. If the fields of one record state several, the first in this list holds."""
ANSWERED = ("ok", "absent", "mismatch")
ZERO_WORDS = ("", "false", "0")
"""The values that Go leaves in a boolean field after an error. The error takes priority over them."""


class Outcomes:
    """The outcomes of the records of one log."""

    def __init__(self, table: Table, reading: Reading) -> None:
        self._reading = reading
        self._paths = [path for path in reading.outcomes if path in table.paths]
        # The field of results may have a million words, of which only a few are outcomes.
        self.words = [_telling(table.words(path), reading.outcomes[path]) for path in self._paths]
        """For each field that tells outcomes, its word in each record; None if that word tells none."""
        self._known: dict[tuple[str | None, ...], tuple[StatedMeaning, ...]] = {}

    def of_all(self, functions: Coded[str]) -> Coded[StatedMeaning]:
        """Return the outcome that takes priority in each record of the log, given the function of each."""
        return combined(lambda *words: self.stated(*words)[0], functions, *self.words)

    def of_each(self, numbers: Column, function: str) -> Coded[tuple[StatedMeaning, ...]]:
        """Return what `stated` does for each of some records of one function."""
        words = (each.at(numbers) for each in self.words)
        return combined(self.stated, Coded.same(function, len(numbers)), *words)

    def stated(self, function: str, *words: str | None) -> tuple[StatedMeaning, ...]:
        """Return the outcome that each of a record's `words` states, the one that takes priority first."""
        if (function, *words) not in self._known:
            outcome_words = [
                (meaning, path, word)
                for path, word in zip(self._paths, words, strict=True)
                if word is not None and self._reading.role(path, function) not in (None, "none")
                if (meaning := self._reading.meaning(path, word, function))
            ]
            self._known[function, *words] = tuple(sorted(outcome_words, key=_rank)) or (("ok", "", ""),)
        return self._known[function, *words]


def _telling(words: Coded[str], listed: Container[str]) -> Coded[str | None]:
    return words.classify(lambda word: word if word in listed or ANY in listed else None)


def _rank(outcome_word: StatedMeaning) -> tuple[float, bool]:
    meaning, _, word = outcome_word
    yields = meaning in ("absent", "mismatch") and word in ZERO_WORDS
    return PRECEDENCE.index("error") + 0.5 if yields else PRECEDENCE.index(meaning), word in ZERO_WORDS
