"""Gives some writes a key of their own, and reads that key once the write is acknowledged.

On a busy key, a slow write overlaps other writes. If it is lost, it can be ordered just before one of those,
and the history is still linearizable. Nothing can hide the loss of a key's only write.

Writes are slow, and get lost, where a node is in trouble. So few operations become such a write while all is
well, and many of those that a client sends after a timeout. While one of them hangs, the other clients send
more too: a deposed leader's write is only lost when its successor has put another in its place.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ..generators import Completion
from ..generators.base import Wrapper
from ..support.random_streams import fraction, new_stream
from .unusual_keyed import FEW_VALUES_FROM, FEW_VALUES_KEYS, WRITES

if TYPE_CHECKING:
    from random import Random

    from ..generators import Answer, Context, Event, Generator, Invocation
    from .keyed import Vocabulary

USUAL_SHARE = 0.05
"""The share of writes that get a key of their own."""
SHARE_AFTER_TIMEOUT = 0.5
"""The chance that a client's first read or write after a timeout becomes a write to a key of its own."""
SHARE_WHILE_ONE_HANGS, HANGS_AFTER_NS = 0.2, 200_000_000
"""The chance that a read or write becomes a write to a key of its own, while an earlier such write hangs.

A write hangs once it has been unanswered for `HANGS_AFTER_NS`.
"""
READ_BACK_SHARE = 0.5
"""The share of reads that are redirected to a key with a single write, while one has not been read yet.

The other reads stay on the usual keys, where they may still find a stale value.
"""
FIRST_KEY = FEW_VALUES_FROM + FEW_VALUES_KEYS


class _Keys(NamedTuple):
    """Tracks the keys that get only one write: their operations in progress, and the keys still to read."""

    under_way: tuple[Invocation, ...] = ()
    unread: tuple[Any, ...] = ()

    def has_hanging_write(self, now: int) -> bool:
        return any(sent.f in WRITES and now - sent.time > HANGS_AFTER_NS for sent in self.under_way)


@dataclass(frozen=True, slots=True)
class _LoneWrites(Wrapper):
    vocabulary: Vocabulary
    seed: int
    issued: int
    keys: _Keys
    timed_out: frozenset[int]
    """The processes that have replaced one that timed out, and have sent nothing yet."""

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        vocabulary = self.vocabulary
        keys = self.keys
        timed_out = self.timed_out
        chance = fraction(self.seed, self.issued)
        is_read = invocation.f == vocabulary.read
        if invocation.process in timed_out:
            share = SHARE_AFTER_TIMEOUT
            timed_out = timed_out - {invocation.process}
        elif keys.has_hanging_write(invocation.time):
            share = SHARE_WHILE_ONE_HANGS
        else:
            share = 0.0 if is_read else USUAL_SHARE
        if chance < share and (is_read or invocation.f in WRITES):
            key = vocabulary.key(FIRST_KEY + self.issued)
            write = next(kind.f for kind in vocabulary.kinds if kind.f in WRITES)
            invocation = invocation._replace(f=write, key=key, value=vocabulary.fresh(self.issued))
            keys = _Keys((*keys.under_way, invocation), keys.unread)
        elif is_read and keys.unread and chance < READ_BACK_SHARE:
            invocation = invocation._replace(key=keys.unread[0])
            keys = _Keys((*keys.under_way, invocation), keys.unread[1:])
        return invocation, _LoneWrites(inner, vocabulary, self.seed, self.issued + 1, keys, timed_out)

    def update(self, context: Context, event: Event) -> Generator:
        updated = self.around(self.inner.update(context, event))
        if not isinstance(event, Completion):
            return updated
        invocation = event.invocation
        keys = self.keys
        if event.type == "info":
            successor = invocation.process + len(context.processes)
            updated = replace(updated, timed_out=self.timed_out | {successor})
        others = tuple(sent for sent in keys.under_way if sent.key != invocation.key)
        if len(others) < len(keys.under_way):
            is_unread = event.type == "ok" if invocation.f in WRITES else event.type != "ok"
            unread = (*keys.unread, invocation.key) if is_unread else keys.unread
            updated = replace(updated, keys=_Keys(others, unread))
        return updated

    def around(self, inner: Generator) -> _LoneWrites:
        # `dataclasses.replace` would slow every simulated operation down.
        if inner is self.inner:
            return self
        return _LoneWrites(inner, self.vocabulary, self.seed, self.issued, self.keys, self.timed_out)


def with_lone_writes(generator: Generator, vocabulary: Vocabulary, random: Random) -> Generator:
    """Return the operations of `generator`, of which some reads and writes go to keys with one write."""
    return _LoneWrites(generator, vocabulary, new_stream(random), 0, _Keys(), frozenset())
