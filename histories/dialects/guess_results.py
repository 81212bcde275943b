"""Finds the field that each function returns. The arguments are known by then."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from . import vocabulary
from .guess_arguments import is_envelope, value_fields
from .guess_flags import NO, YES
from .records import are_flags, tokens
from .vocabulary import BOOKKEEPING, LIKE_KEY, RESULT, VALUE, WRITES

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .guess import Guess, GuessedCall


def written_values(guess: Guess) -> set[Any]:
    """Return all that the functions other than reads were given."""
    return {
        each
        for function, calls in guess.calls.items()
        if vocabulary.kind_of(function) != "read"
        for path in guess.reading.fields("argument", function)
        for each in tokens(guess.asked(path, calls))
    }


def result_fields(guess: Guess, function: str, calls: Sequence[GuessedCall]) -> list[str]:
    """Return the field with a function's result. One that also holds its argument is assigned here."""
    if "result" in guess.mapped:
        return []
    free = guess.of_answers([*guess.free(RESULT, function), *_shared_with_cas(guess, function, calls)])
    free = [path for path in free if not guess.table.holds_only_objects(path) or not is_envelope(guess, path)]
    named = [
        path for path in free if vocabulary.side(path) == "answer" and _is_value_of_answer(guess, path, calls)
    ]
    named += filter(RESULT.exactly, free)
    shared = [*guess.reading.fields("argument", function), *value_fields(guess, function)]
    shared = [path for path in shared if guess.has_events or vocabulary.side(path) == "entry"][:1]
    if vocabulary.kind_of(function) == "read":
        return _result_of_reads(guess, calls, [*named, *shared], free)
    if vocabulary.kind_of(function) == "cas":  # it may say whether it matched where reads have their value
        named += [path for path in free if RESULT.fits(path) and _holds_flags(guess, path, calls)]
        if guess.reading.fields("expected", function):  # what else it returns is asked about
            named = [path for path in named if _tells_match(guess, path, calls)]
    chosen = guess.first(named, lambda path: _is_result(guess, path, function))
    arguments = guess.reading.fields("expected", function) + guess.reading.fields("argument", function)
    is_echo = guess.has_events or len(arguments) < 2
    is_open = bool(shared) and guess.stated_reading.role(shared[0], function) is None
    if not chosen and is_open and is_echo and _is_result(guess, shared[0], function):
        guess.assign(shared, "value" if guess.reading.role(shared[0], function) else "result", function)
    return chosen


def _shared_with_cas(guess: Guess, function: str, calls: Sequence[GuessedCall]) -> list[str]:
    """Return the fields of `--map applied` in which reads have values. That option says nothing of reads."""
    paths = guess.mapped.get("applied", []) if vocabulary.kind_of(function) == "read" else []
    return [
        path
        for path in paths
        if guess.is_free(path, function) and guess.words_of(path, calls).keys() - {"", *NO, *YES}
    ]


def _holds_flags(guess: Guess, path: str, calls: Sequence[GuessedCall]) -> bool:
    return are_flags(guess.answered(path, calls))


def _tells_match(guess: Guess, path: str, calls: Sequence[GuessedCall]) -> bool:
    words = (each for each in guess.answered(path, calls) if type(each) is str)
    return _holds_flags(guess, path, calls) or any(map(vocabulary.meaning_of_status, words))


def _is_result(guess: Guess, path: str, function: str) -> bool:
    """Return False for the zero value that Go gives a write, and for a report on a plain write."""
    kind, calls = vocabulary.kind_of(function), guess.calls[function]
    values = [each for each in guess.answered(path, calls) if each is not None]
    if kind in ("write", "cas") and all(each in ("", 0) and each is not False for each in values):
        return False
    arguments = (
        each
        for argument in guess.reading.fields("argument", function)
        for each in guess.asked(argument, calls)
    )
    is_report = kind in (*WRITES, "lock") and all(type(each) is dict for each in values)
    return bool(values) and not (
        is_report and guess.known_functions and dict not in set(map(type, arguments))
    )


def _is_value_of_answer(guess: Guess, path: str, calls: Sequence[GuessedCall]) -> bool:
    """Return whether a field inside an answer is named like its value. Rust wraps that in `Ok` and `Some`."""
    name = vocabulary.last_name(path)
    is_variant = name in ("Ok", "Some") and not any(
        each.rpartition(".")[0] == path.rpartition(".")[0] and RESULT.fits(each) for each in guess.table.paths
    )
    is_named = vocabulary.plain(name) in ("value", "val", "result", "output")
    return is_named or (is_variant and any(each is not None for each in guess.answered(path, calls)))


def _result_of_reads(
    guess: Guess, calls: Sequence[GuessedCall], named: Sequence[str], free: Sequence[str]
) -> list[str]:
    written, writes = written_values(guess), guess.of_kind(*WRITES)
    pieces = tuple(each for each in written if isinstance(each, str)) if "append" in guess.calls else ()

    def values(path: str) -> set[Any]:
        found = tokens(guess.answered(path, calls))
        return {each for each in found if each in written or not vocabulary.meaning_of_status(str(each))}

    def is_written(path: str) -> bool:
        found = values(path)
        return 2 * sum(each in written or str(each).endswith(pieces) for each in found) > len(found) / 2

    def is_own(path: str) -> bool:
        is_other = _holds_flags(guess, path, calls) or any(
            hint.fits(path) for hint in (BOOKKEEPING, vocabulary.ERROR, LIKE_KEY)
        )
        is_argument = any(
            guess.reading.role(path, call.function) in ("argument", "value") for call in writes[:50]
        )
        is_shared = not is_argument and writes_have(guess, path) and not RESULT.fits(path)
        return (is_argument or not is_other) and not is_shared and bool(values(path))

    def is_state(path: str) -> bool:
        """Return whether writes answer with what they wrote in a field, and reads with a written value."""
        echoes = all(
            guess.answered(path, [call])[0] in (None, guess.value_of("argument", call))
            for call in writes[:50]
        )
        return (
            echoes and writes_have(guess, path) and is_written(path) and not _holds_flags(guess, path, calls)
        )

    candidates = [path for path in free if path not in named and is_own(path)]
    if "transfer" in guess.calls:  # the balances are one value
        candidates = [path for path in candidates if path.rpartition(".")[0] not in candidates]
    else:
        candidates = [
            path for path in candidates if not guess.table.holds_only_objects(path) or RESULT.fits(path)
        ]
    chosen = (
        guess.first(named, is_written)
        or sorted(filter(is_written, candidates), key=lambda path: -len(values(path) & written))[:1]
        or guess.first(named, values)
        or guess.first(candidates, RESULT.fits)
        or guess.first(free, is_state)
        or (
            candidates
            if len(candidates) == 1 and not any(VALUE.exactly(each) or RESULT.exactly(each) for each in named)
            else []
        )
        or guess.first(named, lambda path: not tokens(guess.answered(path, calls)))
    )
    if chosen and guess.reading.role(chosen[0], calls[0].function) == "argument":
        guess.assign(chosen, "value", calls[0].function)
        return []
    return chosen


def writes_have(guess: Guess, path: str) -> bool:
    """Return whether writes have values in a field. A cas may have its answer where reads have theirs."""
    writes = guess.of_kind("write", "insert", "add") or guess.of_kind("cas")
    values = guess.answered(path, writes)
    return bool(tokens(values)) and not are_flags(values)
