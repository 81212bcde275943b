"""Renames what a run's copy of the user's code calls by an old name. Every line keeps its number.

`promises` is also a word of Paxos, so it is renamed only as an attribute of a class. Code that makes such a
name at run time is left as it is, and gets the error of a live program (`systems/renamed.py`).
"""

from __future__ import annotations

import ast
import re
import warnings
from importlib.util import decode_source
from typing import TYPE_CHECKING

from splitbrain.systems.renamed import RENAMED_ATTRIBUTES, RENAMED_CLASSES

if TYPE_CHECKING:
    from collections.abc import Iterator

CLASSES = {old: new for renamed in RENAMED_CLASSES.values() for old, new in renamed.items()}
MAY_HAVE_OLD_NAMES = re.compile(rf"\b({'|'.join([*RENAMED_ATTRIBUTES, *CLASSES])})\b".encode())
FIELDS_OF_SAID = 5
"""`Outgoing` has one field more than its forerunner."""

Edit = tuple[ast.stmt | ast.expr | ast.alias, str, str]
"""A part of the code, a pattern whose first match from there on is replaced, and what replaces it."""


def current_source(source: bytes) -> bytes:
    """Return a Python file with today's names. Without old ones, or if it is no Python, it is unchanged."""
    if not MAY_HAVE_OLD_NAMES.search(source):
        return source
    try:
        text = decode_source(source)
        with warnings.catch_warnings(action="ignore"):
            edits = [*_edits(ast.parse(text))]
    except (SyntaxError, ValueError):  # reported when the file is loaded
        return source
    if not edits:
        return source
    # The result is UTF-8, whatever the file has declared. Columns count such bytes too.
    lines = re.sub(r"\A((?:.*\n)??\s*#.*?coding[:=]\s*)[-\w.]+", r"\1utf-8", text).encode().split(b"\n")
    for node, old, new in sorted(edits, key=lambda edit: _start(edit[0]), reverse=True):
        number, column = _start(node)
        line = lines[number - 1]
        lines[number - 1] = line[:column] + re.sub(
            rf"\b{old}\b".encode(), new.encode(), line[column:], count=1
        )
    return b"\n".join(lines)


def _start(node: ast.stmt | ast.expr | ast.alias) -> tuple[int, int]:
    if isinstance(node, ast.Attribute):  # what stands before its dot may have the same name
        return node.end_lineno or node.lineno, (node.end_col_offset or 0) - len(node.attr.encode())
    return node.lineno, node.col_offset


def _edits(tree: ast.Module) -> Iterator[Edit]:
    packages = _packages_in(tree)
    for node in ast.walk(tree):
        match node:
            case ast.ImportFrom(str(module), names) if module in RENAMED_CLASSES:
                for each in (each for each in names if each.name in RENAMED_CLASSES[module]):
                    yield each, each.name, CLASSES[each.name] + f" as {each.name}" * (not each.asname)
            case ast.Attribute(owner, name) if name in packages.get(ast.unparse(owner), ()):
                yield node, name, CLASSES[name]
            case ast.Attribute(owner, name) if name == "kept_words" or (
                name == "promises" and _is_class(owner)
            ):
                yield node, name, RENAMED_ATTRIBUTES[name]
            case ast.ClassDef():
                yield from _attributes_of(node)
            case ast.FunctionDef("claim", ast.arguments(args=[_, said, *_])):
                yield from _unpackings(node, said.arg)


def _packages_in(tree: ast.Module) -> dict[str, dict[str, str]]:
    """Return the renamed classes of each package, by each name that a file has for that package."""
    packages = dict(RENAMED_CLASSES)
    for node in ast.walk(tree):
        if isinstance(node, ast.Import | ast.ImportFrom):
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            for each in node.names:
                packages[each.asname or each.name] = RENAMED_CLASSES.get(prefix + each.name, {})
    return packages


def _is_class(owner: ast.expr) -> bool:
    name = ast.unparse(owner).rpartition(".")[2]
    return name in ("cls", "super()") or name.lstrip("_")[:1].isupper()


def _attributes_of(definition: ast.ClassDef) -> Iterator[Edit]:
    """Rename what a class defines or reads in its own body, unless `promises` is a field of its instances."""
    uses = (node for node in ast.walk(definition) if isinstance(node, ast.Attribute | ast.AnnAssign))
    has_field = definition.decorator_list or any(
        ast.unparse(use) == "self.promises" if isinstance(use, ast.Attribute) else use.value is None
        for use in uses
        if isinstance(use, ast.Attribute) or ast.unparse(use.target) == "promises"
    )
    renamed = {old: new for old, new in RENAMED_ATTRIBUTES.items() if not (has_field and old == "promises")}
    for statement in definition.body:
        if isinstance(statement, ast.FunctionDef):
            if statement.name in renamed:
                yield statement, statement.name, renamed[statement.name]
        elif not isinstance(statement, ast.ClassDef | ast.AsyncFunctionDef):
            names = (node for node in ast.walk(statement) if isinstance(node, ast.Name))
            yield from ((name, name.id, renamed[name.id]) for name in names if name.id in renamed)


def _unpackings(claim: ast.FunctionDef, said: str) -> Iterator[Edit]:
    for node in ast.walk(claim):
        match node:
            case ast.Assign([ast.Tuple(fields)], ast.Name(name)) if name == said:
                if len(fields) == FIELDS_OF_SAID and not any(isinstance(one, ast.Starred) for one in fields):
                    yield node.value, said, f"{said}[:{FIELDS_OF_SAID}]"
