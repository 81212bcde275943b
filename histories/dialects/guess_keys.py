"""Finds the parts of the key by names such as `table` or `path`, and asks about other fields that may be one.

That each value is read where it was written makes no field a key: the sides of a split brain look the same.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from . import vocabulary
from .reading import Alternative, Choice, Question
from .records import are_flags, tokens
from .vocabulary import BOOKKEEPING, KEY, KEY_SPACE, LIKE_KEY, WRITES

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from .guess import Guess, GuessedCall

MIN_AGREEMENT = 0.9
"""The share of reads that must agree with a key. The others may be the violation."""
VERSIONS = frozenset({"version", "revision", "rev", "etag", "generation", "epoch", "lsn"})
"""With such a part, a name like `row_version` is that of no key."""


def guess_key(guess: Guess) -> None:
    """Add the fields that are named like a part of the key, and ask about others."""
    if "key" in guess.mapped:  # the option names the whole key, but a file may leave a part of it open
        return
    reads, writes = guess.of_kind("read"), guess.of_kind(*WRITES)
    free = [path for path in guess.free(LIKE_KEY) if not guess.reading.roles.get(path)]
    for path in guess.of_requests(free) if reads and writes else ():
        if _may_be_key_despite_its_name(guess, path, reads):
            guess.questions.append(_whether_it_is_a_key(guess, path, ()))
        if not _may_be_key(guess, path, reads, writes):
            continue
        keys = guess.reading.fields("key")
        agrees = _agreement(guess, path, reads)
        is_named = KEY_SPACE.fits(path) or (not keys and LIKE_KEY.fits(path))
        # In a short log, the one read that is the violation is a large share.
        is_contradicted = sum(agrees) < MIN_AGREEMENT * len(agrees) and agrees.count(False) > 1
        if is_contradicted and not KEY.fits(path):
            continue
        if is_named:
            guess.assign([path], "key")
            guess.remarks += (
                [] if KEY.fits(path) else [f"the field {path} was read as {'part of ' * bool(keys)}the key"]
            )
            if not all(agrees) and not KEY.fits(path):
                guess.questions.append(_whether_it_is_no_key(guess, path, keys))
        elif not _changes_with_every_write(guess, path, guess.of_kind("write") or writes):
            guess.questions.append(_whether_it_is_a_key(guess, path, keys))


def _changes_with_every_write(guess: Guess, path: str, writes: Sequence[GuessedCall]) -> bool:
    """Return whether a field would give each write a key of its own, so that no read could be stale."""
    keys, values = guess.reading.fields("key"), guess.asked(path, writes)
    if not keys and len(writes) <= 2 and all(type(each) is str for each in values):
        return False  # the least example of a log with two keys
    columns = [guess.table.words(each) for each in (*keys, path)]
    return len({tuple(words[call.request] for words in columns) for call in writes}) == len(writes)


def _whether_it_is_a_key(guess: Guess, path: str, others: Sequence[str]) -> Question:
    name = guess.table.short_name(path)
    option = "+".join([*map(guess.table.short_name, others), name])
    words = f"{name} is {'part of ' * bool(others)}the key"
    alternative = Alternative(words, Choice(fields=(("key", option),)), only_excuses=True)
    return Question(path, Choice(ignored=(name,)), (alternative,))


def _may_be_key_despite_its_name(guess: Guess, path: str, reads: Sequence[GuessedCall]) -> bool:
    """Return whether a log without a key reads several peers or hosts, which are not named like nodes."""
    if guess.is_native or guess.reading.fields("key") or not vocabulary.NODE_OR_KEY.exactly(path):
        return False
    read = {guess.table.words(path)[call.request] for call in reads if guess.value_of("result", call)}
    return len(read) > 1 and not any(map(vocabulary.ADDRESS.fullmatch, read))


def _whether_it_is_no_key(guess: Guess, path: str, others: Sequence[str]) -> Question:
    """Return the question about a field that only its name makes a key, and that some reads contradict."""
    name = guess.table.short_name(path)
    option = "+".join([*map(guess.table.short_name, others), name])
    alternative = Alternative(f"{name} is no key", Choice(ignored=(name,)), only_excuses=True)
    return Question(path, Choice(fields=(("key", option),)), (alternative,))


def _may_be_key(guess: Guess, path: str, reads: Sequence[GuessedCall], writes: Sequence[GuessedCall]) -> bool:
    if guess.table.is_opened(path) or (BOOKKEEPING.fits(path) and not LIKE_KEY.fits(path)):
        return False
    read, written = guess.asked(path, reads), guess.asked(path, writes)
    is_version = not VERSIONS.isdisjoint(vocabulary.parts(path)) or vocabulary.REVISION.exactly(path)
    if is_version or not all(type(each) in (str, int) for each in (*read, *written)):
        return False
    if are_flags((*read, *written)) and not KEY.fits(path):
        return False
    if written == [guess.value_of("argument", call) for call in writes] and not KEY.fits(path):
        return False  # a copy of the value agrees with every read
    different = {*read, *written}
    is_address = all(vocabulary.ADDRESS.fullmatch(str(each)) for each in different)
    is_status = any(hint.fits(path) for hint in (vocabulary.STATUS, vocabulary.ERROR, vocabulary.COUNT))
    is_other = (is_address or is_status or BOOKKEEPING.parts & set(vocabulary.parts(path))) and not KEY.fits(
        path
    )
    return len(different) > 1 and not set(read).isdisjoint(written) and not is_other


def _agreement(guess: Guess, path: str, reads: Sequence[GuessedCall]) -> list[bool]:
    """Return whether each read value was written with the same value of a field."""
    reading, column = guess.reading, guess.table.column(path)
    keys = list(zip(*map(guess.table.words, reading.fields("key")), strict=True)) or [()] * len(column)
    places: dict[Any, set[Any]] = defaultdict(set)
    for call in guess.of_kind(*WRITES):
        for value in _values_of(guess, "argument", call):
            places[keys[call.request], value].add(column[call.request])
    return [
        column[call.request] in found
        for call in reads
        for value in _values_of(guess, "result", call)
        if (found := places.get((keys[call.request], value)))
    ]


def _values_of(guess: Guess, role: str, call: GuessedCall) -> Collection[Any]:
    number = call.answer if role == "result" else call.request
    paths = guess.fields_of(role, call.function)
    return () if number is None else tokens(guess.table.column(path)[number] for path in paths)
