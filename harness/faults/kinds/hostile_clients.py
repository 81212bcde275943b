"""The `hostile-clients` fault: malformed and unauthorized requests alongside normal traffic.

Hostile clients know the protocol and have their own name and token, but no permissions. Nodes must refuse,
count and log all their messages, without affecting other clients. The messages are derived from those of
normal clients and members:

    misnumbered  a valid request whose `msg_id` is huge; or is below 1, as the first of a session of its own
    extreme      a request whose numbers are so large that their sum overflows
    incomplete   a request without one of its fields
    mistyped     a request or message with a wrong value in a field, at any depth
    posing       a message between members, sent both as a request and as a message
    presumptuous a request that only administrators may send
    unknown      an unknown type, or an unsolicited reply

Each session sends everything twice, so half of the traffic is replayed and out of order. If nodes have ports,
the clients also misuse those (`agent/hostile.py`).

A request that happens to be valid must be harmless too, so all keys are ones that no normal client uses.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ...backends.base import Harass
from ..base import Draw, Fault, Injection, Room
from ..evidence import Evidence, hostile_requests_refused
from ..targets import ClusterView, MessageSamples, resolve

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from random import Random

    from ..plan import PlannedFault

KEY = "hostile"
GARBAGE: Sequence[Any] = (
    None,
    True,
    -1,
    10**30,
    0.5,
    "",
    "x" * 5_000,
    [],
    [[]],
    [None],
    {},
    {"": {}},
)
LARGEST_NUMBER, LARGEST_ID = 1.7e308, 2**63 - 1
MAX_BODIES = 80
"""The maximum number of malformed bodies per session. More would only add load."""


@dataclass(frozen=True)
class HostileClients(Fault):
    """Further clients send malformed, forged and repeated requests, which nodes in Python have to refuse."""

    name = "hostile-clients"
    summary = "send garbage, forged and replayed messages, and floods, which nodes must reject"

    def draw(self, random: Random, room: Room) -> Draw:
        """Target all nodes, since this fault must not make any unavailable."""
        del random, room
        return Draw("all", {})

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Start the clients. Refused attempts are the evidence that the fault took effect."""
        nodes = resolve(entry, view, random, default=len(view.nodes))
        samples = view.cluster.message_samples()
        every = list(hostile_bodies(samples, random))
        chosen = random.sample(every, min(MAX_BODIES, len(every)))
        valid = [_with_own_key(request) for request in samples.requests if "key" in request]
        extreme = [_with_largest_numbers(request) for request in valid]
        bodies = (
            *_numbered([*chosen, *extreme, *extreme]),
            *({**request, "msg_id": number} for number in (0, -1) for request in valid),
            *({**request, "msg_id": LARGEST_ID} for request in valid[:1]),
        )
        return Injection(
            nodes=nodes,
            begin=tuple(Harass(node, bodies) for node in nodes),
            end=tuple(Harass(node) for node in nodes),
            took_effect=Evidence(hostile_requests_refused),
        )


def hostile_bodies(message_samples: MessageSamples, random: Random) -> Iterator[dict[str, Any]]:
    """Yield messages that nodes must refuse. Those without `msg_id` pose as messages between members."""
    for request in message_samples.requests:
        honest = _with_own_key(request)
        for name in sorted(honest.keys() - {"type", "msg_id"}):
            yield {each: value for each, value in honest.items() if each != name}
        for name in sorted(honest.keys() - {"type", "msg_id", "key"}):
            for _ in range(3):
                yield {**honest, name: _corrupted(honest[name], random)}
    for message in message_samples.messages:
        yield {**message}
        yield {**message, "msg_id": 0}
        names = sorted(message.keys() - {"type"})
        if names:
            name = random.choice(names)
            yield {**message, name: _corrupted(message[name], random)}
    for request in message_samples.administration:
        yield {**request, "msg_id": 0}
    for kind in ("no-such-thing", "", "x" * 10_000):
        yield {"type": kind, "msg_id": 0}
    yield {"type": "error", "code": 0, "in_reply_to": 1}


def _numbered(bodies: Sequence[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    for number, body in enumerate(bodies, 1):
        yield {**body, "msg_id": number} if "msg_id" in body else body


def _with_own_key(request: Mapping[str, Any]) -> dict[str, Any]:
    return {**request, **({"key": KEY} if "key" in request else {})}


def _with_largest_numbers(value: Any) -> Any:
    if isinstance(value, list):
        return [_with_largest_numbers(item) for item in value]
    if isinstance(value, dict):
        return {name: _with_largest_numbers(item) for name, item in value.items()}
    return LARGEST_NUMBER if type(value) is int else value


def _corrupted(value: Any, random: Random) -> Any:
    """Return a value with garbage in its place, or somewhere inside of it."""
    if isinstance(value, list) and value and random.random() < 0.7:
        at = random.randrange(len(value))
        return [*value[:at], _corrupted(value[at], random), *value[at + 1 :]]
    if isinstance(value, dict) and value and random.random() < 0.7:
        name = random.choice(sorted(value))
        return {**value, name: _corrupted(value[name], random)}
    return random.choice(GARBAGE)
