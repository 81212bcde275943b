"""Concurrent clients that record what a store answers them."""

from __future__ import annotations

from heapq import heappop, heappush
from itertools import count
from random import Random
from typing import TYPE_CHECKING

from .store import CLIENTS, Line, Store

if TYPE_CHECKING:
    from collections.abc import Iterator

LATEST_EFFECT = 300
"""In the unit of time, in which an operation takes 3 on average."""


class Clients:
    """Clients as generators, each of which yields how long it waits before its next step."""

    def __init__(self, store: Store, operations: int, timeouts: float, broken: range, seed: int) -> None:
        self.lines: list[Line] = []
        self._store = store
        self._timeouts = timeouts
        self._broken = broken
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
