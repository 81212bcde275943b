"""Generators that pace, time-limit, map or filter the operations of another.

Arguments are in seconds, and internal times in nanoseconds.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ..support.random_streams import advance, draw_below, new_stream
from .base import (
    EXHAUSTED,
    Answer,
    Context,
    Generator,
    GeneratorError,
    Invocation,
    Liftable,
    Pending,
    Wrapper,
    lift,
)

if TYPE_CHECKING:
    from collections.abc import Callable
    from random import Random

NANOSECONDS = 1_000_000_000

_MAX_FILTERED_IN_A_ROW = 10_000
PAIR_PERIOD = 6
"""One in this many operations is sent together with the one before it, so that some overlap at any rate."""


@dataclass(frozen=True, slots=True)
class Paced(Wrapper):
    """Operations of `inner`, `interval` nanoseconds apart on average.

    `stream` draws each gap uniformly from [0, 2 * interval). Without it every gap is `interval`. The schedule
    is absolute, so that waking late doesn't lower the rate. A backlog of more than two intervals is dropped,
    so that a stall isn't followed by a burst.

    With `pairs`, one operation in so many does not wait for its turn, but goes out with the one before it.
    """

    interval: int
    stream: int | None
    due: int | None
    pairs: int = 0
    sent: int = 0

    def op(self, context: Context) -> Answer:
        now = context.time
        due = self.due
        is_paired = self.pairs and self.sent % self.pairs == self.pairs - 1
        if due is not None and now < due and not is_paired:
            return Pending(due), self
        answer, inner = self.inner.op(context)
        if isinstance(answer, Invocation):
            scheduled = now if due is None else max(due, now - 2 * self.interval)
            stream = None if self.stream is None else advance(self.stream)
            gap = self.interval if stream is None else draw_below(stream, 2 * self.interval)
            return answer, Paced(inner, self.interval, stream, scheduled + gap, self.pairs, self.sent + 1)
        return EXHAUSTED if answer is None else (answer, self.around(inner))

    def around(self, inner: Generator) -> Generator:
        # Every run has this generator, and `dataclasses.replace` is slow.
        if inner is self.inner:
            return self
        return Paced(inner, self.interval, self.stream, self.due, self.pairs, self.sent)


@dataclass(frozen=True, slots=True)
class TimeLimit(Wrapper):
    """`inner` for `duration` nanoseconds, counted from the first call."""

    duration: int
    deadline: int | None

    def op(self, context: Context) -> Answer:
        deadline = self.deadline if self.deadline is not None else context.time + self.duration
        if context.time >= deadline:
            return EXHAUSTED
        answer, inner = self.inner.op(context)
        if answer is None:
            return EXHAUSTED
        if isinstance(answer, Pending) and (answer.until is None or answer.until > deadline):
            answer = Pending(deadline)
        if inner is self.inner and deadline == self.deadline:
            return answer, self
        return answer, TimeLimit(inner, self.duration, deadline)


@dataclass(frozen=True, slots=True)
class Sleep(Generator):
    """No operation for `duration` nanoseconds from the first call, then exhausted."""

    duration: int
    end: int | None

    def op(self, context: Context) -> Answer:
        end = self.end if self.end is not None else context.time + self.duration
        if context.time >= end:
            return EXHAUSTED
        return Pending(end), self if self.end is not None else Sleep(self.duration, end)


def stagger(seconds: float, generator: Liftable, random: Random) -> Generator:
    """Spread operations at random, `seconds` apart on average, over all threads together."""
    return Paced(lift(generator), round(seconds * NANOSECONDS), new_stream(random), None)


def with_pairs(period: int, generator: Liftable) -> Liftable:
    """Let a paced generator send one operation in `period` together with the one before it, at the same rate.

    A system that answers in a millisecond seldom gets two of ten operations a second at once. Without pairs,
    such a run would test no concurrency.
    """
    return replace(generator, pairs=period) if isinstance(generator, Paced) else generator


def delay(seconds: float, generator: Liftable) -> Generator:
    """Spread operations evenly, `seconds` apart, over all threads together."""
    return Paced(lift(generator), round(seconds * NANOSECONDS), None, None)


def time_limit(seconds: float, generator: Liftable) -> Generator:
    """End the generator `seconds` after it was first asked."""
    return TimeLimit(lift(generator), round(seconds * NANOSECONDS), None)


def sleep(seconds: float) -> Generator:
    """Return a generator that only waits for `seconds`. Put it into a list, between other generators."""
    return Sleep(round(seconds * NANOSECONDS), None)


@dataclass(frozen=True, slots=True)
class MapOperations(Wrapper):
    """The operations of `inner`, each as `function` returns it. Its events carry the mapped operations."""

    function: Callable[[Invocation], Invocation]

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        return self.function(invocation), self.around(inner)


@dataclass(frozen=True, slots=True)
class FilterOperations(Wrapper):
    """Those operations of `inner` that `predicate` accepts."""

    predicate: Callable[[Invocation], bool]

    def op(self, context: Context) -> Answer:
        inner = self.inner
        for _ in range(_MAX_FILTERED_IN_A_ROW):
            answer, inner = inner.op(context)
            if answer is None:
                return EXHAUSTED
            if not isinstance(answer, Invocation) or self.predicate(answer):
                return answer, self.around(inner)
        raise GeneratorError(
            f"A filter refused {_MAX_FILTERED_IN_A_ROW} operations in a row; its predicate may never hold."
        )


def map_operations(function: Callable[[Invocation], Invocation], generator: Liftable) -> Generator:
    """Change each operation of the generator by a pure function (`operation._replace(...)`)."""
    return MapOperations(lift(generator), function)


def filter_operations(predicate: Callable[[Invocation], bool], generator: Liftable) -> Generator:
    """Keep the operations that the predicate accepts."""
    return FilterOperations(lift(generator), predicate)
