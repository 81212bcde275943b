"""Performs actions on a backend, and puts requests to a cluster until they are answered.

Actions on one node are performed in order, the others at once, each with a bound. A restart takes its
time; a kill that is decided meanwhile must not overtake it. So an action on a node waits until the one
before it on that node is complete.

Some requests have to be answered for certain. An administrator who removes a server asks the leader. That
one may be gone by then, know a better one (error 11 with its name), have another change under way (any
other error), or say nothing at all. None of that is an answer, so the request is repeated, elsewhere too;
whoever takes it must therefore take it twice without harm. Like the nemesis, whose part this is, it is
sans-IO.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from splitbrain.systems.contract import SECOND

from ..backends.base import Harass, LinkCounters, Maintain, Probe, Request

if TYPE_CHECKING:
    from ..backends.base import Action, ActionDone, Backend

LIMIT = 30 * SECOND
"""An action that is not complete after this long is given up, with an error."""

UNORDERED = (Probe, LinkCounters, Request, Harass, Maintain)
"""Actions that change no node, so that none has to wait for them."""

Done: TypeAlias = Callable[[Mapping[str, Any], str | None, int], None]
"""Called with the outcome, the error and the time once an action is complete."""

RETRY = SECOND // 20
"""From an answer that was none to the next attempt, in nanoseconds."""

WITHIN = 1.0
"""Seconds that one node is given to answer."""

SOONEST = 0.05
"""Seconds that a node is given even where the time is up."""

UNAVAILABLE: Final = 11
"""The error of a node that can't answer now; it may name a `leader` that can."""


@dataclass(frozen=True)
class _Ordered:
    action: Action
    done: Done
    node: str | None
    give_up: int = 0


class Performer:
    """Hands actions to a backend and their outcomes to whoever asked for them."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend
        self._open: dict[int, _Ordered] = {}
        self._late: set[int] = set()
        self._queues: dict[str, deque[_Ordered]] = {}

    @property
    def idle(self) -> bool:
        """Whether every action is complete."""
        return not self._open

    def next_wake(self) -> int | None:
        """Return when the first open action is to be given up: all have the same time, so the oldest one."""
        return next(iter(self._open.values())).give_up if self._open else None

    def submit(self, action: Action, done: Done, now: int) -> None:
        """Perform an action, after those on the same node that were submitted before."""
        node = None if isinstance(action, UNORDERED) else getattr(action, "node", None)
        ordered = _Ordered(action, done, node)
        if node is not None and node in self._queues:
            self._queues[node].append(ordered)
            return
        if node is not None:
            self._queues[node] = deque()
        self._perform(ordered, now)

    def deliver(self, event: ActionDone, now: int) -> None:
        """Pass an outcome on; that of an action which was given up is dropped."""
        ordered = self._open.pop(event.ticket, None)
        if ordered is not None:
            self._complete(ordered, event.outcome, event.error, now)

    def advance(self, now: int) -> None:
        """Give up what took too long, when it was late already at the last look at the backend.

        After the controller itself stood still everything is late, but the answers lie waiting.
        """
        overdue = {ticket for ticket, ordered in self._open.items() if ordered.give_up <= now}
        late = sorted(overdue & self._late)
        self._late = overdue.difference(late)
        for ticket in late:
            ordered = self._open.pop(ticket)
            name = type(ordered.action).__name__
            where = f" of {ordered.node}" if ordered.node else ""
            self._complete(ordered, {}, f"{name}{where} was not complete after {LIMIT // SECOND} s.", now)

    def _perform(self, ordered: _Ordered, now: int) -> None:
        ticket = self._backend.perform(ordered.action)
        self._open[ticket] = _Ordered(ordered.action, ordered.done, ordered.node, now + LIMIT)

    def _complete(self, ordered: _Ordered, outcome: Mapping[str, Any], error: str | None, now: int) -> None:
        if ordered.node is not None:
            queue = self._queues[ordered.node]
            if queue:
                self._perform(queue.popleft(), now)
            else:
                del self._queues[ordered.node]
        ordered.done(outcome, error, now)


@dataclass(frozen=True)
class Ask:
    """An entry of an `Injection`, beside actions: have the cluster do something for certain.

    The node that plays `role` is asked first. It is done once a node answers with the type `answered`.
    Outcome: {"answer": the last body or null, "node": who gave it, "attempts": n}.
    """

    role: str
    body: Mapping[str, Any]
    answered: str


Candidates: TypeAlias = Callable[[str], Sequence[str]]
"""Given a role, the nodes that can be asked, the one that plays it first."""


class Inquiry:
    """One `Ask` on its way. `until` is when it is given up; None is never. Times are nanoseconds."""

    def __init__(
        self,
        ask: Ask,
        performer: Performer,
        candidates: Candidates,
        done: Done,
        *,
        now: int,
        until: int | None,
    ) -> None:
        self.until = until
        self.wake: int | None = now
        """When `advance` has something to do; None while an answer is awaited, and when it is over."""
        self.over = False
        self._ask = ask
        self._performer = performer
        self._candidates = candidates
        self._done = done
        self._hint: Any = None
        self._tried: set[str] = set()
        self._outcome: dict[str, Any] = {"answer": None, "node": None, "attempts": 0}

    def advance(self, now: int) -> None:
        """Ask the next node if it is time to."""
        if self.wake is None or now < self.wake:
            return
        if self.until is not None and now >= self.until:
            self._finish(f"No node answered {self._ask.body} with {self._ask.answered}.", now)
            return
        node = self._next()
        if node is None:
            self.wake = now + RETRY
            return
        self.wake = None
        self._outcome["attempts"] += 1
        left = WITHIN if self.until is None else (self.until - now) / SECOND
        request = Request(node, self._ask.body, within=max(SOONEST, min(WITHIN, left)))
        self._performer.submit(request, partial(self._heard, node), now)

    def _next(self) -> str | None:
        """Return whom to ask: the one that was named, else whoever was not asked in this round."""
        candidates = self._candidates(self._ask.role)
        hint, self._hint = self._hint, None
        if hint in candidates:
            return str(hint)
        fresh = [node for node in candidates if node not in self._tried]
        if not fresh:
            self._tried.clear()
            fresh = list(candidates)
        if not fresh:
            return None
        self._tried.add(fresh[0])
        return fresh[0]

    def _heard(self, node: str, outcome: Mapping[str, Any], error: str | None, now: int) -> None:
        answer = outcome.get("answer")
        self._outcome.update(answer=answer, node=node)
        if error is not None:
            self._finish(error, now)
        elif not isinstance(answer, Mapping):
            self.wake = now
        elif answer.get("type") == self._ask.answered:
            self._finish(None, now)
        else:
            self._hint = answer.get("leader") if answer.get("code") == UNAVAILABLE else node
            self.wake = now + RETRY

    def _finish(self, error: str | None, now: int) -> None:
        self.over, self.wake = True, None
        self._done(self._outcome, error, now)
