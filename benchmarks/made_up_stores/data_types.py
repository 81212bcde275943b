"""Stores that are one data type, such as registers, sets and queues."""

# ruff: noqa: ARG002 - all stores share their signatures
from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .store import CLIENTS, FAIL, UNAPPLIED, VALUES, Line, Store, call

if TYPE_CHECKING:
    from random import Random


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
        key = str(random.randrange(10))
        text = f"x{number}y"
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
        self.held[next(iter(self.held))] -= 1
        return self.serve(f, value, line)


class PlainBank(LeakingBank):
    """A bank whose accounts are read one at a time. Only the last reads see it at rest."""

    ACCOUNTS = 4

    def __init__(self) -> None:
        super().__init__(overdraft=True)
        self.held = {f"a{number}": 100 for number in range(self.ACCOUNTS)}

    def ask(self, random: Random, number: int) -> Line:
        accounts = list(self.held)
        if number <= 3 * CLIENTS:  # the first read of each account gives its opening balance
            return call("read", [accounts[number % self.ACCOUNTS]])
        source, target = random.sample(accounts, 2)
        transfer = {"from": source, "to": target, "amount": random.randint(1, 5)}
        return random.choice([call("read", [source]), call("transfer", transfer)])

    def serve(self, f: str, value: Any, line: Line) -> Line:
        if f == "transfer":
            return super().serve(f, value, line)
        return {"value": {account: self.held[account] for account in value}}

    def last_calls(self) -> list[Line]:
        return [call("final-read", [account]) for account in self.held]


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
        self.put = put
        self.take = take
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
