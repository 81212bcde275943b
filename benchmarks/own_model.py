"""Models as a user would write them after reading docs/models.md."""

from typing import Any

from splitbrain.checkers.models import ILLEGAL, NOTHING, Call, Model

CAPACITY = 4


class Texts(Model):
    """The text of one key."""

    name = "texts"
    functions = ("get", "put", "append")
    initial = ""
    observers = frozenset({"get"})

    def step(self, state: str, call: Call) -> Any:
        if call.f == "get":
            return state if (call.result or "") == state else ILLEGAL
        return call.value if call.f == "put" else state + call.value


class Stock(Model):
    """The stock of a shop, as the manual has it."""

    name = "stock"
    functions = ("restock", "buy")
    initial = 0

    def step(self, state: int, call: Call) -> Any:
        if call.f == "restock":
            return state + call.value
        sold = state > 0
        if call.known and call.result != sold:
            return ILLEGAL
        return state - 1 if sold else state


class BoundedQueue(Model):
    """A queue that refuses an item when it is full."""

    name = "bounded-queue"
    functions = ("offer", "poll")
    initial = ()

    def step(self, state: tuple[int, ...], call: Call) -> Any:
        if call.f == "offer":
            fits = len(state) < CAPACITY
            if call.known and call.result != fits:
                return ILLEGAL
            return (*state, call.value) if fits else state
        if call.known and call.result != (state[0] if state else None):
            return ILLEGAL
        return state[1:]


class Config(Model):
    """One entry of a store of settings, as its version and its value. Every change raises the version."""

    name = "config"
    functions = ("get", "set", "update")
    initial = (0, None)
    observers = frozenset({"get"})

    def step(self, state: tuple[int, Any], call: Call) -> Any:
        version, _ = state
        if call.f == "get":
            return state if tuple(call.result) == state else ILLEGAL
        if call.f == "set":
            return ILLEGAL if call.known and call.result != version + 1 else (version + 1, call.value)
        matches = call.value[0] == version
        if call.known and call.result != matches:
            return ILLEGAL
        return (version + 1, call.value[1]) if matches else state

    def state_after(self, call: Call) -> Any:
        if call.f == "get":
            return tuple(call.result)
        return (call.result, call.value) if call.f == "set" else NOTHING
