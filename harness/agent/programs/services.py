"""The services that programs can send requests to: lin-kv, seq-kv, lww-kv and lin-tso.

Each is as weak as its name allows, so that a program that relies on more is caught. Maelstrom's
`doc/services.md` specifies them.

    lin-kv   linearizable `read`, `write` and `cas`; `cas` takes `create_if_not_exists`
    seq-kv   the same requests; one that changes nothing may see any of the last 32 states, but none older
             than its node has seen
    lww-kv   the same requests on two replicas that gossip; a node may miss its own write, and a write may be
             overwritten by an earlier one
    lin-tso  `ts` returns 0, 1, 2 and so on
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.errors import KEY_DOES_NOT_EXIST, NOT_SUPPORTED, PRECONDITION_FAILED, error_body
from splitbrain.systems.json_text import encode
from splitbrain.systems.key_value import canonical

if TYPE_CHECKING:
    from random import Random

    from splitbrain.systems.contract import Body, Json

MISSING: Any = object()
"""The value of a key that does not exist. Null is an ordinary value."""

PAST_STATES = 32
"""How many states seq-kv may serve a client from, the newest included."""


class Service(ABC):
    """A service: it answers each request at once."""

    requests: tuple[str, ...] = ("read", "write", "cas")

    def answer(self, client: str, request: Body) -> dict[str, Json]:
        """Return the body of the reply to a request."""
        kind = request.get("type")
        if kind in self.requests:
            reply = self._serve(client, request)
        else:
            reply = error_body(NOT_SUPPORTED, f"this service takes {', '.join(self.requests)}, not {kind!r}")
        return {**reply, "in_reply_to": request.get("msg_id")}

    @abstractmethod
    def _serve(self, client: str, request: Body) -> dict[str, Json]:
        """Carry out a request of a known type."""


class _Effect(NamedTuple):
    """What a request does to one key. `value` is what it writes, or `MISSING` if it writes nothing."""

    reply: dict[str, Json]
    value: Json = MISSING


def _effect(request: Body, found: Json) -> _Effect:
    """Carry out a read, write or cas on a key that holds `found`."""
    kind = request["type"]
    if kind == "write":
        return _Effect({"type": "write_ok"}, request.get("value"))
    if found is MISSING and not (kind == "cas" and request.get("create_if_not_exists")):
        return _Effect(error_body(KEY_DOES_NOT_EXIST, "key does not exist"))
    if kind == "read":
        return _Effect({"type": "read_ok", "value": found})
    expected = request.get("from")
    if found is MISSING or _same(found, expected):
        return _Effect({"type": "cas_ok"}, request.get("to"))
    # Some programs read the current value out of this text, so it has Maelstrom's form.
    text = f"current value {encode(found)} is not {encode(expected)}"
    return _Effect(error_body(PRECONDITION_FAILED, text))


def _same(one: Json, other: Json) -> bool:
    """Compare as JSON does: 1, 1.0 and true are three values."""
    return bool(one == other) and canonical(one) == canonical(other)


class LinKv(Service):
    """A linearizable key-value store."""

    def __init__(self) -> None:
        self._values: dict[str, Json] = {}

    def _serve(self, client: str, request: Body) -> dict[str, Json]:
        del client
        key = canonical(request.get("key"))
        reply, value = _effect(request, self._values.get(key, MISSING))
        if value is not MISSING:
            self._values[key] = value
        return reply


class SeqKv(Service):
    """A sequentially consistent key-value store.

    States are numbered. A request is tried on a random state that is no older than the last one its client
    saw. If it changes nothing there, that is its answer, so reads are stale and a cas may fail against an old
    value. Otherwise it runs on the newest state.
    """

    def __init__(self, random: Random) -> None:
        self._random = random
        self._newest = 0
        self._seen: dict[str, int] = {}
        self._versions: dict[str, list[tuple[int, Json]]] = {}
        """For each key its last values, each with the first state that had it."""

    def _serve(self, client: str, request: Body) -> dict[str, Json]:
        key = canonical(request.get("key"))
        oldest = max(self._seen.get(client, 0), self._newest - PAST_STATES + 1)
        state = self._random.randint(oldest, self._newest)
        found = self._value(key, state)
        reply, value = _effect(request, found)
        if value is not MISSING and not _same(value, found):
            reply, value = _effect(request, self._value(key, self._newest))
            state = self._newest = self._newest + 1
            if value is not MISSING:
                self._versions[key] = [*self._versions.get(key, [])[1 - PAST_STATES :], (state, value)]
        self._seen[client] = state
        return reply

    def _value(self, key: str, state: int) -> Json:
        versions = reversed(self._versions.get(key, []))
        return next((value for since, value in versions if since <= state), MISSING)


class _Write(NamedTuple):
    stamp: tuple[int, int]
    """The Lamport time of the replica that took it, and that replica."""
    value: Json


class LwwKv(Service):
    """An eventually consistent key-value store: two replicas, and the write with the higher timestamp wins.

    Each request goes to a random replica. Before it does, a replica may hear the other's value of that key.
    """

    def __init__(self, random: Random) -> None:
        self._random = random
        self._replicas: list[dict[str, _Write]] = [{}, {}]
        self._clocks = [0, 0]

    def _serve(self, client: str, request: Body) -> dict[str, Json]:
        del client
        key = canonical(request.get("key"))
        source, receiver, replica = (self._random.randrange(len(self._replicas)) for _ in range(3))
        heard = self._replicas[source].get(key)
        if heard is not None:
            self._merge(receiver, key, heard)
        held = self._replicas[replica].get(key)
        reply, value = _effect(request, MISSING if held is None else held.value)
        if value is not MISSING:
            self._merge(replica, key, _Write((self._clocks[replica] + 1, replica), value))
        return reply

    def _merge(self, replica: int, key: str, write: _Write) -> None:
        self._clocks[replica] = max(self._clocks[replica], write.stamp[0])
        held = self._replicas[replica].get(key)
        if held is None or held.stamp < write.stamp:
            self._replicas[replica][key] = write


class LinTso(Service):
    """A linearizable timestamp oracle: 0, 1, 2 and so on."""

    requests = ("ts",)

    def __init__(self) -> None:
        self._last = -1

    def _serve(self, client: str, request: Body) -> dict[str, Json]:
        del client, request
        self._last += 1
        return {"type": "ts_ok", "ts": self._last}


def new_services(random: Random) -> dict[str, Service]:
    """Return the services of one run, by the names that programs send to."""
    return {"lin-kv": LinKv(), "seq-kv": SeqKv(random), "lww-kv": LwwKv(random), "lin-tso": LinTso()}
