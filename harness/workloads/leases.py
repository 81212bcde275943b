"""Grant leases, renew them for a while through any node, and let them expire or revoke them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import Any, NamedTuple

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators import Answer, Completion, Context, Generator, Liftable, Pending
from ..support.random_streams import advance, draw, new_stream
from .base import Operations, Workload, at_least
from .final import RETRY_SECONDS

PREFIX = "lease/"
RENEWALS_PER_TTL = 4
GRANTS_PER_TTL = 8
READS_PER_TTL = 20
RENEWALS_OF_A_LEASE = (8, 40, 0, 2, 8, 0, 80)
"""How often successive leases are renewed, in turn. Some never are, and some outlast a long fault."""
REVOKED_ONE_IN = 3
TTL_FACTORS = (1, 2, 1, 1, 3)
"""The factors by which successive leases multiply the option `ttl`, in turn, under `mix=2` or later."""


class LeaseWorkload(Workload):
    """`ttl` is the shortest time to live of a lease, in seconds. It sets the pace, too."""

    name = "lease"
    summary = "grant leases on keys, renew them, and revoke them or let them expire"
    model = "lease"
    functions = ("grant", "renew", "leased-keys")
    other_functions = ("revoke",)
    options = {"ttl": 2}
    cannot_show = "a lease that lasts too long; keys that share a lease, or move to another"

    def __init__(self) -> None:
        self._granted: dict[str, Completion] = {}
        """The grants of a test whose leases it has not revoked, by the `repr` of their keys."""

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        at_least(options, ttl=1)
        tasks = (_Task(0, "grant"), _Task(0, "leased-keys"))
        return _Schedule(options["ttl"], new_stream(random), tasks, factors=self._factors())

    def _factors(self) -> tuple[int, ...]:
        return TTL_FACTORS if self.run_mix.is_wide else (1,)

    def take_completion(self, done: Completion) -> None:
        """Record the leases that a test has granted or revoked by itself, with its own times to live."""
        if done.type == "ok" and done.invocation.f == "grant":
            self._granted[repr(done.invocation.key)] = done
        elif done.type == "ok" and done.invocation.f == "revoke":
            self._granted.pop(repr(done.invocation.key), None)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return the final operations: list the leased keys until all have expired.

        A lease that a test has granted for longer than that is listed once, and then revoked.
        """
        longest_ttl = options["ttl"] * max(self._factors())
        reads = gen.time_limit(self.outage_seconds + 2 * longest_ttl, gen.delay(RETRY_SECONDS, _UntilEmpty()))
        revocations = [
            {"f": "revoke", "key": grant.invocation.key, "value": grant.value}
            for grant in self._granted.values()
            if isinstance(ttl := grant.invocation.value, int | float) and ttl > longest_ttl
        ]
        return gen.phases({"f": "leased-keys"}, revocations, reads) if revocations else reads


class _Task(NamedTuple):
    """An operation that is due at some time. A renewal is followed by `left` more."""

    due: int
    f: str
    key: str | None = None
    lease: Any = None
    left: int = 0


@dataclass(frozen=True, slots=True)
class _Schedule(Operations):
    """Gives the task that is due first to any free thread.

    The next renewal doesn't wait for the answer to the last, so one stalled node doesn't cost the lease.
    """

    ttl: int
    stream: int
    tasks: tuple[_Task, ...]
    grants: int = 0
    factors: tuple[int, ...] = (1,)

    def next(self, context: Context) -> Answer:
        task = min(self.tasks, key=lambda each: each.due)
        if context.time < task.due:
            return Pending(task.due), self
        key = task.key
        value = task.lease
        grants = self.grants
        stream = advance(self.stream)
        following = []
        if task.f == "grant":
            ttl = self.ttl * self.factors[grants % len(self.factors)]
            key, value, grants = f"{PREFIX}{grants}", ttl, grants + 1
            following = [task._replace(due=self._after(context.time, GRANTS_PER_TTL))]
        elif task.f == "leased-keys":
            following = [task._replace(due=self._after(context.time, READS_PER_TTL))]
        elif task.f == "renew":
            following = self._next(task, context.time, stream)
        tasks = (*(each for each in self.tasks if each is not task), *following)
        return context.invocation(task.f, key, value), replace(
            self, stream=stream, tasks=tasks, grants=grants
        )

    def after(self, done: Completion) -> Generator:
        if done.type != "ok":
            return self
        f, key = done.invocation.f, done.invocation.key
        if f == "grant":
            left = RENEWALS_OF_A_LEASE[int(key.removeprefix(PREFIX)) % len(RENEWALS_OF_A_LEASE)]
            following = self._next(_Task(0, f, key, done.value, left), done.invocation.time, self.stream)
            return replace(self, tasks=(*self.tasks, *following))
        if f == "renew" and done.value is False:
            return replace(self, tasks=tuple(each for each in self.tasks if each.key != key))
        return self

    def _next(self, task: _Task, now: int, stream: int) -> list[_Task]:
        """Return what follows a grant or a renewal: a renewal, a revocation, or nothing."""
        due = self._after(now, RENEWALS_PER_TTL)
        if task.left:
            return [task._replace(due=due, f="renew", left=task.left - 1)]
        return [] if draw(stream) % REVOKED_ONE_IN else [task._replace(due=due, f="revoke")]

    def _after(self, now: int, times_per_ttl: int) -> int:
        return now + self.ttl * SECOND // times_per_ttl


@dataclass(frozen=True, slots=True)
class _UntilEmpty(Operations):
    """Reads the leased keys until there are none."""

    def next(self, context: Context) -> Answer:
        return context.invocation("leased-keys"), self

    def after(self, done: Completion) -> Generator:
        is_empty = done.type == "ok" and done.value == []
        return gen.lift(None) if is_empty else self
