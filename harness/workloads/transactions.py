"""Transactions on small groups of cells: accounts, lists and registers.

The steps of a transaction are drawn as in Elle (`elle.txn/wr-txns`): one to four reads and writes, whose
cells may repeat. Each cell is used half as often as the one before. Unlike there, a few transactions are
much longer, and the share of reads varies.
"""

from abc import abstractmethod
from collections.abc import Collection, Mapping, Sequence
from random import Random
from typing import Any

from ..generators import Generator, Invocation
from .base import Workload, at_least
from .final import FIRST_PROBE
from .grouped import grouped_mix
from .mix import Leaning, long_tail, skewed
from .unusual import Change, with_unusual
from .values import unusual_value

TIMEOUTS_PER_BANK = 20
"""The banks are replaced once they have had this many timeouts on average.

About twelve of those are transfers, and the check has to consider each subset of them.
"""
USUAL_STEPS, LONG_SHARE = 4, 0.025
"""The most steps of a usual transaction, and the share of those that have more."""
LONGEST, LIFETIME = 120, 256
CELLS = 12
"""The lists or registers in each group, under `mix=2` or later.

It is about as many as Elle uses, and enough for one name to be a prefix of another.
"""
BLIND_SHARE = 0.3
"""The share of the transactions of `rw-register` that may write a register without having read it."""
OTHER_SEGMENT = 32
"""In every fourth segment of this length, the transactions of `long-fork` are like those of `rw-register`."""
SELF_TRANSFER_SHARE, LARGE_AMOUNT_SHARE = 0.03, 0.02


def draw_length(random: Random, longest: int) -> int:
    """Draw how many steps a transaction has."""
    if random.random() < LONG_SHARE:
        return long_tail(random, min(USUAL_STEPS + 1, longest), longest)
    return random.randint(1, min(USUAL_STEPS, longest))


def draw_steps(
    write: str, cells: Sequence[str], random: Random, *, longest: int, number: int, reads: float
) -> list[Any]:
    """Draw the steps of a transaction, of which the share `reads` are reads. No value is written twice."""
    length = draw_length(random, longest)
    first = number * longest % (FIRST_PROBE - longest)
    is_spread = length > USUAL_STEPS and random.random() < 0.5
    chosen = [random.choice(cells) if is_spread else cells[skewed(random, len(cells))] for _ in range(length)]
    return [
        ["r", cell, None] if random.random() < reads else [write, cell, first + place]
        for place, cell in enumerate(chosen)
    ]


def other_step_values(takes: Collection[str]) -> Change:
    """Return a function that gives a transaction's writes unusual values, such as very large numbers.

    `takes` names the kinds of value that the system accepts.
    """

    def change(op: Invocation, random: Random, _recent: Sequence[Invocation]) -> Invocation:
        return op._replace(value=[[f, cell, unusual_value(v, takes, random)] for f, cell, v in op.value])

    return change


class Bank(Workload):
    """Money moves between the accounts a0, a1 and so on of a group, and clients also read all balances.

    Balances begin at 0, and may be negative. An account that is missing from an answer counts as empty.
    """

    name = "bank"
    summary = "transfers between accounts, and atomic reads of all balances"
    model = "overdraft-bank"
    initial = {}
    functions = ("transfer", "read")
    options = {"groups": 4, "accounts": 4, "lifetime": 40}
    wide_options = {"lifetime": LIFETIME}
    cannot_show = "write skew or a race at a credit limit, since no transfer has to be refused"

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return {"f": "read", "key": key, "value": [f"a{number}" for number in range(options["accounts"])]}

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, groups=1, accounts=2, lifetime=1)
        accounts = [f"a{number}" for number in range(options["accounts"])]
        mix = self.run_mix
        leaning = Leaning(random.getrandbits(64)) if mix.is_wide else None

        def operation(random: Random, number: int) -> tuple[str, Any]:
            if random.random() < (leaning.reads(number, 0.4) if leaning else 0.4):
                return "read", accounts
            source, target = random.sample(accounts, 2)
            # No two transfers move the same amount, so a balance shows which ones it includes.
            amount = 1 + number
            if mix.is_wide and random.random() < SELF_TRANSFER_SHARE:
                target = source
            if "int64" in mix.takes and random.random() < LARGE_AMOUNT_SHARE:
                amount += random.choice((2**31, 2**53))
            return "transfer", {"from": source, "to": target, "amount": amount}

        sizes = {name: options[name] for name in ("groups", "lifetime")}
        return grouped_mix(operation, mix, random, **sizes, timeouts=TIMEOUTS_PER_BANK)


class OnCells(Workload):
    """Transactions on the cells of a group. `cells` names the kind, and the option that says how many."""

    functions = ("txn",)
    cells = "registers"
    least_cells = 1
    write = "w"

    @abstractmethod
    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        """Return the reads and writes of the transaction with this `number`, under the option `mix=1`."""

    def wide_steps(
        self, cells: list[str], options: Mapping[str, Any], random: Random, number: int, reads: float
    ) -> list[Any]:
        """Return the reads and writes of one random transaction. `reads` is the share of reads.

        This is used if the workload's option `mix` is at least 2, which asks for more varied transactions.
        """
        longest = options.get("longest", USUAL_STEPS)
        return draw_steps(self.write, cells, random, longest=longest, number=number, reads=reads)

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        least = {"groups": 1, self.cells: self.least_cells, "longest": 1, "lifetime": 1}
        at_least(options, **{name: bound for name, bound in least.items() if name in options})
        cells = self._names(options)
        mix = self.run_mix
        leaning = Leaning(random.getrandbits(64)) if mix.is_wide else None

        def transaction(random: Random, number: int) -> tuple[str, Any]:
            if leaning is None:
                return "txn", self.steps(cells, options, random, number)
            return "txn", self.wide_steps(cells, options, random, number, leaning.reads(number))

        usual = grouped_mix(transaction, mix, random, groups=options["groups"], lifetime=options["lifetime"])
        return with_unusual(usual, random, other_step_values(mix.takes)) if mix.takes else usual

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
    wide_options = {"lists": CELLS, "longest": LONGEST, "lifetime": LIFETIME}
    cannot_show = "phantoms; bugs that need an element twice, which would hide the order of appends"
    cells = "lists"
    write = "append"

    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        chosen = random.sample(cells, random.randint(1, min(options["longest"], len(cells))))
        return [
            ["r", cell, None] if random.random() < 0.5 else ["append", cell, number * len(cells) + place]
            for place, cell in enumerate(chosen)
        ]

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["append", cell, number] for cell in self._names(options)]}


class RwRegisters(OnCells):
    """Transactions of reads and writes on the registers of a group; each value is written once.

    Most read a register before they write it, and in the first mix all do. That tells in which order values
    took each other's place, for which the checker otherwise has to search (`isolation/register_versions.py`).
    """

    name = "rw-register"
    summary = "transactions that read and write registers"
    model = "rw-register"
    options = {"groups": 4, "registers": 4, "longest": 3, "lifetime": 40}
    wide_options = {"registers": CELLS, "longest": LONGEST, "lifetime": 100}
    cannot_show = "phantoms; a lost write that another overwrites before it is read"

    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        chosen = random.sample(cells, random.randint(1, min(options["longest"], len(cells))))
        writes = [
            ["w", cell, number * len(cells) + place]
            for place, cell in enumerate(chosen)
            if random.random() < 0.5
        ]
        return [*(["r", cell, None] for cell in chosen), *writes]

    def wide_steps(
        self, cells: list[str], options: Mapping[str, Any], random: Random, number: int, reads: float
    ) -> list[Any]:
        steps = super().wide_steps(cells, options, random, number, reads)
        if random.random() < BLIND_SHARE:
            return steps
        first = {cell: f for f, cell, _ in reversed(steps)}
        steps = [*(["r", cell, None] for cell, f in first.items() if f != "r"), *steps]
        return steps[-options["longest"] :]

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        writes = [["w", cell, number] for cell in self._names(options)]
        return {"f": "txn", "key": key, "value": [*self.read_back(key, options)["value"], *writes]}


class LongForks(OnCells):
    """Single writes, and reads of a whole group: do all readers agree on which write came first?"""

    name = "long-fork"
    summary = "single writes, and reads of all registers at once"
    model = "rw-register"
    options = {"groups": 4, "registers": 4, "lifetime": 16}
    wide_options = {"lifetime": 64}
    cannot_show = "phantoms; bugs of long transactions"
    least_cells = 2

    def steps(self, cells: list[str], options: Mapping[str, Any], random: Random, number: int) -> list[Any]:
        if random.random() < 0.5:
            return [["w", random.choice(cells), number]]
        return [["r", cell, None] for cell in random.sample(cells, len(cells))]

    def wide_steps(
        self, cells: list[str], options: Mapping[str, Any], random: Random, number: int, reads: float
    ) -> list[Any]:
        # A pass rules out every anomaly of a level, so some transactions have to allow the others.
        if number // OTHER_SEGMENT % 4 == 3:
            return super().wide_steps(cells, options, random, number, reads)
        return self.steps(cells, options, random, number * USUAL_STEPS % FIRST_PROBE)
