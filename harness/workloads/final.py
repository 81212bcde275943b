"""Waiting for a cluster to recover, so that a workload's final reads show what it really kept.

After the last fault, `set` and the queues retry a write on every client until it is acknowledged
(`Workload.outage_seconds` at most), leave the replicas 2 s to catch up, and only then read. Every client
reads the set. They all read again, until they agree and have those last writes, or until the system's
`recovery` has passed.

An element that a final read lacks is:

    lost-write        if no later read has it, and no client's last read. That is INVALID
    missing-elements  if another read has it, but this was the client's last. That is INVALID, but on a
                      running system UNKNOWN if some endpoint has the whole set
    late-elements     if another read has it, and the client has read again. That is VALID, unless the
                      adapter's own `checked_properties`, or `--property`, name `linearizable`
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators import Completion
from ..generators.base import EXHAUSTED, Wrapper
from .numbered import numbered

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ..generators import Answer, Context, Event, Generator, Liftable

RETRY_SECONDS = 0.25
"""Seconds between two attempts of one client."""
FIRST_PROBE = 1_000_000_000
QUIET_SECONDS = 2.0
"""Seconds without writes in which replicas can catch up."""
ROUNDS = 8
"""How often the final reads are repeated at most. Each returns all that was ever written."""


def after_recovery(
    write: str,
    key: str,
    final: Liftable,
    seconds: float,
    standbys: Collection[int] = (),
) -> Liftable:
    """Return `final`, once every client has had a write acknowledged and the replicas had time to catch up.

    `write` names the operation. Its values are greater than any of the run before. It is tried for some
    `seconds`, but not on the threads of `standbys`.
    """
    writes = on_each_thread(until_ok({"f": write, "key": key}), standbys, None)
    probe = numbered(writes, write, first=FIRST_PROBE)
    return gen.phases(gen.time_limit(seconds, probe), gen.sleep(QUIET_SECONDS), final)


def on_each_thread(usual: Liftable, standbys: Collection[int], of_standbys: Liftable) -> Generator:
    """Run a copy of `usual` on each client thread, but of `of_standbys` on the threads in `standbys`.

    Those are the threads whose nodes refuse writes.
    """
    if not standbys:
        return gen.each_thread(usual)
    return gen.any_of(
        gen.on_threads(lambda thread: thread not in standbys, gen.each_thread(usual)),
        gen.on_threads(standbys, gen.each_thread(of_standbys)),
    )


def until_ok(operation: dict[str, str]) -> Liftable:
    """Return an operation again and again, a little apart, until it is ok."""
    return gen.until_ok(gen.delay(RETRY_SECONDS, gen.repeat(operation)))


def observed(operations: Liftable, take: Callable[[Completion], None]) -> Generator:
    """Return `operations`, and pass the completion of each to `take`."""
    return _Observed(gen.lift(operations), take)


@dataclass(frozen=True, slots=True)
class _Observed(Wrapper):
    take: Callable[[Completion], None]

    def update(self, context: Context, event: Event) -> Generator:
        if isinstance(event, Completion):
            self.take(event)
        return Wrapper.update(self, context, event)

    def around(self, inner: Generator) -> Generator:
        return self if inner is self.inner else _Observed(inner, self.take)


def until_converged(first: Liftable, reads: Liftable, seconds: float) -> Generator:
    """Return `first`, which ends with `reads`, and then `reads` again while replicas may still catch up.

    That is until all of them return the same elements, among which are those that `first` added, or until
    `seconds` have passed.
    """
    again = gen.phases(gen.sleep(max(RETRY_SECONDS, seconds / ROUNDS)), reads, None)
    return _UntilConverged(gen.phases(first, None), again, round(seconds * SECOND))


@dataclass(frozen=True, slots=True)
class _UntilConverged(Wrapper):
    again: Generator
    duration: int
    added: frozenset[str] = frozenset()
    results: frozenset[frozenset[str]] = frozenset()
    """The different results of this round."""
    first_read: int | None = None
    last_round: int | None = None
    """When the first read of this round began."""

    def op(self, context: Context) -> Answer:
        answer, following = Wrapper.op(self, context)
        if answer is not None:
            return answer, following
        has_converged = len(self.results) <= 1 and all(self.added <= each for each in self.results)
        if has_converged or (self.last_round or 0) - (self.first_read or 0) >= self.duration:
            return EXHAUSTED
        return replace(self, inner=self.again, results=frozenset(), last_round=None).op(context)

    def update(self, context: Context, event: Event) -> Generator:
        updated = replace(self, inner=self.inner.update(context, event))
        if not isinstance(event, Completion) or event.type != "ok":
            return updated
        if not event.invocation.f.endswith("read"):
            return replace(updated, added=self.added | {repr(event.invocation.value)})
        began = event.invocation.time
        elements = event.value if isinstance(event.value, list) else ()
        return replace(
            updated,
            results=self.results | {frozenset(map(repr, elements))},
            first_read=began if self.first_read is None else self.first_read,
            last_round=began if self.last_round is None else self.last_round,
        )
