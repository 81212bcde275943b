"""Turns docstrings and rows into Markdown, for the pages two folders below `docs/`."""

from __future__ import annotations

import ast
import inspect
import re
import textwrap
from functools import cache
from itertools import groupby, pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

ROOT = Path(__file__).resolve().parents[2]
NOTICE = "<!-- Generated from the code by docs/update.py. Edit the code, and run `make docs`. -->"
MAINTAINERS = "For maintainers:"
PAGE = re.compile(r"\bdocs/([\w/-]+\.(?:md|py))")
ROW = re.compile(r"(\w[^\n]*?)(?:  +|\n +)(\S.*)", re.DOTALL)
SECTION = re.compile(r"(Args|Attributes|Raises|Returns|Yields):\n")


def page(title: str, *parts: str) -> str:
    """Return a generated page."""
    return "\n\n".join([NOTICE, f"# {title}", *filter(None, parts)]) + "\n"


def paragraph(text: str) -> str:
    """Return running text, wrapped as in the written pages."""
    return textwrap.fill(" ".join(text.split()), 120, break_long_words=False, break_on_hyphens=False)


def fenced(text: str, language: str = "text") -> str:
    """Return a block of code."""
    return f"```{language}\n{text.rstrip()}\n```"


def table(columns: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table without its empty columns, or nothing if it has no rows."""
    cells = [[" ".join(cell.split()).replace("|", r"\|") for cell in row] for row in rows]
    used = [index for index in range(len(columns)) if any(row[index] for row in cells)]
    lines = [f"| {' | '.join(row[index] for index in used)} |" for row in (columns, *cells)]
    return "\n".join([lines[0], "|" + "---|" * len(used), *lines[1:]]) if cells else ""


def code(names: Iterable[object]) -> str:
    """Return names as code, with commas between them."""
    return ", ".join(f"`{name}`" for name in names)


def sentence(phrase: str) -> str:
    """Return a summary, which is a phrase in the code, as a sentence."""
    return phrase[:1].upper() + phrase[1:].removesuffix(".") + "."


def from_docstring(docstring: str | None) -> str:
    """Return a docstring as Markdown, without the paragraphs from `MAINTAINERS` on.

    Indented text becomes a block of code, or a table if it has two columns. `Args:` becomes a table too.
    """
    parts: list[str] = []
    blocks = inspect.cleandoc(docstring or "").partition(MAINTAINERS)[0].strip("\n").split("\n\n")
    for is_indented, run in groupby(blocks, lambda block: block.startswith("    ")):
        if is_indented:
            parts.append(_indented(textwrap.dedent("\n\n".join(run))))
        else:
            parts += map(_block, run)
    return "\n\n".join(parts)


def _indented(text: str) -> str:
    rows = [ROW.fullmatch(each) for each in re.split(r"\n(?=\S)", text)]
    if len(rows) > 1 and all(rows):
        return table(
            ("name", "meaning"),
            [(code(row[1].split(", ")) if "(" not in row[1] else f"`{row[1]}`", row[2]) for row in rows],
        )
    return fenced(text)


def _block(block: str) -> str:
    if block.startswith(">>>"):
        return fenced(block, "pycon")
    section = SECTION.match(block)
    if section is None:
        return PAGE.sub(lambda path: f"[{path[0]}](../../{path[1]})", block)
    body = textwrap.dedent(block[section.end() :])
    if section[1] in ("Returns", "Yields"):
        return paragraph(f"{section[1]}: {body}")
    entries = (entry.partition(": ") for entry in re.split(r"\n(?=\S)", body))
    columns = ("it raises", "if") if section[1] == "Raises" else ("name", "meaning")
    return table(columns, [(f"`{name}`", meaning) for name, _, meaning in entries])


def source_file(module: str) -> Path:
    """Return the file of one of splitbrain's modules in this clone."""
    parts = module.split(".")[1:]
    path = ROOT.joinpath(
        *([] if parts[:1] in (["checkers"], ["histories"], ["systems"]) else ["harness"]), *parts
    )
    return path / "__init__.py" if path.is_dir() else path.with_suffix(".py")


def source_link(module: str, text: str = "") -> str:
    """Return a link to a module's source."""
    path = source_file(module).relative_to(ROOT).as_posix()
    return f"[{text or path}](../../../{path})"


@cache
def syntax(module: str) -> ast.Module:
    """Return a module's syntax tree."""
    return ast.parse(source_file(module).read_bytes())


def definition(value: Any) -> Any:
    """Return the syntax tree of a class or function. Of several overloads, that is the implementation."""
    return [each for each in syntax(value.__module__).body if getattr(each, "name", "") == value.__name__][-1]


def assignments(body: Sequence[ast.stmt]) -> list[tuple[str, Any, str]]:
    """Return each name that is assigned or annotated, with its statement and the docstring that follows."""
    found = []
    for statement, following in pairwise([*body, ast.Pass()]):
        targets = (
            [statement.target] if isinstance(statement, ast.AnnAssign) else getattr(statement, "targets", [])
        )
        said = getattr(following.value, "value", "") if isinstance(following, ast.Expr) else ""
        names = [each for target in targets for each in getattr(target, "elts", [target])]
        found += [(each.id, statement, str(said)) for each in names if isinstance(each, ast.Name)]
    return found
