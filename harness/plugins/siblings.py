"""Lets a user's file import the modules beside it, as a script does.

The folder is not put on `sys.path`. Only the siblings that the file imports, directly or through each other,
become importable. So they are known before any of them runs, and can be allowed (`allowed_code`), copied into
the run and sent to nodes. Installed modules come first: an adapter named `redis.py` can import `redis`.
"""

from __future__ import annotations

import sys
import warnings
from functools import lru_cache
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from typing import TYPE_CHECKING

from .allowed_code import code_files

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from types import ModuleType


def siblings_of(file: Path, root: Path) -> dict[str, Path]:
    """Return the modules beside a file that it imports, by name. `root` is the file or its package."""
    folders = list(dict.fromkeys((file.parent, root.parent)))
    found: dict[str, Path] = {}
    seen = set(sys.stdlib_module_names)
    waiting = code_files(root)
    while waiting:
        source = waiting.pop()
        for name in sorted({each.partition(".")[0] for each in imports_of(source)} - seen):
            seen.add(name)
            sibling = _find(name, folders)
            if sibling is not None and not is_installed(name):
                found[name] = sibling
                waiting += code_files(sibling)
    return found


def imports_of(file: Path, *, relative: bool = False) -> frozenset[str]:
    """Return the dotted names that a file imports anywhere. Relative imports count only with `relative`."""
    return _imports(file.read_bytes(), relative) if file.suffix == ".py" and file.is_file() else frozenset()


@lru_cache(maxsize=1024)
def _imports(source: bytes, relative: bool) -> frozenset[str]:  # noqa: FBT001  a key of the cache
    import ast

    try:
        with warnings.catch_warnings(action="ignore"):
            tree = ast.parse(source)
    except (SyntaxError, ValueError):  # reported when the file is loaded
        return frozenset()
    names: set[str] = set()
    for node in ast.walk(tree):
        match node:
            case ast.Import():
                names.update(each.name for each in node.names)
            case ast.ImportFrom() if relative or not node.level:
                names.update(f"{node.module or ''}.{each.name}".lstrip(".") for each in node.names)
            case ast.Call(
                ast.Attribute(attr="import_module") | ast.Name("import_module" | "__import__"),
                [ast.Constant(str(name)), *_],
            ):
                names.add(name)
    return frozenset(names)


def _find(name: str, folders: Sequence[Path]) -> Path | None:
    """Return the file or folder of a top-level module. A folder without any code is not one."""
    spec = _spec(name, folders) if name.isidentifier() else None
    if spec is None:
        return None
    place = Path(next(iter(spec.submodule_search_locations or ()), spec.origin or ""))
    return place if code_files(place) else None


def _spec(name: str, folders: Sequence[Path]) -> ModuleSpec | None:
    for folder in folders:  # the cached listing of a folder misses a file that was just written
        sys.path_importer_cache.pop(str(folder), None)
    spec = PathFinder.find_spec(name, [str(each) for each in folders])
    if spec is not None and spec.submodule_search_locations is not None:
        # Those of a namespace package would be computed again from `sys.path`.
        spec.submodule_search_locations = list(spec.submodule_search_locations)
    return spec


def is_installed(name: str) -> bool:
    """Return whether Python finds a module by itself, whatever the working directory."""
    path = sys.path if sys.flags.safe_path else sys.path[1:]
    others = (each for each in sys.meta_path if each is not _FINDER and hasattr(each, "find_spec"))
    return any(each.find_spec(name, path if each is PathFinder else None) for each in others)


class _SiblingFinder:
    """An import finder for the modules beside a user's file. It is asked after all other finders."""

    def __init__(self) -> None:
        self.places: dict[str, Path] = {}
        self._contents: dict[Path, list[bytes]] = {}
        self._set_aside: dict[Path, dict[str, ModuleType]] = {}
        """Imported modules whose name now refers to a sibling of another file."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:  # noqa: ARG002  as finders are called
        return _spec(name, [self.places[name].parent]) if name in self.places else None

    def offer(self, siblings: Mapping[str, Path], *, as_loaded: bool) -> bool:
        places = [place for place in siblings.values() if not (as_loaded and place in self._contents)]
        contents = {place: [file.read_bytes() for file in code_files(place)] for place in places}
        changed = any(self._contents.get(place, now) != now for place, now in contents.items())
        self._contents |= contents
        for name, place in siblings.items():
            before = self.places.get(name)
            if before is not None and (changed or before != place):
                self._set_aside[before] = _unload(name, before)
            modules = self._set_aside.pop(place, {})
            if not changed:
                sys.modules.update(modules)
            self.places[name] = place
        return changed


def _unload(name: str, place: Path) -> dict[str, ModuleType]:
    """Remove the module `name` and its submodules from `sys.modules`, and return them.

    Nothing is removed unless the module was loaded from `place`.
    """
    module = sys.modules.get(name)
    if getattr(module, "__file__", None) != str(place) and str(place) not in getattr(module, "__path__", ()):
        return {}
    return {each: sys.modules.pop(each) for each in list(sys.modules) if each.partition(".")[0] == name}


_FINDER = _SiblingFinder()


def make_importable(siblings: Mapping[str, Path], *, as_loaded: bool = False) -> bool:
    """Make the modules beside a user's file importable by name, and return whether one has changed.

    If one has, all of them are loaded again. With `as_loaded`, changes are not looked for.
    """
    if siblings and _FINDER not in sys.meta_path:
        sys.meta_path.append(_FINDER)
    return _FINDER.offer(siblings, as_loaded=as_loaded)
