"""The second step in guessing a log's format: finds the key, argument and result of each kind of operation.

The names of fields are tried first, and then their values. If several choices remain, the user is asked
(`rivals.py`).
"""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Any

from ..pieces import Pieces
from . import vocabulary
from .guess_arguments import (
    guess_arguments,
    has_role,
    is_envelope,
    match_writes_with_reads,
    may_be_arguments,
    value_fields,
)
from .guess_keys import guess_key
from .guess_results import result_fields, writes_have
from .reading import ANY, PUT_IF_ABSENT, VERSIONED_PUT, Alternative, Choice, Question
from .records import is_blank, is_empty, token, tokens
from .vocabulary import EXPECTED, KEY, NEW, RESULT, WRITES

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .calls import Calls
    from .guess import Guess


def guess_values(guess: Guess) -> None:
    """Fill in the roles key, argument, expected, result, version and if-absent, or else `Guess.problems`."""
    if not guess.reading.fields("key") and "key" not in guess.mapped:
        guess.assign(guess.first(guess.of_requests(guess.free(KEY)), KEY.exactly), "key")
    _name_codes(guess)
    for function, calls in guess.calls.items():
        guess_arguments(guess, function, calls)
    match_writes_with_reads(guess)
    for function, calls in guess.calls.items():
        if not has_role(guess, "result", function):
            guess.assign(result_fields(guess, function, calls), "result", function)
    _guess_conditions(guess)
    guess_key(guess)
    _name_what_is_missing(guess)


def _name_codes(guess: Guess) -> None:
    """Ask the user to name the operations that a log gives as numbers or booleans, as Go's enums are.

    Their effects can only suggest names, since an append that loses the old value looks just like a put.
    """
    codes = [name for name in guess.calls if name.lstrip("-").isdigit() or name in ("true", "false")]
    if not codes:
        return
    named = _codes_by_data(guess, codes) if guess.known_functions else {}
    if len(named) == len(codes) == len(set(named.values())):
        guess.reading.functions.update(named)
        functions = guess.frame.functions.classify(lambda function: named.get(function, function))
        guess.frame = guess.frame._replace(functions=functions)
        for code, function in named.items():
            renamed = guess.calls.pop(code)
            guess.calls[function] = guess.together(filter(None, [guess.calls.get(function), renamed]))
        pairs = tuple(sorted(named.items()))
        words = " and ".join(f"{code} is meant to be {vocabulary.with_article(name)}" for code, name in pairs)
        unnamed = Choice(words=tuple((code, "NAME") for code, _ in pairs))
        path = guess.reading.fields("function")[0]
        suggested = Alternative(words, Choice(words=pairs))
        guess.questions.append(Question(path, unnamed, (suggested,), is_required=True))
        return
    example = ",".join(f"{code}={named.get(code, 'NAME')}" for code in sorted(codes))
    problem = f"the operation's name is the number {codes[0]}: name the numbers, as in --rename {example}"
    guess.problems.append((guess.calls[codes[0]].requests[0], problem))


def _codes_by_data(guess: Guess, codes: Sequence[str]) -> dict[str, str]:
    """Guess which key-value operation each numeric code stands for, from its arguments and results.

    Returns {} unless the log looks like a key-value store. A queue looks alike, but returns no value twice.
    """
    arguments = value_fields(guess, ANY)[:1] + [each for each in guess.free(NEW) if NEW.fits(each)][:1]
    results = [path for path in guess.of_answers(guess.free(RESULT)) if RESULT.fits(path)]
    results = [
        path
        for path in results
        if not is_envelope(guess, path) and guess.has_events | (path not in arguments)
    ]
    expected = list(filter(EXPECTED.fits, guess.free()))

    def used(paths: Sequence[str], code: str, *, of_answers: bool = False) -> list[Any]:
        look = guess.answered if of_answers else guess.asked
        values = (each for path in paths for each in look(path, guess.calls[code]))
        return [token(each) for each in values if not is_empty(each) and not isinstance(each, bool | dict)]

    given = {code: used(arguments, code) for code in codes}
    returned = {code: used(results, code, of_answers=True) for code in codes}
    read = [value for code in codes if not given[code] for value in returned[code]]
    if len(set(read)) == len(read) and not (guess.reading.fields("key") and len(codes) > 2):
        return {}
    named = {}
    for code in codes:
        pieces = Pieces(each for each in given[code] if isinstance(each, str))
        if used(expected, code):
            named[code] = "cas"
        elif not given[code]:
            named[code] = "get" if returned[code] else "delete"
        elif any(isinstance(value, str) and value not in pieces and pieces.end(value) for value in read):
            named[code] = "append"
        elif not set(read).isdisjoint(given[code]) or any(pieces.begin(str(value)) for value in read):
            named[code] = "put"
    return named if "put" in named.values() or "append" in named.values() else {}


def _guess_conditions(guess: Guess) -> None:
    """Find the version that a put expects, as in the labs of MIT 6.5840, and a flag such as `IfAbsent`."""
    puts = [function for function in guess.calls if vocabulary.kind_of(function) == "write"]
    versions = [
        path for path in filter(vocabulary.VERSION.exactly, guess.free()) if not _is_label(guess, path)
    ]
    has_only_puts = len(guess.of_kind("read", "write")) == sum(map(len, guess.calls.values()))
    expected = [path for path in versions if vocabulary.side(path) == "request" or guess.has_events]
    is_asked = not all(is_blank(guess.asked(path, guess.of_kind("write"))) for path in expected)
    if is_asked and has_only_puts and VERSIONED_PUT in guess.known_functions:
        name = guess.table.short_name(expected[0])
        guess.remarks.append(f"the field {name} of a put was read as the version that the key must have")
        for function in guess.calls:
            guess.assign(expected if function in puts else guess.of_answers(versions), "version", function)
    for function, path in product(puts, filter(vocabulary.IF_ABSENT.exactly, guess.free())):
        if any(guess.asked(path, guess.calls[function])) and "if-absent" not in guess.mapped:
            name = guess.table.short_name(path)
            words = f"a {function} with {name} succeeds only on a key without a value"
            alternative = Alternative(words, Choice(fields=(("if-absent", name),)))
            guess.questions.append(Question(path, Choice(ignored=(name,)), (alternative,)))


def _is_label(guess: Guess, path: str) -> bool:
    """Return whether each record has the same version, and not 0. A key's first put can't expect that."""
    words = guess.table.all_words(path)
    return vocabulary.side(path) == "entry" and len(words) == 1 and words.isdisjoint(("", "0"))


def _name_what_is_missing(guess: Guess) -> None:
    for function, calls in guess.calls.items():
        kind = vocabulary.kind_of(function)
        named = value_fields(guess, function)
        needs_value = kind in ("write", "insert", "cas") or (kind == "add" and _reads_lists(guess))
        if needs_value and not guess.reading.fields("argument", function) and not named:
            problem = "no field was recognised as the value: use --map value=FIELD"
        elif kind == "cas" and function != PUT_IF_ABSENT and _lacks_expected(guess, function):
            problem = (
                f"no field was recognised as the value that a {function} expects: use --map expected=FIELD"
            )
        elif kind == "read" and not guess.reading.fields("result", function) and guess.of_kind(*WRITES):
            problem = "no field was recognised as the result of a read: use --map result=FIELD"
            problem = problem if _has_unread_answers(guess, calls) else ""
        else:
            continue
        guess.problems += [(calls.requests[0], problem)] if problem else []


def _reads_lists(guess: Guess) -> bool:
    """Return whether reads return lists of plain values, so that `add` adds to a set and not to a counter.

    It matters because an addition to a counter may have no argument.
    """
    results = guess.values_of("result", guess.of_kind("read")).distinct()
    return bool(guess.known_functions) and any(
        isinstance(result, list) and result and not isinstance(result[0], list | dict) for result in results
    )


def _lacks_expected(guess: Guess, function: str) -> bool:
    paths = guess.reading.fields("argument", function)
    calls = guess.calls[function]
    is_pair = any(
        isinstance(each, list | dict) for path in paths for each in guess.asked(path, calls).distinct()
    )
    others = [path for path in may_be_arguments(guess, function) if tokens(guess.asked(path, calls))]
    return (
        bool(guess.known_functions and others)
        and not is_pair
        and not guess.reading.fields("expected", function)
    )


def _has_unread_answers(guess: Guess, calls: Calls) -> bool:
    """Return whether reads have a field that writes lack, and that may be their result."""
    free = [path for path in guess.of_answers(guess.free()) if not vocabulary.ERROR.fits(path)]
    return any(tokens(guess.answered(path, calls)) and not writes_have(guess, path) for path in free)
