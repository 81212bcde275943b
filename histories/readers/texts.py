"""An interning table of byte strings for kernels: each distinct text is stored once and numbered."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.kernels.runtime import kernel, part

from ..columns import eight_bytes, filled, mixed

if TYPE_CHECKING:
    from array import array

    from ..columns import Buffer, Column, Text

COUNT, WRITTEN = range(2)
"""In `Texts.state`: how many texts there are, and up to where the next one has been written."""
COMMA = ord(",")


class Texts(NamedTuple):
    """Text n is in `pool` from `begins[n]`, and a comma follows it. `slots` is a hash table of n + 1."""

    pool: Buffer
    begins: Column
    codes: Column
    slots: Column
    state: Column


class TextSet:
    """Owns the memory of `Texts`, and grows it between kernel calls."""

    def __init__(self) -> None:
        self.pool = bytearray()
        self.begins = filled(1, 0)
        self._codes = filled(0, 0)
        self._slots = filled(1, 0)
        self._state = filled(2, 0)

    def __len__(self) -> int:
        return self._state[COUNT]

    def __getitem__(self, number: int) -> bytearray:
        return self.pool[self.begins[number] : self.begins[number + 1] - 1]

    def with_room(self, texts: int, size: int) -> Texts:
        """Return the set with room for `texts` more texts of `size` bytes in total."""
        count = len(self) + texts
        self.pool += bytes(max(0, self.begins[len(self)] + size + texts - len(self.pool)))
        _pad(self.begins, count + 1)
        _pad(self._codes, count)
        if 2 * count > len(self._slots):
            self._slots = filled(2 << count.bit_length(), 0)
            _rehash(self._codes, len(self), self._slots)
        return Texts(self.pool, self.begins, self._codes, self._slots, self._state)

    def joined(self) -> bytes:
        """Return all texts as a JSON array."""
        return b"".join((b"[", self.pool[: max(0, self.begins[len(self)] - 1)], b"]"))


def _pad(values: array[int], count: int) -> None:
    values.extend(filled(count - len(values), 0))


@kernel
def _rehash(codes: Column, count: int, slots: Column) -> None:
    for number in range(count):
        slot = codes[number] & (len(slots) - 1)
        while slots[slot]:
            slot = (slot + 1) & (len(slots) - 1)
        slots[slot] = number + 1


@part
def start(texts: Texts) -> int:
    """Begin the next text anew, and return where it begins in the pool."""
    texts.state[WRITTEN] = texts.begins[texts.state[COUNT]]
    return texts.state[WRITTEN]


@part
def append(texts: Texts, text: Text, begin: int, end: int) -> None:
    """Append a piece and a comma to the next text."""
    offset = texts.state[WRITTEN] - begin
    for place in range(begin, end):
        texts.pool[offset + place] = text[place]
    texts.pool[offset + end] = COMMA
    texts.state[WRITTEN] = offset + end + 1


@part
def finish(texts: Texts, end: int) -> int:
    """Return the number of the next text, which was written up to `end`; keep it if it is new."""
    count = texts.state[COUNT]
    begin = texts.begins[count]
    code = 0
    last = max(begin, end - 1)
    for word in range((last - begin + 7) >> 3):
        code = mixed(code, _word(texts, begin + 8 * word, last))
    code = mixed(code, end - begin)
    if last < end:  # consecutive numbers get neighbouring slots, which saves cache misses
        code += texts.pool[last]
    slot = code & (len(texts.slots) - 1)
    while texts.slots[slot]:
        number = texts.slots[slot] - 1
        if texts.codes[number] == code and _is_text(texts, number, begin, end):
            return number
        slot = (slot + 1) & (len(texts.slots) - 1)
    texts.slots[slot] = count + 1
    texts.codes[count] = code
    texts.begins[count + 1] = end + 1
    texts.state[COUNT] = count + 1
    return count


@part
def _is_text(texts: Texts, number: int, begin: int, end: int) -> bool:
    offset = texts.begins[number] - begin
    if texts.begins[number + 1] != offset + end + 1:
        return False
    while begin < end and _word(texts, begin, end) == _word(texts, offset + begin, offset + end):
        begin += 8
    return begin >= end


@part
def _word(texts: Texts, at: int, end: int) -> int:
    """Return up to eight bytes of the pool."""
    word = eight_bytes(texts.pool, at)
    return word if end - at >= 8 else word & (1 << 8 * (end - at)) - 1


@part
def add(texts: Texts, text: Text, begin: int, end: int) -> int:
    """Return the number of a piece of text."""
    start(texts)
    append(texts, text, begin, end)
    return finish(texts, texts.state[WRITTEN] - 1)
