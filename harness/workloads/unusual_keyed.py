"""The unusual operations of registers and key-value stores.

A burst takes a few operations in a row to a key other than the live ones: a retired key, one that was never
used, one that begins with a live key, or one that gets the same few values again and again, as in Jepsen's
register test. Values are overwritten by equal ones only there, so the long histories of the live keys stay
quick to check.
"""

from __future__ import annotations

import string
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from .unusual import other_values, sent_again, with_unusual
from .values import KEY_PREFIXES, few_values, unusual_value

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from random import Random

    from ..generators import Generator, Invocation
    from .keyed import Vocabulary
    from .unusual import Change

WRITES = ("write", "put")
COLD_KEYS = 100
"""By how much the number of a rarely used key may exceed that of a key in regular use."""
FEW_VALUES_FROM, FEW_VALUES_KEYS = 10**9, 10**6
"""The first number, and the count, of the keys to which the same few values are written repeatedly.

The keys in regular use never get numbers that high.
"""


def with_unusual_keyed(
    generator: Generator, vocabulary: Vocabulary, takes: Collection[str], random: Random
) -> Generator:
    """Return the operations of a vocabulary, with a share of unusual ones."""

    def in_any_write(op: Invocation, random: Random, recent: Sequence[Invocation]) -> Invocation:
        if op.f == "cas":
            return op._replace(value=[op.value[0], unusual_value(op.value[1], takes, random)])
        # Whether appending nothing creates a key is up to the store.
        kinds = set(takes) - {"empty"} if op.f == "append" else takes
        return other_values(kinds, *WRITES, "append")(op, random, recent)

    def as_fits(op: Invocation, random: Random, recent: Sequence[Invocation]) -> Invocation:
        return (wrong_guess if op.f == "cas" else sent_again("append"))(op, random, recent)

    return with_unusual(generator, random, in_any_write, as_fits, burst=partial(_burst, vocabulary, takes))


def wrong_guess(op: Invocation, random: Random, recent: Sequence[Invocation]) -> Invocation:
    """Let a cas compare with a value that was written lately to any key, or with nearly the right one."""
    old, new = op.value
    if type(old) is int:
        near: list[Any] = [old ^ 1]
    elif isinstance(old, str):
        near = [old[:-1] or "v", f"{old}0", old.upper()]
    else:
        return op
    guess = random.choice(random.choice([near, written(recent) or near]))
    return op if guess == new else op._replace(value=[guess, new])


def written(recent: Sequence[Invocation], key: Any = None) -> list[Any]:
    """Return the values of recent writes, to any key or to one, the newest first."""
    writes = (each for each in recent if each.f in (*WRITES, "cas") and key in (None, each.key))
    return [each.value[1] if each.f == "cas" else each.value for each in writes]


def _burst(vocabulary: Vocabulary, takes: Collection[str], op: Invocation, random: Random) -> Change:
    spelt = str(op.key)
    live = int(spelt.removeprefix(spelt.rstrip(string.digits)))
    if not random.randrange(3):
        key = vocabulary.key(FEW_VALUES_FROM + random.randrange(FEW_VALUES_KEYS))
        return _Burst(vocabulary, takes, key, few_values(vocabulary.fresh(0), takes, random))
    numbers = (random.randint(0, live), live + random.randint(1, COLD_KEYS), 10 * live, live // 10)
    keys = [*map(vocabulary.key, numbers)]
    if "odd-keys" in takes and isinstance(op.key, str):
        keys += [f"{prefix}{live}" for prefix in random.sample(KEY_PREFIXES, 2)]
    return _Burst(vocabulary, takes, random.choice(keys), ())


@dataclass(frozen=True, slots=True)
class _Burst:
    """Redirects several operations in a row to `key`. If there are `values`, they write only those."""

    vocabulary: Vocabulary
    takes: Collection[str]
    key: Any
    values: Sequence[Any]

    def __call__(self, op: Invocation, random: Random, recent: Sequence[Invocation]) -> Invocation:
        if op.value is None:
            return op._replace(key=self.key)
        new = op.value[1] if op.f == "cas" else op.value
        if self.values:
            new = random.choice(self.values[:2] if op.f == "append" else self.values)
        if op.f != "cas":
            return op._replace(key=self.key, value=new)
        if olds := [old for old in self._guesses(op, recent) if old != new or "repeated" in self.takes]:
            return op._replace(key=self.key, value=[random.choice(olds), new])
        write = next(kind.f for kind in self.vocabulary.kinds if kind.f in WRITES)
        return op._replace(f=write, key=self.key, value=new)

    def _guesses(self, cas: Invocation, recent: Sequence[Invocation]) -> list[Any]:
        """Return the old values that a redirected cas may expect, or [] if the system may not support it."""
        may_create = "cas" not in self.vocabulary.needs_value
        if not (may_create or "missing-keys" in self.takes):
            return []
        # A cas that is built on versions fails if the same value was written meanwhile.
        if self.values and "repeated" not in self.takes:
            return []
        last = written(recent, self.key)[:1]
        wrong = self.values or [self.vocabulary.fresh(0) if cas.value[0] is None else cas.value[0]]
        return [*last * 3, *[None] * may_create, *wrong]
