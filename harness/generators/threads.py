"""Generators that assign operations to threads, and synchronise threads."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

from .base import (
    EXHAUSTED,
    PENDING,
    Answer,
    Context,
    Event,
    Generator,
    GeneratorError,
    Liftable,
    Wrapper,
    first_ready,
    lift,
    replaced,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

Threads: TypeAlias = "Iterable[int] | Callable[[int], bool]"


@dataclass(frozen=True, slots=True)
class OnThreads(Generator):
    """`inner`, seeing and using only some threads.

    With a predicate, `mask` is None until the first call, when the number of threads is known.
    """

    belongs: Callable[[int], bool]
    inner: Generator
    mask: int | None

    def op(self, context: Context) -> Answer:
        mask = self.mask if self.mask is not None else _mask(self.belongs, context)
        narrowed = context.only(mask)
        if not narrowed.threads:
            return EXHAUSTED
        answer, inner = self.inner.op(narrowed)
        if answer is None:
            return EXHAUSTED
        if inner is self.inner and mask == self.mask:
            return answer, self
        return answer, OnThreads(self.belongs, inner, mask)

    def update(self, context: Context, event: Event) -> Generator:
        """Forward only the events of its own threads."""
        mask = self.mask if self.mask is not None else _mask(self.belongs, context)
        if not mask >> context.thread_of(event.process) & 1:
            return self
        inner = self.inner.update(context.only(mask), event)
        return self if inner is self.inner else OnThreads(self.belongs, inner, mask)


def _mask(belongs: Callable[[int], bool], context: Context) -> int:
    return sum(1 << thread for thread in range(len(context.processes)) if belongs(thread))


@dataclass(frozen=True, slots=True)
class Reserve(Generator):
    """Ranges of threads with a generator each. The last takes all remaining threads.

    `counts` are the sizes of the ranges. `masks` are computed from them at the first call.
    """

    counts: tuple[int, ...]
    generators: tuple[Generator, ...]
    masks: tuple[int, ...] | None

    def op(self, context: Context) -> Answer:
        """Return the next operation, asking first the generator whose range has a randomly picked thread."""
        masks = self.masks if self.masks is not None else self._divide(context)
        turns = ((position, context.only(masks[position])) for position in _ranges_in_turn(masks, context))
        answer, _, generators = first_ready(self.generators, (turn for turn in turns if turn[1].threads))
        return EXHAUSTED if answer is None else (answer, Reserve(self.counts, generators, masks))

    def update(self, context: Context, event: Event) -> Generator:
        masks = self.masks if self.masks is not None else self._divide(context)
        thread = context.thread_of(event.process)
        for position, mask in enumerate(masks):
            if mask >> thread & 1:
                following = self.generators[position].update(context.only(mask), event)
                generators = replaced(self.generators, position, following)
                return self if generators is self.generators else Reserve(self.counts, generators, masks)
        return self

    def _divide(self, context: Context) -> tuple[int, ...]:
        left = [1 << thread for thread in range(len(context.processes)) if context.threads >> thread & 1]
        wanted = sum(self.counts)
        if wanted > len(left):
            raise GeneratorError(f"reserve needs {wanted} threads, but there are only {len(left)}.")
        masks = []
        for count in self.counts:
            masks.append(sum(left[:count]))
            left = left[count:]
        return (*masks, sum(left))


def _ranges_in_turn(masks: tuple[int, ...], context: Context) -> list[int]:
    """Return the order in which to ask the ranges of threads, given as bit `masks`, for an operation.

    It begins with the range of a random free thread, so a range with more free threads comes first more
    often.
    """
    if not context.free:
        return list(range(len(masks)))
    thread = context.free_thread()
    first = next((position for position, mask in enumerate(masks) if mask >> thread & 1), 0)
    return [(first + step) % len(masks) for step in range(len(masks))]


@dataclass(frozen=True, slots=True)
class EachThread(Generator):
    """A copy of `original` for each thread, each seeing that thread alone."""

    original: Generator
    copies: tuple[Generator, ...]

    def op(self, context: Context) -> Answer:
        copies = self.copies or (self.original,) * len(context.processes)
        turns = ((thread, context.only(1 << thread)) for thread in context.free_threads())
        answer, _, copies = first_ready(copies, turns, PENDING if context.free != context.threads else None)
        return EXHAUSTED if answer is None else (answer, EachThread(self.original, copies))

    def update(self, context: Context, event: Event) -> Generator:
        copies = self.copies or (self.original,) * len(context.processes)
        thread = context.thread_of(event.process)
        following = copies[thread].update(context.only(1 << thread), event)
        changed = replaced(copies, thread, following)
        return self if changed is copies else EachThread(self.original, changed)


@dataclass(frozen=True, slots=True)
class Synchronize(Wrapper):
    """`inner`, which begins only when every thread is free."""

    def op(self, context: Context) -> Answer:
        """Wait for all threads, then become the inner generator."""
        if context.free != context.threads:
            return PENDING, self
        return self.inner.op(context)


def on_threads(threads: Threads, generator: Liftable) -> Generator:
    """Run the generator only on some client threads, given as numbers or as a test of a thread's number."""
    if callable(threads):
        return OnThreads(threads, lift(generator), None)
    chosen = frozenset(threads)
    return OnThreads(chosen.__contains__, lift(generator), sum(1 << thread for thread in chosen))


def reserve(*arguments: int | Liftable) -> Generator:
    """Divide the client threads among several generators.

    `reserve(5, writes, 2, cas, reads)` runs `writes` on five threads, `cas` on two, and `reads` on all
    others.

    Raises:
        GeneratorError: the arguments are not pairs of a number and a generator with a last
            generator after them, or there are fewer threads than asked for.
    """
    counts = arguments[:-1:2]
    generators = (*arguments[1::2], *arguments[-1:])
    are_counts_positive = all(isinstance(count, int) and count > 0 for count in counts)
    has_misplaced_count = any(isinstance(generator, int) for generator in generators)
    if len(arguments) % 2 == 0 or not are_counts_positive or has_misplaced_count:
        raise GeneratorError(
            "reserve takes pairs of a thread count and a generator, followed by one generator for the "
            "remaining threads."
        )
    return Reserve(
        tuple(count for count in counts if isinstance(count, int)),
        tuple(lift(generator) for generator in generators if not isinstance(generator, int)),
        None,
    )


def each_thread(generator: Liftable) -> Generator:
    """Run a copy of the generator on each thread."""
    return EachThread(lift(generator), ())


def synchronize(generator: Liftable) -> Generator:
    """Begin the generator when no operation is open on any thread."""
    return Synchronize(lift(generator))


def then(first: Liftable, second: Liftable) -> Generator:
    """Run `first`, wait until no operation is open, run `second`."""
    return lift([first, synchronize(second)])


def phases(*generators: Liftable) -> Generator:
    """Run the generators one after the other. Each begins when all earlier operations have ended."""
    return lift([synchronize(generator) for generator in generators])
