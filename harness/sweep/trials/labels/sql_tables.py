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
COMPUTING_FUNCTION = re.compile(
    r"array|row|cast|coalesce|nullif|greatest|least|count|sum|avg|min|max|now|extract|lower|upper|length|version"
    r"|current_schema|current_setting|row_number|unnest|(array|string|jsonb?)_agg|abs|round|concat|date_trunc"
    r"|clock_timestamp|gen_random_uuid|to_jsonb?|jsonb?_build_object",
    re.IGNORECASE,
)
"""Matches the name of a function that only computes. Any other may read or write any table."""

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
    may_use_any = not tables or any(_may_use_tables(each, text) for each in tree.find_all(sqlglot.exp.Func))
    return frozenset(map(_name_of, tables)) | frozenset({ANYTHING} if may_use_any else ())


def _may_use_tables(function: exp.Func, text: str) -> bool:
    """Return whether a node of the statement `text` calls a function that does more than compute.

    The name decides, since sqlglot takes a user's `search` or `split` for the function of another database.
    It counts operators such as AND among the functions too, and those have no name in the text.
    """
    if "start" not in function.meta:
        return function.key == "anonymous"
    name = text[function.meta["start"] : function.meta["end"] + 1]
    return not COMPUTING_FUNCTION.fullmatch(name)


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
