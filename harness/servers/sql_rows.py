"""The transactions of the workload `predicates` in SQL, for adapters whose driver takes `%s` parameters."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Sequence

COLUMNS = "(name varchar(64), id int, value bigint, PRIMARY KEY (name, id), UNIQUE (name, value, id))"
"""The SQL definition of the table's columns and indexes. The second index serves ranges of values."""


def run_steps(cursor: Any, table: str, key: str, steps: Sequence[list[Any]], upsert: str) -> list[list[Any]]:
    """Execute steps on the rows of a key, and return them with their results. The caller commits.

    `upsert` follows an INSERT, and sets `value` to its one parameter if the row exists.
    """
    done = []
    for step in steps:
        kind, subject = step[:2]
        where, bounds = _where(subject)
        rows = f"{table} WHERE name = %s AND {where}"
        chosen = (key, *bounds)
        if kind in ("w", "insert"):
            more = upsert if kind == "w" else ""
            values = (key, subject, step[2], step[2])[: 4 if more else 3]
            cursor.execute(f"INSERT INTO {table} VALUES (%s, %s, %s) {more}", values)
            result = step[2]
        elif kind == "update":
            cursor.execute(f"UPDATE {table} SET value = %s WHERE name = %s AND {where}", (step[2], *chosen))
            result = cursor.rowcount
        elif kind == "delete-where":
            cursor.execute(f"DELETE FROM {rows}", chosen)
            result = cursor.rowcount
        else:
            cursor.execute(f"SELECT {'count(*)' if kind == 'count' else 'id, value'} FROM {rows}", chosen)
            found = [list(row) for row in cursor.fetchall()]
            result = found if kind == "rp" else found[0][0]
        done.append([*step[:-1], result])
    return done


def _where(predicate: Any) -> tuple[str, Sequence[int]]:
    match predicate:
        case ["keys", keys]:
            return f"id IN ({', '.join(['%s'] * len(keys))})", keys
        case ["between", *bounds]:
            return "value BETWEEN %s AND %s", bounds
        case ["mod", *numbers]:
            return "MOD(value, %s) = %s", numbers
    return "1 = 1", ()
