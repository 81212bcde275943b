"""Guesses which fields of a log make up the key, by names such as `table` or `path`, and asks about others.

A field is not taken for a key just because each value is read with the same field value as it was written
with. The name of the node looks like that too in a split brain.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from ..coded import Coded, together
from . import vocabulary
from .reading import Alternative, Choice, Question
from .records import are_flags, tokens
from .vocabulary import BOOKKEEPING, KEY, KEY_SPACE, LIKE_KEY, WRITES

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .calls import Calls
    from .guess import Guess

MIN_AGREEMENT = 0.9
"""The share of reads that must be consistent with a field being a key, for that to count as likely.

It applies to fields whose names don't suggest a key. Likely meanings are suggested to the user first.
"""
SUFFIXES = frozenset({"id", "name", "no", "num", "number", "idx", "index"})
"""Parts of a field's name that are ignored, so that `table_id` means the same as `table`."""
VERSIONS = frozenset({"version", "revision", "rev", "etag", "generation", "epoch", "lsn"})
"""Parts of a field's name that show it to be a version and not a key, as in `row_version`."""


def guess_key(guess: Guess) -> None:
    """Mark the fields whose names suggest it as parts of the key, and ask the user about other candidates."""
    if "key" in guess.mapped:  # the option names the whole key, but a file may leave a part of it open
        return
    reads = guess.of_kind("read")
    writes = guess.of_kind(*WRITES)
    free = [path for path in guess.free(LIKE_KEY) if not guess.reading.roles.get(path)]
    if reads and writes:
        for path in guess.of_requests(free):
            if _may_be_key_despite_its_name(guess, path, reads):
                guess.questions.append(whether_it_is_a_key(guess, path, ()))
            if not may_be_key(guess, path, reads, writes):
                continue
            keys = guess.reading.fields("key")
            agrees = _agreement(guess, path, reads)
            if _is_named_like_key(guess, path):
                guess.assign([path], "key")
                guess.remarks += (
                    []
                    if KEY.fits(path)
                    else [f"the field {path} was read as {'part of ' * bool(keys)}the key"]
                )
                if not all(agrees) and not KEY.fits(path):
                    guess.questions.append(_whether_it_is_no_key(guess, path, keys))
            elif not _changes_with_every_write(guess, path, guess.of_kind("write") or writes):
                is_likely = sum(agrees) >= MIN_AGREEMENT * len(agrees) or agrees.count(False) <= 1
                guess.questions.append(whether_it_is_a_key(guess, path, keys, is_unlikely=not is_likely))


def _is_named_like_key(guess: Guess, path: str) -> bool:
    """Return whether a field names what is stored. `db` may name a server, and so may `table_owner`."""
    has_key = bool(guess.reading.fields("key"))
    *_, noun = ["", *(part for part in vocabulary.parts(vocabulary.last_name(path)) if part not in SUFFIXES)]
    if vocabulary.DATABASE.fits(path) and noun != "key":
        return False
    if noun in ("url", "uri") and any("://" in word for word in guess.table.all_words(path)):
        return False
    if LIKE_KEY.exactly(path):
        return not has_key and not _numbers_operations(guess, path)
    return noun in KEY_SPACE.parts or (not has_key and (noun in LIKE_KEY.parts or KEY.fits(path)))


def _numbers_operations(guess: Guess, path: str) -> bool:
    """Return whether each client's operations have rising numbers in a field."""
    clients = guess.table.first_of(guess.reading.fields("client"))
    column = guess.table.column(path)
    latest: dict[str, int] = {}
    for call in sorted(guess.together(guess.calls.values()), key=lambda call: call.start):
        client = str(clients[call.request])
        number = column[call.request]
        if type(number) is not int or number <= latest.get(client, -1):
            return False
        latest[client] = number
    return True


def _changes_with_every_write(guess: Guess, path: str, writes: Calls) -> bool:
    """Return whether a field would give each write a key of its own, so that no read could be stale."""
    keys = guess.reading.fields("key")
    values = guess.asked(path, writes)
    if not keys and len(writes) <= 2 and all(type(each) is str for each in values):
        return False  # the least example of a log with two keys
    columns = [guess.table.words(each).at(writes.requests) for each in (*keys, path)]
    return len(set(together(*columns).distinct())) == len(writes)


def whether_it_is_a_key(
    guess: Guess, path: str, others: Sequence[str], *, is_unlikely: bool = False
) -> Question:
    name = guess.table.short_name(path)
    option = "+".join([*map(guess.table.short_name, others), name])
    words = f"{name} is {'part of ' * bool(others)}the key"
    alternative = Alternative(
        words, Choice(fields=(("key", option),)), only_excuses=True, is_unlikely=is_unlikely
    )
    return Question(path, Choice(ignored=(name,)), (alternative,))


def _may_be_key_despite_its_name(guess: Guess, path: str, reads: Calls) -> bool:
    """Return whether a field with a name such as `peer` or `host` may be the key, and not a server.

    It may if the log has no other key, and reads have several values in it that don't look like nodes.
    """
    if guess.is_native or guess.reading.fields("key") or not vocabulary.NODE_OR_KEY.exactly(path):
        return False
    found = reads.at(guess.values_of("result", reads).where(bool))
    read = set(guess.table.words(path).at(found.requests).distinct())
    return len(read) > 1 and not any(map(vocabulary.ADDRESS.fullmatch, read))


def _whether_it_is_no_key(guess: Guess, path: str, others: Sequence[str]) -> Question:
    """Return a question to the user on whether a field that was taken for a part of the key really is one.

    It is asked if only the field's name suggested that, and some reads contradict it.
    """
    name = guess.table.short_name(path)
    option = "+".join([*map(guess.table.short_name, others), name])
    alternative = Alternative(f"{name} is no key", Choice(ignored=(name,)), only_excuses=True)
    return Question(path, Choice(fields=(("key", option),)), (alternative,))


def may_be_key(guess: Guess, path: str, reads: Calls, writes: Calls) -> bool:
    if guess.table.is_opened(path) or (BOOKKEEPING.fits(path) and not LIKE_KEY.fits(path)):
        return False
    read = guess.asked(path, reads).distinct()
    written = guess.asked(path, writes).distinct()
    is_version = not VERSIONS.isdisjoint(vocabulary.parts(path)) or vocabulary.REVISION.exactly(path)
    if is_version or not all(type(each) in (str, int) for each in (*read, *written)):
        return False
    if are_flags((*read, *written)) and not KEY.fits(path):
        return False
    if guess.asked(path, writes) == guess.values_of("argument", writes) and not KEY.fits(path):
        return False  # a copy of the value agrees with every read
    different = {*read, *written}
    is_address = all(vocabulary.ADDRESS.fullmatch(str(each)) for each in different)
    is_status = any(hint.fits(path) for hint in (vocabulary.STATUS, vocabulary.ERROR, vocabulary.COUNT))
    is_other = (is_address or is_status or BOOKKEEPING.parts & set(vocabulary.parts(path))) and not KEY.fits(
        path
    )
    return len(different) > 1 and not set(read).isdisjoint(written) and not is_other


def _agreement(guess: Guess, path: str, reads: Calls) -> list[bool]:
    """Return for each value that was read whether a write of it had the same value in the field `path`.

    If so throughout, the field behaves like a part of the key.
    """
    keys = together(Coded.same("", len(guess.table)), *map(guess.table.words, guess.reading.fields("key")))
    places: dict[Any, set[Any]] = defaultdict(set)
    for key, value, cell in _values_of(guess, "argument", guess.of_kind(*WRITES), keys, path):
        places[key, value].add(cell)
    returned = _values_of(guess, "result", reads, keys, path)
    return [cell in found for key, value, cell in returned if (found := places.get((key, value)))]


def _values_of(
    guess: Guess, role: str, calls: Calls, keys: Coded[Any], path: str
) -> Iterator[tuple[Any, Any, Any]]:
    """Yield each value with a `role` in some calls, between the call's key and its cell in `path`."""
    look = guess.answered if role == "result" else guess.asked
    for function, places in calls.functions.groups():
        own = calls.at(places)
        if fields := [look(each, own) for each in guess.fields_of(role, function)]:
            rows = zip(
                keys.at(own.requests), together(*fields).map(tokens), guess.asked(path, own), strict=True
            )
            yield from ((key, value, cell) for key, values, cell in rows for value in values)
