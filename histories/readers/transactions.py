"""Converts scanned transactions to columns without creating Python objects.

A million transactions are 100 MB of text, but several gigabytes of lists. So their actions are read from the
scanner's simple texts, and `History.values` parses a text on demand. This covers reads, and appends or
writes of integers. Any other history is built in the usual way.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple, overload

import orjson

from splitbrain.kernels.runtime import kernel, part

from ..columns import filled, number_rows, picked, zeros
from ..conventions import TRANSACTION
from ..history import OK, Actions
from .scan_values import (
    CLOSE_LIST,
    COMMA,
    NULL,
    OPEN_LIST,
    QUOTE,
    after_integer,
    after_name,
    as_word,
    read_integer,
    word_of,
)
from .texts import TextSet, add

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..columns import Column, Text
    from ..history import History
    from .scanner import Scanned
    from .texts import Texts

READ, APPEND, WRITE = map(word_of, ("r", "append", "w"))
NULL_ELEMENT = 1 << 62
"""The code for null among the elements. All integers must be closer to zero."""
BATCH = 1 << 12
"""Transactions that one call of the kernel reads."""
_SHORTEST = len('["r",0,0],')


class _Parsed(Sequence[Any]):
    """Values that are parsed when they are asked for."""

    def __init__(self, texts: TextSet, numbers: Column) -> None:
        self._texts = texts
        self._numbers = numbers

    def __len__(self) -> int:
        return len(self._numbers)

    def __iter__(self) -> Iterator[Any]:
        pool, begins = self._texts.pool, self._texts.begins
        return map(orjson.loads, (pool[begins[number] : begins[number + 1] - 1] for number in self._numbers))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, (list, _Parsed)) and list(self) == list(other)

    __hash__ = None  # type: ignore[assignment]  # like a list

    @overload
    def __getitem__(self, index: int) -> Any: ...
    @overload
    def __getitem__(self, index: slice) -> list[Any]: ...
    def __getitem__(self, index: int | slice) -> Any:
        if isinstance(index, slice):
            return list(_Parsed(self._texts, self._numbers[index]))
        return orjson.loads(self._texts[self._numbers[index]])


class _Source(NamedTuple):
    """The texts of values; by transaction its status and the numbers of its texts; the word for a write."""

    text: Text
    begins: Column
    status: Column
    values: Column
    results: Column
    writes: int


class _Found(NamedTuple):
    """Columns of `Actions` for one batch. `counts`: its actions, its elements, and earlier elements."""

    owner: Column
    kind: Column
    name: Column
    start: Column
    length: Column
    elements: Column
    counts: Column


def as_transactions(scanned: Scanned, name: str) -> History | None:
    """Return the history with its `actions`, or None if it has anything but the usual transactions."""
    draft, simple = scanned.draft, scanned.simple
    if draft.functions != [TRANSACTION] or draft.unapplied:
        return None
    lists = b'["append",' in simple.pool
    if (not lists and b'["w",' not in simple.pool) or min(scanned.values) < 0 or min(scanned.results) < 0:
        return None
    source = _Source(
        simple.pool, simple.begins, draft.status, scanned.values, scanned.results, APPEND if lists else WRITE
    )
    names = TextSet()
    first = filled(len(draft.f) + 1, 0)
    whole = [filled(0, 0) for _ in range(6)]
    for begin in range(0, len(draft.f), BATCH):
        end = min(begin + BATCH, len(draft.f))
        size = _measure(source, begin, end)
        most = size // _SHORTEST + 1
        owner, kind, named, start, length = (zeros(most) for _ in range(5))
        found = _Found(owner, kind, named, start, length, zeros(size // 2), filled(3, len(whole[-1])))
        if not _read_batch(source, begin, end, names.with_room(most, size), first, found):
            return None
        for each, batch in zip(whole, found, strict=False):
            each.frombytes(memoryview(batch).cast("B")[: 8 * found.counts[batch is found.elements]])  # type: ignore[arg-type]  # a column is a buffer
    owner, kind, named, start, length, elements = whole
    # Where lines have keys, an object is named by two words: that of its group and its own.
    key, firsts = number_rows(picked(draft.key, owner), named)
    labels = orjson.loads(names.joined())
    objects = [(draft.keys.table[draft.key[owner[action]]], labels[named[action]]) for action in firsts]
    if any(type(group) not in (str, int, type(None)) for group in draft.keys.table):
        return None
    history = replace(
        draft.history(name), values=_Parsed(simple, scanned.values), results=_Parsed(simple, scanned.results)
    )
    return replace(
        history,
        actions=Actions(lists, first, owner, kind, key, start, length, elements, objects, history.told),
    )


@part
def _told(source: _Source, transaction: int) -> int:
    """Return the text number of a transaction's result if it is ok, else of its invocation."""
    return source.results[transaction] if source.status[transaction] == OK else source.values[transaction]


@kernel
def _measure(source: _Source, begin: int, end: int) -> int:
    size = 0
    for transaction in range(begin, end):
        size += source.begins[_told(source, transaction) + 1] - source.begins[_told(source, transaction)]
    return size


@kernel
def _read_batch(source: _Source, begin: int, end: int, names: Texts, first: Column, found: _Found) -> bool:
    found.counts[0] = found.counts[1] = 0
    for transaction in range(begin, end):
        asked = source.begins[source.values[transaction]]
        told = source.begins[_told(source, transaction)]
        if source.text[asked] != OPEN_LIST or source.text[told] != OPEN_LIST:
            return False
        asked = asked + 1
        told = told + 1
        while source.text[told] != CLOSE_LIST:
            asked, told = _read_action(source, transaction, asked, told, names, found)
            if told < 0:
                return False
            asked = asked + (source.text[asked] == COMMA)
            told = told + (source.text[told] == COMMA)
        if source.text[asked] != CLOSE_LIST:
            return False
        first[transaction + 1] = first[begin] + found.counts[0]
    return True


@part
def _read_action(
    source: _Source, transaction: int, asked: int, told: int, names: Texts, found: _Found
) -> tuple[int, int]:
    """Read one action and compare it with its invocation. Return the ends of both."""
    text = source.text
    action = found.counts[0]
    name = after_name(text, told + 1, 0) if text[told] == OPEN_LIST else -1
    if name < 0 or text[name] != COMMA:
        return -1, -1
    does = as_word(text, told + 2, name - 1)
    value = after_name(text, name + 1, 0) if text[name + 1] == QUOTE else after_integer(text, name + 1)
    if does not in (READ, source.writes) or value < 0 or text[value] != COMMA:
        return -1, -1
    before = found.counts[1]
    end = _read_elements(source, value + 1, does, source.status[transaction] == OK, found)
    if end < 0 or text[end] != CLOSE_LIST:
        return -1, -1
    for place in range(told, value + 1 if does == READ else end):
        if text[asked] != text[place]:
            return -1, -1
        asked += 1
    if does == READ:
        if not _is_null(text, asked):
            return -1, -1
        asked += 4
    found.owner[action] = transaction
    found.kind[action] = does != READ
    found.start[action] = found.counts[2] + before
    found.name[action] = add(names, text, name + 1, value)
    found.length[action] = (
        found.counts[1] - before if does != READ or source.status[transaction] == OK else -1
    )
    found.counts[0] += 1
    return asked + 1, end + 1 if text[asked] == CLOSE_LIST else -1


@part
def _is_null(text: Text, at: int) -> bool:
    return text[at] == NULL & 0xFF  # no other simple value begins with its first letter


@part
def _read_elements(source: _Source, at: int, does: int, known: int, found: _Found) -> int:
    """Read what an action wrote or found, and return its end."""
    text = source.text
    if does == READ and _is_null(text, at):
        if known and source.writes == WRITE:
            found.elements[found.counts[1]] = NULL_ELEMENT
            found.counts[1] += 1
        return at + 4
    if does != READ or source.writes == WRITE:
        return _read_element(text, at, found)
    if text[at] != OPEN_LIST:
        return -1
    at += 1
    while at >= 0 and text[at] != CLOSE_LIST:
        at = _read_element(text, at + (text[at] == COMMA), found)
    return -1 if at < 0 else at + 1


@part
def _read_element(text: Text, at: int, found: _Found) -> int:
    end, element = read_integer(text, at)
    if end < 0 or not -NULL_ELEMENT < element < NULL_ELEMENT:
        return -1
    found.elements[found.counts[1]] = element
    found.counts[1] += 1
    return end
