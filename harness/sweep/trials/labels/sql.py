"""Takes the values out of an SQL statement, finds its tables, and tells whether it may write.

The tokens are those of PostgreSQL's manual, "Lexical Structure". A quote or a comment that is never closed
takes the rest of the statement with it, so that no value can slip through.
"""

from __future__ import annotations

import re
from itertools import takewhile
from typing import TYPE_CHECKING, NamedTuple

from .base import NAMES_WITH_DIGITS
from .sql_tables import COMPUTING_FUNCTION, tables_in

if TYPE_CHECKING:
    from collections.abc import Iterator

# Atomic groups stand in for `(...)*+`, which the Python 3.11.2 of Debian 12 matches wrongly.
_GRAMMAR = r"""
      (?P<comment> --[^\n\r]* | /\* )
    | (?P<value>
          [eE]{escaped} | (?:[bBxXnN]|[uU]&)?{string}
        | \$(?P<tag>[^\W\d]\w*|)\$.*?\$(?P=tag)\$
        | (?:(?<=[\s(,=])-)? \$? \.? \d(?>(?:[eE][-+]\d|[\w.])*) )
    | (?P<name> (?:[uU]&)?"(?>(?:[^"]|"")*)" | [^\W\d][\w$]*+ )
    | (?P<unclosed> (?:['"]|\$(?:[^\W\d]\w*)?\$).* )
    | .
"""
# A string goes on after a line break, and keeps its kind: E'a'<newline>'b\'c' is one string.
_ESCAPED = r"'(?>(?:[^'\\]|\\.|''|'[^\S\n]*\n\s*')*)'"
_STANDARD = r"'(?>(?:[^']|''|'[^\S\n]*\n\s*')*)'"
_STANDARD_TOKEN = re.compile(_GRAMMAR.format(escaped=_ESCAPED, string=_STANDARD), re.VERBOSE | re.DOTALL)
_OLD_TOKEN = re.compile(_GRAMMAR.format(escaped=_ESCAPED, string=_ESCAPED), re.VERBOSE | re.DOTALL)
"""Matches a token under `standard_conforming_strings = off`, where a backslash escapes in every string."""
_COMMENT_EDGE = re.compile(r"/\*|\*/")

_PLAIN_NAME = re.compile(r'[\w$]+|"[\w$]+"')
"""Matches a name that is kept in a label.

Any other, such as a quoted e-mail address, is taken for a value.
"""
_WORD_WITH_DIGITS = re.compile(r"(?<![^\W_])[^\W\d_]*+\d[^\W_]*")
_KEPT_WORD = re.compile(rf"{NAMES_WITH_DIGITS}|[^\W\d_]+\d[^\W\d_]*", re.IGNORECASE)
_GENERATED_NAME = re.compile(
    r"""((?:^|;\ ) (?: (?:RELEASE|ROLLBACK(?:\ WORK|\ TRANSACTION)?\ TO) (?:\ SAVEPOINT)? | SAVEPOINT
        | DECLARE | CLOSE | DEALLOCATE(?:\ PREPARE)? | PREPARE(?!\ TRANSACTION) | EXECUTE
        | (?:FETCH|MOVE)\ [^;]*?\b(?:FROM|IN) )\ ) (?!ALL\b) (?:"[^"]*"|[\w$?]+)""",
    re.IGNORECASE | re.VERBOSE,
)
"""Matches the name of a savepoint, cursor or prepared statement.

Drivers number those, some in hexadecimal.
"""
_SETTING = re.compile(
    r"((?:^|; )SET (?:LOCAL |SESSION )?(?:ROLE |(?:SESSION )?AUTHORIZATION |[\w.\"?]+(?: TO | ?= ?)))[^;]*",
    re.IGNORECASE,
)
"""Matches the value in a SET statement, which can't be recognised by quotes because it needs none."""
_LIST_OF_VALUES = re.compile(r"\?(?: ?, ?\?)+")
_VALUES = re.compile(r"\bVALUES ?(?=\()", re.IGNORECASE)
_ROW_START = re.compile(r"(?: ?, ?)?\(")
_PARENTHESIS = re.compile(r"[()]")

_TABLE = re.compile(
    r'\b(?:FROM(?! STDIN\b)|INTO|(?<!FOR )(?<!DO )UPDATE|JOIN|TABLE|USING|COPY) (?:ONLY )?([\w".?]+)',
    re.IGNORECASE,
)
_WRITTEN_TABLE = re.compile(
    r'\b(INSERT INTO|DELETE FROM|MERGE INTO|(?<!FOR )(?<!DO )(?<!KEY )UPDATE) (?:ONLY )?([\w".?]+)',
    re.IGNORECASE,
)
_READ_TABLE = re.compile(r'\b(FROM) (?:ONLY )?([\w".?]+)', re.IGNORECASE)
_TELLING_CLAUSE = re.compile(r"\b(?:FOR (?:NO KEY )?UPDATE|FOR SHARE|ON CONFLICT)\b", re.IGNORECASE)
_CONTROL = re.compile(
    r"(BEGIN|START|COMMIT(?! PREPARED)|END|ROLLBACK|ABORT|SAVEPOINT|RELEASE|SET|RESET|SHOW|DISCARD|DEALLOCATE"
    r"|CLOSE|LISTEN|UNLISTEN)\b[^;]*",
    re.IGNORECASE,
)
_QUERY = re.compile(r"\(?(SELECT|WITH|VALUES|TABLE|FETCH|DECLARE)\b", re.IGNORECASE)
_WRITING_WORD = re.compile(r"\b(INSERT|DELETE|MERGE|INTO|(?<!FOR )(?<!KEY )UPDATE)\b", re.IGNORECASE)
_BEFORE_PARENTHESIS = re.compile(r'([\w?]+)"? ?\(')
_HARMLESS_BEFORE_PARENTHESIS = re.compile(
    r"select|from|join|on|using|where|having|and|or|not|in|any|all|exists|as|by|values|when|then|else|distinct"
    rf"|union|lateral|over|filter|{COMPUTING_FUNCTION.pattern}",
    re.IGNORECASE,
)
"""Keywords, and functions that only compute. Any other function may write."""


class _Token(NamedTuple):
    kind: str | None
    text: str


def label_of(statement: str) -> str:
    """Return a statement on one line, without comments, and with `?` for each value or list of values."""
    label = " ".join("".join(map(_masked, _tokens(statement))).split()).strip("; ")
    for pattern in (_GENERATED_NAME, _SETTING):
        label = pattern.sub(r"\1?", label)
    return _LIST_OF_VALUES.sub("?", label)


def _tokens(statement: str) -> list[_Token]:
    """Split an SQL statement into tokens.

    Whether a backslash escapes a quote depends on a server setting, so both readings are tried.
    """
    standard = list(_scan(statement, _STANDARD_TOKEN))
    if "\\'" not in statement:
        return standard
    old = list(_scan(statement, _OLD_TOKEN))
    closed = [tokens for tokens in (standard, old) if tokens[-1].kind != "unclosed"]
    if len(closed) == 1 or standard == old:
        return (closed or [standard])[0]
    agreed = takewhile(lambda pair: pair[0] == pair[1], zip(standard, old, strict=False))
    return [*(token for token, _ in agreed), _Token("unclosed", "")]


def _scan(statement: str, pattern: re.Pattern[str]) -> Iterator[_Token]:
    position = 0
    while token := pattern.match(statement, position):
        yield _Token(token.lastgroup, token[0])
        position = _end_of_comment(statement, position) if token[0] == "/*" else token.end()


def _end_of_comment(statement: str, start: int) -> int:
    depth = 0
    for edge in _COMMENT_EDGE.finditer(statement, start):
        depth += 1 if edge[0] == "/*" else -1
        if not depth:
            return edge.end()
    return len(statement)


def _masked(token: _Token) -> str:
    if token.kind is None:
        return token.text
    if token.kind == "comment":
        return " "
    if token.kind != "name" or not _PLAIN_NAME.fullmatch(token.text):
        return "?"
    # `address2` is a name, but `events_2024` and `tmp_9f3a` were made from values.
    return _WORD_WITH_DIGITS.sub(lambda word: word[0] if _KEPT_WORD.fullmatch(word[0]) else "?", token.text)


def first_table(label: str) -> re.Match[str] | None:
    """Return where a statement first names a table, with the keyword before it."""
    return _TABLE.search(label)


def verb_and_table(label: str) -> str | None:
    """Return a statement as `SELECT … FROM orders FOR UPDATE`, or None if it names no table.

    Of several statements, or of one with WITH, a part that writes is shown.
    """
    found = _WRITTEN_TABLE.search(label) or (_QUERY.search(label) and _READ_TABLE.search(label))
    if not found:
        return None
    verb = "SELECT … FROM" if found[1].upper() == "FROM" else found[1]
    clause = _TELLING_CLAUSE.search(label, found.end())
    return " ".join(filter(None, [verb, found[2].replace('"', ""), clause and f"… {clause[0]}"]))


def tables_of(label: str) -> frozenset[str]:
    """Return the tables that the SQL statements in `label` use.

    A statement that names no table, calls a function or can't be parsed adds `ANYTHING`, since it may use
    any.
    """
    statements = (statement for statement in label.split("; ") if not _CONTROL.fullmatch(statement))
    return frozenset().union(*(tables_in(_without_repeated_rows(each)) for each in statements))


def _without_repeated_rows(statement: str) -> str:
    """Return a statement with each row of its VALUES only once, since parsing thousands takes seconds."""
    pieces = []
    position = 0
    while values := _VALUES.search(statement, position):
        pieces.append(statement[position : values.end()])
        position = values.end()
        rows = dict[str, None]()
        while (end := _end_of_row(statement, position)) is not None:
            rows[statement[position:end].lstrip(", ")] = None
            position = end
        pieces.append(", ".join(rows))
    return "".join([*pieces, statement[position:]])


def _end_of_row(label: str, start: int) -> int | None:
    """Return where the row that begins at `start` ends, or None if none begins there or it isn't closed."""
    if not _ROW_START.match(label, start):
        return None
    depth = 0
    for parenthesis in _PARENTHESIS.finditer(label, start):
        depth += 1 if parenthesis[0] == "(" else -1
        if not depth:
            return parenthesis.end()
    return None


def may_write(label: str) -> bool:
    """Return False only if each statement is plainly a query, or controls the session or the transaction."""
    return not all(_CONTROL.fullmatch(statement) or _only_reads(statement) for statement in label.split("; "))


def _only_reads(statement: str) -> bool:
    if not _QUERY.match(statement) or _WRITING_WORD.search(statement):
        return False
    return all(map(_HARMLESS_BEFORE_PARENTHESIS.fullmatch, _BEFORE_PARENTHESIS.findall(statement)))
