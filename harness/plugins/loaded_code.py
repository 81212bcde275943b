"""Knows which of the user's code this process has loaded, whatever has become of the files since.

A process may outlive an edit, as a notebook does. It must never test the old code as if it were the new:

- A file that is named by its path is loaded anew, with its package and its siblings (`source_files.py`).
- A module that the user has imported is refused, since we can't replace the classes that the user holds.
- Within `one_version`, code stays as it was first loaded. So all runs of a command test one version.

Digests of the code, and the copies that runs keep, come from `source_as_loaded`.

Python doesn't record what it has imported. An edit between an import and our first look at that module shows
only in the module's cached bytecode, and so not at all if there is none.
"""

from __future__ import annotations

import marshal
import os
import sys
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from importlib.machinery import SourceFileLoader
from importlib.util import cache_from_source
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping
    from types import ModuleType

FILE_MODULE_PREFIX = "splitbrain_file_"
"""Begins the module name of a file that was loaded by its path."""
BYTECODE_HEADER_BYTES = 16

_SOURCES: dict[Path, bytes] = {}
"""What each file held when it was loaded."""
_IMPORTS: dict[str, tuple[object, bytes]] = {}
"""By name, the `__spec__` and the source of each module that the user has imported.

`importlib.reload` makes a new `__spec__`, by which we notice it.
"""
_CACHES: list[Callable[[], object]] = []
"""The functions that clear a cache."""
_SETTLED: ContextVar[dict[object, Any] | None] = ContextVar("_SETTLED", default=None)
"""The files and classes that were found up to date within this `one_version`, and what was computed once.

It is None outside of one.
"""
_Result = TypeVar("_Result")


@contextmanager
def one_version() -> Iterator[None]:
    """During the block, keep the user's code as it was first loaded, even if its files are edited."""
    token = _SETTLED.set({})
    try:
        yield
    finally:
        _SETTLED.reset(token)


def keep_one_version() -> None:
    """Keep the user's code as it is first loaded for the rest of this worker process, despite edits."""
    if _SETTLED.get() is None:
        _SETTLED.set({})


def is_settled(code: object) -> bool:
    """Return whether a file or a class was already found up to date in this `one_version` block."""
    return code in (_SETTLED.get() or ())


def settle(code: object) -> None:
    """Record that a file or a class is up to date, so that this `one_version` block doesn't recheck it."""
    if (settled := _SETTLED.get()) is not None:
        settled[code] = None


def once_per_version(subject: object, compute: Callable[[], _Result]) -> _Result:
    """Return `compute()`, cached under `subject` until the current `one_version` block ends.

    Outside such a block, nothing is cached.
    """
    settled = _SETTLED.get()
    if settled is None:
        return compute()
    if ("computed", subject) not in settled:
        settled["computed", subject] = compute()
    result: _Result = settled["computed", subject]
    return result


def source_as_loaded(file: Path) -> bytes:
    """Return what a file held when it was loaded, or its current content if it was never loaded."""
    return _SOURCES[file] if file in _SOURCES else file.read_bytes()


def note_loading(sources: Mapping[Path, bytes]) -> None:
    """Record the content of files that are being loaded, and clear the caches if any has changed."""
    if any(_SOURCES.get(file, source) != source for file, source in sources.items()):
        for clear in _CACHES:
            clear()
    _SOURCES.update(sources)


def forget_on_reload(clear: Callable[[], object]) -> None:
    """Have a cache cleared whenever code is loaded anew."""
    _CACHES.append(clear)


def drop_older_bytecode(files: Iterable[Path]) -> None:
    """Delete the cached bytecode of each file that is not older than its bytecode.

    Python compares only whole seconds and sizes, so after a quick edit it could run the stale bytecode.
    """
    for file in files:
        with suppress(OSError, NotImplementedError):
            bytecode = Path(cache_from_source(file))
            if bytecode.stat().st_mtime_ns <= file.stat().st_mtime_ns:
                bytecode.unlink()


def refuse_if_edited(value: type) -> None:
    """Raise UsageError if a class is made of a module that was edited after the user had imported it."""
    if is_settled(value):
        return
    for module in imported_modules(value):
        file = Path(module.__file__ or "").resolve()
        source = file.read_bytes()
        spec, imported = _IMPORTS.get(module.__name__, (None, b""))
        # At our first look, or after a reload, only the bytecode can tell what was imported.
        was_seen_before = spec is module.__spec__
        is_edited = imported != source if was_seen_before else _has_other_bytecode(module, source)
        if is_edited:
            raise UsageError(
                f"{file} was edited after this process had imported it, so the old code would be tested. "
                f"Restart the process, or call importlib.reload on {module.__name__} and on what imports it."
            )
        _IMPORTS[module.__name__] = module.__spec__, source
        note_loading({file: source})
    settle(value)


def imported_modules(value: type) -> list[ModuleType]:
    """Return the user's modules of which a class is made, and that Python's own import has loaded.

    These are the modules of its base classes and, for a system, of the node classes of its `roles`, with all
    of the user's modules that they import in turn.
    """
    roles: Any = getattr(value, "roles", None)
    nodes = [getattr(role, "node", None) for role in roles.values()] if isinstance(roles, dict) else []
    classes = (base for part in (value, *nodes) if isinstance(part, type) for base in part.__mro__)
    waiting = [base.__module__ for base in classes]
    own_packages = {name.partition(".")[0] for name in (value.__module__, *waiting)}
    found: dict[str, ModuleType] = {}
    while waiting:
        name = waiting.pop()
        module = sys.modules.get(name)
        if module is not None and name not in found and _is_users(module, own_packages):
            found[name] = module
            waiting += _names_imported_by(module)
    return [module for module in found.values() if _is_plain_import(module)]


def _is_users(module: ModuleType, own_packages: set[str]) -> bool:
    """Return whether a module is the user's. An installed one is only if it is in `own_packages`."""
    package = getattr(module, "__name__", "").partition(".")[0]
    file = Path(vars(module).get("__file__") or "")
    if package == "splitbrain" or package in sys.stdlib_module_names or not file.is_file():
        return False
    return package in own_packages or {"site-packages", "dist-packages"}.isdisjoint(file.parts)


def _is_plain_import(module: ModuleType) -> bool:
    """Return whether a module was imported by Python's usual loader, and not loaded by us from its path.

    This excludes a script and a module that pytest has rewritten, since those are the test and not the code
    under test.
    """
    is_ours_to_load = module.__name__.startswith(FILE_MODULE_PREFIX)
    return not is_ours_to_load and type(getattr(module.__spec__, "loader", None)) is SourceFileLoader


def _names_imported_by(module: ModuleType) -> Iterator[str]:
    """Yield every module name that the imports in `module` may refer to, with the packages above each."""
    from .siblings import imports_of  # `check` of a file loads this module, and has no use for that one

    own = module.__name__.split(".")
    for name in imports_of(Path(module.__file__ or ""), relative=True):
        for depth in range(len(own) + 1):
            parts = [*own[:depth], *name.split(".")]
            yield from (".".join(parts[:length]) for length in range(1, len(parts) + 1))


def _has_other_bytecode(module: ModuleType, source: bytes) -> bool:
    """Return whether a module's cached bytecode is older than its file, and differs from `source`.

    An import leaves the bytecode that it has run. If it may not write that, the cache proves nothing.
    """
    bytecode = Path(getattr(module.__spec__, "cached", None) or "")
    file = Path(module.__file__ or "")
    with suppress(OSError, ValueError, EOFError):
        may_write = not sys.dont_write_bytecode and os.access(bytecode.parent, os.W_OK)
        if may_write and bytecode.is_file() and bytecode.stat().st_mtime_ns < file.stat().st_mtime_ns:
            imported = marshal.loads(bytecode.read_bytes()[BYTECODE_HEADER_BYTES:])  # noqa: S302  it has been run
            try:
                return bool(imported != compile(source, file, "exec", dont_inherit=True))
            except SyntaxError:
                return True
    return False
