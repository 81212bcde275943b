"""Asks about the notes of a history in the native format, if one of them would explain a violation away.

A note is an extra field that is not read (`further_fields.py`). It may be the key under a name such as
`service`, or say that an operation was refused. A pass never raises these questions, and a violation does
only if one of the answers removes it. A note whose name says who answered, or when, is not asked about: that
one node gives wrong answers is the very bug that we look for.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from typing import TYPE_CHECKING, Any

from ..coded import is_given
from . import vocabulary
from .further_fields import is_note
from .guess_flags import NO, YES
from .guess_keys import may_be_key, whether_it_is_a_key
from .questions import denials
from .reading import Choice, Question
from .records import word_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from .guess import Guess

MIN_IDS = 20
"""A field with so many values, none of which repeats, holds ids."""
DENIALS = ("fail", "info", "error", "absent", "mismatch")


def may_explain(entries: Iterable[Mapping[Any, Any]]) -> bool:
    """Return whether the extra fields of some entries are worth reading a file again, which takes long."""
    values: dict[str, list[Any]] = defaultdict(list)
    for entry in entries:
        for name, value in entry.items():
            values[str(name)].append(value)
    return any(
        len(own) < MIN_IDS or len(set(map(word_of, own))) < len(own)
        for name, own in values.items()
        if may_matter(name)
    )


def may_matter(name: str) -> bool:
    """Return whether a field is a note, and its name leaves open whether it explains a violation."""
    return is_note(name) and not vocabulary.is_harmless(name)


def questions_about_notes(guess: Guess) -> Iterator[Question]:
    """Yield a question for each note that may be a key, or has a word that may deny an operation."""
    calls = guess.together(guess.calls.values())
    reads, writes = guess.of_kind("read"), guess.of_kind(*vocabulary.WRITES)
    for path in (path for path in guess.table.paths if path in guess.notes):
        if vocabulary.is_harmless(path) or guess.table.is_opened(path):
            continue
        both = (reads, writes) if reads and writes else (calls, calls)
        if may_be_key(guess, path, *(each.at(guess.asked(path, each).where(is_given)) for each in both)):
            yield whether_it_is_a_key(guess, path, guess.reading.fields("key"))._replace(is_remote=True)
        words = guess.table.words(path)
        for word in filter(partial(_may_deny, path), guess.table.few_words(path)):
            answers = denials(guess, path, word, calls.answering(words, word.__eq__))
            if excuses := tuple(each._replace(only_excuses=True) for each in answers):
                yield Question(path, Choice(ignored=(guess.table.short_name(path),)), excuses, is_remote=True)


def _may_deny(path: str, word: str) -> bool:
    flags = {kind for kind, hint in vocabulary.FLAGS.items() if hint.fits(path)}
    if word in NO:
        return not flags.isdisjoint(("found", "applied", "success"))
    if word in YES:
        return not flags.isdisjoint(("not found", "unknown", "failed", "refused"))
    return vocabulary.is_status(word) and vocabulary.meaning_of_status(word) in DENIALS
