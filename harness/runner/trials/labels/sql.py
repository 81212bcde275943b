"""Takes the values out of an SQL statement, and finds its tables."""

from __future__ import annotations

import re

from .base import ANYTHING

# A quote that is never closed takes the rest of the statement with it, so that no value can slip through.
_COMMENT_OR_VALUE = re.compile(
    r"""
      (?P<comment> --[^\n]* | /\*.*?(?:\*/|\Z) )
    | [eE]'(?:[^'\\]|\\.?|'')*+(?:'|\Z)
    | '(?:[^']|'')*+(?:'|\Z)
    | \$(?P<tag>[^\W\d]\w*|)\$.*?(?:\$(?P=tag)\$|\Z)
    | (?P<name> "[^"]*" | [^\W\d][\w$]* )
    | (?:(?<=[\s(,=])-)? \$? \d[\w.]*
    """,
    re.VERBOSE | re.DOTALL,
)
_LIST_OF_VALUES = re.compile(r"\?(?: ?, ?\?)+")
_TABLE = re.compile(
    r'\b(?:FROM|INTO|(?<!FOR )(?<!DO )UPDATE|JOIN|TABLE|USING) (?:ONLY )?([\w".?]+)', re.IGNORECASE
)
_MORE_THAN_A_TABLE = re.compile(r'\bFROM [\w".?]+(?:\(|(?: AS)?(?: [\w"]+)? ?,)', re.IGNORECASE)
_CONTROL = re.compile(r"(BEGIN|START|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE|SET)\b[^;]*", re.IGNORECASE)


def label_of(statement: str) -> str:
    """Return a statement on one line, without comments, and with `?` for each value or list of values."""

    def masked(token: re.Match[str]) -> str:
        if token["comment"]:
            return " "
        if token["name"]:
            return re.sub(r"\d+", "?", token["name"])  # drivers number their savepoints and cursors
        return "?"

    one_line = " ".join(_COMMENT_OR_VALUE.sub(masked, statement).split())
    return _LIST_OF_VALUES.sub("?", one_line).strip("; ")


def tables_of(label: str) -> frozenset[str]:
    """Return the tables that a statement names. A function, or a form that is not known here, may use any."""
    if _CONTROL.fullmatch(label):
        return frozenset()
    tables = {name.replace('"', "").rpartition(".")[2].lower() for name in _TABLE.findall(label)}
    if not tables or _MORE_THAN_A_TABLE.search(label):
        tables.add(ANYTHING)
    return frozenset(tables)
