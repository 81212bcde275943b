"""Finds the project's own Python packages that uploaded scripts import from elsewhere than their folder.

On this machine such an import works because the project is installed, perhaps in editable form. A host would
answer it with its own installed copy, of whatever age.

So these packages have to be uploaded too. A `Bundle` describes the upload of one run to its SSH hosts: its
`files` so far, the folders of the user's `projects`, the paths that the server's adapter has `listed` for
upload, and the adapter's own source (`system_files`). `environment_of` returns the virtual environment or the
installation of Python that a path is part of, if any. Nothing in one counts as the project's own.
"""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from importlib.machinery import PathFinder
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from ...plugins.allowed_code import code_files
from ...plugins.siblings import imports_of
from .bundle import environment_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from .bundle import Bundle

SOURCE_FOLDERS = (".", "src", "lib", "python")
"""Where projects keep their packages."""
MAX_SCRIPT_BYTES = 1_000_000
# The module in `python3 -u -m server`.
_RUN_AS_MODULE = re.compile(r"python[\d.]*[\"']?(?: +-\w+)*? +-\w*m +(\w+)")
# The package in an import at the start of a line, or inside a command such as `python -c "import server"`.
_IMPORT = re.compile(r"(?:^\s*|[;\"'] *|-c )(?:from|import) +(\w+)", re.MULTILINE)


def project_modules(bundle: Bundle, commands: Iterable[str] = ()) -> dict[str, Path]:
    """Return the files or folders of those packages by their names, with what they import in turn."""
    found: dict[str, Path] = {}
    # Pairs of a top-level name and the script that imports it. A command has no script.
    wanted = [(name, None) for command in commands for name in _named_in(command)]
    waiting: list[tuple[str, Path | None]] = [*wanted, *_imports(bundle.files)]
    for name, script in waiting:  # the loop also visits what it appends
        if name not in found and (place := _in_project(name, script, bundle)):
            found[name] = place
            waiting += _imports(code_files(place))
    return found


def _imports(files: Iterable[Path]) -> Iterator[tuple[str, Path]]:
    """Yield each top-level module that some files import or run, with the file that does."""
    for file in sorted(files):
        if environment_of(file):
            continue
        names = {name.partition(".")[0] for name in imports_of(file)}
        with suppress(OSError), file.open("rb") as script:
            if file.suffix != ".py" and (script.peek().startswith(b"#!") or file.suffix == ".sh"):
                names = _named_in(script.read(MAX_SCRIPT_BYTES).decode(errors="replace"))
        yield from ((name, file) for name in sorted(names))


def _named_in(text: str) -> set[str]:
    """Return the modules that a command or a script without the suffix .py runs or imports."""
    return {*_RUN_AS_MODULE.findall(text), *(_IMPORT.findall(text) if "python" in text else ())}


def _in_project(name: str, script: Path | None, bundle: Bundle) -> Path | None:
    """Return the project's file or package folder for a module, or None if it needs no upload of its own.

    The place from which this Python would import it is tried first. Then come the `SOURCE_FOLDERS` of each
    folder above the script, and of each project.
    """
    if name == "splitbrain" or name in sys.stdlib_module_names or not name.isidentifier():
        return None
    is_in_package = script is not None and script.with_name("__init__.py").exists()
    if script and not is_in_package and PathFinder.find_spec(name, [str(script.parent)]):
        return None  # Python looks there first
    homes = []
    if script:
        homes = [folder for folder in script.parents if _is_ours(folder, bundle)]
    folders = (home / inner for home in (*homes, *bundle.projects) for inner in SOURCE_FOLDERS)
    by_layout = (
        file for folder in folders for file in (folder / name / "__init__.py", folder / f"{name}.py")
    )
    for file in (*_as_installed(name), *by_layout):
        # An adapter is often named after the client library that it imports. If the adapter redis.py says
        # `import redis`, it does not mean itself.
        if (
            _is_ours(file, bundle)
            and file.exists()
            and (file.stem != name or file not in bundle.system_files)
        ):
            return file.parent if file.name == "__init__.py" else file
    return None


def _as_installed(name: str) -> list[Path]:
    """Return where this Python finds a module: the folders of a package, or else its file."""
    with suppress(ImportError, ValueError):
        if spec := find_spec(name):
            return [Path(place) for place in spec.submodule_search_locations or [spec.origin or ""]]
    return []


def _is_ours(path: Path, bundle: Bundle) -> bool:
    return any(map(path.is_relative_to, (*bundle.projects, *bundle.listed))) and not environment_of(path)
