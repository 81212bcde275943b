"""Clients that mean harm, beside the honest ones.

They know how the system talks, and have a name and a token of their own, but no right to anything. So all
that they say is to be refused, counted and logged, and nobody else may notice. What they say is made of
what honest clients and members say:

    incomplete   a request without one of its fields
    mistyped     a request or a message with something else in a field, or deep inside of it
    posing       a message that only members send each other, as a request, and as a message
    presumptuous what only an administrator may ask for
    unknown      a type that nobody knows; an answer that nobody waits for

Their sessions say everything twice, so that half of it is replayed, and comes in a wrong order.
Where nodes have ports they also try what strangers can do there (`agent/hostile.py`).

A request that happens to be a good one must harm nobody either: whatever has a key is about a key that no
honest client uses.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ...backends.base import Harass
from ..base import Draw, Fault, Injection
from ..evidence import Evidence, hostility_refused
from ..targets import resolve

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from random import Random

    from ..base import Room
    from ..plan import PlannedFault
    from ..targets import ClusterView, MessageSamples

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
MOST = 80
"""Bodies that one session sends: more would be a load, and no other test."""


@dataclass(frozen=True)
class HostileClients(Fault):
    """Let hostile clients loose on the target, all nodes by default."""

    name = "hostile-clients"
    summary = "clients that send garbage, forgeries, replays and floods, all of which is to be refused"

    def draw(self, random: Random, room: Room) -> Draw:
        """Hit all nodes: none of them may be lost by it."""
        del random, room
        return Draw("all", {})

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Let them loose; what they met with tells whether it took effect."""
        nodes = resolve(entry, view, random, default=len(view.nodes))
        every = list(hostile_bodies(view.cluster.message_samples(), random))
        chosen = random.sample(every, min(MOST, len(every)))
        bodies = tuple(
            {**body, "msg_id": number} if "msg_id" in body else body for number, body in enumerate(chosen, 1)
        )
        return Injection(
            nodes=nodes,
            begin=tuple(Harass(node, bodies) for node in nodes),
            end=tuple(Harass(node) for node in nodes),
            took_effect=Evidence(hostility_refused),
        )


def hostile_bodies(message_samples: MessageSamples, random: Random) -> Iterator[dict[str, Any]]:
    """Yield what is to be refused; what has no `msg_id` poses as a message between members."""
    for request in message_samples.requests:
        honest = {**request, **({"key": KEY} if "key" in request else {})}
        for name in sorted(honest.keys() - {"type", "msg_id"}):
            yield {each: value for each, value in honest.items() if each != name}
        for name in sorted(honest.keys() - {"type", "msg_id", "key"}):
            for _ in range(3):
                yield {**honest, name: _spoilt(honest[name], random)}
    for message in message_samples.messages:
        yield {**message}
        yield {**message, "msg_id": 0}
        names = sorted(message.keys() - {"type"})
        if names:
            name = random.choice(names)
            yield {**message, name: _spoilt(message[name], random)}
    for request in message_samples.administration:
        yield {**request, "msg_id": 0}
    for kind in ("no-such-thing", "", "x" * 10_000):
        yield {"type": kind, "msg_id": 0}
    yield {"type": "error", "code": 0, "in_reply_to": 1}


def _spoilt(value: Any, random: Random) -> Any:
    """Return a value with garbage in its place, or somewhere inside of it."""
    if isinstance(value, list) and value and random.random() < 0.7:
        at = random.randrange(len(value))
        return [*value[:at], _spoilt(value[at], random), *value[at + 1 :]]
    if isinstance(value, dict) and value and random.random() < 0.7:
        name = random.choice(sorted(value))
        return {**value, name: _spoilt(value[name], random)}
    return random.choice(GARBAGE)
