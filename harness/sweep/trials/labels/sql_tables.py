"""Finds the tables of an SQL statement with sqlglot. A sweep races the operations that share a table."""

from __future__ import annotations

import logging
import re
from functools import lru_cache
from typing import TYPE_CHECKING

from .base import ANYTHING

if TYPE_CHECKING:
    from sqlglot import exp

# A label has `?` for each value. sqlglot needs a literal there, or letters if the value was part of a name.
_MASK_IN_A_NAME = re.compile(r"(?<=[\w$])\?|\?(?=[\w$])")
_PART_OF_A_NAME = "_masked_"
_LITERAL = "'1'"

logging.getLogger("sqlglot").addHandler(logging.NullHandler())  # it warns of what it can't parse


@lru_cache(maxsize=1024)
def tables_in(statement: str) -> frozenset[str]:
    """Return the tables in a statement's label, without their schemas. `ANYTHING` stands for any table."""
    import sqlglot

    text = _MASK_IN_A_NAME.sub(_PART_OF_A_NAME, statement).replace("?", _LITERAL)
    try:
        tree = sqlglot.parse_one(text, read="postgres")
    except Exception:  # noqa: BLE001  odd statements make it raise more than its own errors
        return frozenset({ANYTHING})
    # It keeps a command that it doesn't know as text, so that has no tables.
    tables = [table for table in tree.find_all(sqlglot.exp.Table) if not _names_a_subquery(table, tree)]
    return frozenset(map(_name_of, tables)) or frozenset({ANYTHING})


def _name_of(table: exp.Table) -> str:
    """Return a table's name. A function in its place, or a name that is wholly masked, may be any table."""
    is_named = re.fullmatch(r"[^\W\d][\w$]*", table.name) and table.name != _PART_OF_A_NAME
    return table.name.lower().replace(_PART_OF_A_NAME, "?") if is_named else ANYTHING


def _names_a_subquery(table: exp.Table, statement: exp.Expr) -> bool:
    """Return whether a name certainly refers to the statement's WITH clause, which may hide a real table."""
    from sqlglot import exp

    is_read = isinstance(table.parent, exp.From | exp.Join) or table.arg_key == "using"
    if table.db or not is_read or table.find_ancestor(exp.CTE):
        return False
    subqueries = (cte for cte in statement.find_all(exp.CTE) if cte.parent and cte.parent.parent is statement)
    return any(cte.alias == table.name for cte in subqueries)
