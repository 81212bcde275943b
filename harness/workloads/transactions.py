"""Transactions on small groups of cells: accounts, lists and registers."""

from abc import abstractmethod
from collections.abc import Mapping
from functools import partial
from random import Random
from typing import Any

from ..generators import Generator
from .base import Workload, at_least
from .grouped import Grouped

TIMEOUTS_PER_BANK = 20
"""About twelve of these are transfers, whose subsets the check has to tell apart."""


class Bank(Workload):
    """Money moves between the accounts of a group, and clients also read all balances."""

    name = "bank"
    summary = "transfers between accounts, and reads of all balances"
    model = "overdraft-bank"
    initial = {}
    functions = ("transfer", "read")
    options = {"groups": 4, "accounts": 4, "lifetime": 40}

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return {"f": "read", "key": key, "value": [f"a{number}" for number in range(options["accounts"])]}

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, groups=1, accounts=2, lifetime=1)
        accounts = [f"a{number}" for number in range(options["accounts"])]

        def operation(random: Random, number: int) -> tuple[str, Any]:
            if random.random() < 0.4:
                return "read", accounts
            source, target = random.sample(accounts, 2)
            # No two transfers move the same amount, so a balance shows which ones it includes.
            return "transfer", {"from": source, "to": target, "amount": 1 + number}

        seed = random.getrandbits(64)
        return Grouped(operation, options["groups"], options["lifetime"], seed, timeouts=TIMEOUTS_PER_BANK)


class OnCells(Workload):
    """Transactions on the cells of a group. `cells` names the kind, and the option that says how many."""

    functions = ("txn",)
    cells = "registers"
    least_cells = 1

    @abstractmethod
    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        """Return the steps of the transaction with this number."""

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        least = {"groups": 1, self.cells: self.least_cells, "longest": 1, "lifetime": 1}
        at_least(options, **{name: bound for name, bound in least.items() if name in options})
        steps, seed = partial(self.steps, self._names(options), options), random.getrandbits(64)
        return Grouped(lambda *drawn: ("txn", steps(*drawn)), options["groups"], options["lifetime"], seed)

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["r", cell, None] for cell in self._names(options)]}

    def _names(self, options: Mapping[str, Any]) -> list[str]:
        return [f"{self.cells[0]}{number}" for number in range(options[self.cells])]


class ListAppends(OnCells):
    """Transactions of reads and appends on the lists of a group; each element is appended once."""

    name = "list-append"
    summary = "transactions that read lists and append to them"
    model = "list-append"
    options = {"groups": 4, "lists": 4, "longest": 3, "lifetime": 40}
    cells = "lists"

    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        chosen = random.sample(cells, random.randint(1, min(options["longest"], len(cells))))
        return [
            ["r", cell, None] if random.random() < 0.5 else ["append", cell, number * len(cells) + place]
            for place, cell in enumerate(chosen)
        ]

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["append", cell, number] for cell in self._names(options)]}


class RwRegisters(OnCells):
    """Transactions that read each register before they write it; each value is written once.

    So the order in which values took each other's place is known, and checking is nearly linear at every
    isolation level (`checkers/isolation/register_versions.py`).
    """

    name = "rw-register"
    summary = "transactions that read registers and then write some of them"
    model = "rw-register"
    options = {"groups": 4, "registers": 4, "longest": 3, "lifetime": 40}

    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        chosen = random.sample(cells, random.randint(1, min(options["longest"], len(cells))))
        writes = [
            ["w", cell, number * len(cells) + place]
            for place, cell in enumerate(chosen)
            if random.random() < 0.5
        ]
        return [*(["r", cell, None] for cell in chosen), *writes]

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        writes = [["w", cell, number] for cell in self._names(options)]
        return {"f": "txn", "key": key, "value": [*self.read_back(key, options)["value"], *writes]}


class LongForks(OnCells):
    """Single writes, and reads of a whole group: do all readers agree on which write came first?"""

    name = "long-fork"
    summary = "single writes, and reads of all registers at once"
    model = "rw-register"
    options = {"groups": 4, "registers": 4, "lifetime": 16}
    least_cells = 2

    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        if random.random() < 0.5:
            return [["w", random.choice(cells), number]]
        return [["r", cell, None] for cell in random.sample(cells, len(cells))]
