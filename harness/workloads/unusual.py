"""Turns a share of a generator's operations into unusual ones.

Most bugs of a store need no fault, but an operation that its author did not think of. Usual operations have
to stay the most, since races need many of them on a few keys, and since they keep a history quick to check.

The unusual operations of each workload:

    register, read-write, kv, lin-kv
                 a few in a row on a retired key, on one that was never used, or on one that begins with
                 another; the same few values again and again, 0 among them; a cas with a wrong guess; an
                 append that is sent again
    list-append, rw-register, txn-*
                 transactions of dozens of steps; long lists; keys that were retired long ago
    bank         a transfer to the same account; a bank that was retired long ago
    predicates   a deleted row that is inserted again; a write before the first read
    queue        a message that equals an earlier one. The queue also fills and runs empty in turn, each time
                 further
    objects      a cas that names another object; one body under two keys
    watch, lock  keys that begin with other keys
    lease        leases that live two and three times as long as the others
    kafka        logs of up to 256 messages, and polls of retired ones
    jobs         one line of input, many, or the same ones twice

Transactions are otherwise drawn as Elle draws them. They have one to four steps, may use a key several times,
and may write it without reading it. The first key is used twice as often as the second, and so on.

The share of reads varies with the seed, and within a run: some segments are nearly all reads, and others
mostly writes.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from ..generators import Answer, Generator, Invocation, Liftable, lift
from ..generators.base import Wrapper
from ..support.random_streams import advance, draw, new_stream
from .mix import long_tail
from .values import unusual_value

if TYPE_CHECKING:
    from collections.abc import Collection

Change: TypeAlias = Callable[[Invocation, Random, Sequence[Invocation]], Invocation]
"""Returns an operation in place of another. It also gets the recent operations, the newest first."""

SHARES = (0.08, 0.12, 0.2)
"""The possible shares of operations that may be altered. The seed chooses one of them for a run."""
RECENT = 24
BURST_ONE_IN = 10
"""One in this many of the operations to alter begins a burst: several in a row get the same alteration."""
BURST_LENGTHS = (3, 24)


class Rules(NamedTuple):
    """How `with_unusual` alters operations: by which functions, and what `share` of them, in 1/65536."""

    changes: Sequence[Change]
    burst: Callable[[Invocation, Random], Change] | None
    share: int


@dataclass(frozen=True, slots=True)
class _Unusual(Wrapper):
    rules: Rules
    stream: int
    recent: tuple[Invocation, ...] = ()
    burst: tuple[Change, ...] = ()
    """The functions that will alter the next operations, one for each, while a burst lasts."""

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        rules = self.rules
        stream = advance(self.stream)
        burst = self.burst
        bits = draw(stream)
        if burst or bits & 0xFFFF < rules.share:
            random = Random(bits)
            if not burst and rules.burst is not None and not random.randrange(BURST_ONE_IN):
                burst = (rules.burst(invocation, random),) * long_tail(random, *BURST_LENGTHS)
            change = burst[0] if burst else random.choice(rules.changes)
            invocation = change(invocation, random, self.recent)
        return invocation, _Unusual(inner, rules, stream, (invocation, *self.recent[: RECENT - 1]), burst[1:])

    def around(self, inner: Generator) -> Generator:
        # `dataclasses.replace` would slow every simulated operation down.
        return (
            self if inner is self.inner else _Unusual(inner, self.rules, self.stream, self.recent, self.burst)
        )


def with_unusual(
    generator: Liftable,
    random: Random,
    *changes: Change,
    burst: Callable[[Invocation, Random], Change] | None = None,
) -> Generator:
    """Return `generator` with a random share of its operations altered by one of the functions `changes`.

    `burst` returns such a function that is applied to several operations in a row, so that they interact.
    """
    rules = Rules(changes, burst, round(random.choice(SHARES) * 65536))
    return _Unusual(lift(generator), rules, new_stream(random))


def other_values(takes: Collection[str], *functions: str) -> Change:
    """Return a function that gives the named operations an unusual value, such as a very large number.

    `takes` names the kinds of value that the system accepts.
    """

    def change(op: Invocation, random: Random, _recent: Sequence[Invocation]) -> Invocation:
        return op._replace(value=unusual_value(op.value, takes, random)) if op.f in functions else op

    return change


def sent_again(f: str) -> Change:
    """Return a function that makes an operation `f` repeat the value of a recent `f` on the same key."""

    def change(op: Invocation, random: Random, recent: Sequence[Invocation]) -> Invocation:
        values = [each.value for each in recent if op.f == each.f == f and each.key == op.key]
        return op._replace(value=random.choice([values[0], random.choice(values)])) if values else op

    return change
