"""The second step of a guess: the key, the argument and the result of each function.

Names come first. Where they say nothing, the data do: reads return what writes were given, a cas expects
what others wrote, and a value is read under the key that it was written under.
"""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Any

from ..keys import is_transaction
from . import vocabulary
from .effects import token, tokens
from .guess_keys import guess_key
from .reading import ANY, PUT_IF_ABSENT, VERSIONED_PUT, Alternative, Choice, Question
from .records import are_flags, is_empty
from .vocabulary import BOOKKEEPING, EXPECTED, KEY, KEY_SPACE, LIKE_KEY, NEW, RESULT, TRANSFER, VALUE, WRITES

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .guess import Call, Guess

MIN_MATCHES = 3
"""So many different values must be both written and read before fields without a telling name are taken."""


def guess_values(guess: Guess) -> None:
    """Fill in the roles key, argument, expected, result, version and if-absent, or else `Guess.problems`."""
    if not guess.reading.fields("key") and "key" not in guess.mapped:
        guess.assign(guess.first(guess.of_requests(guess.free(KEY)), KEY.exactly), "key")
    _name_codes(guess)
    for function, calls in guess.calls.items():
        _guess_arguments(guess, function, calls)
    _match_writes_with_reads(guess)
    for function, calls in guess.calls.items():
        if not _has(guess, "result", function):
            guess.assign(_result(guess, function, calls), "result", function)
    _guess_conditions(guess)
    guess_key(guess)
    _name_what_is_missing(guess)


def _has(guess: Guess, role: str, function: str) -> bool:
    """Return whether a function uses a field with this role."""
    look = guess.answered if role == "result" else guess.asked
    paths = guess.reading.fields(role, function)
    return any(each is not None for path in paths for each in look(path, guess.calls[function]))


def _is_envelope(guess: Guess, path: str) -> bool:
    """Return whether a field is a request or an answer with fields of its own, and not a value."""
    inner = [each for each in guess.table.paths if each.startswith(f"{path}.")]
    if any(guess.reading.role(each) is not None for each in inner):
        return True
    hints = (KEY, VALUE, RESULT, vocabulary.ERROR, vocabulary.STATUS, *vocabulary.FLAGS.values())
    return any(hint.fits(each) for each in inner if not guess.is_sealed(each) for hint in hints)


def _value_fields(guess: Guess, function: str) -> list[str]:
    """Return the fields that are named like an argument, the likeliest first."""
    if "value" in guess.mapped:
        return guess.mapped["value"]
    named = guess.of_requests(filter(VALUE.fits, guess.free(VALUE, function)))
    others = (EXPECTED, vocabulary.FLAGS["found"])
    named = [path for path in named if not any(hint.fits(path) for hint in others)]
    return [path for path in named if not _is_envelope(guess, path)]


def _name_codes(guess: Guess) -> None:
    """Name functions that are numbers or flags, as Go's enums are, by what they take and return."""
    codes = [name for name in guess.calls if name.lstrip("-").isdigit() or name in ("true", "false")]
    if not codes:
        return
    named = _codes_by_data(guess, codes) if guess.known_functions else {}
    if len(named) == len(codes) == len(set(named.values())):
        guess.reading.functions.update(named)
        for code, function in named.items():
            calls = [call._replace(function=function) for call in guess.calls.pop(code)]
            guess.calls.setdefault(function, []).extend(calls)
        told = ", ".join(f"{code} as {function}" for code, function in sorted(named.items()))
        guess.remarks.append(f"functions were named by their arguments and results: {told}")
        return
    example = ",".join(f"{code}={named.get(code, 'NAME')}" for code in sorted(codes))
    said = f"the operation's name is the number {codes[0]}: name the numbers, as in --rename {example}"
    guess.problems.append((guess.calls[codes[0]][0].request, said))


def _codes_by_data(guess: Guess, codes: Sequence[str]) -> dict[str, str]:
    """Name the codes of a key-value store. A queue looks alike, but returns no value twice."""
    arguments = _value_fields(guess, ANY)[:1] + [each for each in guess.free(NEW) if NEW.fits(each)][:1]
    results = [path for path in guess.of_answers(guess.free(RESULT)) if RESULT.fits(path)]
    results = [
        path
        for path in results
        if not _is_envelope(guess, path) and guess.has_events | (path not in arguments)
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
        pieces = tuple(each for each in given[code] if isinstance(each, str))
        if used(expected, code):
            named[code] = "cas"
        elif not given[code]:
            named[code] = "get" if returned[code] else "delete"
        elif any(isinstance(value, str) and value not in pieces and value.endswith(pieces) for value in read):
            named[code] = "append"
        elif not set(read).isdisjoint(given[code]) or any(str(value).startswith(pieces) for value in read):
            named[code] = "put"
    return named if "put" in named.values() or "append" in named.values() else {}


def _guess_arguments(guess: Guess, function: str, calls: Sequence[Call]) -> None:
    kind = vocabulary.kind_of(function)

    def is_set(path: str) -> bool:
        return not all(map(is_empty, guess.asked(path, calls)))

    def is_there(path: str) -> bool:
        return any(each is not None for each in guess.asked(path, calls))

    if kind == "cas" and function != PUT_IF_ABSENT:
        _guess_comparison(guess, function, calls)
    if _has(guess, "argument", function):
        return
    named = _value_fields(guess, function)
    if kind == "read":  # in a whole operation, its value is more likely what it returned
        is_asked = guess.has_events or any(vocabulary.side(path) == "request" for path in named)
        chosen = guess.first(named, lambda path: is_asked and VALUE.exactly(path) and is_set(path))
    elif function == "txn" and not any(map(is_set, named)):
        free = guess.of_requests(guess.free(None, function))
        chosen = guess.first(free, lambda path: all(map(is_transaction, guess.asked(path, calls))))
    elif function == "transfer" and not any(VALUE.exactly(path) and is_set(path) for path in named):
        chosen = [path for path in guess.of_requests(guess.free(None, function)) if TRANSFER.exactly(path)]
    else:
        named = named if kind in WRITES or "value" in guess.mapped else list(filter(VALUE.exactly, named))
        chosen = guess.first(named, is_set) or guess.first(named, is_there)
        _refuse_twins(guess, chosen, named)
    guess.assign(chosen, "argument", function)
    for path in chosen:
        if f"{path}.0" in guess.table.paths:
            _open_arguments(guess, path, function, calls)


def _open_arguments(guess: Guess, path: str, function: str, calls: Sequence[Call]) -> None:
    """Give the elements of a list of arguments their own roles, unless the list is one value."""
    is_single = all(not isinstance(each, list) or len(each) == 1 for each in guess.asked(path, calls))
    if _begins_with_key(guess, path):
        del guess.reading.roles[path][function]
        _split_arguments(guess, path, function, calls)
    elif is_single and vocabulary.last_name(path) == "args":
        del guess.reading.roles[path][function]
        guess.assign([f"{path}.0"], "argument", function)


def _refuse_twins(guess: Guess, chosen: Sequence[str], named: Sequence[str]) -> None:
    """Don't choose between two fields such as `value` and `Value`."""
    for one, other in product(chosen, named):
        if one != other and vocabulary.plain(one) == vocabulary.plain(other):
            guess.problems.append((0, f"both {one} and {other} could be the value: use --map value=FIELD"))


def _begins_with_key(guess: Guess, path: str) -> bool:
    """Return whether a list of arguments begins with the key, which is all that a read is given."""
    lists = guess.asked(path, guess.of_kind("read"))
    is_free = guess.reading.fields("key") in ([], [f"{path}.0"])
    return is_free and bool(lists) and all(isinstance(each, list) and len(each) == 1 for each in lists)


def _split_arguments(guess: Guess, path: str, function: str, calls: Sequence[Call]) -> None:
    guess.assign([f"{path}.0"], "key")
    rest = [
        f"{path}.{place}" for place in range(1, max(len(each or ()) for each in guess.asked(path, calls)))
    ]
    if vocabulary.kind_of(function) == "cas" and len(rest) == 2:
        guess.assign([rest.pop(0)], "expected", function)
    guess.assign(rest, "argument", function)


def _guess_comparison(guess: Guess, function: str, calls: Sequence[Call]) -> None:
    """Find the two arguments of a cas, unless its value is a pair."""
    if any(
        isinstance(each, list | dict)
        for path in _value_fields(guess, function)[:1]
        for each in guess.asked(path, calls)
    ):
        return
    own = [
        path
        for path in guess.of_requests(guess.free(None, function))
        if not guess.table.holds_only_objects(path)
    ]
    own = [path for path in own if not all(each is None for each in guess.asked(path, calls))]
    if not guess.reading.fields("expected", function):
        named = [path for path in sorted(own, key=EXPECTED.rank) if EXPECTED.fits(path)]
        is_other = (vocabulary.VERSION, vocabulary.FLAGS["applied"])
        named = [
            path for path in named if not any(hint.parts & set(vocabulary.parts(path)) for hint in is_other)
        ]
        guess.assign(named[:1] or _expected_by_data(guess, own, calls), "expected", function)
    if guess.reading.fields("expected", function) and not _has(guess, "argument", function):
        own = [path for path in own if guess.is_free(path, function)]
        values = [
            path
            for path in _value_fields(guess, function)
            if not all(map(is_empty, guess.asked(path, calls)))
        ]
        guess.assign((list(filter(NEW.fits, own)) or values)[:1], "argument", function)


def _expected_by_data(guess: Guess, paths: Sequence[str], calls: Sequence[Call]) -> list[str]:
    """Return the field that only a cas uses, and that holds what other calls wrote."""
    others = guess.of_kind("write", "read", "delete")
    own = [path for path in paths if all(map(is_empty, guess.asked(path, others)))]
    written = {token(each) for path in guess.free() for each in guess.asked(path, guess.of_kind("write"))}
    counts = {path: len(tokens(guess.asked(path, calls)) & written) for path in own}
    ranked = sorted(counts.values(), reverse=True)
    return [max(counts, key=counts.__getitem__)] if ranked and ranked[0] > [*ranked, 0][1] else []


def _match_writes_with_reads(guess: Guess) -> None:
    """Find the argument of the writes that have none: the field whose values reads return."""
    for function, calls in guess.calls.items():
        if vocabulary.kind_of(function) in ("write", "insert") and not _has(guess, "argument", function):
            only_null = [path for path in _value_fields(guess, function) if VALUE.exactly(path)][:1]
            guess.assign(_read_later(guess, function, calls) or only_null, "argument", function)
    reads, writes = guess.of_kind("read"), guess.of_kind("write")
    for function, calls in guess.calls.items():
        if vocabulary.kind_of(function) == "cas" and not _has(guess, "argument", function):
            given = [path for path in _may_be_arguments(guess, function) if tokens(guess.asked(path, calls))]
            shared = [path for path in given if writes and guess.reading.role(path, writes[0].function)]
            own = [path for path in given if not tokens(guess.asked(path, [*reads, *writes]))]
            guess.assign(shared[:1] or (own if len(own) == 1 else []), "argument", function)


def _may_be_arguments(guess: Guess, function: str) -> list[str]:
    others = [BOOKKEEPING, KEY_SPACE, vocabulary.STATUS, vocabulary.ERROR]
    others += (
        [] if vocabulary.plain(function) in ("enqueue", "push") else [LIKE_KEY]
    )  # an item is no key there
    free = [path for path in guess.free(None, function) if not guess.table.holds_only_objects(path)]
    return guess.of_requests([path for path in free if not any(hint.fits(path) for hint in others)])


def _read_later(guess: Guess, function: str, calls: Sequence[Call]) -> list[str]:
    """Return the field of some writes whose values reads return best, and ask about its rivals."""
    reads = guess.of_kind("read")
    first_given = {path: _first_given(guess, path, calls) for path in _may_be_arguments(guess, function)}
    scores: dict[str, tuple[int, int, int]] = {}
    for result in guess.of_answers(guess.free()):
        if guess.has_events and tokens(guess.asked(result, reads)):
            continue  # a read is given its key, and not its result
        returned = _first_returned(guess, result, reads)
        for argument, given in first_given.items():
            shared = given.keys() & returned.keys()
            needed = MIN_MATCHES if argument == result and not LIKE_KEY.fits(result) else 1
            is_enough = len(shared) >= needed and 3 * len(shared) >= len(returned)
            if is_enough and (
                RESULT.fits(result) or argument == result or not tokens(guess.asked(argument, reads))
            ):
                # A key is in reads and writes too, but may be read before it is written.
                matches = sum(given[each] <= returned[each] for each in shared)
                # A latency is in both too, but few of its values are.
                agreement = round(3 * matches / len(returned)) * matches
                # The number of a client is in both too, but also in deletes, which have no value.
                is_in_deletes = bool(tokens(guess.asked(argument, guess.of_kind("delete"))))
                score = (RESULT.fits(result), not is_in_deletes, agreement)
                scores[argument] = max(scores.get(argument, score), score)
    # Of two that fit alike, the value is the one that differs more often.
    ranked = sorted(scores, key=lambda path: (scores[path], len(first_given[path])), reverse=True)
    for other in ranked[1:]:
        if len(first_given[other]) > len(first_given[ranked[0]]):
            name, chosen = guess.table.short_name(other), guess.table.short_name(ranked[0])
            choice = Choice(fields=(("value", name),))
            alternative = Alternative(f"{name} is the value", choice, only_excuses=True)
            guess.questions.append(Question(ranked[0], Choice(fields=(("value", chosen),)), (alternative,)))
    return ranked[:1]


def _first_given(guess: Guess, path: str, writes: Sequence[Call]) -> dict[Any, float]:
    """Return for each value in a field when the first write with it began."""
    return _earliest(guess.asked(path, writes), [call.start for call in writes])


def _first_returned(guess: Guess, path: str, reads: Sequence[Call]) -> dict[Any, float]:
    """Return for each value in a field when the first read with it ended."""
    return _earliest(guess.answered(path, reads), [call.end for call in reads])


def _earliest(values: Sequence[Any], times: Sequence[float]) -> dict[Any, float]:
    earliest: dict[Any, float] = {}
    for value, time in zip(values, times, strict=True):
        for each in tokens([value]):
            earliest[each] = min(time, earliest.get(each, time))
    return earliest


def written_values(guess: Guess) -> set[Any]:
    return {
        each
        for function, calls in guess.calls.items()
        if vocabulary.kind_of(function) != "read"
        for path in guess.reading.fields("argument", function)
        for each in tokens(guess.asked(path, calls))
    }


def _result(guess: Guess, function: str, calls: Sequence[Call]) -> list[str]:
    if "result" in guess.mapped:
        return []
    free = guess.of_answers(guess.free(RESULT, function))
    free = [
        path for path in free if not guess.table.holds_only_objects(path) or not _is_envelope(guess, path)
    ]
    named = [
        path for path in free if vocabulary.side(path) == "answer" and _is_value_of_answer(guess, path, calls)
    ]
    named += filter(RESULT.exactly, free)
    shared = [*guess.reading.fields("argument", function), *_value_fields(guess, function)]
    shared = [path for path in shared if guess.has_events or vocabulary.side(path) == "entry"][:1]
    if vocabulary.kind_of(function) == "read":
        return _result_of_reads(guess, calls, [*named, *shared], free)
    if vocabulary.kind_of(function) == "cas":  # it may say whether it matched where reads have their value
        named += [path for path in free if RESULT.fits(path) and _holds_flags(guess, path, calls)]
        if guess.reading.fields("expected", function):  # what else it returns is named as unread
            guess.assign(
                guess.first(named, lambda path: _is_compared(guess, path, function)), "compared", function
            )
            named = [path for path in named if _tells_match(guess, path, calls)]
    chosen = guess.first(named, lambda path: _is_result(guess, path, function))
    arguments = guess.reading.fields("expected", function) + guess.reading.fields("argument", function)
    is_echo = guess.has_events or len(arguments) < 2
    if not chosen and shared and is_echo and _is_result(guess, shared[0], function):
        guess.assign(shared, "value" if guess.reading.role(shared[0], function) else "result", function)
    return chosen


def _holds_flags(guess: Guess, path: str, calls: Sequence[Call]) -> bool:
    return are_flags(guess.answered(path, calls))


def _is_compared(guess: Guess, path: str, function: str) -> bool:
    """Return whether a cas answers with the value that it found, and has no flag for whether it matched."""
    calls = guess.calls[function]
    flags = (vocabulary.FLAGS["applied"], vocabulary.FLAGS["success"], vocabulary.COUNT)
    found, expected = (
        guess.answered(path, calls),
        guess.asked(guess.reading.fields("expected", function)[0], calls),
    )
    if any(hint.fits(each) for each in guess.free() for hint in flags) or all(
        each in (None, 0, 1) for each in found
    ):
        return False
    matches = any(one is not None and one == other for one, other in zip(found, expected, strict=True))
    return matches and tokens(found) <= written_values(guess)


def _tells_match(guess: Guess, path: str, calls: Sequence[Call]) -> bool:
    words = (each for each in guess.answered(path, calls) if type(each) is str)
    return _holds_flags(guess, path, calls) or any(map(vocabulary.meaning_of_status, words))


def _is_result(guess: Guess, path: str, function: str) -> bool:
    """Return False for the zero value that Go gives a write, and for a report on a plain write."""
    kind, calls = vocabulary.kind_of(function), guess.calls[function]
    values = [each for each in guess.answered(path, calls) if each is not None]
    if kind in ("write", "cas") and all(each in ("", 0) and each is not False for each in values):
        return False
    arguments = (
        each for own in guess.reading.fields("argument", function) for each in guess.asked(own, calls)
    )
    is_report = kind in (*WRITES, "lock") and all(type(each) is dict for each in values)
    return bool(values) and not (
        is_report and guess.known_functions and dict not in set(map(type, arguments))
    )


def _is_value_of_answer(guess: Guess, path: str, calls: Sequence[Call]) -> bool:
    """Return whether a field inside an answer is named like its value. Rust wraps that in `Ok` and `Some`."""
    name = vocabulary.last_name(path)
    is_variant = name in ("Ok", "Some") and not any(
        each.rpartition(".")[0] == path.rpartition(".")[0] and RESULT.fits(each) for each in guess.table.paths
    )
    is_named = vocabulary.plain(name) in ("value", "val", "result", "output")
    return is_named or (is_variant and any(each is not None for each in guess.answered(path, calls)))


def _result_of_reads(
    guess: Guess, calls: Sequence[Call], named: Sequence[str], free: Sequence[str]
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
        is_shared = not is_argument and _writes_have(guess, path) and not RESULT.fits(path)
        return (is_argument or not is_other) and not is_shared and bool(values(path))

    own = [path for path in free if path not in named and is_own(path)]
    if "transfer" in guess.calls:  # the balances are one value
        own = [path for path in own if path.rpartition(".")[0] not in own]
    else:
        own = [path for path in own if not guess.table.holds_only_objects(path) or RESULT.fits(path)]
    chosen = (
        guess.first(named, is_written)
        or sorted(filter(is_written, own), key=lambda path: -len(values(path) & written))[:1]
        or guess.first(named, values)
        or guess.first(own, RESULT.fits)
        or (
            own
            if len(own) == 1 and not any(VALUE.exactly(each) or RESULT.exactly(each) for each in named)
            else []
        )
        or guess.first(named, lambda path: not tokens(guess.answered(path, calls)))
    )
    if chosen and guess.reading.role(chosen[0], calls[0].function) == "argument":
        guess.assign(chosen, "value", calls[0].function)
        return []
    return chosen


def _guess_conditions(guess: Guess) -> None:
    """Find the version that a put expects, as in the labs of MIT 6.5840, and a flag such as `IfAbsent`."""
    puts = [function for function in guess.calls if vocabulary.kind_of(function) == "write"]
    versions = list(filter(vocabulary.VERSION.exactly, guess.free()))
    has_only_puts = len(guess.of_kind("read", "write")) == sum(map(len, guess.calls.values()))
    expected = [path for path in versions if vocabulary.side(path) == "request" or guess.has_events]
    is_asked = any(
        each is not None for path in expected for each in guess.asked(path, guess.of_kind("write"))
    )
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


def _name_what_is_missing(guess: Guess) -> None:
    for function, calls in guess.calls.items():
        kind, named = vocabulary.kind_of(function), _value_fields(guess, function)
        if (
            kind in ("write", "insert", "cas")
            and not guess.reading.fields("argument", function)
            and not named
        ):
            said = "no field was recognised as the value: use --map value=FIELD"
        elif kind == "cas" and function != PUT_IF_ABSENT and _lacks_expected(guess, function):
            said = f"no field was recognised as the value that a {function} expects: use --map expected=FIELD"
        elif kind == "read" and not guess.reading.fields("result", function) and guess.of_kind(*WRITES):
            said = "no field was recognised as the result of a read: use --map result=FIELD"
            said = said if _has_unread_answers(guess, calls) else ""
        else:
            continue
        guess.problems += [(calls[0].request, said)] if said else []


def _lacks_expected(guess: Guess, function: str) -> bool:
    paths, calls = guess.reading.fields("argument", function), guess.calls[function]
    is_pair = any(isinstance(each, list | dict) for path in paths for each in guess.asked(path, calls))
    others = [path for path in _may_be_arguments(guess, function) if tokens(guess.asked(path, calls))]
    return (
        bool(guess.known_functions and others)
        and not is_pair
        and not guess.reading.fields("expected", function)
    )


def _has_unread_answers(guess: Guess, calls: Sequence[Call]) -> bool:
    """Return whether reads have a field that writes lack, and that may be their result."""
    free = [path for path in guess.of_answers(guess.free()) if not vocabulary.ERROR.fits(path)]
    return any(tokens(guess.answered(path, calls)) and not _writes_have(guess, path) for path in free)


def _writes_have(guess: Guess, path: str) -> bool:
    """Return whether writes have values in a field. A cas may have its answer where reads have theirs."""
    writes = guess.of_kind("write", "insert", "add") or guess.of_kind("cas")
    values = guess.answered(path, writes)
    return bool(tokens(values)) and not are_flags(values)
