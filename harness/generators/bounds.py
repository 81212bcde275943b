"""Generators that limit or repeat others: limit, once, repeat, cycle, until_ok, process_limit."""

from __future__ import annotations

from dataclasses import dataclass

from .base import (
    EXHAUSTED,
    Answer,
    Completion,
    Context,
    Event,
    Generator,
    Invocation,
    Liftable,
    Wrapper,
    lift,
)


@dataclass(frozen=True, slots=True)
class Limit(Wrapper):
    """At most `remaining` more operations."""

    remaining: int

    def op(self, context: Context) -> Answer:
        return Wrapper.op(self, context) if self.remaining > 0 else EXHAUSTED

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        return invocation, Limit(inner, self.remaining - 1)


@dataclass(frozen=True, slots=True)
class Repeat(Wrapper):
    """The next operation of `inner`, again and again: `inner` itself never advances."""

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        del inner
        return invocation, self


@dataclass(frozen=True, slots=True)
class Cycle(Wrapper):
    """`original` from the beginning each time that it is exhausted."""

    remaining: int | None
    original: Generator

    def op(self, context: Context) -> Answer:
        answer, current = self.inner.op(context)
        remaining = self.remaining
        if answer is None:
            if remaining is not None:
                remaining -= 1
                if remaining <= 0:
                    return EXHAUSTED
            answer, current = self.original.op(context)
            if answer is None:
                return EXHAUSTED
        return answer, Cycle(current, remaining, self.original)


@dataclass(frozen=True, slots=True)
class UntilOk(Wrapper):
    """`inner` until one of its own operations is ok. `open` are the processes that run one."""

    open: frozenset[int]
    succeeded: bool

    def op(self, context: Context) -> Answer:
        return EXHAUSTED if self.succeeded else Wrapper.op(self, context)

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        return invocation, UntilOk(inner, self.open | {invocation.process}, succeeded=False)

    def update(self, context: Context, event: Event) -> Generator:
        inner = self.inner.update(context, event)
        if isinstance(event, Completion) and event.process in self.open:
            succeeded = self.succeeded or event.type == "ok"
            return UntilOk(inner, self.open - {event.process}, succeeded)
        return self.around(inner)


@dataclass(frozen=True, slots=True)
class ProcessLimit(Wrapper):
    """`inner` while it has used at most `limit` distinct processes."""

    limit: int
    seen: frozenset[int]

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        seen = self.seen | {invocation.process}
        return EXHAUSTED if len(seen) > self.limit else (invocation, ProcessLimit(inner, self.limit, seen))


def limit(count: int, generator: Liftable) -> Generator:
    """End the generator after `count` operations."""
    return Limit(lift(generator), count)


def once(generator: Liftable) -> Generator:
    """End the generator after its first operation."""
    return limit(1, generator)


def repeat(generator: Liftable, count: int | None = None) -> Generator:
    """Do the generator's next operation `count` times (None: for ever) without advancing it.

    `repeat({"f": "read"})` reads for ever. Given a sequence of operations, `repeat` gives only its first one
    again and again. To repeat the whole sequence, use `cycle`.
    """
    endless = Repeat(lift(generator))
    return endless if count is None else Limit(endless, count)


def cycle(generator: Liftable, count: int | None = None) -> Generator:
    """Run all the generator's operations `count` times over, or for ever if `count` is None."""
    lifted = lift(generator)
    return Cycle(lifted, count, lifted) if count is None or count > 0 else lift(None)


def until_ok(generator: Liftable) -> Generator:
    """Give the generator's operations until one has succeeded. Others may still be in progress then."""
    return UntilOk(lift(generator), frozenset(), succeeded=False)


def process_limit(count: int, generator: Liftable) -> Generator:
    """End the generator before it uses more than `count` distinct processes.

    After a timeout, a client goes on under a new process number, as in Jepsen. So `count` also limits the
    number of operations with an unknown outcome. That helps, because such operations make a history slow to
    check.
    """
    return ProcessLimit(lift(generator), count, frozenset())
