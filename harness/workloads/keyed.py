"""A generator of operations over a few live keys, each replaced before its history grows long.

The cost of checking grows with the operations of one key, so a key retires after a fixed number of them. A
retired key is still read occasionally. Otherwise an acknowledged write that was lost after the load had moved
on would never be noticed.

Every written value carries a number that rises over the whole run, so no two writes are alike and a read
identifies the write it saw. A cas compares with the last value seen in a completion. Under concurrency that
value is often outdated, so a natural share of cas operations fails the comparison.
"""

from bisect import bisect_right
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import accumulate, pairwise
from random import Random
from typing import Any, NamedTuple

from ..errors import UsageError
from ..generators import Answer, Completion, Context, Generator
from ..support.random_streams import advance, draw, new_stream
from .base import Operations
from .lone_writes import with_lone_writes
from .mix import QUIET_FACTOR, Leaning, Mix
from .unusual_keyed import WRITES, with_unusual_keyed

LEAST_SHARE = 0.055
"""No kind of write becomes rarer than this among many reads, since a run has to try each under a fault."""


class Kind(NamedTuple):
    """One kind of operation.

    `argument(known, fresh)` is the value to invoke it with, from the key's last known value and a
    value never used before. `learned(known, argument, result)` is the key's value after an ok.
    """

    f: str
    weight: int
    argument: Callable[[Any, Any], Any]
    learned: Callable[[Any, Any, Any], Any]


READ = (lambda _known, _fresh: None, lambda _known, _argument, result: result)
WRITE = (lambda _known, fresh: fresh, lambda _known, argument, _result: argument)
CAS = (lambda known, fresh: [known, fresh], lambda _known, argument, _result: argument[1])
"""The functions `argument` and `learned` of a `Kind`, for reads, writes and compare-and-sets."""


class Vocabulary(NamedTuple):
    """The kinds of operations of a workload, and how it spells its n-th value."""

    kinds: Sequence[Kind]
    fresh: Callable[[int], Any]
    read: str
    """The function that reads a retired key."""
    needs_value: frozenset[str] = frozenset()
    """Functions that make sense only on a key whose value is known; a read takes their place."""
    key: Callable[[int], Any] = "k{}".format
    """A function that returns the name of the key with a given number."""


class LiveKey(NamedTuple):
    """A key under load: how many operations it has had, and its value as far as is known."""

    name: Any
    used: int
    known: Any


@dataclass(frozen=True, slots=True)
class KeyedOperations(Operations):
    """An endless stream of operations of a vocabulary over live keys.

    `revisit` is the share of operations that read a retired key, in 1/65536; `numbered` counts the keys
    that there have been, `issued` the operations.
    """

    vocabulary: Vocabulary
    bounds: tuple[int, ...]
    operations_per_key: int
    revisit: int
    live: tuple[LiveKey, ...]
    numbered: int
    issued: int
    stream: int
    leaning: Leaning | None = None

    def next(self, context: Context) -> Answer:
        stream = advance(self.stream)
        bits = draw(stream)
        retired = self.numbered - len(self.live)
        if retired and (bits & 0xFFFF) < self.revisit:
            # Keys retire roughly in order, so this may hit one that is live: a read like any other.
            name = self.vocabulary.key((bits >> 16) % retired)
            following = self._with(self.live, self.numbered, self.issued + 1, stream)
            return context.invocation(self.vocabulary.read, name), following
        position = (bits >> 16) % len(self.live)
        bounds = self.bounds
        if self.leaning is not None:
            bounds = _leaning(bounds, self.leaning.factor(self.issued))
        kind = self.vocabulary.kinds[bisect_right(bounds, (bits >> 32) % bounds[-1])]
        if context.wanted is not None:
            kind, position = self._wanted(context.wanted, kind, position)
        key = self.live[position]
        if key.known is None and kind.f in self.vocabulary.needs_value:
            f = self.vocabulary.read
            value = None
        else:
            f = kind.f
            value = kind.argument(key.known, self.vocabulary.fresh(self.issued))
        numbered = self.numbered
        if key.used + 1 < self.operations_per_key:
            successor = LiveKey(key.name, key.used + 1, key.known)
        else:
            successor = LiveKey(self.vocabulary.key(numbered), 0, None)
            numbered += 1
        live = (*self.live[:position], successor, *self.live[position + 1 :])
        return context.invocation(f, key.name, value), self._with(live, numbered, self.issued + 1, stream)

    def _wanted(self, f: str, drawn: Kind, position: int) -> tuple[Kind, int]:
        """Return the kind that the examiner asks for, and the position of a live key that it can be sent to.

        Among many reads, no live key may have a value to compare with. Then a write has to come first.
        """
        kinds = self.vocabulary.kinds
        kind = next((other for other in kinds if other.f == f), drawn)
        if kind.f not in self.vocabulary.needs_value or self.live[position].known is not None:
            return kind, position
        known = next((at for at, key in enumerate(self.live) if key.known is not None), None)
        if known is None:
            return next((other for other in kinds if other.f in WRITES), kind), position
        return kind, known

    def after(self, done: Completion) -> Generator:
        """Learn a live key's value from an operation that was ok and took effect."""
        if done.type != "ok" or done.fields.get("applied") is False:
            return self
        invocation = done.invocation
        position = next((at for at, key in enumerate(self.live) if key.name == invocation.key), None)
        if position is None:
            return self
        key = self.live[position]
        kind = next((kind for kind in self.vocabulary.kinds if kind.f == invocation.f), None)
        known = key.known if kind is None else kind.learned(key.known, invocation.value, done.value)
        if known == key.known:
            return self
        live = (*self.live[:position], key._replace(known=known), *self.live[position + 1 :])
        return self._with(live, self.numbered, self.issued, self.stream)

    def _with(self, live: tuple[LiveKey, ...], numbered: int, issued: int, stream: int) -> Generator:
        return KeyedOperations(
            self.vocabulary,
            self.bounds,
            self.operations_per_key,
            self.revisit,
            live,
            numbered,
            issued,
            stream,
            self.leaning,
        )


@lru_cache
def _leaning(bounds: tuple[int, ...], factor: float) -> tuple[int, ...]:
    """Return the cumulative weights of the kinds of operation, with that of reads multiplied by `factor`.

    `bounds` are the usual cumulative weights, of which the first is that of reads.
    """
    reads = bounds[0] * factor
    others = [later - earlier for earlier, later in pairwise(bounds)]
    least = LEAST_SHARE * (reads + sum(others)) if 1 < factor < QUIET_FACTOR else 0
    return tuple(
        accumulate(round(100 * weight) for weight in (reads, *(max(each, least) for each in others)))
    )


def keyed_operations(
    vocabulary: Vocabulary,
    *,
    keys: int,
    operations_per_key: int,
    revisit: float,
    random: Random,
    leans: bool = False,
) -> Generator:
    """Return an endless generator of operations on `keys` keys at a time, each replaced after a while.

    `revisit`, from 0 to 1, is the share of operations that read a replaced key. With `leans`, the share of
    reads varies by seed and over time.

    Raises:
        UsageError: a number is out of range.
    """
    if keys < 1 or operations_per_key < 1:
        raise UsageError(
            f"`keys` and `operations_per_key` must be at least 1, not {keys} and {operations_per_key}."
        )
    if not 0 <= revisit <= 1:
        raise UsageError(f"`revisit` must be a fraction from 0 to 1, not {revisit}.")
    # Staggered ages, or all keys would retire at about the same time.
    live = tuple(
        LiveKey(vocabulary.key(number), number * operations_per_key // keys, None) for number in range(keys)
    )
    return KeyedOperations(
        vocabulary,
        tuple(accumulate(kind.weight for kind in vocabulary.kinds)),
        operations_per_key,
        round(revisit * 65536),
        live,
        keys,
        0,
        new_stream(random),
        Leaning(new_stream(random)) if leans else None,
    )


def keyed_mix(vocabulary: Vocabulary, sizes: Mapping[str, Any], mix: Mix, random: Random) -> Generator:
    """Return the generator of a register or key-value workload, in the version that `mix` selects.

    Later versions add unusual operations, and writes to keys of their own. `sizes` are the keywords of
    `keyed_operations`.
    """
    usual = keyed_operations(vocabulary, **sizes, random=random, leans=mix.is_wide)
    if not mix.is_wide:
        return usual
    varied = with_unusual_keyed(usual, vocabulary, mix.takes, random)
    return with_lone_writes(varied, vocabulary, random)
