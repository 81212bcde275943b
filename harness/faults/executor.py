"""Executes the actions of faults, merging those of overlapping faults on the same node.

A node that several faults hold comes back when the last of them ends, and their clock and disk settings add
up (`node_state`). A fault's action may therefore be replaced, skipped or deferred. Its callback is called
exactly once, with the action that was finally performed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, TypeAlias

from splitbrain.systems.contract import SECOND

from ..backends.base import Action, Kill, MayExit, Pause, PowerCut, Restart, Resume, SetClock, SetDisk
from .actions import Ask, Done, Inquiry, Performer
from .evidence import Observation, Stage

if TYPE_CHECKING:
    from .node_state import Nodes

FINAL_RETRY_NS = 15 * SECOND
"""How long requests that end faults are still retried at the end of a run."""

Acted: TypeAlias = Callable[[Observation, int], None]
"""Called with the outcome of an action, and the time."""


class Executor:
    """Turns the actions of faults into those of the cluster."""

    def __init__(self, performer: Performer, nodes: Nodes) -> None:
        self._performer = performer
        self._nodes = nodes
        self._inquiries: list[Inquiry] = []
        self._returning: dict[str, list[tuple[Stage, Acted]]] = defaultdict(list)
        self._closing = False

    def next_wake(self) -> int | None:
        """Return when `advance` has something to do."""
        return min((each.wake for each in self._inquiries if each.wake is not None), default=None)

    def advance(self, now: int) -> None:
        """Retry pending requests."""
        for inquiry in tuple(self._inquiries):
            inquiry.advance(now)
        self._inquiries = [inquiry for inquiry in self._inquiries if not inquiry.over]

    def close(self, now: int) -> None:
        """Cancel requests that begin a fault, and set a deadline for those that end one."""
        if not self._closing:
            for inquiry in self._inquiries:
                inquiry.until = now if inquiry.until is not None else now + FINAL_RETRY_NS
        self._closing = True

    def act(
        self, fault: str, stage: Stage, action: Action | Ask, acted: Acted, now: int, *, until: int
    ) -> None:
        """Execute one action of a fault.

        A request that begins a fault is abandoned at `until`. One that ends a fault is retried until it
        succeeds.
        """
        done = _observing(stage, action, acted)
        if isinstance(action, Ask):
            last = until if stage == "begin" else (now + FINAL_RETRY_NS if self._closing else None)
            inquiry = Inquiry(action, self._performer, self._nodes.askable, done, now=now, until=last)
            self._inquiries.append(inquiry)
            inquiry.advance(now)
        elif isinstance(action, Restart | Resume):
            # If another fault still holds the node, this one ends together with that one.
            self._returning[action.node].append((stage, acted))
            back = self._nodes.let_go(action.node, fault)
            if back is not None:
                self._performer.submit(back, self._returned(back), now)
        elif isinstance(action, Kill | PowerCut | Pause) and not self._nodes.hold(fault, action):
            done({"already": "down"}, None, now)
        elif isinstance(action, MayExit):  # only the judge has a use for it
            done({}, None, now)
        elif isinstance(action, SetClock | SetDisk):
            total = self._nodes.set(fault, action)
            self._performer.submit(total, _observing(stage, total, acted), now)
        else:
            self._performer.submit(action, done, now)

    def _returned(self, action: Restart | Resume) -> Done:
        # A fault that lets go of the node later has taken it down again, and waits for the next return.
        waiting = self._returning.pop(action.node)

        def done(outcome: Mapping[str, Any], error: str | None, now: int) -> None:
            if error is None:
                self._nodes.returned(action.node)
            else:
                self._nodes.failed(action.node)
            for stage, acted in waiting:
                acted(Observation(stage, action, outcome, error), now)

        return done


def _observing(stage: Stage, action: Action | Ask, acted: Acted) -> Done:
    return lambda outcome, error, now: acted(Observation(stage, action, outcome, error), now)
