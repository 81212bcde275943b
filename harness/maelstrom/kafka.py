"""Maelstrom's Kafka workload: append-only logs that clients send to, poll, and commit offsets of.

The history has Jepsen's shapes: `send [["send", k, v]]`, `poll [["poll"]]` and `assign [k, ...]`. At the end
the clients `rewind` to the start of every log and poll until they have seen its last acknowledged message.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar

from splitbrain.systems.contract import SECOND, Complete, Json

from .. import generators as gen
from ..workloads.base import at_least
from ..workloads.transactions import other_step_values
from ..workloads.unusual import with_unusual
from . import clients
from .workloads import KEY_OPTIONS, RETRY_SECONDS, SETTLE_SECONDS, WIDE_OPTIONS, Keys, MaelstromWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.histories import History, Operation

REASSIGN_PROBABILITY = 0.125
"""The share of operations with which a client turns to other keys."""

KEYS_PER_FINAL_POLL = 8
"""Keys that one client reads at a time at the end."""


class KafkaClient(clients.MaelstromClient):
    """A producer and consumer. It starts each new key at offset 0, as Maelstrom's client does."""

    harmless = ("poll", "assign", "rewind")

    def __init__(self, name: str, nodes: Sequence[str], preferred: str, settings: Mapping[str, Json]) -> None:
        super().__init__(name, nodes, preferred, settings)
        self._positions: dict[str, int] = {}
        self._commits = True

    def perform(self, f: str, key: Json, value: Json) -> clients.Exchange:
        """Carry out a `send`, a `poll`, or an `assign` or `rewind`, which chooses the logs to poll.

        The client's position in a log changes only when an operation succeeds.
        """
        del key
        if f == "send":
            [(_, log, message)] = value
            reply = yield {"type": "send", "key": log, "msg": message}
            offset = clients.field(reply, "offset", "an integer", clients.is_integer)
            return Complete("ok", [["send", log, [offset, message]]])
        if f == "poll":
            return (yield from self._poll())
        if f == "assign":
            reply = yield {"type": "list_committed_offsets", "keys": value}
            clients.field(reply, "offsets", "integers by key", _are_offsets)
        self._commits = f == "assign"
        self._positions = {log: self._positions.get(log, 0) if f == "assign" else 0 for log in value}
        return Complete("ok", value)

    def _poll(self) -> clients.Exchange:
        reply = yield {"type": "poll", "offsets": self._positions}
        logs = clients.field(reply, "msgs", "lists of [offset, message] by key", _are_logs) or {}
        logs = {log: pairs or [] for log, pairs in logs.items()}
        last = {log: max(offset for offset, _ in pairs) for log, pairs in logs.items() if pairs}
        if last and self._commits:
            yield {"type": "commit_offsets", "offsets": last}
        self._positions = {log: max(at, last.get(log, -1) + 1) for log, at in self._positions.items()}
        return Complete("ok", [["poll", logs]])


def _are_offsets(value: Json) -> bool:
    return value is None or (type(value) is dict and all(map(clients.is_integer, value.values())))


def _are_logs(value: Json) -> bool:
    """Return whether a value is a valid poll result. Null means an empty list or object, as in Go."""
    return value is None or (
        type(value) is dict
        and all(
            pairs is None or (type(pairs) is list and all(map(_is_pair, pairs))) for pairs in value.values()
        )
    )


def _is_pair(value: Json) -> bool:
    return type(value) is list and len(value) == 2 and clients.is_integer(value[0])


def _has_messages(poll: Operation) -> bool:
    return any(poll.result[0][1].values())


@dataclass
class Ledger:
    """The messages sent and polled so far, which the final polls look for."""

    last_sent: dict[str, int] = field(default_factory=dict)
    """The highest acknowledged offset of each key."""
    sent: set[tuple[str, int]] = field(default_factory=set)
    polled: set[tuple[str, int]] = field(default_factory=set)
    consumers: set[int] = field(default_factory=set)
    """The processes that were assigned keys."""

    def record(self, event: gen.Event) -> None:
        """Take note of a completed operation."""
        if not isinstance(event, gen.Completion) or event.type != "ok":
            return
        if event.invocation.f == "send":
            [(_, key, (offset, _))] = event.value
            self.sent.add((key, offset))
            self.last_sent[key] = max(offset, self.last_sent.get(key, offset))
        elif event.invocation.f == "poll":
            self.polled.update(
                (key, offset) for key, pairs in event.value[0][1].items() for offset, _ in pairs
            )
        else:
            self.consumers.add(event.process)

    def batches(self) -> list[list[str]]:
        """Return all keys in batches. Those with messages that no client has polled come first."""
        unseen = {key for key, _ in self.sent - self.polled}
        keys = sorted(self.last_sent, key=lambda key: key not in unseen)
        return [
            keys[start : start + KEYS_PER_FINAL_POLL] for start in range(0, len(keys), KEYS_PER_FINAL_POLL)
        ]


@dataclass(frozen=True, slots=True)
class Traffic(gen.Generator):
    """Sends and polls in equal shares, and now and then an assign."""

    ledger: Ledger
    keys: Keys
    seed: int

    def op(self, context: gen.Context) -> gen.Answer:
        if not context.free:
            return gen.PENDING, self
        random = Random(self.seed)
        keys = self.keys
        process = context.processes[context.free_thread()]
        value: Any
        if random.random() < 0.5:
            key, message, keys = keys.write(random)
            f = "send"
            value = [["send", str(key), message]]
        elif process in self.ledger.consumers and random.random() >= 2 * REASSIGN_PROBABILITY:
            f = "poll"
            value = [["poll"]]
        else:
            chosen = random.sample(keys.live, random.randint(1, min(4, len(keys.live))))
            names = [key for key, _ in chosen]
            if keys.lifetimes:  # the busiest logs more often, and now and then a retired one
                names = list(dict.fromkeys([keys.read(random), *names[1:]]))
            f = "assign"
            value = [str(key) for key in names]
        following = replace(self, keys=keys, seed=random.getrandbits(64))
        return gen.Invocation(f, None, value, process, context.time), following

    def update(self, context: gen.Context, event: gen.Event) -> gen.Generator:
        del context
        self.ledger.record(event)
        return self


@dataclass(frozen=True, slots=True)
class CatchUp(gen.Generator):
    """One client rewinds to some keys and polls until it has seen the offsets in `wanted`.

    It gives up when a poll that began after `give_up` brings nothing new.
    """

    wanted: Mapping[str, int]
    give_up: int
    rewound: bool = False
    due: int = 0
    seen: frozenset[tuple[str, int]] = frozenset()

    def op(self, context: gen.Context) -> gen.Answer:
        """Return the rewind, or the next poll."""
        if not self.wanted:
            return None, self
        if not context.free or context.time < self.due:
            return gen.Pending(self.due if context.free else None), self
        f, value = ("poll", [["poll"]]) if self.rewound else ("rewind", list(self.wanted))
        return gen.Invocation(f, None, value, context.processes[context.free_thread()], context.time), self

    def update(self, context: gen.Context, event: gen.Event) -> gen.Generator:
        """Return the generator after an event, without the keys whose last message has now been polled."""
        if not isinstance(event, gen.Completion):
            return self
        if event.invocation.f == "rewind":  # it sends no request, so it can't fail
            return replace(self, rewound=True)
        logs = event.value[0][1] if event.type == "ok" else {}
        seen = {(key, offset) for key in self.wanted for offset, _ in logs.get(key, ())}
        if not seen <= self.seen:
            done = {key for key, offset in seen if offset >= self.wanted[key]}
            behind = {key: last for key, last in self.wanted.items() if key not in done}
            return replace(self, wanted=behind, seen=self.seen | seen)
        if event.invocation.time >= self.give_up:
            return replace(self, wanted={})
        return replace(self, due=context.time + round(RETRY_SECONDS * SECOND))


class Kafka(MaelstromWorkload):
    """No acknowledged message is lost, and polls neither skip nor go back."""

    name = model = "kafka"
    summary = "Maelstrom: replicated logs with send, poll and committed offsets"
    functions = ("send", "poll")
    other_functions = ("assign", "rewind")
    client = KafkaClient
    options: ClassVar[Mapping[str, Any]] = {**KEY_OPTIONS, "settle": SETTLE_SECONDS}
    wide_options: ClassVar[Mapping[str, Any]] = {"max_writes_per_key": WIDE_OPTIONS["max_writes_per_key"]}
    cannot_show = "wrong committed offsets: as in Maelstrom, they are sent and listed, but not checked"

    def __init__(self) -> None:
        self._ledger = Ledger()

    @classmethod
    def requests(cls, history: History) -> Iterator[tuple[str, bool]]:
        """Yield each request's type, and whether it succeeded. A poll with messages also commits them."""
        commits: dict[int, bool] = {}
        for each in history:
            is_ok = each.status == "ok"
            if is_ok and each.f in cls.other_functions:
                commits[each.process] = each.f == "assign"
            later = clients.LATER_REQUEST.search(str(each.error))
            if each.f != "rewind":
                yield "list_committed_offsets" if each.f == "assign" else each.f, is_ok or bool(later)
            if later or (is_ok and each.f == "poll" and commits.get(each.process) and _has_messages(each)):
                yield "commit_offsets", is_ok

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        at_least(options, settle=0)
        self._ledger = Ledger()
        takes = self.run_mix.takes
        usual = Traffic(self._ledger, Keys.first(options, self.run_mix), random.getrandbits(64))

        def other_message(
            op: gen.Invocation, random: Random, recent: Sequence[gen.Invocation]
        ) -> gen.Invocation:
            return other_step_values(takes)(op, random, recent) if op.f == "send" else op

        return with_unusual(usual, random, other_message) if takes else usual

    def take_completion(self, done: gen.Completion) -> None:
        """Learn which logs have to be polled in the end."""
        self._ledger.record(done)

    def final_generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        """Return polls of every log from its start, shared out among the clients."""
        del random

        def polls(context: gen.Context) -> gen.Liftable:
            give_up = context.time + round(options["settle"] * SECOND)
            last = self._ledger.last_sent
            work = [CatchUp({key: last[key] for key in keys}, give_up) for keys in self._ledger.batches()]
            count = len(context.processes)
            return gen.any_of(*(gen.on_threads([thread], work[thread::count]) for thread in range(count)))

        return _Later(polls)


@dataclass(frozen=True, slots=True)
class _Later(gen.Generator):
    """The generator that `make(context)` returns when the first operation is wanted."""

    make: Callable[[gen.Context], gen.Liftable]

    def op(self, context: gen.Context) -> gen.Answer:
        return gen.lift(self.make(context)).op(context)
