"""Stores that imitate a service, such as etcd or Kafka, or the database of a test of Jepsen."""

# ruff: noqa: ARG002 - all stores share their signatures
from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .store import CLIENTS, FAIL, Line, Store, call

if TYPE_CHECKING:
    from random import Random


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
