"""What a log itself shows about the effect of each call, without a search.

A write is *seen* if a read returned a value that only it wrote. It is *missed* if it is not seen and a later
read returned an older value, or if it is a cas whose expected value was not there. A read is seen if it
returned a value, and missed if it returned none although a write had completed.
A delete is missed as a write is. An element that was added is missed if no read has it, although one has an
element that was added later.

In a correct system no successful call is missed, and no refused one is seen. That tells a field that marks
refusals from one that merely varies.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from itertools import accumulate
from math import inf
from typing import TYPE_CHECKING, Any, Literal

from ..keys import identity, is_transaction
from . import vocabulary
from .records import is_empty

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from .guess import Guess, GuessedCall

Effect = Literal["seen", "missed", "none"]


def token(value: Any) -> Any:
    """Return a hashable stand-in for a value, the same for a number and its text."""
    return value if type(value) is str else str(value) if type(value) is int else identity(value)


def leaves(value: Any) -> Iterator[Any]:
    if isinstance(value, list):
        for each in value:
            yield from leaves(each)
    else:
        yield value


def tokens(values: Iterable[Any]) -> set[Any]:
    """Return the stand-ins of the values, and of the elements of lists, that are not empty."""
    return {
        token(leaf) for each in values for leaf in leaves(each) if not is_empty(leaf) and leaf is not True
    }


class Effects:
    """The effect of each of the calls that a reading takes for successful."""

    def __init__(self, guess: Guess, successful: Sequence[GuessedCall]) -> None:
        self._guess = guess
        keys = zip(*map(guess.table.words, guess.reading.fields("key")), strict=True)
        self._keys = list(keys) or [()] * len(guess.table.records)
        self._writers: dict[Any, list[GuessedCall]] = defaultdict(list)
        """By key and value."""
        self._removed = {self._keys[call.request] for call in guess.of_kind("delete")}
        self._first_write: dict[Any, float] = {}
        self._seen: set[GuessedCall] = set()
        for calls in guess.calls.values():
            for call in calls:
                for written in self._written(call):
                    self._writers[written].append(call)
        found: dict[Any, list[tuple[float, float]]] = defaultdict(list)
        for call in successful:
            key = self._keys[call.request]
            if vocabulary.kind_of(call.function) in ("write", "insert", "add"):
                self._first_write[key] = min(call.end, self._first_write.get(key, inf))
            for read in self._read(call):
                writers = self._writers.get(read, ())
                self._seen.update(writers if len(writers) == 1 else ())
                found[key] += [(call.start, max(each.end for each in writers))] if writers else []
            if self._found_nothing(call) and key not in self._removed:
                found[key].append((call.start, -inf))
        self._oldest = {key: _suffix_minima(sorted(reads)) for key, reads in found.items()}
        """By key: the earliest end of a write whose value a read returned that began after some time."""
        self._seen_starts: dict[Any, list[tuple[float, float]]] = defaultdict(list)
        for call in self._seen:
            self._seen_starts[self._keys[call.request]].append((call.start, call.end))
        self._earliest_ends = {key: _suffix_minima(sorted(each)) for key, each in self._seen_starts.items()}
        """By key: the earliest end of a seen write that began after some time."""

    def of(self, call: GuessedCall) -> Effect:
        key, kind = self._keys[call.request], vocabulary.kind_of(call.function)
        if kind == "read":
            if not self._found_nothing(call):
                return "seen"
            is_missed = key not in self._removed and self._first_write.get(key, inf) < call.start
            return "missed" if is_missed and vocabulary.plain(call.function) in ("get", "read") else "none"
        if call in self._seen:
            return "seen"
        if kind in ("write", "cas", "delete"):
            is_missed = _least_after(self._oldest.get(key), call.end) < call.start and (
                kind != "delete" or key in self._removed
            )
            return "missed" if is_missed or (kind == "cas" and self._cannot_match(call)) else "none"
        # Elements stay, so one that was passed over by later ones is missed.
        is_unique = any(len(self._writers[each]) == 1 for each in self._written(call))
        return (
            "missed" if is_unique and _least_after(self._earliest_ends.get(key), call.end) < inf else "none"
        )

    def _comparison(self, call: GuessedCall) -> tuple[Any, Any]:
        new = self._guess.value_of("argument", call)
        return (
            (new[0], new[1])
            if isinstance(new, list) and len(new) == 2
            else (self._guess.value_of("expected", call), new)
        )

    def _written(self, call: GuessedCall) -> list[Any]:
        key, kind, value = (
            self._keys[call.request],
            vocabulary.kind_of(call.function),
            self._guess.value_of("argument", call),
        )
        if is_transaction(value):
            return [(key, name, token(each)) for f, name, each in value if f not in ("r", "read")]
        value = self._comparison(call)[1] if kind == "cas" else value
        return [] if kind == "read" or value is None else [(key, token(value))]

    def _read(self, call: GuessedCall) -> list[Any]:
        key, result = self._keys[call.request], self._guess.value_of("result", call)
        if is_transaction(result):
            reads = [(name, found) for f, name, found in result if f in ("r", "read")]
            return [(key, name, token(each)) for name, found in reads for each in leaves(found)]
        return (
            [(key, token(each)) for each in leaves(result)]
            if vocabulary.kind_of(call.function) == "read"
            else []
        )

    def _found_nothing(self, call: GuessedCall) -> bool:
        if vocabulary.kind_of(call.function) != "read":
            return False
        return is_empty(self._guess.value_of("result", call)) and not any(
            each in self._writers for each in self._read(call)
        )

    def _cannot_match(self, call: GuessedCall) -> bool:
        """Return whether the expected value was not yet written, or had been overwritten."""
        key, expected = self._keys[call.request], self._comparison(call)[0]
        if is_empty(expected) and (key, token(expected)) not in self._writers:
            return key not in self._removed and self._first_write.get(key, inf) < call.start
        writers = [each for each in self._writers.get((key, token(expected)), ()) if each.start <= call.end]
        if not writers:
            return True
        return _least_after(self._earliest_ends.get(key), max(each.end for each in writers)) < call.start


def _suffix_minima(pairs: Sequence[tuple[float, float]]) -> tuple[list[float], list[float]]:
    """Prepare sorted pairs of a time and a number for `_least_after`."""
    minima = list(accumulate((number for _, number in reversed(pairs)), min))
    return [time for time, _ in pairs], [*reversed(minima), inf]


def _least_after(prepared: tuple[list[float], list[float]] | None, time: float) -> float:
    return inf if prepared is None else prepared[1][bisect_right(prepared[0], time)]
