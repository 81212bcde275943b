"""Finds the user's source files that a server's script imports, by reading it.

An interpreter closes a module's file once it has read it, so its process shows nothing of that. Python's
imports are followed by their names, and those of other languages if they name a relative path. Patterns are
used in place of a parser, which would hold the agent up. They may find a file that is never imported, and
they miss one whose name is computed.
"""

from __future__ import annotations

import os
import re
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

MAX_FILES = 1000
MAX_SOURCE_BYTES = 1_000_000
# Paths of the operating system and of package managers, which are not the user's code.
_INSTALLED = re.compile(r"^/(usr/)?(local/)?(lib|share|s?bin)/|/(site-packages|dist-packages|node_modules)/")
_IMPORT = re.compile(r"^[ \t]*import +([\w., ]+)", re.MULTILINE)
# The dots, the package and the names of `from ..package import a, b`.
_FROM = re.compile(r"^[ \t]*from +(\.*)([\w.]*) +import +(\([^)]*|.*)", re.MULTILINE)
# The quoted path in other languages, as in `require("./db")` or `source "lib.sh"`.
_RELATIVE = re.compile(r"""(?:\b(?:from|import|require\w*|include\w*|source)[ (]+)["']([\w./-]+)["']""")


def imported_files(
    scripts: Iterable[Path], folders: Sequence[Path], may_read: Callable[[Path], bool]
) -> list[Path]:
    """Return the scripts and what they import. Python looks for its modules in `folders`, in that order."""

    def is_users(file: Path) -> bool:
        return may_read(file) and not _INSTALLED.search(str(file)) and os.path.isfile(file)  # noqa: PTH113  it never raises

    found = dict.fromkeys(filter(is_users, scripts))
    waiting = list(found)
    while waiting and len(found) < MAX_FILES:
        for file in map(Path, map(os.path.normpath, _named_by(waiting.pop(), folders, is_users))):
            if file not in found and is_users(file):
                found[file] = None
                waiting.append(file)
    return list(found)


def files_of_module(name: str, folders: Sequence[Path], exists: Callable[[Path], bool]) -> Iterator[Path]:
    """Yield the files that may be executed for a Python module, from the first folder that has it.

    For `a.b` they are `a/__init__.py`, `a.py`, `a/b/__init__.py` and `a/b.py`. Not all of them exist.
    """
    parts = name.split(".")
    for folder in folders:
        places = [folder.joinpath(*parts[:length]) for length in range(1, len(parts) + 1)]
        files = [file for place in places for file in (place / "__init__.py", Path(f"{place}.py"))]
        if any(map(exists, files)):
            yield from files
            return


def _named_by(script: Path, folders: Sequence[Path], exists: Callable[[Path], bool]) -> Iterator[Path]:
    """Yield the paths that the imports of one script may mean. The caller drops those that don't exist."""
    source = ""
    with suppress(OSError), script.open("rb") as file:
        source = file.read(MAX_SOURCE_BYTES).decode(errors="replace")
    if script.suffix != ".py" and "python" not in source.partition("\n")[0]:
        for name in _RELATIVE.findall(source):
            yield from (
                script.parent / f"{name}{end}" for end in ("", script.suffix, f"/index{script.suffix}")
            )
        return
    # Pairs of the leading dots and a module's name. `from p import a` may run p/__init__.py and the module
    # p.a.
    modules = [("", name) for names in _IMPORT.findall(source) for name in re.findall(r"[\w.]+", names)]
    for dots, package, names in _FROM.findall(source):
        modules += [
            (dots, f"{package}.{name}".lstrip(".")) for name in ("__init__", *re.findall(r"\w+", names))
        ]
    for dots, name in modules:
        if dots:
            # One dot is the script's folder, two are the folder above, and so on.
            yield from files_of_module(name, script.parents[len(dots) - 1 : len(dots)], exists)
        elif name.partition(".")[0] not in sys.stdlib_module_names:
            yield from files_of_module(name, folders, exists)
