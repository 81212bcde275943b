"""The clients of Maelstrom's workloads: which requests an operation is, and what their replies mean.

Like Maelstrom's, a client talks to one node and sends each request once. Maelstrom's `doc/workloads.md`
specifies the messages.
"""

from __future__ import annotations

import re
from abc import abstractmethod
from collections.abc import Callable, Generator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Literal, TypeAlias

from splitbrain.checkers.values import same, show
from splitbrain.systems.contract import (
    Body,
    Client,
    Complete,
    Invoke,
    Json,
    Received,
    Send,
    SetTimer,
    TimerFired,
    Unreachable,
)
from splitbrain.systems.errors import DEFINITE, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, refusal

if TYPE_CHECKING:
    from splitbrain.systems.contract import ClientEffect, ClientEvent

FINAL_READ = "final-read"
MALFORMED_REPLY = re.compile(r"\S+ answered `\w+` with .*; expected ")
LATER_REQUEST = re.compile(r" \(at `(\w+)`\)$")
"""Matches the end of an operation's error if a request after its first one failed.

The group is the type of that request.
"""

Exchange: TypeAlias = Generator[Body, Body, Complete]
"""An operation: it yields requests, is sent their replies, and returns how it ended."""


class MalformedReplyError(Exception):
    """A reply is not what the protocol asks for."""


class MaelstromClient(Client):
    """A client whose operations are implemented by `perform`."""

    harmless: ClassVar[tuple[str, ...]] = ("read", FINAL_READ)
    """The operations that change nothing. If one gets no result, its outcome is `fail` rather than `info`."""
    results: ClassVar[Mapping[str, tuple[int, ...]]] = {}
    """By type of request, the error codes that are passed to `perform` as ordinary replies.

    Any other error ends the operation.
    """

    def __init__(self, name: str, nodes: Sequence[str], preferred: str, settings: Mapping[str, Json]) -> None:
        super().__init__(name, nodes, preferred, settings)
        self._msg_id = 0

    @abstractmethod
    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Carry out one operation."""

    def step(self, event: ClientEvent, now: int) -> list[ClientEffect]:
        """Take one event at steady time `now` and return the effects, in order."""
        if type(event) is Invoke:
            self._first_msg_id = self._msg_id + 1
            self._f = event.f
            self._exchange = self.perform(event.f, event.key, event.value)
            return [SetTimer("deadline", event.deadline - now), self._go_on(None)]
        if type(event) is Received:
            return [self._replied(event.body)] if event.body.get("in_reply_to") == self._msg_id else []
        if type(event) is Unreachable:
            ours = event.msg_id == self._msg_id
            return [self._ended("fail", f"{self.preferred} is unreachable")] if ours else []
        error = "timeout" if type(event) is TimerFired else f"the connection to {self.preferred} broke"
        return [self._in_doubt(error)]

    def _go_on(self, reply: Any) -> Send | Complete:
        try:
            request = self._exchange.send(reply)
        except StopIteration as end:
            complete: Complete = end.value
            return complete
        self._msg_id += 1
        self._type = request["type"]
        return Send(self.preferred, {**request, "msg_id": self._msg_id})

    def _replied(self, reply: Body) -> Send | Complete:
        kind = reply.get("type")
        code = reply.get("code")
        if kind == "error" and code not in self.results.get(self._type, ()):
            error = refusal(code, self.preferred, reply.get("text", ""))
            return (
                self._ended("fail", error) if is_integer(code) and code in DEFINITE else self._in_doubt(error)
            )
        if kind not in ("error", f"{self._type}_ok"):
            return self._malformed(reply, f"the type `{self._type}_ok`")
        try:
            return self._go_on(reply)
        except MalformedReplyError as error:
            return self._malformed(reply, str(error))

    def _malformed(self, reply: Body, expected: str) -> Complete:
        # Without the numbers that differ, a verdict can name the most frequent error.
        shown = show({name: each for name, each in reply.items() if name not in ("msg_id", "in_reply_to")})
        return self._in_doubt(f"{self.preferred} answered `{self._type}` with {shown}; expected {expected}")

    def _in_doubt(self, error: str) -> Complete:
        return self._ended("fail" if self._f in self.harmless else "info", error)

    def _ended(self, outcome: Literal["fail", "info"], error: str) -> Complete:
        later = f" (at `{self._type}`)" if self._msg_id > self._first_msg_id else ""
        return Complete(outcome, error=error + later)


def field(reply: Body, name: str, what: str = "", fits: Callable[[Any], bool] = lambda _value: True) -> Any:
    """Return a field of a reply, or raise `MalformedReplyError`. `what` describes what `fits` accepts."""
    if name not in reply or not fits(reply[name]):
        raise MalformedReplyError(f"{what} as `{name}`" if what else f"a field `{name}`")
    return reply[name]


def is_integer(value: Json) -> bool:
    """Return whether a JSON value is an integer and not a boolean."""
    return type(value) is int


def _elements(reply: Body, name: str) -> list[Json]:
    """Return a list in a reply. Maelstrom takes null, which is how Go writes an empty list."""
    return field(reply, name, "a list", lambda value: value is None or type(value) is list) or []


class EchoClient(MaelstromClient):
    """The client of Maelstrom's echo workload, which sends `echo` requests."""

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Send a text and return what came back."""
        del f, key
        reply = yield {"type": "echo", "echo": value}
        return Complete("ok", {"echo": field(reply, "echo")})


class UniqueIdsClient(MaelstromClient):
    """The client of Maelstrom's unique-ids workload, which sends `generate` requests."""

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Ask for an ID."""
        del f, key, value
        return Complete("ok", field((yield {"type": "generate"}), "id"))


class BroadcastClient(MaelstromClient):
    """The client of Maelstrom's broadcast workload, which sends `broadcast` and `read` requests."""

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Broadcast a message, or read all that a node has."""
        del key
        if f != "broadcast":
            return Complete("ok", _elements((yield {"type": "read"}), "messages"))
        yield {"type": "broadcast", "message": value}
        return Complete("ok", value)


class SetClient(MaelstromClient):
    """The client of Maelstrom's set workload, which sends `add` and `read` requests."""

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Add an element, or read all."""
        del key
        if f != "add":
            return Complete("ok", _elements((yield {"type": "read"}), "value"))
        yield {"type": "add", "element": value}
        return Complete("ok", value)


class CounterClient(MaelstromClient):
    """The client of Maelstrom's counter workloads, which sends `add` and `read` requests."""

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Add a number, or read the sum."""
        del key
        if f != "add":
            return Complete("ok", field((yield {"type": "read"}), "value", "an integer", is_integer))
        yield {"type": "add", "delta": value}
        return Complete("ok", value)


class KeyValueClient(MaelstromClient):
    """The client of Maelstrom's key-value workload, which sends `read`, `write` and `cas` requests.

    A missing key reads as null. A refused cas counts as having seen another value than it expected.
    """

    results: ClassVar[Mapping[str, tuple[int, ...]]] = {
        "read": (KEY_DOES_NOT_EXIST,),
        "cas": (KEY_DOES_NOT_EXIST, PRECONDITION_FAILED),
    }

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Read, write or compare and set one key."""
        if f == "read":
            reply = yield {"type": "read", "key": key}
            return Complete("ok", None if reply["type"] == "error" else field(reply, "value"))
        if f == "write":
            yield {"type": "write", "key": key, "value": value}
            return Complete("ok", value)
        reply = yield {"type": "cas", "key": key, "from": value[0], "to": value[1]}
        return Complete("ok", value, fields={"applied": False} if reply["type"] == "error" else {})


class TransactionClient(MaelstromClient):
    """The client of Maelstrom's list-append workload, which sends `txn` requests."""

    read_values: ClassVar[str] = "lists"

    @staticmethod
    def is_read_value(value: Json) -> bool:
        """Return whether `value` has a type that a read in a transaction may return: a list or null."""
        return value is None or type(value) is list

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Send a transaction and return it with its reads filled in."""
        del f, key

        def completes(txn: Json) -> bool:
            return type(txn) is list and len(txn) == len(value) and all(map(_completes, value, txn))

        reply = yield {"type": "txn", "txn": value}
        txn = field(reply, "txn", "the request's operations with reads filled in", completes)
        if not all(self.is_read_value(read) for f, _, read in txn if f == "r"):
            raise MalformedReplyError(f"{self.read_values} or null as the values of reads")
        return Complete("ok", txn)


class RegisterTransactionClient(TransactionClient):
    """The client of Maelstrom's transactions on registers, which accepts 0 for a register never written.

    Maelstrom's documents ask for null, but its checker passes the 0 that Go's maps return. No client writes
    0, so no anomaly is hidden.
    """

    read_values = "single values"

    @staticmethod
    def is_read_value(value: Json) -> bool:
        """Return whether `value` has a type that a read of a register may return: any but a list or object.

        Whether the value was ever written is left to the checker.
        """
        return type(value) not in (list, dict)

    def perform(self, f: str, key: Json, value: Json) -> Exchange:
        """Send a transaction and return it with its reads filled in, null for a register never written."""
        done = yield from super().perform(f, key, value)
        return Complete("ok", [[op, k, None if is_integer(v) and v == 0 else v] for op, k, v in done.value])


def _completes(asked: list[Json], done: Json) -> bool:
    fixed = 2 if asked[0] == "r" else 3
    return type(done) is list and len(done) == 3 and same(done[:fixed], asked[:fixed])
