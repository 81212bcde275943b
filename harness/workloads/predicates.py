"""Transactions that read by predicate, insert and delete, on groups of a few rows."""

from collections.abc import Mapping
from random import Random
from typing import Any

from ..generators import Generator
from .base import Workload, at_least
from .grouped import Grouped

BANDS, BAND = 3, 10**10
"""A value is a multiple of `BAND`, which predicates select by, plus a number that no other write has."""
MAX_STEPS = 3


class Predicates(Workload):
    """Each transaction reads by a predicate, and most then write. A group begins without rows.

    Groups are short-lived, since the check of one is exponential in the worst case.
    """

    name = "predicates"
    summary = "transactions that read by predicate, and insert, update and delete rows"
    model = "closed-predicate"
    functions = ("txn",)
    options = {"groups": 2, "rows": 4, "lifetime": 10}

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, groups=1, rows=2, lifetime=1)
        rows = list(range(options["rows"]))

        def transaction(random: Random, number: int) -> tuple[str, Any]:
            steps = [_read(random, rows)]
            for place in range(random.randint(1, MAX_STEPS - 1)):
                value = random.randrange(BANDS) * BAND + number * MAX_STEPS + place
                steps.append(_read(random, rows) if random.random() < 0.3 else _write(random, rows, value))
            return "txn", steps

        return Grouped(transaction, options["groups"], options["lifetime"], random.getrandbits(64))

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["r", row, None] for row in range(options["rows"])]}

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["w", 0, number]]}


def _predicate(random: Random, rows: list[int]) -> Any:
    low = random.randrange(BANDS) * BAND
    band = ["between", low, low + BAND - 1]
    return random.choice(
        [band, band, ["keys", sorted(random.sample(rows, 2))], ["mod", 2, random.randrange(2)], True]
    )


def _read(random: Random, rows: list[int]) -> list[Any]:
    return [random.choice(["rp", "rp", "rp", "count"]), _predicate(random, rows), None]


def _write(random: Random, rows: list[int], value: int) -> list[Any]:
    row = random.choice(rows)
    writes: list[list[Any]] = [
        ["w", row, value],
        ["insert", row, value],
        ["update", _predicate(random, rows), value, None],
        ["delete-where", _predicate(random, rows), None],
    ]
    return random.choices(writes, [5, 2, 2, 1])[0]
