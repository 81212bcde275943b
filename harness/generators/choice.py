"""Generators that choose among others: mix, any_of, flip_flop."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import TYPE_CHECKING

from ..support.random_streams import advance, draw_below, new_stream
from .base import (
    EXHAUSTED,
    Answer,
    Context,
    Event,
    Generator,
    GeneratorError,
    Invocation,
    Liftable,
    first_ready,
    lift,
    replaced,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from random import Random


@dataclass(frozen=True, slots=True)
class Choice(Generator):
    """A choice among `generators`, each of which gets every event."""

    generators: tuple[Generator, ...]

    def update(self, context: Context, event: Event) -> Generator:
        generators = self.generators
        for position, generator in enumerate(self.generators):
            generators = replaced(generators, position, generator.update(context, event))
        return self if generators is self.generators else replace(self, generators=generators)

    def turns(self, start: int, context: Context) -> Iterator[tuple[int, Context]]:
        """Yield the index of each generator with the context, beginning at `start` and wrapping around."""
        count = len(self.generators)
        return (((start + step) % count, context) for step in range(count))


@dataclass(frozen=True, slots=True)
class Mix(Choice):
    """Each operation from a random one of the generators.

    `bounds` are the running sums of their weights. The stream's present state decides whose turn
    it is; a generator that has nothing to do now cedes its turn to the next that has.
    """

    bounds: tuple[int, ...]
    stream: int

    def op(self, context: Context) -> Answer:
        start = bisect_right(self.bounds, draw_below(self.stream, self.bounds[-1]))
        answer, following = self.generators[start].op(context)
        if isinstance(answer, Invocation):
            return answer, Mix(replaced(self.generators, start, following), self.bounds, advance(self.stream))
        if answer is None:
            return self._without(start).op(context)
        answer, _, generators = first_ready(self.generators, self.turns(start, context))
        if isinstance(answer, Invocation):
            return answer, Mix(generators, self.bounds, advance(self.stream))
        return answer, self if generators is self.generators else Mix(generators, self.bounds, self.stream)

    def _without(self, position: int) -> Generator:
        if len(self.generators) == 1:
            return lift(None)
        weights = [high - low for low, high in zip((0, *self.bounds), self.bounds, strict=False)]
        del weights[position]
        generators = (*self.generators[:position], *self.generators[position + 1 :])
        return Mix(generators, tuple(accumulate(weights)), advance(self.stream))


@dataclass(frozen=True, slots=True)
class AnyOf(Choice):
    """Whichever generator has an operation first; ties are broken in turn, beginning at `start`."""

    start: int

    def op(self, context: Context) -> Answer:
        answer, position, generators = first_ready(self.generators, self.turns(self.start, context))
        if answer is None:
            return EXHAUSTED
        start = (position + 1) % len(generators) if isinstance(answer, Invocation) else self.start
        if generators is self.generators and start == self.start:
            return answer, self
        return answer, AnyOf(generators, start)


@dataclass(frozen=True, slots=True)
class FlipFlop(Choice):
    """One operation from each generator in turn, until the one whose turn it is has none."""

    turn: int

    def op(self, context: Context) -> Answer:
        answer, following = self.generators[self.turn].op(context)
        if answer is None:
            return EXHAUSTED
        generators = replaced(self.generators, self.turn, following)
        turn = (self.turn + 1) % len(generators) if isinstance(answer, Invocation) else self.turn
        return answer, FlipFlop(generators, turn)


def mix(generators: Sequence[Liftable], random: Random, weights: Sequence[int] | None = None) -> Generator:
    """Take each operation from a random one of the generators until all are exhausted.

    Raises:
        GeneratorError: `weights` are not one positive whole number for each generator.
    """
    shares = tuple(weights) if weights is not None else (1,) * len(generators)
    if len(shares) != len(generators) or any(share < 1 for share in shares):
        raise GeneratorError(f"mix needs one weight of at least 1 for each of {len(generators)} generators.")
    if not generators:
        return lift(None)
    return Mix(
        tuple(lift(generator) for generator in generators), tuple(accumulate(shares)), new_stream(random)
    )


def any_of(*generators: Liftable) -> Generator:
    """Take operations from whichever of the generators has one, until all are exhausted."""
    return AnyOf(tuple(lift(generator) for generator in generators), 0) if generators else lift(None)


def flip_flop(one: Liftable, other: Liftable) -> Generator:
    """Alternate between two generators until either is exhausted."""
    return FlipFlop((lift(one), lift(other)), 0)
