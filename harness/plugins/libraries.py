"""Finds the installed libraries that the user's files import, for CI jobs and bug reports."""

from __future__ import annotations

import json
import re
import sys
from contextlib import suppress
from functools import cache
from importlib import metadata
from typing import TYPE_CHECKING

from .siblings import imports_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from pathlib import Path

NODE_SUFFIXES = (".js", ".mjs", ".cjs", ".ts")
_NODE_IMPORT = re.compile(r"""(?:\bfrom|\bimport|\brequire\()\s*["']((?:@[\w.-]+/)?\w[\w.-]*)["'/]""")
_REQUIRED_NAME = re.compile(r"[\w.-]+")


def imported_distributions(files: Collection[Path]) -> list[metadata.Distribution]:
    """Return the Python packages that some files import, by name."""
    modules = {name.partition(".")[0] for file in files for name in imports_of(file)}
    modules -= {"splitbrain", *sys.stdlib_module_names, *(file.stem for file in files)}
    providers = cache(metadata.packages_distributions)  # it looks at every installed file
    found = {}
    for module in modules:
        named_alike = _installed(module)
        for each in [named_alike] if named_alike else map(_installed, providers().get(module, ())):
            if each is not None:
                found[each.name] = each
    return [found[name] for name in sorted(found)]


def library_versions(files: Collection[Path]) -> tuple[str, ...]:
    """Return the name and version of each library that the files import, and of what those always require.

    A bug that shows through Celery may be one of kombu.
    """
    imported = imported_distributions(files)
    required = [
        _installed(name[0])
        for each in imported
        for requirement in each.requires or ()
        if ";" not in requirement and (name := _REQUIRED_NAME.match(requirement))
    ]
    versions = [f"{each.name} {each.version}" for each in (*imported, *required) if each is not None]
    of_node = (version for file in files if file.suffix in NODE_SUFFIXES for version in _node_versions(file))
    return tuple(dict.fromkeys([*of_node, *versions]))


def _installed(name: str) -> metadata.Distribution | None:
    try:
        return metadata.distribution(name)
    except (metadata.PackageNotFoundError, ValueError):
        return None


def _node_versions(file: Path) -> Iterator[str]:
    """Look each package up as Node.js does: in the nearest `node_modules` that has it."""
    with suppress(OSError):
        for name in _NODE_IMPORT.findall(file.read_text(encoding="utf-8", errors="replace")):
            manifests = (folder / "node_modules" / name / "package.json" for folder in file.parents)
            with suppress(StopIteration, ValueError, LookupError, TypeError):
                manifest = next(path for path in manifests if path.is_file())
                yield f"{name} {json.loads(manifest.read_bytes())['version']} (npm)"
