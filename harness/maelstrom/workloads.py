"""Maelstrom's workloads, with values of the same types as its own. Kafka is in `kafka.py`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from .. import generators as gen
from ..backends.capabilities import CONVERGES, MAELSTROM
from ..workloads.base import Workload, at_least
from ..workloads.keyed import keyed_operations
from ..workloads.register import SIZES, VOCABULARY, RegisterWorkload
from . import clients
from .clients import FINAL_READ
from .topologies import neighbours

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.histories import History
    from splitbrain.systems.contract import Body

SETTLE_SECONDS = 10.0
"""Seconds between the last update and the final reads. Programs are written for Maelstrom's ten."""

RETRY_SECONDS = 0.2
"""Seconds between two attempts at a final operation."""

FINAL_ATTEMPTS = 10

KEY_OPTIONS = {"key_count": 5, "max_writes_per_key": 16}


class MaelstromWorkload(Workload):
    """A workload that brings its own client."""

    splitbrain_capabilities: ClassVar[tuple[str, ...]] = (MAELSTROM,)
    client: ClassVar[type[clients.MaelstromClient]]

    @classmethod
    def setup(cls, names: Sequence[str], options: Mapping[str, Any]) -> Sequence[Body]:
        """Return the requests that each node gets after `init`."""
        del names, options
        return ()

    @classmethod
    def requests(cls, history: History) -> Iterator[tuple[str, bool]]:
        """Yield the type of each request that the clients sent, and whether it succeeded."""
        return (("read" if each.f == FINAL_READ else each.f, each.status == "ok") for each in history)


@dataclass(frozen=True, slots=True)
class Stream(gen.Generator):
    """An endless stream: `make(random, state)` returns an operation's f and value, and the next state."""

    make: Callable[[Random, Any], tuple[str, Any, Any]]
    state: Any
    seed: int

    def op(self, context: gen.Context) -> gen.Answer:
        if not context.free:
            return gen.PENDING, self
        random = Random(self.seed)
        f, value, state = self.make(random, self.state)
        invocation = gen.Invocation(f, None, value, context.processes[context.free_thread()], context.time)
        return invocation, replace(self, state=state, seed=random.getrandbits(64))


class Keys(NamedTuple):
    """Integer keys in use, each with its number of writes. A key retires after `lifetime` writes."""

    live: tuple[tuple[int, int], ...]
    lifetime: int

    @classmethod
    def first(cls, options: Mapping[str, Any]) -> Keys:
        """Return the keys at the start of a run."""
        at_least(options, key_count=1, max_writes_per_key=1)
        return cls(tuple((key, 0) for key in range(options["key_count"])), options["max_writes_per_key"])

    def write(self, random: Random) -> tuple[int, int, Keys]:
        """Return a key, a value that it never had, and the keys after that write."""
        live = list(self.live)
        place = random.randrange(len(live))
        key, writes = live[place]
        live[place] = (key, writes + 1) if writes + 1 < self.lifetime else (max(live)[0] + 1, 0)
        return key, writes + 1, self._replace(live=tuple(live))


class Echo(MaelstromWorkload):
    """Each node returns what it is sent."""

    name = model = "echo"
    summary = "Maelstrom: nodes return what they are sent"
    functions = ("echo",)
    client = clients.EchoClient
    needs_every_answer = True

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        del options
        return Stream(lambda _random, n: ("echo", f"Please echo {n}", n + 1), 0, random.getrandbits(64))


class UniqueIds(MaelstromWorkload):
    """No two requests get the same ID."""

    name = model = "unique-ids"
    summary = "Maelstrom: nodes generate IDs that are unique in the cluster"
    functions = ("generate",)
    client = clients.UniqueIdsClient

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        del options, random
        return gen.repeat({"f": "generate"})


class Converging(MaelstromWorkload):
    """Updates and reads in equal shares. After `settle` quiet seconds every client reads once more."""

    splitbrain_capabilities = (MAELSTROM, CONVERGES)
    other_functions = (FINAL_READ,)
    options: ClassVar[Mapping[str, Any]] = {"settle": SETTLE_SECONDS}

    def update(self, random: Random, number: int) -> int:
        """Return the value of the update with that number."""
        del random
        return number

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        at_least(options, settle=0)

        def make(random: Random, updates: int) -> tuple[str, Any, int]:
            if random.random() < 0.5:
                return "read", None, updates
            return self.functions[0], self.update(random, updates), updates + 1

        return Stream(make, 0, random.getrandbits(64))

    def final_generator(self, options: Mapping[str, Any], random: Random) -> gen.Liftable:
        """Return a quiet period and a read by each client."""
        del random
        attempts = gen.delay(RETRY_SECONDS, gen.repeat({"f": FINAL_READ}, FINAL_ATTEMPTS))
        return [gen.sleep(options["settle"]), gen.each_thread(gen.until_ok(attempts))]


class Broadcast(Converging):
    """Every message reaches every node."""

    name = model = "broadcast"
    summary = "Maelstrom: every message eventually reaches every node"
    functions = ("broadcast", "read")
    client = clients.BroadcastClient
    options: ClassVar[Mapping[str, Any]] = {**Converging.options, "topology": "grid"}

    @classmethod
    def setup(cls, names: Sequence[str], options: Mapping[str, Any]) -> Sequence[Body]:
        """Return the request that gives each node its neighbours."""
        return [{"type": "topology", "topology": neighbours(options["topology"], names)}]


class GSet(Converging):
    """Every element reaches every node."""

    name = model = "g-set"
    summary = "Maelstrom: an eventually consistent grow-only set"
    functions = ("add", "read")
    client = clients.SetClient


class GCounter(Converging):
    """Every node ends with the sum of all increments."""

    name = model = "g-counter"
    summary = "Maelstrom: an eventually consistent counter that only grows"
    functions = ("add", "read")
    client = clients.CounterClient
    lowest: ClassVar[int] = 0

    def update(self, random: Random, number: int) -> int:
        """Return a small delta."""
        del number
        return random.randint(self.lowest, 4)


class PnCounter(GCounter):
    """Every node ends with the sum of all increments and decrements."""

    name = model = "pn-counter"
    summary = "Maelstrom: an eventually consistent counter that also shrinks"
    lowest = -5


class LinKv(MaelstromWorkload):
    """The workload `register` with integers as keys."""

    name = "lin-kv"
    summary = "Maelstrom: a linearizable key-value store with read, write and cas"
    model = RegisterWorkload.model
    functions = RegisterWorkload.functions
    client = clients.KeyValueClient
    options: ClassVar[Mapping[str, Any]] = {"key_count": KEY_OPTIONS["key_count"]}

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        at_least(options, key_count=1)
        sizes = {**SIZES, "keys": options["key_count"]}
        return keyed_operations(VOCABULARY._replace(key=int), **sizes, random=random)


class TxnListAppend(MaelstromWorkload):
    """Transactions of reads and appends."""

    name = "txn-list-append"
    summary = "Maelstrom: transactions that read lists and append to them"
    model = "list-append"
    functions = ("txn",)
    client: ClassVar[type[clients.MaelstromClient]] = clients.TransactionClient
    options: ClassVar[Mapping[str, Any]] = {**KEY_OPTIONS, "max_txn_length": 4}
    write: ClassVar[str] = "append"

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        at_least(options, max_txn_length=1)

        def make(random: Random, keys: Keys) -> tuple[str, Any, Keys]:
            txn: list[list[Any]] = []
            for _ in range(random.randint(1, options["max_txn_length"])):
                if random.random() < 0.5:
                    txn.append(["r", random.choice(keys.live)[0], None])
                else:
                    key, value, keys = keys.write(random)
                    txn.append([self.write, key, value])
            return "txn", txn, keys

        return Stream(make, Keys.first(options), random.getrandbits(64))


class TxnRwRegister(TxnListAppend):
    """Transactions of reads and writes."""

    name = "txn-rw-register"
    summary = "Maelstrom: transactions that read and write registers"
    model = "rw-register"
    client = clients.RegisterTransactionClient
    write = "w"
    assume = "wfr-keys"
