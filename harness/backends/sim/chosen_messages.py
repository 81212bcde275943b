"""Holds, drops and copies the messages that a test chooses, and records that as overrides.

A message is chosen when it would arrive, so a rule also meets those that are in flight. What happened to it
is its fate: a pair of delays in nanoseconds, of the message and of a copy. With the network's latency L:

    (None, None)    dropped, or still held
    (L + w, None)   held for w, and then delivered
    (L, L + w)      delivered at once, and its copy w later

Each fate becomes an `Override`, with which the same run repeats without the test. Its `Address` names the
message by its link, its type, and how many of that type went over the link before. For an exact repeat, a
message that arrives late keeps the place among simultaneous events that an override would give it.

A fault may duplicate a message too. Such a duplicate, called an echo here, has the number of its original,
and is lost or delayed with it.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from .json_copy import json_copy
from .overrides import Address, Override

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from .environment import Environment
    from .event_queue import EventQueue
    from .network import Network, Receive


@dataclass(frozen=True)
class Message:
    """A message that a node has sent, to another node or to a client. `number` is unique in its run."""

    source: str
    dest: str
    body: dict[str, Any] = field(compare=False)
    number: int = field(repr=False)

    @property
    def type(self) -> str:
        """The `type` of its body."""
        return str(self.body.get("type", ""))


@dataclass(frozen=True, eq=False)
class Rule:
    """What happens to the messages that match.

    "copy" delivers a message, and holds a duplicate of it. "pass" exempts it from the other rules.
    """

    action: Literal["hold", "drop", "copy", "pass"]
    matches: Callable[[Message], object]


class _Fate(NamedTuple):
    """The delays in nanoseconds of a message and of its copy. None means that it does not arrive."""

    delay: int | None
    copy_delay: int | None = None


_LOST = _Fate(delay=None)


class _Held(NamedTuple):
    receive: Receive
    due: int
    """When the message would have arrived, had it not been held back."""
    is_copy: bool


class ChosenMessages:
    """Stands between the network and its receivers. The first of the `rules` that matches applies."""

    def __init__(
        self, queue: EventQueue, network: Network, nodes: Collection[str], environment: Environment
    ) -> None:
        self.rules: list[Rule] = []
        self.applied: set[Rule] = set()
        """The rules that have met a message."""
        self.held: dict[Message, _Held] = {}
        """The messages that are held back, in the order in which they would have arrived."""
        self._queue = queue
        self._network = network
        self._nodes = nodes
        self._latency = environment.network.latency
        self._fates: dict[int, _Fate] = {}
        """By message number, the delay or loss of each message that a rule has affected."""
        self._arrived: set[int] = set()
        """The numbers of the messages that have arrived. A second arrival is a duplicate made by a fault."""
        self._echoes: dict[int, list[int]] = {}
        """By the number of a held message, when the duplicates that a fault made of it would have arrived."""
        network.to_node = partial(self._arrive, network.to_node)
        network.to_client = partial(self._arrive, network.to_client)

    def deliver(self, message: Message, at: int) -> None:
        """Let a held message arrive at some time."""
        held = self.held.pop(message)
        held_for = at - held.due
        delay = self._latency + held_for
        self._fates[message.number] = _Fate(self._latency, copy_delay=delay) if held.is_copy else _Fate(delay)
        arrive = partial(held.receive, message.source, message.dest, json_copy(message.body), message.number)
        # Simultaneous events run in the order of their numbers, and a message got its number when it was
        # sent.
        self._queue.in_place_of(message.number, at, arrive)
        for echo_due in self._echoes.pop(message.number, ()):
            echo = (message.source, message.dest, json_copy(message.body), message.number)
            self._queue.at(echo_due + held_for, held.receive, *echo)

    def lose(self, message: Message) -> None:
        """Discard a held message. Nothing else is recorded, since it counts as lost until it is delivered."""
        del self.held[message]

    def sent(self) -> list[Message]:
        """Return all messages that nodes have sent so far."""
        assert self._queue.trace is not None
        return [
            Message(entry.node, entry.peer, entry.fields, entry.message)
            for entry in self._queue.trace.entries
            if entry.kind == "send" and entry.node in self._nodes
        ]

    def overrides(self) -> tuple[Override, ...]:
        """Return what the test did to single messages, as overrides that repeat the run without the test.

        A message that is still held counts as lost.
        """
        sent_before: Counter[tuple[str, str, str]] = Counter()
        overrides = []
        for message in self.sent():
            link_and_type = (message.source, message.dest, message.type)
            fate = self._fates.get(message.number)
            if fate is not None:
                address = Address(*link_and_type, ordinal=sent_before[link_and_type])
                overrides.append(Override(address, fate.delay, fate.copy_delay))
            sent_before[link_and_type] += 1
        return tuple(overrides)

    def _arrive(self, receive: Receive, source: str, dest: str, body: Any, number: int) -> None:
        """Apply the first matching rule to a message that is due now. `receive` would deliver it."""
        if number in self._arrived:
            self._handle_echo(receive, source, dest, body, number)
            return
        self._arrived.add(number)
        if not self.rules or not self._uses_intact_link(source, dest):
            receive(source, dest, body, number)
            return
        message = Message(source, dest, json_copy(body), number)
        rule = next((rule for rule in self.rules if rule.matches(message)), None)
        if rule is not None:
            self.applied.add(rule)
        match "pass" if rule is None else rule.action:
            case "pass":
                receive(source, dest, body, number)
            case "copy":
                receive(source, dest, body, number)
                self.held[message] = _Held(receive, self._queue.time, is_copy=True)
            case "hold":
                self._fates[number] = _LOST  # until it is delivered
                self.held[message] = _Held(receive, self._queue.time, is_copy=False)
            case "drop":
                self._fates[number] = _LOST

    def _uses_intact_link(self, source: str, dest: str) -> bool:
        """Return whether rules apply: a message to oneself uses no link, and one on a cut link is lost."""
        network = self._network
        return source != dest and network.link(source, dest) not in network.links.cuts

    def _handle_echo(self, receive: Receive, source: str, dest: str, body: Any, number: int) -> None:
        """Handle a duplicate that a fault has made of a message: hold or delay it just like its original.

        A replay treats it in the same way.
        """
        delay = self._fates.get(number, _Fate(self._latency)).delay
        if delay is None:
            self._echoes.setdefault(number, []).append(self._queue.time)
        elif delay == self._latency:
            receive(source, dest, body, number)
        else:
            self._queue.at(self._queue.time + delay - self._latency, receive, source, dest, body, number)
