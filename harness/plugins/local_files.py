"""Finds the files beside an adapter that its servers use: programs, and files named in their commands.

Like the adapter, they count as the run's code, so they need the user's permission (`allowed_code`) and are
copied (`spec/run_code`). An adapter need not list them. They are detected as paths that begin with the
adapter's folder, in any command, configuration file or environment variable.

- A Python file is copied with its package, and with the modules that it imports from its folder.
- If the path names a folder, the executables, Python files and packages directly in it are copied.
- splitbrain does not see which other files a program opens.
- A file above 32 MiB is not copied. Nor is a private file, such as a key or one that Git ignores
  (`support/private_files.py`).
"""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

from .allowed_code import code_files
from .siblings import imports_of
from .source_files import is_ours, package_of, source_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping


END_OF_PATH = re.compile(r"""[\s"'`:;,&|<>)\]}]|$""")
MAX_PATH_CHARS = 1024


def adapter_files(system: type) -> list[Path]:
    """List the source files of an adapter and its base classes, in that order, except splitbrain's own."""
    files = (Path(source_of(each)).absolute() for each in system.__mro__ if not is_ours(each))
    return [each for each in dict.fromkeys(files) if each.is_file()]


def texts_of(node: Mapping[str, Any]) -> Iterator[str]:
    """Yield each text in a node's launch that may hold a path: commands, files and environment values."""
    of_faults = [command for commands in node["faults"].values() for command in commands.values()]
    for words in (node["start"], node["restart_command"], *node["prepare"], *of_faults, node["path"]):
        yield from map(str, words)
    yield from node["files"].values()
    yield from node["environment"].values()
    if "upgraded" in node:
        yield from texts_of(node["upgraded"])


def files_beside(adapters: Iterable[Path], texts: Iterable[str]) -> tuple[Path, ...]:
    """Return the files below the adapters' folders that `texts` mention, and what they import from there."""
    folders = {str(each.parent) for each in adapters}
    named = {path for text in set(texts) for folder in folders for path in _paths(text, folder)}
    waiting = [file for path in named for file in (_programs_in(path) if path.is_dir() else [path])]
    found: set[Path] = set()
    while waiting:
        file = waiting.pop()
        # A virtual environment often lies there. The one that runs us is trusted, and no part of the test.
        installed = sys.prefix != sys.base_prefix and file.is_relative_to(sys.prefix)
        if file not in found and not installed and os.access(file, os.R_OK) and file.is_file():
            found.add(file)
            if file.suffix == ".py":
                waiting += [*code_files(package_of(file)[0]), *_imported(file)]
    return tuple(sorted(found))


def _paths(text: str, folder: str) -> Iterator[Path]:
    """Yield the existing paths in `text` that begin with `folder`.

    At each mention the longest existing path is taken, because a path may contain spaces.
    """
    for rest in text.split(folder)[1:]:
        ends = reversed([each.start() for each in END_OF_PATH.finditer(rest[:MAX_PATH_CHARS])])
        for tail in (rest[:end] for end in ends):
            if tail[:1] in ("", "/") and os.path.exists(folder + tail):  # noqa: PTH110  unlike Path's, it never raises
                yield Path(os.path.normpath(folder + tail))
                break


def _programs_in(folder: Path) -> Iterator[Path]:
    """Yield the executables, modules and packages directly in a folder.

    Subfolders are not searched further, because they may hold a whole store.
    """
    for each in folder.glob("*"):
        if os.path.isdir(each):  # noqa: PTH112  as above
            yield each / "__init__.py"
        elif each.suffix == ".py" or os.access(each, os.X_OK):
            yield each


def _imported(script: Path) -> Iterator[Path]:
    """Yield the files that a script would import from its own folder."""
    for name in imports_of(script, relative=True):
        place = script.parent
        for part in filter(None, name.split(".")):
            yield place / f"{part}.py"
            place /= part
            yield place / "__init__.py"
