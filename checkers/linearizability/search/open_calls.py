"""Assigns each running call (that later completes) a bit in the configuration masks."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from ..calls import Kinds


class Opening(NamedTuple):
    """A running call and its kind."""

    call: int
    kind: int


class OpenCalls:
    """Gives each running call a bit, so that a set of running calls can be a small bit mask.

    If steps are undone in reverse order, each call gets back the bit that it had.
    """

    def __init__(self, kinds: Kinds, most: int) -> None:
        self.by_bit: dict[int, Opening] = {}
        self.observers = 0
        """The bits of the calls that change no state in which they are legal."""
        self.mutators = 0
        """The bits of all other calls."""
        self._is_observer = kinds.observer
        self._free = [1 << slot for slot in reversed(range(most))]
        self._bits: dict[int, int] = {}

    def begin(self, call: int, kind: int) -> None:
        """Give a call a bit."""
        bit = self._bits[call] = self._free.pop()
        self.by_bit[bit] = Opening(call, kind)
        if self._is_observer[kind]:
            self.observers |= bit
        else:
            self.mutators |= bit

    def end(self, call: int) -> None:
        """Release a call's bit."""
        bit = self._bits.pop(call)
        del self.by_bit[bit]
        self.observers &= ~bit
        self.mutators &= ~bit
        self._free.append(bit)

    def bit_of(self, call: int) -> int:
        return self._bits[call]

    def calls(self) -> tuple[int, ...]:
        """Return the calls in the order of their invocations."""
        return tuple(sorted(opening.call for opening in self.by_bit.values()))
