"""Asks about answers that lack a field, so that no violation rests on what was not recorded.

A log may leave out false or null on purpose, so the guess reads a missing field as one of those. But the
answer may also not have been logged. The question withholds only a violation that disappears if such
operations count as timeouts.

An outcome is missing only if other answers of the function spell success in that field. A field that stands
only in failures, such as an error, says by its absence that all went well. An empty cell and an explicit null
are recorded results. So is a missing `value` in the native format, which defines it as null, unless its line
is one of pairs: nothing shows where such a line should have ended.

Go's `omitempty` leaves out `found: false`, and the empty value with it. So nothing is asked about a read that
lacks both, if other reads have that flag and it is true in all of them. A delete that lacks the flag, while
other deletes have it, is checked as a plain one. If it found no value, that may prove a violation, so this
question can withhold a pass too.
"""

from __future__ import annotations

from functools import partial
from operator import and_, not_
from typing import TYPE_CHECKING

from ..coded import combined, is_none
from . import vocabulary
from .reading import Alternative, Choice, Question
from .records import is_empty

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .calls import Calls
    from .guess import Guess


def ask_about_missing_fields(guess: Guess) -> None:
    if guess.is_native and not guess.table.has_open_ends:
        return
    for function in guess.calls:
        for path in [*_lacking(guess, function)]:
            assumed = guess.reading.meaning(path, "", function) or "ok"
            guess.mean(path, "", assumed, function)
            if assumed in ("ok", "absent", "mismatch") and not guess.stated_meaning(path, "", function):
                _ask(guess, path, function, assumed)


def _ask(guess: Guess, path: str, function: str, assumed: str) -> None:
    name = guess.table.short_name(path)
    as_read, unknown = (Choice(words=((f"{function}:{name}:", said),)) for said in (assumed, "info"))
    words = f"the answer to {vocabulary.with_article(function)} without {name} was not recorded"
    unrecorded = Alternative(words, unknown, only_excuses=True)
    answers = [unrecorded]
    if assumed == "ok" and vocabulary.kind_of(function) == "delete" and _tells_found(guess, path):
        missed = f"{vocabulary.with_article(function)} without {name} found no value"
        answers.insert(0, Alternative(missed, Choice(words=((f"{function}:{name}:", "absent"),))))
    guess.questions.append(Question(path, as_read, tuple(answers), is_remote=True))


def _tells_found(guess: Guess, path: str) -> bool:
    """Return whether a field says if there was a value: by its name, or because it does so for reads."""
    is_named = vocabulary.FLAGS["found"].fits(path) or path in guess.mapped.get("found", ())
    return is_named or "absent" in guess.reading.outcomes[path][""].values()


def _lacking(guess: Guess, function: str) -> Iterator[str]:
    """Yield the fields that some answers of a function have, and others lack without a reason."""
    reading, table = guess.reading, guess.table
    calls = guess.calls[function]
    outcomes = [path for path in reading.outcomes if reading.role(path, function) not in (None, "none")]
    results = reading.fields("result", function) if vocabulary.kind_of(function) == "read" else []
    spell_success = [
        path
        for path in outcomes
        if reading.role(path, function) != "error" and path not in results
        if "" in (words := guess.words_of(path, calls))
        if any(word and reading.meaning(path, word, function) == "ok" for word in words)
    ]
    if not results and not spell_success:
        return

    def says_nothing(path: str, word: str) -> bool:
        return not word or reading.meaning(path, word, function) in (None, "ok")

    unexplained = calls.ended()
    for path in results:
        unexplained = unexplained.answering(table.column(path), is_empty)
    for path in outcomes:
        unexplained = unexplained.answering(table.words(path), partial(says_nothing, path))
    mapped = {path for paths in guess.mapped.values() for path in paths}
    omitted = [path for path in spell_success if _is_omitted_if_not_found(guess, path, function)]
    for path in (path for path in spell_success if path not in omitted):
        empty = unexplained.answering(table.words(path), not_)
        # In a flag that the user has named, null is an answer: Redis refuses a conditional write with it.
        if _unrecorded(guess, path, empty) if path in mapped else empty:
            yield path
    for path in omitted:
        unexplained = unexplained.answering(table.words(path), bool)
    for path in results:
        unexplained = _unrecorded(guess, path, unexplained)
    if results and unexplained:
        yield results[0]


def _is_omitted_if_not_found(guess: Guess, path: str, function: str) -> bool:
    """Return whether a flag says that a read found a value, and is true wherever a read has it."""
    if vocabulary.kind_of(function) != "read" or guess.reading.meaning(path, "", function) != "absent":
        return False
    return guess.words_of(path, guess.calls[function].answering(guess.table.has(path), bool)).keys() <= {
        "true"
    }


def _unrecorded(guess: Guess, path: str, calls: Calls) -> Calls:
    """Return the calls whose answers have neither a field, nor null in the place of an object around it."""
    table = guess.table
    calls = calls.answering(table.has(path), not_)
    for outer in table.paths:
        if path.startswith(f"{outer}."):
            are_null = combined(
                and_, table.has(outer).at(calls.answers), guess.answered(outer, calls).classify(is_none)
            )
            calls = calls.at(are_null.where(not_))
    return calls
