"""Lists the sentences that splitbrain can print, or draws some for a reader who has not seen them.

    python docs/messages.py                                all of them, each with its file and line
    python docs/messages.py harness/cli                    those of one folder or file
    python docs/messages.py --draw 25 --seed 7             25 of them, the same ones for the same seed
    python docs/messages.py --draw 40 --seed 7 --manual    40 paragraphs of the manual

The source is read, not run. Every string of a few English words counts, except a docstring, so the list also
has parts from which longer messages are put together. Nobody sees such a part alone, so only whole sentences
are drawn. A value that is filled in later stands in {braces}.
"""

from __future__ import annotations

import argparse
import ast
import random
import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

ROOT = Path(__file__).resolve().parent.parent
PACKAGES = ("harness", "checkers", "histories", "systems")
FEWEST_WORDS_OF_A_MESSAGE = 3
FEWEST_WORDS_OF_A_PARAGRAPH = 15

_WORD = re.compile(r"(?<!\S)\(?[A-Za-z][a-z']*[.,:;?)]*(?!\S)")
_VALUE = re.compile(r"\{[^{}]*\}")
_PROGRAM = re.compile(r"(?m)^\s*(?:def|import|from \S+ import|#include|SELECT|INSERT|UPDATE|CREATE) ")
_WHOLE = re.compile(r"(?:[A-Z{`]|--).*[.?\]]")
_CODE_BLOCK = re.compile(r"(?ms)^```.*?^```")
_NOT_PROSE = ("|", "#", "    ", "<!--", "![")


class Passage(NamedTuple):
    """A message or a paragraph, and where it begins."""

    path: Path
    line: int
    text: str


def messages(path: Path) -> Iterator[Passage]:
    """Yield the strings of a Python file that read as English."""
    for line, text in sorted(_strings(ast.parse(path.read_text(encoding="utf-8")))):
        words = _WORD.findall(_VALUE.sub("", text))
        if len(words) >= FEWEST_WORDS_OF_A_MESSAGE and not _PROGRAM.search(text):
            yield Passage(path, line, " ".join(text.split()))


def _strings(node: ast.AST) -> Iterator[tuple[int, str]]:
    """Yield each string below a node with its line, leaving out docstrings and regular expressions."""
    match node:
        case ast.Expr(value=ast.Constant()) | ast.Call(func=ast.Attribute(value=ast.Name(id="re"))):
            return
        case ast.Constant(value=str(text)):
            yield node.lineno, text
        case ast.JoinedStr(values=parts):
            yield node.lineno, "".join(_shown(part) for part in parts)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from _strings(child)


def _shown(part: ast.expr) -> str:
    """Return a part of an f-string: its text, or its expression in braces."""
    if isinstance(part, ast.FormattedValue):
        return f"{{{ast.unparse(part.value)}}}"
    return str(ast.literal_eval(part))


def paragraphs(path: Path) -> Iterator[Passage]:
    """Yield the running text and the items of lists on a page, without code, tables and headings."""
    page = _CODE_BLOCK.sub(lambda code: "\n" * code[0].count("\n"), path.read_text(encoding="utf-8"))
    for block in re.finditer(r"(?m)(?:^.+\n?)+", page):
        if block[0].startswith(_NOT_PROSE):
            continue
        line = page.count("\n", 0, block.start()) + 1
        for item in re.split(r"(?m)^(?=- |\d+\. )", block[0]):
            if len(item.split()) >= FEWEST_WORDS_OF_A_PARAGRAPH:
                yield Passage(path, line, " ".join(item.split()))
            line += item.count("\n")


def collect(paths: Sequence[Path], *, manual: bool) -> list[Passage]:
    """Return the paragraphs or the messages at or below the paths, in the order of the files."""
    pattern, read = ("*.md", paragraphs) if manual else ("*.py", messages)
    files = [file for path in paths for file in (sorted(path.rglob(pattern)) if path.is_dir() else [path])]
    return [passage for file in files for passage in read(file)]


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the passages that were asked for, one on a line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument(
        "paths", nargs="*", type=Path, metavar="PATH", help="a file or a folder; default: all"
    )
    parser.add_argument("--manual", action="store_true", help="list paragraphs of the manual instead")
    parser.add_argument("--draw", type=int, metavar="N", help="list only N, drawn at random")
    parser.add_argument("--seed", type=int, default=0, help="the seed of the draw; default: 0")
    asked = parser.parse_args(arguments)
    for path in asked.paths:
        if not path.exists():
            parser.error(f"There is no file or folder {path}.")
    everything = [ROOT / name for name in (("README.md", "docs") if asked.manual else PACKAGES)]
    found = collect(asked.paths or everything, manual=asked.manual)
    if asked.draw is not None:
        found = [each for each in found if asked.manual or _WHOLE.fullmatch(each.text)]
        if not 0 <= asked.draw <= len(found):
            parser.error(f"--draw must be from 0 to {len(found)}, since there are no more.")
        found = random.Random(asked.seed).sample(found, asked.draw)
    for path, line, text in found:
        sys.stdout.write(f"{path.relative_to(ROOT) if path.is_relative_to(ROOT) else path}:{line}: {text}\n")


if __name__ == "__main__":
    main()
