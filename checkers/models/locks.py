"""Lock models: a mutex, an owned mutex, a reentrant lock and a fenced lock.

A lock's holder is the calling process. In our own histories a crashed operation ends its process, and the
client continues under a new number. So a crashed acquire that took effect leaves a lock that only a crashed
release of the same process can free. Other tools' histories may keep the old number; the same process may
then hold the lock through an unanswered acquire, and release it.

`mutex` is the usual model of that name (Knossos): free or held, and any process may release it. If every
process alternates acquire and release, beginning with acquire, `owned-mutex` accepts exactly the same
histories. In both, two processes can't certainly hold the lock at the same time, and if none ever do, each
can hold it from the return of its acquire to the invocation of its release.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple

from ..values import show
from .base import ILLEGAL, NOTHING, Access, Call, Model, cannot_begin, is_integer, unapplied_complaint
from .register import apply

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

FREE: Final = "free"
"""The state in which every lock begins; an initial state of null means this one."""
HELD: Final = "held"


class Mutex(Model):
    """Free or held. An acquire may return anything; who releases doesn't matter."""

    name: ClassVar[str] = "mutex"
    ignores_results: ClassVar[tuple[str, ...]] = ("acquire", "release")
    summary: ClassVar[str] = "a lock that any process may release, as in Knossos: acquire, release"
    functions: ClassVar[tuple[str, ...]] = ("acquire", "release")
    initial: Any = FREE
    by_process: ClassVar[bool] = True
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.locks:decide"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.locks:Locks"
    beginnings: ClassVar[tuple[str, ...]] = (FREE, HELD)
    alike: ClassVar[tuple[str, ...]] = ("reentrant-lock",)

    def complaint(self, call: Call) -> str | None:
        """Reject calls marked as not applied: an acquire that didn't get the lock is a fail."""
        return super().complaint(call) or unapplied_complaint(call)

    def starting(self, initial: Any) -> tuple[Model, Any]:
        if initial is not None and initial not in self.beginnings:
            known = " or ".join(self.beginnings)
            raise cannot_begin(self.name, initial, f"its initial state must be {known}")
        return self, initial or FREE

    def access(self, call: Call) -> Access | None:
        """Describe an acquire as a register's cas from free to held, and a release as the reverse."""
        held = self.held_by(call)
        return Access(FREE, held) if call.f == "acquire" else Access(held, FREE)

    def held_by(self, call: Call) -> Any:
        """Return the state in which the caller holds the lock."""
        del call
        return HELD

    def step(self, state: Any, call: Call) -> Any:
        access = self.access(call)
        assert access is not None
        return apply(access, state)


class OwnedMutex(Mutex):
    """Free, or held by the process that acquired it, which alone can release it."""

    name: ClassVar[str] = "owned-mutex"
    summary: ClassVar[str] = "a lock that only its holder releases: acquire, release"
    beginnings: ClassVar[tuple[str, ...]] = (FREE,)

    def held_by(self, call: Call) -> Any:
        """Return the state in which the caller holds the lock."""
        return {"holder": call.process}


class ReentrantLock(OwnedMutex):
    """Its holder may acquire it again, and must release it as often."""

    name: ClassVar[str] = "reentrant-lock"
    summary: ClassVar[str] = "a lock that its holder may acquire again: acquire, release"
    fast: ClassVar[str] = ""

    def access(self, call: Call) -> Access | None:
        """Return None: a reentrant lock is no plain register, since its state counts the nested acquires."""
        del call
        return None

    def step(self, state: Any, call: Call) -> Any:
        held: dict[str, Any] = {"holder": call.process, "count": 0} if state == FREE else state
        if held["holder"] != call.process:
            return _refused(state, call)
        count = held["count"] + (1 if call.f == "acquire" else -1)
        if count < 0:
            return _refused(state, call)
        return {"holder": call.process, "count": count} if count else FREE


class FencedLock(OwnedMutex):
    """Each acquire returns a token, a whole number greater than all before; only the holder releases.

    Of a crashed acquire, or one that returned null, the token is unknown. It is taken to be the least
    possible one: the smaller the last token, the more is still possible.
    """

    name: ClassVar[str] = "fenced-lock"
    ignores_results: ClassVar[tuple[str, ...]] = ("release",)
    summary: ClassVar[str] = "a lock with tokens that increase: acquire -> token, release"
    fast: ClassVar[str] = ""

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Recognise acquires that all returned whole numbers."""
        tokens = [call.result for call in calls if call.f == "acquire" and call.known]
        return bool(tokens) and all(map(is_integer, tokens))

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call)
        if problem is None and call.f == "acquire" and not (call.result is None or is_integer(call.result)):
            return f"needs a whole number or null as its token, not {show(call.result)}"
        return problem

    def access(self, call: Call) -> Access | None:
        """Return None: a fenced lock is no plain register, since each token must exceed the one before."""
        del call
        return None

    def state_after(self, call: Call) -> Any:
        has_token = call.f == "acquire" and call.result is not None
        return {"holder": call.process, "token": call.result} if has_token else NOTHING

    def merging(self, calls: Iterable[Call]) -> _LastToken:
        tokens = (call.result for call in calls if call.f == "acquire" and call.result is not None)
        return _LastToken(max(tokens, default=0))

    def step(self, state: Any, call: Call) -> Any:
        lock: dict[str, Any] = {"holder": None, "token": None} if state == FREE else state
        holder, last = lock["holder"], lock["token"]
        if call.f == "release":
            return {"holder": None, "token": last} if holder == call.process else _refused(state, call)
        if holder is not None:
            return _refused(state, call)
        if not call.known or call.result is None:
            return {"holder": call.process, "token": None if last is None else last + 1}
        if last is not None and call.result <= last:
            return ILLEGAL
        return {"holder": call.process, "token": call.result}


class _LastToken(NamedTuple):
    """Speeds up the search for a fenced lock, by treating all tokens above `greatest` as equal to it.

    `greatest` is the highest token that any acquire returned. From there on, no acquire that returned a token
    is legal any more, so higher tokens make no difference.
    """

    greatest: int

    def state(self, state: Any) -> Any:
        is_above = state != FREE and state["token"] is not None and state["token"] > self.greatest
        return {**state, "token": self.greatest} if is_above else state

    def call(self, call: Call) -> Hashable:
        return call.f, call.process, call.result


def _refused(state: Any, call: Call) -> Any:
    """Return the state after a call that can't take effect, which is legal only if it never returned."""
    return ILLEGAL if call.known else state
