"""Transactions that read by predicate, insert and delete, on groups of a few rows."""

from collections.abc import Mapping
from random import Random
from typing import Any

from ..generators import Generator
from .base import Workload, at_least
from .grouped import Grouped

BANDS, BAND = 3, 10**7
"""A value is a multiple of `BAND`, which predicates select by, plus a number of its own in its group."""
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
                own = (number * MAX_STEPS + place) % BAND
                steps.append(_read(random, rows) if random.random() < 0.3 else _write(random, rows, own))
            return "txn", steps

        return Grouped(transaction, options["groups"], options["lifetime"], random.getrandbits(64))

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["rp", True, None]]}

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["w", 0, number]]}


def _band(number: int) -> list[Any]:
    return ["between", number * BAND, (number + 1) * BAND - 1]


def _predicate(random: Random, rows: list[int]) -> Any:
    band = _band(random.randrange(BANDS))
    return random.choice(
        [band, band, ["keys", sorted(random.sample(rows, 2))], ["mod", 2, random.randrange(2)], True]
    )


def _read(random: Random, rows: list[int]) -> list[Any]:
    return [random.choice(["rp", "rp", "rp", "count"]), _predicate(random, rows), None]


def _write(random: Random, rows: list[int], number: int) -> list[Any]:
    """Return a write. Only rows that are inserted once are deleted, so no key ever comes back.

    PostgreSQL's repeatable read lets a key come back beside its old row, on purpose. That would fail every
    run at snapshot isolation.
    """
    value = random.randrange(BANDS - 1) * BAND + number
    writes: list[list[Any]] = [
        ["w", random.choice(rows), value],
        ["update", _predicate(random, rows), value, None],
        ["insert", len(rows) + number, (BANDS - 1) * BAND + number],
        ["delete-where", _band(BANDS - 1), None],
    ]
    return random.choices(writes, [5, 2, 2, 1])[0]
