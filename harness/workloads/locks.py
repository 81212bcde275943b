"""Clients take a lock, read the value that it guards for a while, write it, and release the lock."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from random import Random
from typing import Any

from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators import Answer, Completion, Context, Generator, Invocation, Liftable, Pending
from .base import Operations, Workload, at_least
from .final import observed
from .numbered import numbered
from .unusual import with_unusual

STEP = SECOND // 20
"""Nanoseconds between two operations of a client."""


def has_acquired(done: Completion) -> bool:
    """Return whether an `acquire` got its lock."""
    return done.type == "ok" and done.value is not False and done.fields.get("applied") is not False


class LockLedger:
    """Keeps track of the locks that were ever acquired, and of those that a process holds now."""

    def __init__(self) -> None:
        self.locks: set[str] = set()
        self.held: dict[int, str] = {}

    def add(self, done: Completion) -> None:
        if done.invocation.f == "acquire" and has_acquired(done):
            self.locks.add(done.invocation.key)
            self.held[done.process] = done.invocation.key
        elif done.type == "info" or done.invocation.f == "release":
            self.held.pop(done.process, None)


class LockWorkload(Workload):
    """A holder's work is `reads` successful reads, so a server that stalls also stalls the holder."""

    name = "lock"
    summary = "acquire a lock, read and write the value that it guards, release it"
    checked_properties = ("one-holder",)
    functions = ("acquire",)
    other_functions = ("read", "write", "release")
    options = {"locks": 6, "reads": 5}
    cannot_show = "a release by another client, a second acquire by the holder, or an unfair order"

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return the endless stream of critical sections, on every client."""
        at_least(options, locks=1, reads=1)
        usual = numbered(gen.each_thread(_Client(options["locks"], options["reads"])), "write")
        varied = with_unusual(usual, random, _longer_name) if self.run_mix.is_wide else usual
        return observed(varied, self.ledger.add)

    @cached_property
    def ledger(self) -> LockLedger:
        """The locks that clients have had, all of which a run acquires once more at its end."""
        return LockLedger()


def _longer_name(op: Invocation, _random: Random, _recent: Sequence[Invocation]) -> Invocation:
    """Change an `acquire` to another lock, whose name is the original name with "0" appended.

    The client then goes on with that lock.
    """
    return op._replace(key=f"{op.key}0") if op.f == "acquire" else op


@dataclass(frozen=True, slots=True)
class _Client(Operations):
    """One thread: `ahead` is what it still has to do as the holder of the lock `held`."""

    locks: int
    reads: int
    held: str = ""
    ahead: tuple[str, ...] = ()
    not_before: int = 0

    def next(self, context: Context) -> Answer:
        if context.time < self.not_before:
            return Pending(self.not_before), self
        f, key = (self.ahead[0], self.held) if self.ahead else ("acquire", f"l{context.draw % self.locks}")
        return context.invocation(f, key), self

    def after(self, done: Completion) -> Generator:
        f = done.invocation.f
        ok = done.type == "ok"
        ahead: tuple[str, ...]
        if done.type == "info":
            ahead = ()  # the client has a new connection now, and the lock belonged to the old one
        elif f == "acquire":
            ahead = (*["read"] * self.reads, "write", "release") if has_acquired(done) else ()
        else:
            ahead = self.ahead if f == "read" and not ok else self.ahead[1:]
        return replace(self, held=done.invocation.key, ahead=ahead, not_before=done.time + STEP)
