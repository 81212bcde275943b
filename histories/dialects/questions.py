"""The options that are offered for a field that is not understood.

An option is offered only if the field has the shape for it. If none is left, the user can still ignore the
field, or convert the log. Whether its values agree with the writes only orders the offers.

This is part of guessing the *reading* of a foreign log: the *role* of each field, such as the client or the
result, and the *meaning* of each word that tells an outcome (`PREDICATES`). The terms are:

    Guess         the log's `table` of records, its `calls` by function, and the `reading` so far
    path          the name of a field, such as `Output.Value`
    word          the value of a field as text; "" if it is empty or missing
    function      the log's name for an operation; its *kind* is read, write, cas, add and so on
    Choice        a change to the reading: `fields` as by --map, `words` as by --rename, `ignored` fields
    Alternative   an offer: a `Choice`, with the words that complete "If ..."
    Question      a field, the `Choice` that the reading assumes for it, and the alternatives

`guess.asked` and `guess.answered` return a field's value in the request and in the answer of each call. An
alternative that `only_excuses` can put a violation in doubt, but not a pass. One that `is_unlikely` is
offered last.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any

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
    from collections.abc import Iterable, Iterator, Sequence

    from .guess import Guess, GuessedCall

MAX_WORDS, MAX_OFFERED_WORDS = 6, 3
"""A field with more words, or more doubtful ones, is offered as an outcome as a whole, not word by word."""
MIN_STEPS_OF_A_SERIES = 6
"""A shorter series of numbers may rise by chance, so it has to rise as often as one of this length."""
MOSTLY = 0.8
"""The share of the steps in which a number must rise to look like a fencing token."""
PREDICATES = {
    "ok": "succeeded",
    "absent": "found no value",
    "mismatch": "compared unequal",
    "fail": "was refused",
    "info": "may or may not have happened",
}
"""By meaning, what an offer says of an operation."""


def offers(
    guess: Guess, path: str, functions: Sequence[str], calls: Sequence[GuessedCall], successes: set[str]
) -> list[Alternative]:
    """Return the meanings that a field may have in some functions.

    `calls` are those whose outcome it could change, and `successes` its words in reads that found a value.

    The offers come in this order: a counter's total, a stored value, an outcome word by word, the client, and
    the time. If none of the last three fits, a field that looks like a status is offered as the outcome.
    """
    name = guess.table.short_name(path)
    words = set(guess.table.words(path))
    totals = list(_as_total(guess, path, functions))
    found = [*totals, *_as_stored_value(guess, path, functions)]
    is_flag = words <= {"", *NO, *YES}
    may_be_outcome = is_flag or not (totals or _may_be_client(guess, path) or _is_identifier(guess, path))
    others = list(_meanings_of_words(guess, path, calls, successes)) if may_be_outcome else []
    others += [
        Alternative(f"{name} is the {noun}", Choice(fields=((role, name),)))
        for role, noun, fits in (
            ("process", "client", _may_be_client),
            ("time", "time", _may_be_time),
        )
        if fits(guess, path)
    ]
    # A status has few words, and successful reads all have the same one.
    is_like_status = not is_flag and len(words) <= MAX_STATUSES and len(successes - {""}) <= 1
    if not others and may_be_outcome and is_like_status and _repeats(guess, path):
        others = [Alternative(f"{name} tells how an operation ended", Choice(fields=(("outcome", name),)))]
    return found + others


def ignoring(guess: Guess, path: str, functions: Iterable[str]) -> Choice:
    """Return the options that ignore a field in some functions, and leave it its roles in the others."""
    name = guess.table.short_name(path)
    return Choice(
        ignored=tuple(f"{function}:{name}" for function in functions)
        if guess.reading.roles.get(path)
        else (name,)
    )


def _as_total(guess: Guess, path: str, functions: Sequence[str]) -> Iterator[Alternative]:
    """Yield the roles that would check the numbers that additions answer with."""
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

    Go logs the zero value of a field that a function doesn't use.
    """
    for path in guess.mapped_in_writes.get("previous", ()):
        name = guess.table.short_name(path)
        functions = _writes_that_answer_with(guess, path)
        empty = [function for function in functions if not any(guess.answered(path, guess.calls[function]))]
        for function in empty:
            is_open = guess.reading.role(path, function) in ("previous", "exchange")
            if is_open and empty != functions and (function, path) not in guess.previous_by_function:
                words = f"{name} is not the value that {vocabulary.with_article(function)} found"
                unused = Alternative(words, Choice(ignored=(f"{function}:{name}",)), only_excuses=True)
                yield Question(path, _as_previous(guess, path, function), (unused,))


def _as_stored_value(guess: Guess, path: str, functions: Sequence[str]) -> Iterator[Alternative]:
    """Yield the roles that would check a field of answers as the value that a function found."""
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
    """Return which of integers, words of an outcome and other values there are among some `tokens`."""
    return {
        "integer" if word.lstrip("-").isdigit() else "outcome" if vocabulary.is_status(word) else "other"
        for word in map(str, values)
    }


def _repeats(guess: Guess, path: str) -> bool:
    """Return whether each word of a field occurs in at least two records, on average."""
    return 2 * len(set(guess.table.words(path))) <= len(guess.table.records)


def _is_identifier(guess: Guess, path: str) -> bool:
    """Return whether a field is named like an id or a revision, or differs in every answer."""
    words = guess.words_of(path, (call for calls in guess.calls.values() for call in calls))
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


def _meanings_of_words(
    guess: Guess, path: str, calls: Sequence[GuessedCall], successes: set[str]
) -> Iterator[Alternative]:
    """Yield what each word of a field with few words may say about the calls that have it."""
    name = guess.table.short_name(path)
    words = guess.table.words(path)
    # The calls by their kind and their word, without the words whose meaning the user has stated.
    groups: dict[tuple[str, str], list[GuessedCall]] = {}
    for call in calls:
        word = "" if call.answer is None else words[call.answer]
        if not guess.stated_meaning(path, word, call.function):
            groups.setdefault((kind_of_call(guess, call.function), word), []).append(call)
    # If all successful reads have "", false or 0, that may be Go's zero value for a field that reads don't
    # use. It then doesn't show that the word means success.
    if len(successes) == 1:
        successes = successes - {"", *NO}
    writes = len(guess.of_kind("write", "insert", "add", "delete", "lock", "other", None))
    used = {word for _, word in groups}
    # The words that neither come with a successful read, nor are known to mean success.
    doubtful = {word for word in used - successes if vocabulary.meaning_of_status(word) != "ok"}
    if len(doubtful) > MAX_OFFERED_WORDS or len(used) > MAX_WORDS:
        return
    # The rarest words come first, since failures are rare. A true flag of a cas comes last.
    for kind, word in sorted(
        groups, key=lambda group: (group[0] == "cas" and group[1] in YES, len(groups[group]), group)
    ):
        marked = groups[kind, word]
        has_values = kind == "read" and any(guess.value_of("result", call) for call in marked)
        # An empty field can mean "no" only if other calls of this kind say "yes".
        is_omitted = not word and not any((kind, yes) in groups for yes in YES)
        if word not in doubtful or has_values or is_omitted:
            continue
        # Neither a flag that is always true marks a failure, nor a word that every write has.
        is_only_word_of_kind = not any(other_kind == kind and other != word for other_kind, other in groups)
        is_on_every_write = kind == "write" and len(marked) >= writes
        may_mean_failure = word in NO or not (word in YES or is_on_every_write)
        if not is_only_word_of_kind or may_mean_failure:
            for meaning in (refusal_of(guess, marked[0].function), "info"):
                yield alternative_for(guess, path, word, meaning, marked)
        elif kind == "cas":
            yield Alternative(f"{name} tells whether a cas matched", Choice(fields=(("applied", name),)))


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


def refusal_of(guess: Guess, function: str) -> str:
    """Return the meaning of an answer that says no to a function."""
    return {"read": "absent", "cas": "mismatch"}.get(kind_of_call(guess, function), "fail")


def alternative_for(
    guess: Guess, path: str, word: str, meaning: str, calls: Sequence[GuessedCall]
) -> Alternative:
    """Return the reading in which a word of a field has a meaning for the functions of some calls."""
    name = guess.table.short_name(path)
    functions = sorted({call.function for call in calls})
    having = {"": f"without {name}", ANY: f"with {name}"}.get(word, f"with {name} {word}")
    choice = Choice(words=tuple((f"{function}:{name}:{word}", meaning) for function in functions))
    if word == "false" and meaning == "mismatch" and not guess.reading.roles.get(path):
        choice = Choice(fields=(("applied", name),))
    subject = vocabulary.with_article(" or ".join(functions))
    predicate = PREDICATES[meaning]
    if meaning == "fail" and all(vocabulary.kind_of(function) == "delete" for function in functions):
        predicate = f"{PREDICATES['absent']} or {predicate}"
    return Alternative(f"{subject} {having} {predicate}", choice, only_excuses=meaning == "info")


def ask_for_token(guess: Guess, function: str, calls: Sequence[GuessedCall]) -> None:
    """Ask whether a number that comes with each lock, and mostly rises, is a fencing token."""
    for path in guess.free(None, function):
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


def ask_for_wrapped_result(guess: Guess, function: str, calls: Sequence[GuessedCall]) -> None:
    """Ask which part is the result, if reads answer with objects although writes are given plain values."""
    writes = guess.of_kind("write")
    for path in guess.reading.fields("result", function):
        if path in guess.stated or not writes or not guess.table.holds_only_objects(path):
            continue
        arguments = (guess.value_of("argument", call) for call in writes)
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
