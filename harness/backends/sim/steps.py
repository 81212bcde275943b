"""The steps of a simulated run, and a choice of them to which a shrunk case is confined.

A step makes a node act: a message arrives from another node or a client, or a timer fires. A step is
addressed by its time. A timer that falls due before its step is held until then, so leaving out one step
doesn't move the others. Such addresses hold only in one exact run, unlike those of `overrides.py`.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct

from ...support.typed_json import Count  # noqa: TC001  msgspec reads the annotations
from .trace import PROBE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from .trace import TraceEntry


class MessageStep(NamedTuple):
    """The messages of one type that were sent on one link at one time."""

    time: Count
    source: str
    node: str
    type: str


class TimerStep(NamedTuple):
    """A timer that fires."""

    time: Count
    node: str
    name: str


class Steps(Struct, frozen=True, forbid_unknown_fields=True):
    """The only messages that arrive and timers that fire in a shrunk run.

    Other messages are lost, and other timers fire late. If a field is None, nothing of that kind is left out.
    """

    messages: tuple[MessageStep, ...] | None = None
    timers: tuple[TimerStep, ...] | None = None


class StepFilter:
    """Restricts a simulated run to the messages and timers that a `Steps` object lists."""

    def __init__(self, steps: Steps, nodes: Collection[str]) -> None:
        self._nodes = nodes
        self._messages = None if steps.messages is None else set(steps.messages)
        self._has_all_timers = steps.timers is None
        self._firings: dict[tuple[str, str], list[int]] = {}
        for time, node, name in sorted(steps.timers or ()):
            self._firings.setdefault((node, name), []).append(time)

    def loses(self, time: int, source: str, destination: str, kind: str) -> bool:
        """Return whether a message that is sent at `time` is dropped, because the run's `Steps` omit it."""
        is_step = destination in self._nodes and destination != source and kind != PROBE
        return (
            is_step and self._messages is not None and (time, source, destination, kind) not in self._messages
        )

    def firing(self, time: int, node: str, name: str) -> int | None:
        """Return when a timer that is due at `time` really fires, or None if it never does.

        That is the next time at which the run's `Steps` list this timer.
        """
        if self._has_all_timers:
            return time
        times = self._firings.get((node, name), [])
        at = bisect_left(times, time)
        return times[at] if at < len(times) else None


def steps_of(entries: Iterable[TraceEntry], until: int) -> Iterator[tuple[MessageStep | TimerStep, bool]]:
    """Yield each message that arrived and each timer that fired in a trace, up to the time `until`.

    Each comes with a flag that is true for a timer with a delay of 0, which only continues an earlier step.
    """
    sent: dict[int, TraceEntry] = {}
    delays: dict[tuple[str, str], int] = {}
    for each in entries:
        if each.time > until:
            return
        if each.kind == "send" and each.node != each.peer:
            sent[each.message] = each
        elif each.kind == "receive" and (origin := sent.get(each.message)):
            yield MessageStep(origin.time, origin.node, each.node, origin.fields.get("type", "")), False
        elif each.kind == "set-timer":
            delays[each.node, each.fields[0]] = each.fields[1]
        elif each.kind == "timer":
            yield TimerStep(each.time, each.node, each.fields), delays[each.node, each.fields] <= 0


def stopped_by_faults(entries: Iterable[TraceEntry], until: int) -> Iterator[MessageStep]:
    """Yield the messages of a trace, up to a time, that a fault of their link kept from arriving."""
    sent: dict[int, TraceEntry] = {}
    for each in entries:
        if each.time > until:
            return
        if each.kind == "send":
            sent[each.message] = each
        elif each.kind == "lost" and each.fields in ("policy", "cut", "struck") and each.message in sent:
            origin = sent[each.message]
            yield MessageStep(origin.time, origin.node, origin.peer, origin.fields.get("type", ""))
