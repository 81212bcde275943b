"""Finds the pairs of `--map` and `--rename` that can have no effect on a log, so that `check` refuses them.

Such a pair names something that the log has, but only where it is not read. One set of options may serve many
logs, so a pair that finds nothing to act on is no mistake: a good run has no errors, and a short one no cas.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..answers import TRANSFER
from . import vocabulary
from .guess import OF_WRITES
from .guess_times import NUMBER
from .reading import ANY, MEANINGS, Choice

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .guess import Guess


class _Place(NamedTuple):
    """Where a role is read: in the requests or the answers of some kinds of function, or else of all."""

    description: str
    is_answer: bool
    kinds: tuple[str, ...] = ()


_ANSWERS = _Place("completions", is_answer=True)
_REQUESTS = _Place("invocations", is_answer=False)
_PLACES = {
    **dict.fromkeys(("result", "end", "error", "unknown", "outcome", "applied"), _ANSWERS),
    **dict.fromkeys(("start", "if-absent"), _REQUESTS),
    "expected": _Place("the invocations of a cas", is_answer=False, kinds=("cas",)),
    **dict.fromkeys(TRANSFER, _Place("the invocations of a transfer", is_answer=False, kinds=("other",))),
    "found": _Place("the completions of reads", is_answer=True, kinds=("read",)),
    "total": _Place("the completions of additions", is_answer=True, kinds=OF_WRITES["total"]),
    "previous": _Place("the completions of writes", is_answer=True, kinds=OF_WRITES["previous"]),
}
"""For each name in `--map`, the records in which its field is read. Other roles are read in all."""
TYPE_HOLDS = "an entry's type overrules its error unless --map outcome names that field"


def unused_options(guess: Guess) -> Iterator[tuple[Choice, str]]:
    """Yield each pair that can have no effect, with the reason."""
    for role, paths in (guess.mapped | guess.mapped_in_writes).items():
        for path in paths:
            reasons = (
                why(guess, role, path) for why in (_misplaced, _unread_time, _unread_value, _unread_error)
            )
            if reason := next(filter(None, reasons), ""):
                yield Choice(fields=((role, guess.table.short_name(path)),)), reason
    for spelling, meaning in guess.names.words.items():
        if reason := _unread_word(guess, spelling, meaning):
            yield Choice(words=((spelling, meaning),)), reason


def _misplaced(guess: Guess, role: str, path: str) -> str:
    place = _PLACES.get(role)
    if place is None or not any(guess.table.column(path)):
        return ""
    look = guess.answered if place.is_answer else guess.asked
    for function, calls in guess.calls.items():
        if not place.kinds or vocabulary.kind_of(function) in place.kinds:
            if any(value is not None for value in look(path, calls)):
                return ""
        elif place.is_answer and path in guess.reading.fields("result", function):
            return ""  # reads have their results there, and no write has replaced a value
    return f"it is read only in {place.description}, and none of those has the field"


def _unread_time(guess: Guess, role: str, path: str) -> str:
    assigned = guess.reading.role(path)
    if role not in ("start", "end", "time", "duration"):
        return ""
    if guess.has_events:
        if role == "duration":
            return "invocations and completions are logged apart, so no duration is read"
        has_times = any(type(stamp) in NUMBER for stamp in guess.table.stamps(path))
        return "" if has_times else "the field holds no times"
    bounds = guess.reading.fields("start") + guess.reading.fields("end")
    if assigned == "time" or (assigned == "duration" and len(bounds) > 1):
        return f"the times are taken from {' and '.join(bounds)}, which --map start and --map end can change"
    return ""


def _unread_value(guess: Guess, role: str, path: str) -> str:
    others = {other for function in guess.calls for other in guess.reading.fields("argument", function)}
    if role == "value" and others and not guess.reading.roles.get(path):
        return "no operation has its value in that field"
    return ""


def _unread_error(guess: Guess, role: str, path: str) -> str:
    if role != "error" or not _is_overruled(guess, path):
        return ""
    entries = zip(guess.table.first_of(guess.reading.fields("event")), guess.table.words(path), strict=True)
    types = {entry_type for entry_type, word in entries if word and not vocabulary.is_no_error(word)}
    return (
        f"only entries of the type ok have the field, and {TYPE_HOLDS}"
        if types - {"invoke"} == {"ok"}
        else ""
    )


def _is_overruled(guess: Guess, path: str) -> bool:
    """Return whether a field holds the errors of entries whose type says how they ended."""
    return guess.reading.role(path) == "error" and guess.reading.meaning(path, ANY) == "ok"


def _unread_word(guess: Guess, spelling: str, meaning: str) -> str:
    table, reading = guess.table, guess.reading
    if any(
        spelling in table.all_words(path) for path in (*reading.fields("function"), *reading.fields("event"))
    ):
        return ""
    # A bare number may name a function or a status that this log lacks, and also be some client's.
    having = [path for path in table.paths if not spelling.isdigit() and spelling in table.few_words(path)]
    is_outcome = not reading.outcomes.keys().isdisjoint(having)
    if meaning not in MEANINGS:
        names_a_field = any(map(table.called, spelling.split(":")[:-1]))
        return f"an outcome is one of {', '.join(MEANINGS)}" if is_outcome or names_a_field else ""
    named = [path for name in spelling.split(":")[:-1] for path in table.called(name)] or having
    if named and all(_is_overruled(guess, path) for path in named):
        return TYPE_HOLDS
    unread = [path for path in having if path in guess.notes]
    if unread and not is_outcome:
        name = table.short_name(unread[0])
        return f"{name} is read as an outcome only if you name it too, as in {name}:{spelling}={meaning}"
    return ""
