"""The histories of the benchmarks: those of correct systems, with clients that overlap."""

from __future__ import annotations

import json
from collections import defaultdict, deque
from itertools import count
from random import Random
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    Line = dict[str, Any]

VALUES, LISTS, LONGEST_LIST, USUAL_LENGTH = 5, 10, 32, 20


def _played(
    choose: Callable[[Random], Line],
    serve: Callable[[Line], Line],
    operations: int,
    clients: int,
    crashed: float = 0,
    *,
    seed: int,
) -> Iterator[Line]:
    """Yield the lines of clients whose calls each begin, take effect and return at different moments."""
    random = Random(seed)
    process = list(range(clients))
    asked: dict[int, Line] = {}
    answered: dict[int, Line] = {}
    while operations or asked:
        client = random.randrange(clients)
        if client not in asked and operations:
            operations -= 1
            asked[client] = {"process": process[client], "type": "invoke", **choose(random)}
            yield asked[client]
        elif client in asked and client not in answered:
            answered[client] = {**asked[client], "type": "ok", **serve(asked[client])}
        elif client in asked:
            call = asked.pop(client)
            answer = answered.pop(client)
            is_lost = random.random() < crashed
            process[client] += clients * is_lost
            yield {**call, "type": "info"} if is_lost else answer


def register(operations: int, clients: int, *, unique: bool = False, seed: int = 0) -> Iterator[Line]:
    """A cas register of five values that begins with 0, or a register of unique values with 5 % timeouts."""
    held = None if unique else 0
    numbers = count(1)

    def choose(random: Random) -> Line:
        old = random.randrange(VALUES)
        new = next(numbers) if unique else random.randrange(VALUES)
        f, value = random.choice([("read", None), ("write", new), ("cas", [old, new])][: 2 if unique else 3])
        return {"f": f, "value": value}

    def serve(call: Line) -> Line:
        nonlocal held
        if call["f"] == "read":
            return {"value": held}
        if call["f"] == "cas" and call["value"][0] != held:
            return {"applied": False}
        held = call["value"][1] if call["f"] == "cas" else call["value"]
        return {}

    return _played(choose, serve, operations, clients, 0.05 * unique, seed=seed)


def key_value(operations: int) -> Iterator[Line]:
    """A store with five clients, unique values and time stamps. A key is in use for 1,500 operations."""
    held: dict[str, int] = {}
    numbers = count(1)

    def choose(random: Random) -> Line:
        number = next(numbers)
        key = f"cart:{number // 500 + random.randrange(3)}"
        is_write = random.random() < 0.4
        return {"f": "write" if is_write else "read", "key": key, "value": number if is_write else None}

    def serve(call: Line) -> Line:
        if call["f"] == "write":
            held[call["key"]] = call["value"]
        return {"value": held.get(call["key"])}

    clock = Random(0)
    now = 0
    for line in _played(choose, serve, operations, 5, seed=0):
        now += 1000 * clock.randrange(5, 500)
        yield {"time": now, **line}


def container(name: str, operations: int, crashed: float, *, seed: int = 0) -> Iterator[Line]:
    """A `fifo-queue` or a `stack` of unique values."""
    put, take, end = ("push", "pop", -1) if name == "stack" else ("enqueue", "dequeue", 0)
    held = deque[int]()
    numbers = count(1)

    def choose(random: Random) -> Line:
        f = (
            "peek"
            if random.random() < 0.05
            else take
            if random.random() * 2 * USUAL_LENGTH < len(held)
            else put
        )
        return {"f": f, "value": next(numbers) if f == put else None}

    def serve(call: Line) -> Line:
        if call["f"] == put:
            held.append(call["value"])
            return {}
        found = held[end] if held else None
        if held and call["f"] == take:
            del held[end]
        return {"value": found}

    return _played(choose, serve, operations, 10, crashed, seed=seed)


def list_append(transactions: int, *, seed: int = 0) -> Iterator[Line]:
    """Transactions of one to five reads and appends. A list that is full is replaced by a new one."""
    active = list(range(LISTS))
    names = count(LISTS)
    appended = defaultdict[int, int](int)
    held = defaultdict[int, list[int]](list)

    def action(random: Random) -> list[Any]:
        name = active[place := random.randrange(LISTS)]
        if random.random() < 0.5:
            return ["r", name, None]
        appended[name] += 1
        active[place] = next(names) if appended[name] == LONGEST_LIST else name
        return ["append", name, appended[name]]

    def serve(call: Line) -> Line:
        told = []
        for f, name, value in call["value"]:
            held[name] += [value] * (f == "append")
            told.append([f, name, held[name][:] if f == "r" else value])
        return {"value": told}

    def choose(random: Random) -> Line:
        return {"f": "txn", "value": [action(random) for _ in range(random.randint(1, 5))]}

    return _played(choose, serve, transactions, 20, seed=seed)


def as_json_lines(lines: Iterator[Line]) -> str:
    """Return the text of a history."""
    return "".join(f"{json.dumps(line, separators=(',', ':'))}\n" for line in lines)
