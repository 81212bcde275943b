"""Asks the user about the records of a log that were skipped, but may belong to an operation.

A skipped record is harmless if it lies between an invocation and its completion, as a note on a retry does,
or if it names neither an operation nor a key. It is not harmless if it is the last record of an operation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..outer_fields import is_named_like_state, question_about_state
from . import vocabulary
from .guess_frame import functions_of
from .outcomes import Outcomes
from .questions import PREDICATES, refusals_of
from .reading import SKIP, Alternative, Choice, Question
from .records import word_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .calls import GuessedCall
    from .guess import Guess


def ask_about_skipped(guess: Guess) -> None:
    """Add a question for each kind of skipped record that may belong to an operation.

    Also ask about any field whose name suggests that it holds the initial or the final state.
    """
    if guess.is_native:
        return
    ended: dict[tuple[str, str], set[str]] = {}
    for path, word, call in _suspects(guess):
        if not guess.stated_meaning(path, word) and word not in guess.stated_reading.functions:
            ended.setdefault((path, word), set()).update([call.function] if call else [])
    for (path, word), functions in ended.items():
        likeliest = {refusals_of(guess, function)[0] for function in functions}
        meanings = dict.fromkeys(["ok", *(likeliest if len(likeliest) == 1 else ()), "fail", "info"])
        if not functions:
            meanings.clear()
        answers = tuple(
            Alternative(
                f"an operation that ends with {word} {PREDICATES[each]}", Choice(words=((word, each),))
            )
            for each in meanings
        )
        skipped = Choice(words=((word, SKIP),))
        guess.questions.append(Question(path, skipped, answers, is_required=True, subject=word))
    asked = {each.path for each in guess.questions}
    for path in filter(is_named_like_state, guess.free()):
        has_state = any(each not in (None, "", [], {}) for each in guess.table.column(path).distinct())
        if has_state and path not in asked and not guess.reading.roles.get(path):
            guess.questions.append(question_about_state(path))


def _suspects(guess: Guess) -> Iterator[tuple[str, str, GuessedCall | None]]:
    """Yield each skipped record of a log that may belong to an operation.

    Each is given as the field and the value for which it was skipped, and the operation that it may complete,
    or None.
    """
    table, reading = guess.table, guess.reading
    meanings = {
        each for words in reading.outcomes.values() for word in words.values() for each in word.values()
    }
    if SKIP not in (*meanings, *reading.functions.values()):
        return
    functions = functions_of(table, reading)
    outcomes = Outcomes(table, reading).of_all(functions)
    begun = {call.request: call for calls in guess.calls.values() for call in calls}
    clients, keys = (list(table.first_of(reading.fields(role)).map(word_of)) for role in ("client", "key"))
    used_keys = {keys[number] for number in begun} - {""}
    values = table.first_of({path for each in guess.calls for path in reading.fields("argument", each)})
    latest: dict[str, GuessedCall] = {}
    for number, (function, (meaning, path, word)) in enumerate(zip(functions, outcomes, strict=True)):
        if number in begun:
            latest[clients[number]] = begun[number]
        if function == SKIP:
            if keys[number] in used_keys:
                field = reading.fields("function")[0]
                yield field, table.words(field)[number], None
        elif meaning == SKIP:
            call = latest.get(clients[number])
            if call and call.answer in (None, number):
                yield path, word, call
            elif call is None or (call.answer or 0) < number:
                has_data = keys[number] in used_keys or (call and values[number] is not None)
                if has_data or vocabulary.kind_of(function):
                    yield path, word, None
