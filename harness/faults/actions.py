"""Performs fault actions on a backend, and retries administrative requests until they are answered.

Actions on one node run in order, and all others run at once, each with a timeout. A restart takes time, and a
kill issued meanwhile must not overtake it. So an action on a node waits for the previous one on that node.

Some requests need a definite answer. An administrator who removes a server asks the leader, which may be gone
by then, redirect (error 11 with a node's name), have another change in progress (any other error), or stay
silent. In each case the request is retried, on other nodes too, so it must be idempotent. Like the rest of
the nemesis, this module is sans-IO.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from splitbrain.systems.contract import SECOND

from ..backends.base import (
    Call,
    ChangeMembers,
    Harass,
    LinkCounters,
    Maintain,
    Probe,
    Request,
    Restart,
    RunCommand,
    Terminate,
)

if TYPE_CHECKING:
    from ..backends.base import Action, Backend
    from ..backends.events import ActionDone

ACTION_TIMEOUT_NS = 30 * SECOND
"""The timeout of an action, after which it fails with an error."""

UNORDERED = (Probe, LinkCounters, Request, Harass, Call, Maintain, ChangeMembers)
"""Actions that change no node's process or disk, so that none has to wait for them."""

Done: TypeAlias = Callable[[Mapping[str, Any], str | None, int], None]
"""Called with the outcome, the error and the time once an action is complete."""

RETRY = SECOND // 20
"""The delay before retrying a request, in nanoseconds."""

ATTEMPT_TIMEOUT_SECONDS = 1.0
"""Seconds that one node is given to answer."""

MIN_ATTEMPT_SECONDS = 0.05
"""The minimum timeout of an attempt in seconds, even past the deadline."""

UNAVAILABLE: Final = 11
"""The error of a node that can't answer now; it may name a `leader` that can."""


@dataclass(frozen=True)
class _Ordered:
    action: Action
    done: Done
    node: str | None
    give_up: int = 0


def restart_allowance(backend: Backend) -> int:
    """Return how many nanoseconds the restart of a node may take.

    That is twice the backend's `startup` time: once for the node, and once for its restart hook. With
    `--skip-idle` it is doubled again, and the time that may be skipped is added.
    """
    allowance = round(2 * getattr(backend, "startup", 0.0) * SECOND)
    skippable: int = getattr(backend, "skippable", 0)
    if skippable:  # the agent's count begins anew after the last skip
        return skippable + 2 * allowance
    return allowance


class Performer:
    """Passes actions to a backend, and their outcomes to the callers' callbacks."""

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
        """Return the earliest timeout."""
        return min(ordered.give_up for ordered in self._open.values()) if self._open else None

    def submit(self, action: Action, done: Done, now: int, *, at_once: bool = False) -> None:
        """Perform an action, and call `done` with its outcome.

        The action waits for those that were submitted earlier for the same node, unless `at_once` is true.
        """
        node = None if at_once or isinstance(action, UNORDERED) else getattr(action, "node", None)
        ordered = _Ordered(action, done, node)
        if node is not None:
            if node in self._queues:
                self._queues[node].append(ordered)
                return
            self._queues[node] = deque()
        self._perform(ordered, now)

    def deliver(self, event: ActionDone, now: int) -> None:
        """Pass an outcome to its callback, unless the action has timed out."""
        ordered = self._open.pop(event.ticket, None)
        if ordered is not None:
            self._complete(ordered, event.outcome, event.error, now)

    def cut_restart_short(self, node: str, now: int) -> None:
        """Count a node's pending restart as done, so that the next action can hit it while it starts."""
        for ticket, ordered in tuple(self._open.items()):
            if ordered.action == Restart(node):
                self._complete(self._open.pop(ticket), {"cut_short": True}, None, now)

    def advance(self, now: int) -> None:
        """Time out the actions that were already overdue at the previous poll.

        If the controller itself stalled, every action looks overdue although its answer is waiting.
        """
        overdue = {ticket for ticket, ordered in self._open.items() if ordered.give_up <= now}
        late = sorted(overdue & self._late)
        self._late = overdue.difference(late)
        for ticket in late:
            ordered = self._open.pop(ticket)
            name = type(ordered.action).__name__
            where = f" of {ordered.node}" if ordered.node else ""
            seconds = self._timeout(ordered.action) // SECOND
            self._complete(ordered, {}, f"{name}{where} timed out after {seconds} s.", now)

    def _perform(self, ordered: _Ordered, now: int) -> None:
        ticket = self._backend.perform(ordered.action)
        self._open[ticket] = replace(ordered, give_up=now + self._timeout(ordered.action))

    def _timeout(self, action: Action) -> int:
        awaits_node = isinstance(action, Restart | Terminate | RunCommand | Call | Maintain | ChangeMembers)
        return ACTION_TIMEOUT_NS + (restart_allowance(self._backend) if awaits_node else 0)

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
    """An entry of an `Injection`: a request that is retried until the cluster confirms it.

    The node `first` is asked first, or else the one with `role`. The request is done once a node replies with
    the type `answered`. Outcome: {"answer": the last body or null, "node": its sender, "attempts": n}, and
    after such a reply "asked_at" and "answered_at": when the first attempt began, and the last one ended.
    """

    role: str
    body: Mapping[str, Any]
    answered: str
    first: str | None = None


Candidates: TypeAlias = Callable[[str], Sequence[str]]
"""A function that returns the nodes to ask, given a role such as the leader. Whoever has it comes first."""


class Inquiry:
    """An administrator's request (`Ask`) that is being retried on one node after another until one confirms.

    `until` is its deadline, or None for no deadline. Times are nanoseconds.
    """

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
        self._ask = ask
        self._performer = performer
        self._candidates = candidates
        self._done = done
        self.wake: int | None = now
        """When `advance` has something to do; None while an answer is awaited, and when it is over."""
        self.over = False
        self._began = now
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
        left = ATTEMPT_TIMEOUT_SECONDS if self.until is None else (self.until - now) / SECOND
        request = Request(
            node, self._ask.body, within=max(MIN_ATTEMPT_SECONDS, min(ATTEMPT_TIMEOUT_SECONDS, left))
        )
        self._performer.submit(request, partial(self._heard, node), now)

    def _next(self) -> str | None:
        """Return the next node to ask: the redirect target, or else one not yet asked in this round."""
        candidates = self._candidates(self._ask.role)
        hint = self._hint if self._outcome["attempts"] else self._ask.first
        self._hint = None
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
            self._outcome.update(asked_at=self._began, answered_at=now)
            self._finish(None, now)
        else:
            self._hint = answer.get("leader") if answer.get("code") == UNAVAILABLE else node
            self.wake = now + RETRY

    def _finish(self, error: str | None, now: int) -> None:
        self.over = True
        self.wake = None
        self._done(self._outcome, error, now)
