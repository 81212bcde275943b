"""A sequential store for every registered model, and the history that ten clients get from it.

Each operation takes effect between its start and its end, so the history is valid by construction. Of those
that time out, half never take effect, a quarter do at once, and a quarter up to 1,000 operations later. A
*broken* store forgets what it does for a while, after four fifths of the history.
"""

# ruff: noqa: ARG002 - all stores share their signatures
from __future__ import annotations

from copy import deepcopy
from functools import partial
from heapq import heappop, heappush
from itertools import count
from random import Random
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    Line = dict[str, Any]

CLIENTS = 10
VALUES = 5
FORGOTTEN_OPERATIONS = 100
LATEST_EFFECT = 300
"""In the unit of time, in which an operation takes 3 on average."""
FAIL = {"type": "fail"}
UNAPPLIED = {"applied": False}


def call(f: str, value: Any = None, **more: Any) -> Line:
    """Return the fields of an invocation."""
    return {"f": f, "value": value, **more}


class Store:
    """Chooses operations, and answers them one at a time."""

    def __init__(self) -> None:
        self.held: dict[Any, Any] = {}

    def ask(self, random: Random, number: int) -> Line:
        raise NotImplementedError

    def serve(self, f: str, value: Any, line: Line) -> Line:
        """Apply an operation, and return the fields in which its completion differs from its invocation."""
        raise NotImplementedError

    def serve_wrongly(self, f: str, value: Any, line: Line) -> Line:
        return deepcopy(self).serve(f, value, line)

    def last_calls(self) -> list[Line]:
        return []


class Registers(Store):
    """Registers of five values, and stores of ten keys with unique values."""

    def __init__(self, *functions: str) -> None:
        super().__init__()
        self.functions = functions

    def ask(self, random: Random, number: int) -> Line:
        f = random.choice(self.functions)
        if "read" in self.functions:
            old, new = random.choices(range(VALUES), k=2)
            return call(f, {"write": new, "cas": [old, new]}.get(f))
        key, text = str(random.randrange(10)), f"x{number}y"
        return call(f, {"put": text, "append": text, "cas": [self.held.get(key), text]}.get(f), key=key)

    def serve(self, f: str, value: Any, line: Line) -> Line:
        held = self.held.get(line.get("key"))
        if f in ("read", "get", "list"):
            return {"value": held}
        if f == "cas" and value[0] != held:
            return UNAPPLIED
        if f == "cas":
            value = value[1]
        elif f == "append":
            value = (held or "") + value
        self.held[line.get("key")] = value
        return {}


class Versions(Store):
    """A register that counts its updates."""

    def __init__(self, *, conditional: bool) -> None:
        self.conditional = conditional
        self.pair: list[Any] = [0, None]

    def ask(self, random: Random, number: int) -> Line:
        if self.conditional:
            return random.choice([call("get"), call("put-if-version", [self.pair[0], number])])
        return random.choice([call("read", [None, None]), call("write", [None, random.randrange(VALUES)])])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f not in ("get", "read"):
            if value[0] not in (None, self.pair[0]):
                return UNAPPLIED
            self.pair = [self.pair[0] + 1, value[1]]
        return {} if f == "put-if-version" else {"value": self.pair}


class Transactions(Store):
    """Transactions on three cells with five values, or on ever new keys with unique values, as in Elle."""

    def __init__(self, write: str) -> None:
        super().__init__()
        self.write = write

    def ask(self, random: Random, number: int) -> Line:
        if self.write == "write":
            cells = random.sample(range(3), random.randint(1, 3))
            writes = [["write", cell, random.randrange(VALUES)] for cell in cells]
            return call("txn", random.choice([writes, [["read", cell, None] for cell in cells]]))
        actions = []
        for place in range(random.randint(1, 4)):
            key = number // 20 + random.randrange(8)
            actions.append(random.choice([["r", key, None], [self.write, key, 4 * number + place]]))
        return call("txn", actions)

    def serve(self, f: str, value: Any, line: Line) -> Line:
        done = []
        for action, key, written in value:
            if action == "append":
                self.held[key] = [*self.held.get(key, []), written]
            elif action == self.write:
                self.held[key] = written
            done.append([action, key, written if action == self.write else self.held.get(key)])
        return {"value": done}


class Counter(Store):
    """A counter to which different amounts are added."""

    def __init__(self, least: int) -> None:
        self.least = least
        self.total = 0

    def ask(self, random: Random, number: int) -> Line:
        return random.choice([call("read"), call("add", random.randint(self.least, VALUES))])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        self.total += value or 0
        return {"value": self.total} if f == "read" else {}

    def last_calls(self) -> list[Line]:
        return [call("read")]


class Bank(Store):
    """Jepsen's sizes: 8 accounts, 100 in all, at most 5 at a time."""

    def __init__(self, *, overdraft: bool) -> None:
        self.overdraft = overdraft
        self.held = dict.fromkeys(range(8), 0) | {0: 100}

    def ask(self, random: Random, number: int) -> Line:
        source, target = random.sample(range(8), 2)
        transfer = {"from": source, "to": target, "amount": random.randint(1, 5)}
        return random.choice([call("read"), call("transfer", transfer)])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == "read":
            return {"value": {str(account): balance for account, balance in self.held.items()}}
        if not self.overdraft and self.held[value["from"]] < value["amount"]:
            return FAIL
        self.held[value["from"]] -= value["amount"]
        self.held[value["to"]] += value["amount"]
        return {}


class LeakingBank(Bank):
    """A bank that loses money when it is broken, since a forgotten transfer keeps the total."""

    def serve_wrongly(self, f: str, value: Any, line: Line) -> Line:
        self.held[0] -= 1
        return self.serve(f, value, line)


class Membership(Store):
    """A set of 20 possible elements, whose operations say what they found."""

    def ask(self, random: Random, number: int) -> Line:
        return call(random.choice(["add", "remove", "contains"]), random.randrange(20))

    def serve(self, f: str, value: Any, line: Line) -> Line:
        was_there = self.held.get(value, False)
        if f != "contains":
            self.held[value] = f == "add"
        return {"value": [value, was_there != (f == "add")]}


class GrowingSet(Store):
    """A set that is read ever more rarely, so that the file grows no faster than the history."""

    def __init__(self, add: str) -> None:
        super().__init__()
        self.add = add

    def ask(self, random: Random, number: int) -> Line:
        return call("read") if random.randrange(number + 20) < 10 else call(self.add, number)

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == "read":
            return {"value": list(self.held)}
        self.held[value] = True
        return {}

    def last_calls(self) -> list[Line]:
        return [call("read")]


class Container(Store):
    """A queue, stack or priority queue of unique values."""

    def __init__(self, put: str, take: str) -> None:
        self.put, self.take = put, take
        self.items: list[int] = []

    def ask(self, random: Random, number: int) -> Line:
        return random.choice([call(self.put, random.randrange(1000) * 10**7 + number), call(self.take)])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == self.put:
            self.items.append(value)
        elif self.items:
            if f == "poll":
                self.items.sort()
            return {"value": self.items.pop(0 if f == "dequeue" else -1)}
        return {}


class AcknowledgedQueue(Container):
    """A queue that keeps an element unless its consumer got it, and is drained at the end."""

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == self.take and line["type"] == "info":
            return {}
        return super().serve(f, value, line)

    def last_calls(self) -> list[Line]:
        return [call(self.take, final=True)] * (len(self.items) + 1)


class Lock(Store):
    """A lock that only its holder releases, with fencing tokens."""

    holder = None
    token = 0

    def ask(self, random: Random, number: int) -> Line:
        return call(random.choice(["acquire", "release"]))

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == "acquire" and self.holder is None:
            self.holder = line["process"]
            self.token += 1
            return {"value": self.token}
        if f == "release" and self.holder == line["process"]:
            self.holder = None
            return {}
        return FAIL


class Etcd(Store):
    """Ten keys under one revision counter."""

    revision = 1

    def ask(self, random: Random, number: int) -> Line:
        key = {"key": f"k{random.randrange(10)}"}
        calls = [call("range", key), call("put", {**key, "value": str(number)}), call("delete", key)]
        return random.choices(calls, [5, 4, 1])[0]

    def serve(self, f: str, value: Any, line: Line) -> Line:
        found = self.held.get(value["key"], [])
        if f == "range":
            return {"value": {"revision": self.revision, "kvs": found}}
        if f == "delete":
            self.revision += len(self.held.pop(value["key"], []))
            return {"value": {"revision": self.revision, "deleted": len(found)}}
        self.revision += 1
        self.held[value["key"]] = [{**value, "mod_revision": self.revision}]
        return {"value": {"revision": self.revision}}


class Log(Store):
    """A log, and how far each process has polled it."""

    def __init__(self) -> None:
        super().__init__()
        self.entries: list[Any] = []

    def ask(self, random: Random, number: int) -> Line:
        return random.choice([call("send", number), call("poll")])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == "send":
            self.entries.append(value)
            return {"value": len(self.entries) - 1}
        start = self.held.get(line["process"], 0)
        if line["type"] != "info":
            self.held[line["process"]] = len(self.entries)
        return {"value": [list(entry) for entry in enumerate(self.entries[start:], start)]}


class Kafka(Log):
    """The same in the words of Jepsen's workload."""

    def ask(self, random: Random, number: int) -> Line:
        return random.choice([call("send", [["send", "k", number]]), call("poll", [["poll"]])])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        answer = super().serve(f, value[0][-1], line)["value"]
        if f == "send":
            return {"value": [["send", "k", [answer, value[0][-1]]]]}
        return {"value": [["poll", {"k": answer}]]}

    def last_calls(self) -> list[Line]:
        return [call("poll", [["poll"]], final=True)]


class Watches(Log):
    """The same as the changes of one key. Each client begins by opening a watch."""

    def ask(self, random: Random, number: int) -> Line:
        if number <= CLIENTS:
            return call("watch", 1)
        return random.choice([call("put", number, key="k"), call("poll")])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == "put":
            return {"value": super().serve("send", value, line)["value"] + 1}
        if f == "watch":
            return {}
        polled = super().serve(f, value, line)["value"]
        return {"value": [[offset + 1, "k", written] for offset, written in polled]}

    def last_calls(self) -> list[Line]:
        return [call("poll")]


class Leases(Store):
    """Keys that live for 20 s after their grant or renewal. A broken store loses them."""

    TTL = 20

    def ask(self, random: Random, number: int) -> Line:
        calls = [call("leased-keys"), call("grant", self.TTL, key=f"k{number}")]
        if self.held:
            calls.append(call("renew", key=random.choice(list(self.held))))
        return random.choice(calls)

    def serve(self, f: str, value: Any, line: Line) -> Line:
        self.held = {key: end for key, end in self.held.items() if end > line["time"]}
        if f == "leased-keys":
            return {"value": list(self.held)}
        if f == "renew" and line["key"] not in self.held:
            return {"value": False}
        self.held[line["key"]] = line["time"] + self.TTL * 10**9
        return {"value": True} if f == "renew" else {}

    def last_calls(self) -> list[Line]:
        return [call("leased-keys")]


class Service(Store):
    """Consensus, echo and unique ids. A broken one answers 0."""

    def __init__(self, f: str) -> None:
        super().__init__()
        self.f = f

    def ask(self, random: Random, number: int) -> Line:
        return call(self.f, number)

    def serve(self, f: str, value: Any, line: Line) -> Line:
        return {"value": self.held.setdefault("decided", value)} if f == "propose" else {}

    def serve_wrongly(self, f: str, value: Any, line: Line) -> Line:
        return {"value": 0}


class Rows(Store):
    """Four rows, which are written singly and read by predicate."""

    def ask(self, random: Random, number: int) -> Line:
        steps = [["rp", ["mod", 2, random.randrange(2)], None], ["w", random.randrange(4), number]]
        return call("txn", steps, key=number // 20)

    def serve(self, f: str, value: Any, line: Line) -> Line:
        (_, where, _), write = value
        rows = self.held.setdefault(line["key"], {})
        found = [[row, held] for row, held in rows.items() if held % 2 == where[2]]
        rows[write[1]] = write[2]
        return {"value": [["rp", where, found], write]}

    def serve_wrongly(self, f: str, value: Any, line: Line) -> Line:
        return Rows().serve(f, value, line)


class JepsenTest(Store):
    """The store of one of the tests of Jepsen's suites. `held` has its writes, in their order."""

    def __init__(self, test: str) -> None:
        super().__init__()
        self.test = test

    def ask(self, random: Random, number: int) -> Line:
        if self.test == "g2":
            return call("insert", [number, None] if number % 2 else [None, number], key=number // 2)
        if random.random() < 0.5:
            asks_for_one = self.test in ("sequential-writes", "strong-read")
            return call("read", random.choice([*self.held][-5:] or [0]) if asks_for_one else None)
        changes = {
            "monotonic-rows": call("add"),
            "monotonic-keys": call("inc", 0),
            "monotonic-reads": call("inc"),
        }
        return changes.get(self.test, call("write", number))

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == "insert":
            return FAIL if self.held.setdefault(line["key"], value) != value else {}
        if "read" not in f:
            self.held[value if f == "write" else len(self.held)] = line["time"]
        if f in ("write", "add"):
            return {"value": {"val": len(self.held) - 1, "sts": line["time"]}} if f == "add" else {}
        if self.test == "monotonic-rows":
            return {"value": [{"val": place, "sts": time} for place, time in enumerate(self.held.values())]}
        if f == "read" and self.test == "strong-read":
            return {} if value in self.held else FAIL
        results = {
            "sequential-writes": [
                value,
                [f"{value}_{part}" if value in self.held else None for part in (1, 0)],
            ],
            "dirty-reads": [*self.held][-1:] * 3 or [-1] * 3,
            "monotonic-keys": {"0": len(self.held)},
            "monotonic-reads": len(self.held) if f == "read" else None,
        }
        return {"value": results.get(self.test, [*self.held])}

    def serve_wrongly(self, f: str, value: Any, line: Line) -> Line:
        if self.test == "sequential-writes" and f == "read":
            return {"value": [value, [f"{value}_1", None]]}
        if self.test == "dirty-reads":
            return self.serve(f, value, line) | (FAIL if f == "write" else {})
        return JepsenTest(self.test).serve(f, value, line)

    def last_calls(self) -> list[Line]:
        return [call("strong-read")] * (self.test == "strong-read")


JEPSEN_TESTS = ("g2", "sequential-writes", "dirty-reads", "comments", "strong-read")
JEPSEN_TESTS += ("monotonic-rows", "monotonic-keys", "monotonic-reads")
STORES: dict[str, Callable[[], Store]] = {
    "register": partial(Registers, "read", "write"),
    "cas-register": partial(Registers, "read", "write", "cas"),
    "kv": partial(Registers, "get", "get", "get", "append", "append", "put"),
    "objects": partial(Registers, "get", "list", "put", "cas", "delete"),
    "versioned-register": partial(Versions, conditional=False),
    "versioned-kv": partial(Versions, conditional=True),
    "multi-register": partial(Transactions, "write"),
    "rw-register": partial(Transactions, "w"),
    "list-append": partial(Transactions, "append"),
    **dict.fromkeys(["counter", "g-counter", "counter-bounds"], partial(Counter, 1)),
    "pn-counter": partial(Counter, -1),
    "bank": partial(Bank, overdraft=False),
    "overdraft-bank": partial(Bank, overdraft=True),
    "bank-total": partial(LeakingBank, overdraft=True),
    "set": Membership,
    **dict.fromkeys(["grow-set", "set-full", "g-set"], partial(GrowingSet, "add")),
    "broadcast": partial(GrowingSet, "broadcast"),
    **dict.fromkeys(["fifo-queue", "queue"], partial(Container, "enqueue", "dequeue")),
    "stack": partial(Container, "push", "pop"),
    "priority-queue": partial(Container, "insert", "poll"),
    **dict.fromkeys(["total-queue", "drained-queue"], partial(AcknowledgedQueue, "enqueue", "dequeue")),
    **dict.fromkeys(["mutex", "owned-mutex", "reentrant-lock", "fenced-lock"], Lock),
    "etcd": Etcd,
    "log": Log,
    "kafka": Kafka,
    "watch": Watches,
    "lease": Leases,
    "closed-predicate": Rows,
    **{test: partial(JepsenTest, test) for test in JEPSEN_TESTS},
    "consensus": partial(Service, "propose"),
    "echo": partial(Service, "echo"),
    "unique-ids": partial(Service, "generate"),
}


class _Clients:
    """Clients as generators, each of which yields how long it waits before its next step."""

    def __init__(self, store: Store, operations: int, timeouts: float, broken: range, seed: int) -> None:
        self.lines: list[Line] = []
        self._store, self._timeouts, self._broken = store, timeouts, broken
        self._random = Random(seed)
        self._numbers = iter(range(1, operations + 1))
        self._now = 0.0
        self._waiting: list[tuple[float, int, Iterator[float]]] = []
        self._ties = count()

    def run(self, clients: int) -> None:
        for process in range(clients):
            self._resume(self._client(process))
        while self._waiting:
            self._now, _, task = heappop(self._waiting)
            self._resume(task)
        self._now += LATEST_EFFECT
        for asked in self._store.last_calls():
            line = self._log({"process": 0, "type": "invoke", **asked})
            self._log({**line, "type": "ok", **self._serve(line, 0)})

    def _resume(self, task: Iterator[float]) -> None:
        if (delay := next(task, None)) is not None:
            heappush(self._waiting, (self._now + delay, next(self._ties), task))

    def _client(self, process: int) -> Iterator[float]:
        random = self._random
        for number in self._numbers:
            line = self._log({"process": process, "type": "invoke", **self._store.ask(random, number)})
            yield random.expovariate(1)
            if number > CLIENTS and random.random() < self._timeouts:
                completion = {**line, "type": "info"}
                if random.random() < 0.5:
                    self._resume(self._unanswered(completion, number))
            else:
                completion = {**line, "type": "ok", **self._serve(line, number)}
            yield random.expovariate(1)
            self._log(completion)
            yield random.expovariate(1)

    def _unanswered(self, line: Line, number: int) -> Iterator[float]:
        yield self._random.choice([0, self._random.uniform(0, LATEST_EFFECT)])
        self._serve(line, number)

    def _serve(self, line: Line, number: int) -> Line:
        serve = self._store.serve_wrongly if number in self._broken else self._store.serve
        return serve(line["f"], line["value"], {**line, "time": round(self._now * 1e9)})

    def _log(self, line: Line) -> Line:
        self.lines.append({**line, "time": round(self._now * 1e9)})
        return line


def history_of(
    model: str,
    operations: int,
    timeouts: float = 0,
    *,
    broken: bool = False,
    seed: int = 0,
    clients: int = CLIENTS,
) -> list[Line]:
    """Return the lines of a history, in which the share `timeouts` of the operations gets no answer."""
    first = operations * 4 // 5
    forgotten = range(first, first + FORGOTTEN_OPERATIONS * broken)
    recorded = _Clients(STORES[model](), operations, timeouts, forgotten, seed)
    if timeouts:  # without a fault, a missing echo is a violation
        recorded.lines.append({"process": "nemesis", "type": "info", "f": "start", "time": 0})
    recorded.run(clients)
    return recorded.lines
