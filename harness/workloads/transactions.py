"""Transactions on small groups of cells: accounts, lists and registers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from .base import Workload, at_least
from .grouped import Grouped

if TYPE_CHECKING:
    from collections.abc import Mapping
    from random import Random

    from ..generators import Generator

TIMEOUTS_PER_BANK = 20
"""About twelve of these are transfers, whose subsets the check has to tell apart."""


class Bank(Workload):
    """Money moves between the accounts of a group, and clients also read all balances."""

    name: ClassVar[str] = "bank"
    summary: ClassVar[str] = "transfers between accounts, and reads of all balances"
    model: ClassVar[str] = "overdraft-bank"
    initial: ClassVar[Any] = {}
    functions: ClassVar[tuple[str, ...]] = ("transfer", "read")
    options: ClassVar[Mapping[str, Any]] = {"groups": 4, "accounts": 4, "lifetime": 40}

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


class ListAppends(Workload):
    """Transactions of reads and appends on the lists of a group; each element is appended once."""

    name: ClassVar[str] = "list-append"
    summary: ClassVar[str] = "transactions that read lists and append to them"
    model: ClassVar[str] = "list-append"
    functions: ClassVar[tuple[str, ...]] = ("txn",)
    options: ClassVar[Mapping[str, Any]] = {"groups": 4, "lists": 4, "longest": 3, "lifetime": 40}

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return _read_all(key, "l", options["lists"])

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, groups=1, lists=1, longest=1, lifetime=1)
        lists = [f"l{number}" for number in range(options["lists"])]

        def operation(random: Random, number: int) -> tuple[str, Any]:
            chosen = random.sample(lists, random.randint(1, min(options["longest"], len(lists))))
            return "txn", [
                ["r", each, None] if random.random() < 0.5 else ["append", each, number * len(lists) + place]
                for place, each in enumerate(chosen)
            ]

        return Grouped(operation, options["groups"], options["lifetime"], random.getrandbits(64))


class RwRegisters(Workload):
    """Transactions that read each register before they write it; each value is written once.

    So the order in which values took each other's place is known, and checking is nearly linear at every
    isolation level (`checkers/isolation/register_versions.py`).
    """

    name: ClassVar[str] = "rw-register"
    summary: ClassVar[str] = "transactions that read registers and then write some of them"
    model: ClassVar[str] = "rw-register"
    functions: ClassVar[tuple[str, ...]] = ("txn",)
    options: ClassVar[Mapping[str, Any]] = {"groups": 4, "registers": 4, "longest": 3, "lifetime": 40}

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return _read_all(key, "r", options["registers"])

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, groups=1, registers=1, longest=1, lifetime=1)
        registers = [f"r{number}" for number in range(options["registers"])]

        def operation(random: Random, number: int) -> tuple[str, Any]:
            chosen = random.sample(registers, random.randint(1, min(options["longest"], len(registers))))
            writes = [
                ["w", each, number * len(registers) + place]
                for place, each in enumerate(chosen)
                if random.random() < 0.5
            ]
            return "txn", [*(["r", each, None] for each in chosen), *writes]

        return Grouped(operation, options["groups"], options["lifetime"], random.getrandbits(64))


class LongForks(Workload):
    """Single writes, and reads of a whole group: do all readers agree on which write came first?"""

    name: ClassVar[str] = "long-fork"
    summary: ClassVar[str] = "single writes, and reads of all registers at once"
    model: ClassVar[str] = "rw-register"
    functions: ClassVar[tuple[str, ...]] = ("txn",)
    options: ClassVar[Mapping[str, Any]] = {"groups": 4, "registers": 4, "lifetime": 16}

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return _read_all(key, "r", options["registers"])

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, groups=1, registers=2, lifetime=1)
        registers = [f"r{number}" for number in range(options["registers"])]

        def operation(random: Random, number: int) -> tuple[str, Any]:
            if random.random() < 0.5:
                return "txn", [["w", random.choice(registers), number]]
            return "txn", [["r", each, None] for each in random.sample(registers, len(registers))]

        return Grouped(operation, options["groups"], options["lifetime"], random.getrandbits(64))


def _read_all(key: Any, prefix: str, count: int) -> dict[str, Any]:
    return {"f": "txn", "key": key, "value": [["r", f"{prefix}{number}", None] for number in range(count)]}
