"""Asks whether a line's level, such as ERROR, says that its operation failed.

A level is harmless by its name, and mostly is. But some recorders log a failure like a success, only at
another level. So where nothing else tells how an operation ended, an alarming level is a possible outcome.
That can only remove a violation: a pass is not withheld for it.

This is one step in guessing the reading of a foreign log: what its fields mean. `Guess` holds the log's
`table` and the reading so far. A field is named by its `path`, and `table.words(path)` is its value in each
record, as text. `Calls` are operations, whose `answers` are the numbers of the records that complete them.

A `Question` has what the reading assumes, here that the level is ignored, and the alternatives. Each alarming
level gets two: that its operations did not happen ("fail"), and that they may have ("info").
"""

from __future__ import annotations

import re
from functools import partial
from operator import not_
from typing import TYPE_CHECKING

from . import vocabulary
from .questions import alternative_for, ignoring
from .reading import ANY, Question

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..coded import Coded
    from .calls import Calls
    from .guess import Guess

NAMES = frozenset({"level", "severity"})
ALARMING = re.compile(r"(?i)warn|err|fail|fatal|crit|severe|panic|alert|emerg|exception|^[ewf]$")


def questions_about_levels(guess: Guess, answered: Mapping[str, Calls]) -> Iterator[Question]:
    """Yield a question for each log-level field in which some operations have a level such as ERROR.

    It asks whether those operations failed.
    """
    for path in guess.table.paths:
        if not _is_level(path) or not guess.is_free(path):  # a free field has no role yet
            continue
        answers = [
            alternative_for(guess, path, word, meaning, calls)._replace(only_excuses=True)
            for word, calls in _alarming_calls(guess, path, answered).items()
            for meaning in ("fail", "info")
        ]
        if answers:
            yield Question(path, ignoring(guess, path, answered), tuple(answers))


def read_calm_levels_as_success(guess: Guess) -> None:
    """If a level field is read as an outcome, let its words that are not alarming mean "ok".

    Otherwise the level INFO would be taken for Jepsen's `info`, an unknown outcome. A meaning that the user
    has stated is kept.
    """
    for path in filter(_is_level, list(guess.reading.outcomes)):
        usual = _usual(guess.table.words(path))
        for word in guess.table.all_words(path) - {""}:
            is_stated = word in guess.stated_reading.outcomes.get(path, {}) or any(
                guess.stated_meaning(path, word, function) for function in guess.calls
            )
            if not is_stated and not _is_alarming(word, usual):
                guess.reading.outcomes[path][word] = {ANY: "ok"}


def _is_level(path: str) -> bool:
    """Return whether a field has one of the `NAMES`, and nothing in its name suggests more than that."""
    return vocabulary.is_harmless(path) and not NAMES.isdisjoint(vocabulary.parts(path))


def _usual(words: Coded[str]) -> str:
    return words.counts().most_common(1)[0][0]


def _is_alarming(word: str, usual: str) -> bool:
    """Return whether a level sounds like a failure, or is a number other than the log's `usual` one.

    Libraries number their levels in either direction, so a number's size says nothing.
    """
    return bool(ALARMING.search(word)) or (word.isdigit() and word != usual)


def _alarming_calls(guess: Guess, path: str, answered: Mapping[str, Calls]) -> dict[str, Calls]:
    """Return the operations that were logged at a level such as ERROR, grouped by that level.

    Operations for which another field tells the outcome are left out.
    """
    words = guess.table.words(path)
    parts = []
    for function, calls in answered.items():
        alarming = calls.answering(words, partial(_is_alarming, usual=_usual(words)))
        for field in guess.reading.fields("outcome", function):
            alarming = alarming.answering(guess.table.words(field), not_)
        parts.append(alarming)
    every = guess.together(parts)
    return {word: every.at(places) for word, places in words.at(every.answers).groups()}
