"""Describes what a simulated run reached as a set of features, without knowing its protocol.

A *transition* is one step of a node: its role, the event, how old the message was, and the kinds of effects.
After a transition that the node has not made lately, its state is read as integers (`node_state.py`). Their
values differ in every run, so only order relations and signs count. A feature is a transition:

    by itself, or right after another one
    with a field that is larger or smaller than the sender's
    with a field that has decreased or changed its sign, as when a log is truncated or a leader steps down
    with a field of the entry that the message names: its sign, and its order to each field of the message

Features are hashes, and are the same in every process.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import SECOND, Note, Received, Reply, Send, Started, TimerFired

from .node_state import entry_fields, integer_fields, stable_hash

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from splitbrain.systems.contract import Effect, Event

    from ...backends.sim.cluster import SimulatedCluster
    from ...backends.sim.host import Host

LATELY_NANOSECONDS = SECOND // 4
LATE_MESSAGE_NANOSECONDS = SECOND // 5
"""A message that took longer than this is late."""


class Sighting(NamedTuple):
    """A step that had features which were new in its run. `steps` is how many came before it."""

    time: int
    steps: int
    node: str
    sender: str
    """The node whose message was handled, or ""."""
    features: tuple[int, ...]


class FeatureRecorder:
    """Watches the steps of one run."""

    def __init__(self) -> None:
        self.sightings: list[Sighting] = []
        self._seen: set[int] = set()
        self._last_made: dict[tuple[Any, ...], int] = {}
        self._fields: dict[str, dict[int, int]] = {}
        self._previous: dict[str, int] = {}
        self._started: dict[str, int] = {}
        # The event queue numbers messages in the order of sending, so a number tells when one was sent.
        self._numbers, self._times = [0], [0]

    def attach(self, cluster: SimulatedCluster) -> None:
        """Watch a cluster whose nodes have not started yet."""
        self._processes, self._queue = cluster.processes, cluster.queue
        cluster.processes.observer = self._observe

    def _observe(self, host: Host, event: Event, effects: Iterable[Effect], number: int) -> None:
        now, name, sender = self._queue.time, host.name, ""
        if now - self._times[-1] > LATE_MESSAGE_NANOSECONDS // 8:
            self._numbers.append(self._queue.count())
            self._times.append(now)
        transition: list[Any] = [name]
        if type(event) is Received:
            if event.src in self._started:
                sender = event.src
                transition.append(self._age(number, name, now))
            transition.append(str(event.body.get("type")) if sender else "request")
        elif type(event) is TimerFired:
            transition.append(event.name.partition(" ")[0])
        elif type(event) is Started:
            self._started[name] = self._queue.count()
            transition.append("start")
        for effect in effects if type(effects) is list else ():
            kind = type(effect)
            label = (
                effect.body.get("type") if kind is Send else effect.kind if kind is Note else kind.__name__
            )
            if label not in transition and kind is not Reply:
                transition.append(str(label))
        key = tuple(transition)
        last, self._last_made[key] = self._last_made.get(key), now
        if last is None or now - last > LATELY_NANOSECONDS:
            body = event.body if sender else {}  # type: ignore[union-attr]  # only a message has a sender
            self._record(host, stable_hash((type(host.node).__name__, *key[1:])), sender, body)

    def _age(self, number: int, receiver: str, now: int) -> str:
        if number < self._started[receiver]:
            return "sent before the restart"
        sent = self._times[bisect_right(self._numbers, number) - 1]
        return "late" if now - sent > LATE_MESSAGE_NANOSECONDS else "fresh"

    def _record(self, host: Host, transition: int, sender: str, body: Mapping[str, Any]) -> None:
        features = [transition, hash((transition, self._previous.get(host.name, 0)))]
        self._previous[host.name] = transition
        before, fields = self._fields.get(host.name, {}), integer_fields(host.node)
        self._fields[host.name] = fields
        theirs = integer_fields(self._processes.hosts[sender].node) if sender else {}
        for field, value in fields.items():
            former = before.get(field, value)
            if value < former or (former < value and former <= 0):
                features.append(hash((transition, field, value < former, _sign(value))))
            if value != theirs.get(field, value):
                features.append(hash((transition, field, value < theirs[field])))
        if body:
            features += _entry_features(transition, host.node, body)
        new = tuple({*features} - self._seen)
        if new:
            self._seen.update(new)
            self.sightings.append(Sighting(self._queue.time, self._processes.steps, host.name, sender, new))


def _entry_features(transition: int, node: object, body: Mapping[str, Any]) -> Iterator[int]:
    entry = entry_fields(node, [each for each in body.values() if type(each) in (str, int)])
    message = integer_fields(body) if entry else {}
    for field, value in entry.items():
        yield hash((transition, field, _sign(value), 0, 0))
        for other, number in message.items():
            if value > 0 and number > 0:
                yield hash((transition, field, other, value < number, value > number))


def _sign(value: int) -> int:
    """Return one number for all positive values, and another for each other value."""
    return 1 - min(value, 1)  # not negative, since Python hashes -1 as -2
