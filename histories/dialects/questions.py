"""The options that are offered for a field that is not understood.

An option is offered only if the field has the shape for it. If none is left, the user can still ignore the
field, or convert the log. Whether its values agree with the writes only orders the offers.

This is part of guessing the reading of a foreign log: the role of each field, such as the client or the
result, and the meaning of each word that tells an outcome (`PREDICATES`). The terms are:

    Guess         the log's `table` of records, its `calls` by function, and the `reading` so far
    path          the name of a field, such as `Output.Value`
    word          the value of a field as text; "" if it is empty or missing
    function      the log's name for an operation; its kind is read, write, cas, add and so on
    Choice        a change to the reading: `fields` as by --map, `words` as by --rename, `ignored` fields
    Alternative   an offer: a `Choice`, with the words that complete "If ..."
    Question      a field, the `Choice` that the reading assumes for it, and the alternatives

`guess.asked` and `guess.answered` return a field's value in the request and in the answer of each call. An
alternative that `only_excuses` can put a violation in doubt, but not a pass. One that `is_unlikely` is
offered last.
"""

from __future__ import annotations

from itertools import pairwise
from operator import methodcaller
from typing import TYPE_CHECKING, Any

from ..coded import combined
from . import vocabulary
from .guess import OF_WRITES
from .guess_flags import NO, YES
from .guess_outcomes import MAX_STATUSES
from .guess_results import written_values
from .guess_times import NUMBER, intervals, overlaps
from .reading import ANY, Alternative, Choice, Question
from .records import are_flags, tokens
from .rivals import as_role
from .vocabulary import BOOKKEEPING, COUNT, ERROR, FLAGS, STATUS

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from .calls import Calls
    from .guess import Guess

    Groups = Mapping[tuple[str, str], Calls]
    """Calls by their `kind_of_call` and their word in one field, such as `("write", "amber")`."""

MAX_WORDS, MAX_OFFERED_WORDS = 6, 3
"""The most different values, and the most doubtful ones, for which each gets its own suggestion.

A field with more can only be suggested as the outcome as a whole.
"""
MIN_STEPS_OF_A_SERIES = 6
"""A series of numbers with fewer steps than this may rise by chance.

To count as rising, it needs as many upward steps as a series of this length would.
"""
MOSTLY = 0.8
"""The share of the steps in which a number must rise to look like a fencing token."""
CLIENT_IN_MAP = "process"
"""The name in `--map`, and so in a `Choice`, of the role that a reading calls "client"."""
PREDICATES = {
    "ok": "succeeded",
    "absent": "found no value",
    "mismatch": "compared unequal",
    "fail": "was refused",
    "info": "may or may not have happened",
}
"""For each outcome, the words with which a suggestion to the user says that an operation had it."""


def offers(
    guess: Guess, path: str, functions: Sequence[str], calls: Calls, successes: set[str]
) -> list[Alternative]:
    """Return the meanings to suggest to the user for a log's field that is not understood.

    `calls` are the operations whose outcome the field could change. `successes` are its values in the reads
    that found something.

    The suggestions come in this order: a counter's total, a stored value, an outcome for each single value,
    the client, and the time. If none of the last three fits, a field that looks like a status is suggested as
    the outcome.

    For example, `lamp` is not understood in this log (times left out):

        {"client": 1, "op": "put", "value": 1, "lamp": "green"}
        {"client": 2, "op": "put", "value": 2, "lamp": "amber"}
        {"client": 1, "op": "get", "value": 1, "lamp": "green"}

    A successful read has "green", so only "amber" is in doubt. The suggestions are "a put with lamp amber was
    refused" and "a put with lamp amber may or may not have happened". If a longer log had four such values,
    the only suggestion would be "lamp tells how an operation ended".
    """
    as_total = list(_as_total(guess, path, functions))
    as_value = list(_as_stored_value(guess, path, functions))
    may_be_outcome = _may_be_outcome(guess, path, may_be_total=bool(as_total))
    word_by_word = list(_meanings_of_words(guess, path, calls, successes)) if may_be_outcome else []
    as_client_or_time = list(_as_client_or_time(guess, path))
    offered = [*as_total, *as_value, *word_by_word, *as_client_or_time]
    if word_by_word or as_client_or_time:
        return offered
    if may_be_outcome and _looks_like_status(guess, path, successes):
        name = guess.table.short_name(path)
        offered.append(
            Alternative(f"{name} tells how an operation ended", Choice(fields=(("outcome", name),)))
        )
    return offered


def _is_flag(guess: Guess, path: str) -> bool:
    """Return whether a field is always true, false, 1, 0 or empty."""
    return guess.table.all_words(path) <= {"", *NO, *YES}


def _may_be_outcome(guess: Guess, path: str, *, may_be_total: bool) -> bool:
    """Return whether a field may tell how operations ended. A flag always may."""
    if _is_flag(guess, path):
        return True
    has_other_use = may_be_total or _may_be_client(guess, path) or _is_identifier(guess, path)
    return not has_other_use


def _looks_like_status(guess: Guess, path: str, successes: set[str]) -> bool:
    """Return whether a field that is no flag has a few words that repeat, and at most one for success."""
    if _is_flag(guess, path):
        return False
    has_few_words = len(guess.table.all_words(path)) <= MAX_STATUSES
    successful_reads_agree = len(successes - {""}) <= 1
    return has_few_words and successful_reads_agree and _repeats(guess, path)


def _as_client_or_time(guess: Guess, path: str) -> Iterator[Alternative]:
    """Yield the suggestions that an unexplained field is the client or the time, if its values fit that."""
    name = guess.table.short_name(path)
    if _may_be_client(guess, path):
        yield Alternative(f"{name} is the client", Choice(fields=((CLIENT_IN_MAP, name),)))
    if _may_be_time(guess, path):
        yield Alternative(f"{name} is the time", Choice(fields=(("time", name),)))


def ignoring(guess: Guess, path: str, functions: Iterable[str]) -> Choice:
    """Return the options that ignore a field in some functions, and leave it its roles in the others."""
    name = guess.table.short_name(path)
    # Ignoring a field everywhere would also hide the fields inside it.
    is_used = any(roles for each, roles in guess.reading.roles.items() if f"{each}.".startswith(f"{path}."))
    return Choice(ignored=tuple(f"{function}:{name}" for function in functions) if is_used else (name,))


def _as_total(guess: Guess, path: str, functions: Sequence[str]) -> Iterator[Alternative]:
    """Yield the suggestions that an integer field in the answer to an addition is the counter's total.

    One says that it is the total after the addition, and the other before it.
    """
    name = guess.table.short_name(path)
    for function in functions:
        types = {type(answer) for answer in guess.answered(path, guess.calls[function]) if answer is not None}
        if vocabulary.kind_of(function) == "add" and types == {int}:
            addition = vocabulary.with_article(function)
            yield Alternative(f"{name} is the total after {addition}", Choice(fields=(("total", name),)))
            yield Alternative(f"{name} is the total before {addition}", _as_previous(guess, path, function))


def _as_previous(guess: Guess, path: str, function: str) -> Choice:
    """Return the option that makes a field the previous value of one function, and of no other."""
    name = guess.table.short_name(path)
    is_shared = _writes_that_answer_with(guess, path) != [function]
    return Choice(fields=(("previous", f"{function}:{name}" if is_shared else name),))


def _writes_that_answer_with(guess: Guess, path: str) -> list[str]:
    return [
        function
        for function, calls in guess.calls.items()
        if vocabulary.kind_of(function) in OF_WRITES["previous"]
        and any(answer is not None for answer in guess.answered(path, calls))
    ]


def questions_about_empty_previous(guess: Guess) -> Iterator[Question]:
    """Yield a question for each function that never fills the field of `--map previous`, as others do.

    Go logs the zero value of a field that a function doesn't use. For example, under `--map previous=old`:

        {"op": "delete", "old": "a"}
        {"op": "put", "value": "b", "old": ""}

    If every put has "" there, then either no put found a value, or puts don't report what they found.
    """
    previous_fields = guess.mapped_in_writes.get("previous", ())  # from `--map previous=FIELD`
    for path in previous_fields:
        for function in _writes_that_alone_leave_empty(guess, path):
            if _is_only_assumed_previous(guess, path, function):
                yield _question_about_empty_previous(guess, path, function)


def _writes_that_alone_leave_empty(guess: Guess, path: str) -> list[str]:
    """Return the kinds of write whose answers never have a value in a field, although another kind's do."""
    functions = _writes_that_answer_with(guess, path)
    filling = [function for function in functions if any(guess.answered(path, guess.calls[function]))]
    if not filling:
        return []
    return [function for function in functions if function not in filling]


def _is_only_assumed_previous(guess: Guess, path: str, function: str) -> bool:
    """Return whether a field is read as a function's previous value, though no option names that function."""
    is_read_as_previous = path in guess.reading.fields("previous", function)
    is_confirmed = (function, path) in guess.previous_by_function  # by `--map previous=FUNCTION:FIELD`
    return is_read_as_previous and not is_confirmed


def _question_about_empty_previous(guess: Guess, path: str, function: str) -> Question:
    """Return the question whether a field is a function's previous value, or is unused by it."""
    name = guess.table.short_name(path)
    words = f"{name} is not the value that {vocabulary.with_article(function)} found"
    unused = Alternative(words, Choice(ignored=(f"{function}:{name}",)), only_excuses=True)
    return Question(path, _as_previous(guess, path, function), (unused,))


def _as_stored_value(guess: Guess, path: str, functions: Sequence[str]) -> Iterator[Alternative]:
    """Yield the suggestions that an unexplained field of answers is the value that an operation found.

    For a read that is its result, and for a write, a delete or a cas the key's previous value.
    """
    if _is_named_like_no_value(path) or not guess.of_answers([path]):
        return
    name = guess.table.short_name(path)
    written = written_values(guess)
    for function in functions:
        kind = vocabulary.kind_of(function)
        calls = guess.calls[function]
        answers = guess.answered(path, calls)
        # In a log with separate records for request and answer, the answer may only repeat the request.
        is_echo = guess.has_events and not any(
            answer is not None and answer != asked
            for answer, asked in zip(answers, guess.asked(path, calls), strict=True)
        )
        if is_echo or _shapes(tokens(answers)).isdisjoint(_shapes(written)):
            continue
        is_unlikely = tokens(answers).isdisjoint(written)
        if kind == "read":
            yield as_role(guess, path, "result", function)._replace(is_unlikely=is_unlikely)
        elif kind in ("write", "delete", "cas"):
            words = f"{name} is the value that {vocabulary.with_article(function)} found"
            yield Alternative(words, _as_previous(guess, path, function), is_unlikely=is_unlikely)


def _is_named_like_no_value(path: str) -> bool:
    """Return whether a field's name suggests a revision, an outcome or a serial number, and not a result."""
    is_revision = any(hint.fits(path) for hint in (vocabulary.REVISION, vocabulary.VERSION))
    is_other = is_revision or is_named_like_outcome(path) or vocabulary.is_serial_number(path)
    return is_other and not vocabulary.RESULT.exactly(path)


def _shapes(values: Iterable[Any]) -> set[str]:
    """Return which sorts occur among some values: "integer", "outcome" (such as "ok") and "other"."""
    return {
        "integer" if word.lstrip("-").isdigit() else "outcome" if vocabulary.is_status(word) else "other"
        for word in map(str, values)
    }


def _repeats(guess: Guess, path: str) -> bool:
    """Return whether each word of a field occurs in at least two records, on average."""
    return 2 * len(guess.table.all_words(path)) <= len(guess.table)


def _is_identifier(guess: Guess, path: str) -> bool:
    """Return whether a field is named like an id or a revision, or differs in every answer."""
    words = guess.words_of(path, guess.together(guess.calls.values()))
    is_named = any(hint.fits(path) for hint in (vocabulary.ID, vocabulary.REVISION, vocabulary.VERSION))
    return is_named or ("" not in words and len(words) == words.total() > 1)


def _may_be_time(guess: Guess, path: str) -> bool:
    """Return whether a log of events still lacks a time, and this field has times that seldom repeat."""
    if not guess.has_events or guess.reading.fields("time"):
        return False
    return all(type(stamp) in NUMBER for stamp in guess.table.stamps(path)) and not _repeats(guess, path)


def _may_be_client(guess: Guess, path: str) -> bool:
    """Return whether the log still lacks a client, and no two operations with one word here overlap."""
    words = guess.table.words(path)
    if guess.reading.fields("client") or not all(words) or not _repeats(guess, path):
        return False
    return not overlaps(words, intervals(guess.table, guess.reading))


def _meanings_of_words(guess: Guess, path: str, calls: Calls, successes: set[str]) -> Iterator[Alternative]:
    """Yield suggestions for what each value of an unexplained field may say, such as that a write failed.

    Nothing is suggested if the field has too many different values.
    """
    groups = _group_by_kind_and_word(guess, path, calls)
    used = {word for _, word in groups}
    doubtful = _doubtful_words(used, successes)
    if len(doubtful) > MAX_OFFERED_WORDS or len(used) > MAX_WORDS:
        return
    for kind, word in _in_order_of_offers(groups):
        marked = groups[kind, word]
        has_found_values = kind == "read" and any(guess.values_of("result", marked))
        if word not in doubtful or has_found_values:
            continue
        if _may_mean_failure(guess, groups, kind, word):
            yield from denials(guess, path, word, marked)
            yield alternative_for(guess, path, word, "info", marked)
        elif kind == "cas" and word in YES:
            name = guess.table.short_name(path)
            yield Alternative(f"{name} tells whether a cas matched", Choice(fields=(("applied", name),)))


def _group_by_kind_and_word(guess: Guess, path: str, calls: Calls) -> Groups:
    """Group calls by their kind and their word in a field, without the words that the user has explained."""

    def group(function: str, word: str | None) -> tuple[str, str] | None:
        is_stated = guess.stated_meaning(path, word or "", function)
        return None if is_stated else (kind_of_call(guess, function), word or "")

    groups = combined(group, calls.functions, guess.table.words(path).at_or_none(calls.answers)).groups()
    return {name: calls.at(places) for name, places in groups if name is not None}


def _doubtful_words(used: set[str], successes: set[str]) -> set[str]:
    """Return the words that neither come with a successful read, nor are known to mean success."""
    # If all successful reads have "", false or 0, that may be Go's zero value for a field that reads don't
    # use. It then doesn't show that the word means success.
    if len(successes) == 1:
        successes = successes - {"", *NO}
    return {word for word in used - successes if vocabulary.meaning_of_status(word) != "ok"}


def _in_order_of_offers(groups: Groups) -> list[tuple[str, str]]:
    """Sort pairs of an operation's kind and a field's value into the order in which to ask about them.

    The rarest come first, since failures are rare. A true value of a cas comes last.
    """

    def rank(group: tuple[str, str]) -> tuple[bool, int, str, str]:
        kind, word = group
        is_true_flag_of_cas = kind == "cas" and word in YES
        return is_true_flag_of_cas, len(groups[group]), kind, word

    return sorted(groups, key=rank)


def _may_mean_failure(guess: Guess, groups: Groups, kind: str, word: str) -> bool:
    """Return whether a doubtful word may mark the calls of one kind as failed.

    The answer depends on the words that the other calls of this kind have:

        word         they have other words         they all have this word
        empty        only if one is true or 1      no
        false or 0   yes                           yes
        true or 1    yes                           no
        any other    yes                           yes, unless these are all the writes of the log
    """
    other_words = {its_word for its_kind, its_word in groups if its_kind == kind} - {word}
    if not word:  # an empty field can mean "no" only if other calls say "yes"
        return not other_words.isdisjoint(YES)
    if other_words or word in NO:
        return True
    if word in YES:
        return False
    all_writes = guess.of_kind("write", "insert", "add", "delete", "lock", "other", None)
    is_on_every_write = kind == "write" and len(groups[kind, word]) >= len(all_writes)
    return not is_on_every_write


def kind_of_call(guess: Guess, function: str) -> str:
    """Return "read", "cas" for any conditional write, or "write"."""
    kind = vocabulary.kind_of(function)
    return (
        kind if kind in ("read", "cas") else "cas" if guess.reading.fields("version", function) else "write"
    )


def is_named_like_outcome(path: str) -> bool:
    return any(
        hint.fits(path) for hint in (COUNT, STATUS, ERROR, FLAGS["applied"], FLAGS["success"])
    ) and not (BOOKKEEPING.parts & set(vocabulary.parts(path)))


def refusals_of(guess: Guess, function: str) -> tuple[str, ...]:
    """Return what an answer that says no to a function may mean.

    A delete that found no value has observed its key, and can so prove a violation. One that was refused has
    observed nothing. The two must be offered apart, or a true answer could let a broken log pass.
    """
    if vocabulary.kind_of(function) == "delete":
        return ("absent", "fail")
    return ({"read": "absent", "cas": "mismatch"}.get(kind_of_call(guess, function), "fail"),)


def denials(guess: Guess, path: str, word: str, calls: Calls) -> Iterator[Alternative]:
    """Yield a suggestion for each way in which a field's value may be a negative answer to these operations.

    For example, they may have been refused, or have found no value.
    """
    refusals = calls.functions.map(lambda function: refusals_of(guess, function))
    for meaning in PREDICATES:
        if fitting := calls.at(refusals.where(methodcaller("count", meaning))):
            yield alternative_for(guess, path, word, meaning, fitting)


def alternative_for(guess: Guess, path: str, word: str, meaning: str, calls: Calls) -> Alternative:
    """Return the suggestion that a `word` in a field means an outcome, such as "fail", for these operations.

    It has a sentence for the user, and the options that would read the log in that way.
    """
    name = guess.table.short_name(path)
    functions = sorted(set(calls.functions.distinct()))
    having = {"": f"without {name}", ANY: f"with {name}"}.get(word, f"with {name} {word}")
    choice = Choice(words=tuple((f"{function}:{name}:{word}", meaning) for function in functions))
    if word == "false" and meaning == "mismatch" and not guess.reading.roles.get(path):
        choice = Choice(fields=(("applied", name),))
    subject = vocabulary.with_article(" or ".join(functions))
    return Alternative(f"{subject} {having} {PREDICATES[meaning]}", choice, only_excuses=meaning == "info")


def ask_for_token(guess: Guess, function: str, calls: Calls) -> None:
    """Ask whether a number that comes with each lock, and mostly rises, is a fencing token."""
    fields_without_role = guess.free(function=function)
    for path in fields_without_role:
        numbers = [answer for answer in guess.answered(path, calls) if answer is not None]
        if len(numbers) < 2 or not all(type(number) is int for number in numbers):
            continue
        steps_up = sum(one < other for one, other in pairwise(numbers))
        rises = steps_up >= MOSTLY * max(len(numbers) - 1, MIN_STEPS_OF_A_SERIES)
        is_bookkeeping = BOOKKEEPING.fits(path) or path == "index"
        if vocabulary.TOKEN.fits(path) or (rises and not is_bookkeeping):
            name = guess.table.short_name(path)
            alternative = Alternative(f"{name} is a fencing token", Choice(fields=(("result", name),)))
            guess.questions.append(Question(path, Choice(ignored=(name,)), (alternative,)))


def ask_for_wrapped_result(guess: Guess, function: str, calls: Calls) -> None:
    """Ask which part is the result, if reads answer with objects although writes are given plain values."""
    writes = guess.of_kind("write")
    for path in guess.reading.fields("result", function):
        if path in guess.stated or not writes or not guess.table.holds_only_objects(path):
            continue
        arguments = guess.values_of("argument", writes).distinct()
        written = tokens(value for value in arguments if type(value) in (str, int))
        inner = (part for part in guess.table.paths if part.startswith(f"{path}."))
        found = {
            part: tokens(guess.answered(part, calls))
            for part in inner
            if not guess.table.holds_only_objects(part)
        }
        parts = [
            Alternative(
                f"{part} is what a read returned",
                Choice(fields=(("result", part),)),
                is_unlikely=written.isdisjoint(values),
            )
            for part, values in found.items()
            if written and not are_flags(guess.answered(part, calls))
            if not values or _shapes(values) & _shapes(written)
        ]
        if parts:
            whole = Choice(fields=(("result", path),))
            guess.questions.append(Question(path, whole, tuple(parts), is_required=True))
