"""Transactions that read by predicate, insert and delete, on groups of a few rows."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from ..generators import Answer, Completion, Context, Event, Generator, Invocation
from ..generators.base import Wrapper
from ..support.random_streams import fraction, new_stream
from .base import Workload, at_least
from .grouped import grouped_mix

BANDS, BAND = 3, 10**7
"""Values fall into `BANDS` ranges of the width `BAND`, by which predicates select rows.

A value is the start of its range, plus a number that is unique in its group of rows.
"""
MAX_STEPS = 3
REMEMBERED = 32
"""For about how many groups of rows it is remembered that the extra row of `_Returning` exists.

In any other group that row is upserted.
"""
WRITE_FIRST_SHARE = 0.15
"""Under `mix=2` or later, the share of transactions that begin with a write and then read."""
RETURNING_SHARE = 0.3
"""The share of transactions that also insert or delete their group's extra row (`_Returning`).

None does while another transaction on that row may still commit.
"""


class Predicates(Workload):
    """Each transaction reads by a predicate, and most then write. A group begins without rows.

    Groups are short-lived, since the check of one is exponential in the worst case.
    """

    name = "predicates"
    summary = "transactions that read by predicate, and insert, update and delete rows"
    model = "closed-predicate"
    functions = ("txn",)
    options = {"groups": 2, "rows": 4, "lifetime": 10}
    cannot_show = (
        "bugs that need a duplicate insert, a null, or a race between a delete and an insert of one key"
    )

    def generator(self, options: Mapping[str, Any], random: Random) -> Generator:
        at_least(options, groups=1, rows=2, lifetime=1)
        rows = list(range(options["rows"]))
        mix = self.run_mix

        def transaction(random: Random, number: int) -> tuple[str, Any]:
            steps = [_read(random, rows)]
            for place in range(random.randint(1, MAX_STEPS - 1)):
                own = (number * MAX_STEPS + place + mix.is_wide) % BAND  # 0 would name the returning row
                steps.append(_read(random, rows) if random.random() < 0.3 else _write(random, rows, own))
            is_reversed = mix.is_wide and random.random() < WRITE_FIRST_SHARE
            return "txn", steps[::-1] if is_reversed else steps

        usual = grouped_mix(transaction, mix, random, groups=options["groups"], lifetime=options["lifetime"])
        return _Returning(usual, len(rows), new_stream(random)) if mix.is_wide else usual

    def read_back(self, key: Any, options: Mapping[str, Any]) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["rp", True, None]]}

    def write_back(self, key: Any, options: Mapping[str, Any], number: int) -> Mapping[str, Any]:
        return {"f": "txn", "key": key, "value": [["w", 0, number]]}


@dataclass(frozen=True, slots=True)
class _Returning(Wrapper):
    """Lets some transactions end by inserting and deleting one more row of their group, in turn.

    PostgreSQL's repeatable read lets a key come back beside its old row, on purpose, if the delete and the
    insert overlap. That would fail every run at snapshot isolation. So only one transaction at a time names
    this row, and none does after a timeout.
    """

    row: int
    seed: int
    number: int = 0
    present: tuple[Any, ...] = ()
    """The most recent groups of rows in which the extra row is known to exist."""
    busy: tuple[Any, ...] = ()
    """The groups of rows in which a transaction on the extra row may still commit."""

    def invoked(self, invocation: Invocation, inner: Generator) -> Answer:
        key = invocation.key
        following = replace(self, inner=inner, number=self.number + 1)
        if key in self.busy or fraction(self.seed, self.number) >= RETURNING_SHARE:
            return invocation, following
        # The other values of the first band count up from 0, and no other delete selects that band.
        step = self._delete if key in self.present else ["w", self.row, BAND - 1 - self.number % BAND]
        return invocation._replace(value=[*invocation.value, step]), replace(
            following, busy=(*self.busy, key)
        )

    def update(self, context: Context, event: Event) -> Generator:
        own = replace(self, inner=self.inner.update(context, event))
        if not isinstance(event, Completion) or event.type == "info":
            return own
        key = event.invocation.key
        last = event.invocation.value[-1]
        if last != self._delete and last[:2] != ["w", self.row]:
            return own
        present = self.present
        if event.type == "ok":
            present = (*present[-REMEMBERED:], key) if last[0] == "w" else _without(present, key)
        return replace(own, present=present, busy=_without(self.busy, key))

    @property
    def _delete(self) -> list[Any]:
        return ["delete-where", ["keys", [self.row]], None]


def _without(keys: tuple[Any, ...], key: Any) -> tuple[Any, ...]:
    return tuple(each for each in keys if each != key)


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
    """Return a write. Only rows that are inserted once are deleted; `_Returning` says why."""
    value = random.randrange(BANDS - 1) * BAND + number
    writes: list[list[Any]] = [
        ["w", random.choice(rows), value],
        ["update", _predicate(random, rows), value, None],
        ["insert", len(rows) + number, (BANDS - 1) * BAND + number],
        ["delete-where", _band(BANDS - 1), None],
    ]
    return random.choices(writes, [5, 2, 2, 1])[0]
