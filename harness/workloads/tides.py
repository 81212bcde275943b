"""The load of a queue that fills and runs empty in turn, each time further."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ..support.random_streams import fraction
from .base import Operations

if TYPE_CHECKING:
    from ..generators import Answer, Completion, Context, Generator

FILLS = (10, 40, 160, 640, 2560)
"""For how many operations the queue is being filled, in each successive cycle of filling and emptying."""
STRONGER_SHARE = 0.85
"""The share of enqueues while the queue is being filled, and of dequeues while it is being emptied."""
EMPTY_ANSWERS = 4
"""After this many dequeues have found the queue empty, it is filled again."""


@dataclass(frozen=True, slots=True)
class Tides(Operations):
    """A generator that alternates between filling a queue and emptying it. It enqueues rising numbers.

    `tide` counts these cycles, and the current one began at the operation with the number `began`.
    """

    key: str
    seed: int
    number: int = 0
    enqueued: int = 0
    tide: int = 0
    began: int = 0
    empty_answers: int = 0

    @property
    def fill(self) -> int:
        return FILLS[self.tide % len(FILLS)]

    @property
    def is_filling(self) -> bool:
        return self.number - self.began < self.fill

    def next(self, context: Context) -> Answer:
        # A queue whose dequeues fail never says that it is empty.
        if self.empty_answers >= EMPTY_ANSWERS or self.number - self.began > 4 * self.fill:
            return replace(self, tide=self.tide + 1, began=self.number, empty_answers=0).next(context)
        is_enqueue = (fraction(self.seed, self.number) < STRONGER_SHARE) == self.is_filling
        if context.wanted in ("enqueue", "dequeue"):
            is_enqueue = context.wanted == "enqueue"
        following = replace(self, number=self.number + 1, enqueued=self.enqueued + is_enqueue)
        f, value = ("enqueue", self.enqueued) if is_enqueue else ("dequeue", None)
        return context.invocation(f, self.key, value), following

    def after(self, done: Completion) -> Generator:
        is_empty = done.type == "ok" and done.invocation.f == "dequeue" and done.value is None
        return (
            replace(self, empty_answers=self.empty_answers + 1) if is_empty and not self.is_filling else self
        )
