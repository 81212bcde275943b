"""Guesses which field of a log holds each operation's result. The arguments are known by then."""

from __future__ import annotations

from enum import IntEnum, auto
from functools import cache, partial
from typing import TYPE_CHECKING, Any

from ..columns import counting
from . import vocabulary
from .guess import Contest
from .guess_arguments import is_envelope, value_fields
from .guess_flags import NO, YES
from .records import are_flags, is_blank, tokens
from .vocabulary import BOOKKEEPING, LIKE_KEY, OBSERVED, PREDICTED, RESULT, WRITES

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from .calls import Calls
    from .guess import Guess

SAMPLED_WRITES = 50
OFTEN_EMPTY = (
    *(vocabulary.EXPECTED, vocabulary.NEW, PREDICTED, vocabulary.VERSION, vocabulary.REVISION),
    *(vocabulary.MESSAGE, vocabulary.REMARK, vocabulary.STATUS, *vocabulary.FLAGS.values()),
)
"""The names of fields that may well be empty throughout a log, and so don't suggest a lost result."""


def written_values(guess: Guess) -> set[Any]:
    """Return the set of all values that occur as arguments of operations other than reads."""
    return {
        each
        for function, calls in guess.calls.items()
        if vocabulary.kind_of(function) != "read"
        for path in guess.reading.fields("argument", function)
        for each in tokens(guess.asked(path, calls))
    }


def result_fields(guess: Guess, function: str, calls: Calls) -> list[str]:
    """Guess which field holds the result of one kind of operation. Return it in a list, or [].

    If one field holds both the argument and the result, it gets its role here, and is not returned.
    """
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
        return _result_of_reads(guess, function, _ranked(guess, calls, named, shared, free))
    if vocabulary.kind_of(function) == "cas":  # it may say whether it matched where reads have their value
        named += [path for path in free if RESULT.fits(path) and _holds_flags(guess, path, calls)]
        if guess.reading.fields("expected", function):  # what else it returns is asked about
            named = [path for path in named if _tells_match(guess, path, calls)]
    chosen = guess.first(named, lambda path: _is_result(guess, path, function))
    expected = guess.reading.fields("expected", function)
    if vocabulary.kind_of(function) == "write":  # a reading may give a field of the cas to all functions
        expected = [path for path in expected if tokens(guess.asked(path, calls))]
    arguments = expected + guess.reading.fields("argument", function)
    is_echo = guess.has_events or len(arguments) < 2
    is_open = bool(shared) and guess.stated_reading.role(shared[0], function) is None
    if not chosen and is_open and is_echo and _is_result(guess, shared[0], function):
        guess.assign(shared, "value" if guess.reading.role(shared[0], function) else "result", function)
    return chosen


def _shared_with_cas(guess: Guess, function: str, calls: Calls) -> list[str]:
    """Return the fields named in `--map applied` in which reads have other values than booleans.

    That option says nothing about reads, so such a field may still be their result.
    """
    paths = guess.mapped.get("applied", []) if vocabulary.kind_of(function) == "read" else []
    return [
        path
        for path in paths
        if guess.is_free(path, function) and guess.words_of(path, calls).keys() - {"", *NO, *YES}
    ]


def _holds_flags(guess: Guess, path: str, calls: Calls) -> bool:
    return are_flags(guess.answered(path, calls))


def _tells_match(guess: Guess, path: str, calls: Calls) -> bool:
    words = (each for each in guess.answered(path, calls).distinct() if type(each) is str)
    return _holds_flags(guess, path, calls) or any(map(vocabulary.meaning_of_status, words))


def _is_result(guess: Guess, path: str, function: str) -> bool:
    """Return whether a field holds real results of one kind of operation.

    It doesn't if it has only the zero values that Go logs for a write, or objects that report on a write of
    a plain value.
    """
    kind = vocabulary.kind_of(function)
    calls = guess.calls[function]
    values = [each for each in guess.answered(path, calls).distinct() if each is not None]
    if kind in ("write", "cas") and all(each in ("", 0) and each is not False for each in values):
        return False
    arguments = (guess.asked(argument, calls) for argument in guess.reading.fields("argument", function))
    is_report = kind in (*WRITES, "lock") and all(type(each) is dict for each in values)
    return bool(values) and not (
        is_report and guess.known_functions and not any(dict in each.kinds for each in arguments)
    )


def _is_value_of_answer(guess: Guess, path: str, calls: Calls) -> bool:
    """Return whether a field inside an answer is named like its value. Rust wraps that in `Ok` and `Some`."""
    name = vocabulary.last_name(path)
    is_variant = name in ("Ok", "Some") and not any(
        each.rpartition(".")[0] == path.rpartition(".")[0] and RESULT.fits(each) for each in guess.table.paths
    )
    is_named = vocabulary.plain(name) in ("value", "val", "result", "output")
    return is_named or (is_variant and not is_blank(guess.answered(path, calls)))


class _Rank(IntEnum):
    """How well a field's name fits the result of a read, the best first."""

    RESULT = auto()
    VALUE = auto()
    """The field has the values of writes. In a read it may also be what the test expected."""
    UNNAMED = auto()
    PREDICTION = auto()


def _ranked(
    guess: Guess,
    calls: Calls,
    named: Sequence[str],
    shared: Sequence[str],
    free: Sequence[str],
) -> dict[str, _Rank]:
    """Return the fields that may hold the result of reads, each with its rank, the likeliest first.

    The rank follows from the field's name, and from what writes have in it.
    """
    writes = guess.of_kind(*WRITES)
    writes = writes.at(counting(min(len(writes), SAMPLED_WRITES)))

    def rank(path: str) -> _Rank | None:
        if any(guess.reading.role(path, call.function) in ("argument", "value") for call in writes):
            return _Rank.VALUE
        is_other = any(hint.fits(path) for hint in (BOOKKEEPING, vocabulary.ERROR, LIKE_KEY))
        if writes_have(guess, path) and not RESULT.fits(path):
            echoes = zip(guess.answered(path, writes), guess.values_of("argument", writes), strict=True)
            is_other = any(echo not in (None, argument) for echo, argument in echoes)
        if is_other or vocabulary.is_harmless(path) or _holds_flags(guess, path, calls):
            return None
        if PREDICTED.fits(path):
            return _Rank.PREDICTION
        is_whole_name = set(vocabulary.parts(vocabulary.last_name(path))) <= RESULT.parts
        return _Rank.RESULT if OBSERVED.fits(path) and is_whole_name else _Rank.UNNAMED

    others = {path: found for path in free if path not in (*named, *shared) and (found := rank(path))}
    if "transfer" in guess.calls:  # the balances are one value
        parts = {path for path in others if path.rpartition(".")[0] in (*others, *named, *shared)}
    else:
        parts = {path for path in others if guess.table.holds_only_objects(path) and not RESULT.fits(path)}
    ranks = dict.fromkeys(named, _Rank.RESULT) | {path: _Rank.VALUE for path in shared if path not in named}
    ranks |= {path: found for path, found in others.items() if path not in parts}
    return dict(sorted(ranks.items(), key=lambda item: item[1]))


def _result_of_reads(guess: Guess, function: str, ranks: Mapping[str, _Rank]) -> list[str]:
    """Choose the field with the result of reads: the best-ranked one that has values. Return it in a list.

    Other candidates are recorded, so that the user is asked. A field that is always empty is a candidate too,
    since a store may have lost every write.
    """
    calls = guess.calls[function]
    written = cache(partial(written_values, guess))
    found = {path: tokens(guess.answered(path, calls)) for path in ranks}
    statuses = {path for path in ranks if _are_statuses(found[path], written)}
    filled = [path for path in ranks if found[path] and path not in statuses]
    empty = [path for path in ranks if not found[path]]
    if filled:
        best = [path for path in filled if ranks[path] == min(map(ranks.__getitem__, filled))]
        chosen = max(best, key=lambda path: len(found[path] & written())) if best[1:] else best[0]
        rivals = [path for path in filled if ranks[path] == ranks[chosen] or _speaks_of_answers(path)]
        rivals += [path for path in empty if _may_be_lost_result(guess, path, calls, ranks, chosen)]
        rivals = [path for path in rivals if not f"{path}.".startswith(f"{chosen}.")]
        rivals = [path for path in rivals if not chosen.startswith(f"{path}.")]
        guess.contests.append(Contest("result", function, chosen, rivals))
        if ranks[chosen] == _Rank.PREDICTION and not rivals:
            return []
    else:
        named = [path for path in empty if ranks[path] <= _Rank.VALUE]
        with_zeros = guess.first(named, lambda path: guess.words_of(path, calls).keys() - {""})
        if not named:
            return []
        chosen = (with_zeros or named)[0]
        if not guess.is_logged(chosen, calls):  # every write was lost, and reads have a field of their own
            lost = (path for path in empty if _may_be_lost_result(guess, path, calls, ranks, chosen))
            chosen = next(lost, chosen)
    if guess.reading.role(chosen, function) == "argument":
        guess.assign([chosen], "value", function)
        return []
    return [chosen]


def _speaks_of_answers(path: str) -> bool:
    """Return whether a name is such as `response_body`. One such as `read_mode` may describe the request."""
    words = set(vocabulary.parts(vocabulary.last_name(path))) - {"read"}
    return not PREDICTED.fits(path) and not words.isdisjoint({*OBSERVED.names, *OBSERVED.parts})


def _are_statuses(found: set[Any], written: Callable[[], set[Any]]) -> bool:
    """Return whether the words of a field tell how reads ended. A word that writes store is a value."""
    are_words = all(vocabulary.meaning_of_status(str(word)) or are_flags([word]) for word in found)
    return are_words and (not found or found.isdisjoint(written()))


def _may_be_lost_result(
    guess: Guess, path: str, calls: Calls, ranks: Mapping[str, _Rank], chosen: str
) -> bool:
    """Return whether a field that reads leave empty may be their result, in place of the chosen one."""
    if not guess.is_logged(path, calls) or _holds_flags(guess, path, calls):
        return False
    is_unused = not any(guess.table.column(path).distinct())
    if ranks[chosen] == _Rank.RESULT:
        return ranks[path] == _Rank.RESULT and is_unused
    if ranks[path] <= _Rank.VALUE:
        return ranks[path] < ranks[chosen] and not (ranks[path] == _Rank.VALUE and _speaks_of_answers(chosen))
    return is_unused and not any(hint.fits(path) for hint in OFTEN_EMPTY)


def writes_have(guess: Guess, path: str) -> bool:
    """Return whether writes have values in a field. A cas may have its answer where reads have theirs."""
    writes = guess.of_kind("write", "insert", "add") or guess.of_kind("cas")
    values = guess.answered(path, writes)
    return bool(tokens(values)) and not are_flags(values)
