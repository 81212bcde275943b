"""The statements of trials, as SQL and as actions of the model `closed-predicate`.

The table has the ids 1 to 4, an indexed column `k` from 1 to 3, and a column `v` without an index. Each write
sets both, with `v` = 10 `k` + a digit that no other write of its trial has. So `v` alone names a version.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Literal, TypeAlias

from msgspec import Meta, Struct

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

Kind: TypeAlias = Literal["select", "lock", "count", "update", "delete", "insert", "upsert"]
Small: TypeAlias = Annotated[int, Meta(ge=0, le=99)]
WRITES = ("update", "delete", "insert", "upsert")
INITIAL = {1: 10, 3: 30}
"""The rows at the start of each trial: `v` by id."""
SAVEPOINT, UNDO = "SAVEPOINT s", "ROLLBACK TO SAVEPOINT s"


class Where(Struct, frozen=True):
    """A range of one column, both ends included. Without a column it is the whole table."""

    column: Literal["id", "k", "v", ""] = ""
    low: Small = 0
    high: Small = 0

    def sql(self) -> str:
        if not self.column:
            return ""
        test = f"= {self.low}" if self.low == self.high else f"BETWEEN {self.low} AND {self.high}"
        return f" WHERE {self.column} {test}"

    def predicate(self) -> Any:
        return {
            "": True,
            "id": ["keys", list(range(self.low, self.high + 1))],
            "k": ["between", 10 * self.low, 10 * self.high + 9],
            "v": ["between", self.low, self.high],
        }[self.column]


class Statement(Struct, frozen=True, omit_defaults=True):
    """One statement. An insert or upsert takes its id from `where`."""

    kind: Kind
    where: Where = Where()
    v: Small = 0
    undone: bool = False
    """Whether it stands between a savepoint and a rollback to it."""

    def sql(self, table: str, upsert: str = "") -> str:
        """Return the statement's text. `upsert` is one of `Engine.upserts`."""
        where = self.where.sql()
        k = self.v // 10
        v = self.v
        insert = f"INSERT INTO {table} VALUES ({self.where.low}, {k}, {v})"
        return {
            "select": f"SELECT * FROM {table}{where}",
            "lock": f"SELECT * FROM {table}{where} FOR UPDATE",
            "count": f"SELECT count(*) FROM {table}{where}",
            "update": f"UPDATE {table} SET k = {k}, v = {v}{where}",
            "delete": f"DELETE FROM {table}{where}",
            "insert": insert,
            "upsert": upsert.format(insert=insert, table=table, id=self.where.low, k=k, v=v),
        }[self.kind]

    def result(self, answer: Sequence[Sequence[Any]] | int) -> Any:
        """Turn a driver's rows or row count into the result of the statement's action."""
        if self.kind in ("insert", "upsert"):
            return None
        if isinstance(answer, int):
            return answer if answer >= 0 else None  # DB-API says -1 where a driver doesn't know
        if self.kind not in ("select", "lock"):
            return int(answer[0][0])
        # A row whose columns are of two versions becomes a value that no write explains.
        return sorted(
            ([key, v if v is not None and k == v // 10 else f"k={k}, v={v}"] for key, k, v in answer), key=str
        )

    def action(self, result: Any = None) -> list[Any]:
        """Return the statement and its `result` as one step of a transaction, in the form a history has."""
        predicate = self.where.predicate()
        key = self.where.low
        action: list[Any] = {
            "select": ["rp", predicate, result],
            "lock": ["lock", predicate, result],
            "count": ["count", predicate, result],
            "update": ["update", predicate, self.v, None if self.undone else result],
            "delete": ["delete-where", predicate, None if self.undone else result],
            "insert": ["insert", key, self.v],
            "upsert": ["w", key, self.v],
        }[self.kind]
        return ["undone", action] if self.undone else action


FINAL_READS = (Statement("select"), Statement("select", Where("k", 1, 3)))
"""What is read after a trial: the table, and its index."""
SAMPLES = {
    each.kind: each
    for each in (
        Statement("select"),
        Statement("lock", Where("id", 1, 1)),
        Statement("count"),
        Statement("update", Where("id", 1, 1), 11),
        Statement("upsert", Where("id", 1, 1), 12),
        Statement("delete", Where("id", 1, 1)),
        Statement("insert", Where("id", 2, 2), 21),
    )
}
"""A statement of each kind. Each works on the initial rows, alone or after those before it."""


def fill(table: str, rows: Mapping[int, int] = INITIAL) -> list[str]:
    """Return the statements that insert rows, one each: not every engine can insert several at once."""
    return [f"INSERT INTO {table} VALUES ({key}, {v // 10}, {v})" for key, v in rows.items()]


def probe(table: str) -> str:
    """Return a query that succeeds if a table exists, and waits for no row's lock."""
    return f"SELECT id FROM {table} WHERE 1 = 0"
