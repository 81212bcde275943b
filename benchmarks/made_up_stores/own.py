"""The stores for the models of `own_model.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .store import Line, Store, call

if TYPE_CHECKING:
    from random import Random

CAPACITY = 4
RESTOCKS = 0.3
"""The share of the operations that add to a shop's stock."""


class Stock(Store):
    """A shop that sells a little more often than it gets new items."""

    count = 0

    def ask(self, random: Random, _number: int) -> Line:
        return call("restock", random.randint(1, 3)) if random.random() < RESTOCKS else call("buy")

    def serve(self, f: str, value: Any, _line: Line) -> Line:
        if f == "restock":
            self.count += value
            return {}
        sold = self.count > 0
        self.count -= sold
        return {"value": sold}


class BoundedQueue(Store):
    """A queue that refuses an item when it is full."""

    items: tuple[int, ...] = ()

    def ask(self, random: Random, number: int) -> Line:
        return random.choice([call("offer", number), call("poll")])

    def serve(self, f: str, value: Any, _line: Line) -> Line:
        before = self.items
        self.items = (*before, value)[:CAPACITY] if f == "offer" else before[1:]
        return {"value": len(before) < CAPACITY if f == "offer" else next(iter(before), None)}


class Config(Store):
    """Three settings, each with a version that an update has to name."""

    def ask(self, random: Random, number: int) -> Line:
        key = f"k{random.randrange(3)}"
        version = self.held.get(key, [0])[0]
        asked = [("get", None), ("get", None), ("set", number), ("update", [version, number])]
        return call(*random.choice(asked), key=key)

    def serve(self, f: str, value: Any, line: Line) -> Line:
        held = self.held.get(line["key"], [0, None])
        if f == "get":
            return {"value": held}
        if f == "update" and value[0] != held[0]:
            return {"value": False}
        self.held[line["key"]] = [held[0] + 1, value if f == "set" else value[1]]
        return {"value": held[0] + 1 if f == "set" else True}
