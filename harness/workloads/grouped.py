"""A generator of operations on small groups of objects. Each group is one key, and is checked separately.

Groups are replaced by new ones after a while. So histories of any length can be checked, even if the cost
grows with each operation on a key.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from random import Random
from typing import Any, NamedTuple

from ..generators import Answer, Completion, Context, Generator
from .base import Operations
from .mix import Mix, long_tail

SHORTEST_LIFE = 12
"""The fewest operations that a key with a random lifetime gets: enough for several clients to meet there."""
REVISIT = 0.03
"""The share of operations that go to a random one of all keys so far, including the retired ones."""
MAX_DRAWS = 200
"""How often at most an operation is drawn anew, to get one of the kind that the run asks for."""


@dataclass(frozen=True, slots=True)
class Grouped(Operations):
    """An endless stream of the operations that `make` returns, each in one of `groups` groups.

    `make(random, number)` returns (f, value), where `number` counts the operations. A generation of groups
    lasts for `lifetime` operations per group, or until `timeouts` per group have timed out: each of those
    may double the work of the check.
    """

    make: Callable[[Random, int], tuple[str, Any]]
    groups: int
    lifetime: int
    seed: int
    number: int = 0
    timeouts: int | None = None
    skipped: int = 0
    """How many operations were skipped, because keys were replaced before the end of their lifetime."""
    timed_out: tuple[int, int] = (0, 0)
    """The number of a generation of keys, and how many operations have timed out during it."""

    @property
    def generation(self) -> int:
        return (self.number + self.skipped) // (self.groups * self.lifetime)

    def after(self, done: Completion) -> Generator:
        if self.timeouts is None or done.type != "info":
            return self
        count = 1 + (self.timed_out[1] if self.timed_out[0] == self.generation else 0)
        if count < self.timeouts * self.groups:
            return replace(self, timed_out=(self.generation, count))
        return replace(self, skipped=(self.generation + 1) * self.groups * self.lifetime - self.number)

    def next(self, context: Context) -> Answer:
        random = Random(f"{self.seed}/{self.number}")
        key = f"g{self.generation * self.groups + random.randrange(self.groups)}"
        f, value = _drawn(self.make, random, self.number, context.wanted)
        following = replace(self, number=self.number + 1)
        return context.invocation(f, key, value), following


class _Group(NamedTuple):
    name: str
    left: int
    timeouts: int = 0


@dataclass(frozen=True, slots=True)
class LiveGroups(Operations):
    """An endless stream of the operations that `make` returns, each on one of a few groups of keys.

    Unlike in `Grouped`, each group is replaced by a new one after its own random number of operations, which
    is at most `lifetime`. Now and then an operation goes to any group that there has been, even a replaced
    one. `numbered` counts those groups.
    """

    make: Callable[[Random, int], tuple[str, Any]]
    lifetime: int
    seed: int
    timeouts: int | None
    live: tuple[_Group, ...]
    numbered: int
    number: int = 0

    def next(self, context: Context) -> Answer:
        random = Random(self.seed + self.number)
        live = self.live
        numbered = self.numbered
        if random.random() < REVISIT:
            key = f"g{random.randrange(numbered)}"
        else:
            place = random.randrange(len(live))
            group = live[place]
            if group.left <= 0:
                group, numbered = _Group(f"g{numbered}", _life(random, self.lifetime)), numbered + 1
            key = group.name
            live = (*live[:place], group._replace(left=group.left - 1), *live[place + 1 :])
        f, value = _drawn(self.make, random, self.number, context.wanted)
        following = replace(self, live=live, numbered=numbered, number=self.number + 1)
        return context.invocation(f, key, value), following

    def after(self, done: Completion) -> Generator:
        if self.timeouts is None or done.type != "info":
            return self
        most = self.timeouts

        def counted(group: _Group) -> _Group:
            return _Group(group.name, group.left if group.timeouts + 1 < most else 0, group.timeouts + 1)

        live = tuple(counted(group) if group.name == done.invocation.key else group for group in self.live)
        return replace(self, live=live)


def _drawn(
    make: Callable[[Random, int], tuple[str, Any]], random: Random, number: int, wanted: str | None
) -> tuple[str, Any]:
    for _ in range(MAX_DRAWS):
        f, value = make(random, number)
        if wanted in (None, f):
            break
    return f, value


def _life(random: Random, most: int) -> int:
    return long_tail(random, min(SHORTEST_LIFE, most), most)


def grouped_mix(
    make: Callable[[Random, int], tuple[str, Any]],
    mix: Mix,
    random: Random,
    *,
    groups: int,
    lifetime: int,
    timeouts: int | None = None,
) -> Generator:
    """Return an endless generator of the operations that `make` returns, spread over `groups` keys.

    Each key is replaced after `lifetime` operations. From version 2 of the `mix` on, lifetimes are random up
    to that limit, and retired keys are sometimes used again.
    """
    seed = random.getrandbits(64)
    if not mix.is_wide:
        return Grouped(make, groups, lifetime, seed, timeouts=timeouts)
    # The first group has the longest life, so that even a short run has an old one.
    live = tuple(_Group(f"g{each}", _life(random, lifetime) if each else lifetime) for each in range(groups))
    return LiveGroups(make, lifetime, seed, timeouts, live, groups)
