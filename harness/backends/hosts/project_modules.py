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
from typing import TYPE_CHECKING, NamedTuple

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


class _Import(NamedTuple):
    """A top-level module that is imported or run."""

    name: str
    script: Path | None
    """The file that imports the module, or None if a command runs it."""


def project_modules(bundle: Bundle, commands: Iterable[str] = ()) -> dict[str, Path]:
    """Return the user's Python packages that the uploaded files or the `commands` import or run.

    Those that they import in turn are included. The result has the file or folder of each by its name.
    """
    found: dict[str, Path] = {}
    pending = [_Import(name, None) for command in commands for name in _modules_named_in(command)]
    pending += _find_imports(bundle.files)
    for name, script in pending:  # the loop also visits what it appends
        if name not in found and (place := _find_in_project(name, script, bundle)):
            found[name] = place
            pending += _find_imports(code_files(place))
    return found


def _find_imports(files: Iterable[Path]) -> Iterator[_Import]:
    """Yield each top-level module that some files import or run."""
    for file in sorted(files):
        if not environment_of(file):
            yield from (_Import(name, file) for name in sorted(_modules_used_by(file)))


def _modules_used_by(file: Path) -> set[str]:
    """Return the top-level modules of a file. The text of a script that is no .py file is only searched."""
    imported = {name.partition(".")[0] for name in imports_of(file)}
    with suppress(OSError), file.open("rb") as stream:
        if file.suffix != ".py" and (stream.peek().startswith(b"#!") or file.suffix == ".sh"):
            return _modules_named_in(stream.read(MAX_SCRIPT_BYTES).decode(errors="replace"))
    return imported


def _modules_named_in(text: str) -> set[str]:
    """Return the modules that a command or a script without the suffix .py runs or imports."""
    run_as_module = _RUN_AS_MODULE.findall(text)
    imported = _IMPORT.findall(text) if "python" in text else []
    return {*run_as_module, *imported}


def _find_in_project(name: str, script: Path | None, bundle: Bundle) -> Path | None:
    """Return the project's file or package folder for a module, or None if it needs no upload of its own.

    The place from which this Python would import it is tried first, and then the usual places in a project.
    """
    if name == "splitbrain" or name in sys.stdlib_module_names or not name.isidentifier():
        return None
    if script is not None and _is_found_beside(script, name):
        return None
    installed = _installed_places(name)
    for path in (*installed, *_usual_places(name, script, bundle)):
        # An adapter or a wrapper is often named after the library that it imports. If redis.py says
        # `import redis`, it does not mean itself, and an installed package is no copy of a single file.
        is_namesake = path.name == f"{name}.py" and (
            path in (script, *bundle.system_files) or any(place.is_dir() for place in installed)
        )
        if _belongs_to_project(path, bundle) and path.exists() and not is_namesake:
            return path.parent if path.name == "__init__.py" else path
    return None


def _is_found_beside(script: Path, name: str) -> bool:
    """Return whether Python finds a module in a script's folder, where it looks first outside a package."""
    is_in_package = script.with_name("__init__.py").exists()
    spec = None if is_in_package else PathFinder.find_spec(name, [str(script.parent)])
    if spec is None:
        return False
    # Any folder can be a namespace package, even one of settings, but a real package elsewhere comes first.
    is_plain_folder = spec.origin is None
    return not is_plain_folder or any((script.parent / name).rglob("*.py"))


def _usual_places(name: str, script: Path | None, bundle: Bundle) -> Iterator[Path]:
    """Yield a module's possible files in the `SOURCE_FOLDERS` above the script, then in each project's.

    A package's folder is no such place. Its `redis.py` is `package.redis`, and not what `import redis` means.
    """
    above_script = [] if script is None else list(script.parents)
    roots = [folder for folder in above_script if _belongs_to_project(folder, bundle)]
    for root in (*roots, *bundle.projects):
        for folder in (root / source_folder for source_folder in SOURCE_FOLDERS):
            if not _is_package(folder) and not (root not in bundle.projects and _is_package(root)):
                yield folder / name / "__init__.py"
                yield folder / f"{name}.py"


def _is_package(folder: Path) -> bool:
    return any((folder / name).exists() for name in ("__init__.py", "__main__.py"))


def _installed_places(name: str) -> list[Path]:
    """Return where this Python finds a module: the folders of a package, or else its file."""
    with suppress(ImportError, ValueError):
        if spec := find_spec(name):
            return [Path(place) for place in spec.submodule_search_locations or [spec.origin or ""]]
    return []


def _belongs_to_project(path: Path, bundle: Bundle) -> bool:
    """Return whether a path is in a project or a listed path, and not part of a Python environment."""
    roots = (*bundle.projects, *bundle.listed)
    return any(path.is_relative_to(root) for root in roots) and not environment_of(path)
