"""Maelstrom's workloads, with values of the same types as its own. Kafka is in `kafka.py`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from .. import generators as gen
from ..backends.capabilities import CONVERGES, MAELSTROM
from ..workloads.base import Workload, at_least
from ..workloads.keyed import keyed_mix
from ..workloads.mix import Leaning, Mix, long_tail, skewed
from ..workloads.register import SIZES, VOCABULARY, RegisterWorkload
from ..workloads.transactions import draw_length, other_step_values
from ..workloads.unusual import Change, other_values, sent_again, with_unusual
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
WIDE_OPTIONS = {"max_writes_per_key": 256, "max_txn_length": 32}
"""Larger limits for transactional workloads, in runs that also send unusual operations.

Elle allows the same number of writes to a key. Few keys get all those writes, and few transactions have more
than four steps.
"""
FEWEST_WRITES = 8
LARGE_DELTA_SHARE = 0.2
"""The probability that an add which is chosen to be unusual gets a very large delta."""
RETIRED_SHARE = 0.03
"""The share of reads that may go to any key used so far, including those that are no longer written."""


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
    """The integer keys that a workload currently uses, each with its number of writes so far.

    After `lifetime` writes, a key is replaced by a new one. If `lifetimes` is given, each key has its own
    limit instead, and is used half as often as the key before it.
    """

    live: tuple[tuple[int, int], ...]
    lifetime: int
    lifetimes: tuple[int, ...] = ()

    @classmethod
    def first(cls, options: Mapping[str, Any], mix: Mix | None = None) -> Keys:
        """Return the keys at the start of a run.

        If the keys have different lifetimes, the most used one gets the longest, so that every run has a
        long-lived key.
        """
        at_least(options, key_count=1, max_writes_per_key=1)
        count, most = options["key_count"], options["max_writes_per_key"]
        lifetimes = (most, *[min(most, FEWEST_WRITES)] * (count - 1)) if mix and mix.is_wide else ()
        return cls(tuple((key, 0) for key in range(count)), most, lifetimes)

    def _place(self, random: Random) -> int:
        return skewed(random, len(self.live)) if self.lifetimes else random.randrange(len(self.live))

    def read(self, random: Random) -> int:
        """Return a key to read."""
        if self.lifetimes and random.random() < RETIRED_SHARE:
            return random.randint(0, max(self.live)[0])
        return self.live[self._place(random)][0]

    def write(self, random: Random) -> tuple[int, int, Keys]:
        """Return a key, a value that it never had, and the keys after that write."""
        live = list(self.live)
        lifetimes = list(self.lifetimes)
        place = self._place(random)
        key, writes = live[place]
        if writes + 1 < (lifetimes[place] if lifetimes else self.lifetime):
            live[place] = (key, writes + 1)
        else:
            live[place] = (max(live)[0] + 1, 0)
            if lifetimes:
                lifetimes[place] = long_tail(random, FEWEST_WRITES, self.lifetime)
        return key, writes + 1, Keys(tuple(live), self.lifetime, tuple(lifetimes))


class Echo(MaelstromWorkload):
    """Each node returns what it is sent."""

    name = model = "echo"
    summary = "Maelstrom: nodes return what they are sent"
    functions = ("echo",)
    client = clients.EchoClient
    needs_every_answer = True
    cannot_show = "bugs that need another payload than text"

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        del options
        usual = Stream(lambda _random, n: ("echo", f"Please echo {n}", n + 1), 0, random.getrandbits(64))
        if not self.run_mix.is_wide:
            return usual
        return with_unusual(usual, random, other_values(self.run_mix.takes, "echo"), sent_again("echo"))


class UniqueIds(MaelstromWorkload):
    """No two requests get the same ID."""

    name = model = "unique-ids"
    summary = "Maelstrom: nodes generate IDs that are unique in the cluster"
    functions = ("generate",)
    client = clients.UniqueIdsClient
    cannot_show = "an ID that wraps around only after more requests than the run sends"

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
            if random.random() < 0.5 and (updates or not self.run_mix.sparse):
                return "read", None, updates
            return self.functions[0], self.update(random, updates), updates + 1

        usual = Stream(make, 0, random.getrandbits(64))
        return with_unusual(usual, random, *self.changes()) if self.run_mix.is_wide else usual

    def changes(self) -> Sequence[Change]:
        """Return the ways in which an update may be made unusual: with another value, or by sending it again.

        Reads are not varied. Their share has to stay the same, so that the costs of runs can be compared.
        """
        return other_values(self.run_mix.takes, self.functions[0]), sent_again(self.functions[0])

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
    cannot_show = "stale reads before the final ones, which it allows"

    def changes(self) -> Sequence[Change]:
        """Return the ways in which a broadcast may be made unusual.

        A message is sent twice only if the program is declared to accept that, since programs may rely on
        unique messages.
        """
        return super().changes()[: 2 if "repeated" in self.run_mix.takes else 1]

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
    cannot_show = "stale reads before the final ones, which it allows"


class GCounter(Converging):
    """Every node ends with the sum of all increments."""

    name = model = "g-counter"
    summary = "Maelstrom: an eventually consistent counter that only grows"
    functions = ("add", "read")
    client = clients.CounterClient
    lowest: ClassVar[int] = 0
    cannot_show = "wrong reads before the final ones; a lost add as large as one that timed out"

    def update(self, random: Random, number: int) -> int:
        """Return a small delta."""
        del number
        return random.randint(self.lowest, 4)

    def changes(self) -> Sequence[Change]:
        """Return the ways in which an add may be made unusual: it may get a very large delta.

        Only a few sizes are used, so that the checker has few possible sums to consider.
        """
        sizes = (1000, 2**31, 2**44) if "int64" in self.run_mix.takes else (1000,)

        def large(op: gen.Invocation, random: Random, _recent: Sequence[gen.Invocation]) -> gen.Invocation:
            is_large = op.f == "add" and random.random() < LARGE_DELTA_SHARE
            return op._replace(value=random.choice(sizes) * (-1 if op.value < 0 else 1)) if is_large else op

        return (large,)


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
    cannot_show = RegisterWorkload.cannot_show

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        at_least(options, key_count=1)
        sizes = {**SIZES, "keys": options["key_count"]}
        # Maelstrom itself sends the values 0 to 4, also in a cas on a missing key.
        mix = Mix(self.run_mix.version, (*self.run_mix.takes, "repeated", "missing-keys"))
        usual = keyed_mix(VOCABULARY._replace(key=int), sizes, mix, random)
        return gen.lift([{"f": "write", "key": 0, "value": 0}, usual]) if self.run_mix.sparse else usual


class TxnListAppend(MaelstromWorkload):
    """Transactions of reads and appends."""

    name = "txn-list-append"
    summary = "Maelstrom: transactions that read lists and append to them"
    model = "list-append"
    functions = ("txn",)
    client: ClassVar[type[clients.MaelstromClient]] = clients.TransactionClient
    options: ClassVar[Mapping[str, Any]] = {**KEY_OPTIONS, "max_txn_length": 4}
    wide_options = WIDE_OPTIONS
    cannot_show = "phantoms; bugs that need a value twice on one key"
    write: ClassVar[str] = "append"

    def generator(self, options: Mapping[str, Any], random: Random) -> gen.Generator:
        """Return the endless stream of operations."""
        at_least(options, max_txn_length=1)
        mix = self.run_mix
        longest = options["max_txn_length"]
        leaning = Leaning(random.getrandbits(64)) if mix.is_wide else None

        def make(random: Random, state: tuple[Keys, int]) -> tuple[str, Any, tuple[Keys, int]]:
            keys, number = state
            txn: list[list[Any]] = []
            for _ in range(draw_length(random, longest) if leaning else random.randint(1, longest)):
                must_write = mix.sparse and not number and not txn
                if random.random() < (leaning.reads(number) if leaning else 0.5) and not must_write:
                    txn.append(["r", keys.read(random), None])
                else:
                    key, value, keys = keys.write(random)
                    txn.append([self.write, key, value])
            return "txn", txn, (keys, number + 1)

        usual = Stream(make, (Keys.first(options, mix), 0), random.getrandbits(64))
        return with_unusual(usual, random, other_step_values(mix.takes)) if mix.takes else usual


class TxnRwRegister(TxnListAppend):
    """Transactions of reads and writes."""

    name = "txn-rw-register"
    summary = "Maelstrom: transactions that read and write registers"
    model = "rw-register"
    client = clients.RegisterTransactionClient
    write = "w"
    assume = "wfr-keys"
