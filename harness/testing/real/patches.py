"""Detects that a test has monkeypatched a class, which real nodes would import anew and run unpatched.

The test's process takes a snapshot of the attributes of its classes, and of the globals that their methods
use. The child process that runs the cluster compares that with a snapshot of its own.

A value may also differ without a patch, such as a temporary folder, or a value from an environment variable
that the test has set. So before refusing, the child takes a third snapshot in a new process (`python -m
splitbrain.testing.real.patches`), which starts with the test's original environment and folder. A name counts
as patched only if the second and third snapshots agree on it.

A global that a simulated run has changed, such as a count of starts, is the program's state and no patch.
Simulated nodes run in the test's own process, so `noting_state` watches each simulation for such names.

Plain data is compared by value, and a function by its file and line. Any other object is compared by its
class and its attributes, unless it is machinery of the standard library, such as a logger.
"""

from __future__ import annotations

import inspect
import os
import pickle
import subprocess
import sys
from argparse import Namespace
from contextlib import contextmanager
from pathlib import Path, PurePath
from types import CodeType, FunctionType, ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any, NamedTuple

from ...backends.capabilities import is_adapter
from ...errors import UsageError
from ...plugins.source_files import is_ours, source_of
from ...spec.resolve import resolve
from ...support.python import python_command

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from splitbrain.systems.system import System

    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec

MAX_DEPTH = 6
"""Data that is nested deeper than this is not compared, so that a cycle does no harm."""
_FIRST_ENVIRONMENT = dict(os.environ)
_FIRST_FOLDER = os.path.realpath(os.curdir)
_CHANGED_BY_SIMULATIONS: set[str] = set()


class Description(NamedTuple):
    """A snapshot of a test's classes, by which another process detects that the test has patched them.

    It has their attributes and globals by name, and the environment and folder in which they were loaded.

    A file may have been loaded twice, by `import` and by its path, so a name can have several values.
    """

    values: Mapping[str, set[str]]
    environment: Mapping[str, str]
    folder: str


def describe(resolved: Resolved) -> Description:
    """Return a snapshot of the attributes and globals of a run's classes, as this process has them."""
    values = _snapshot((resolved.system, resolved.workload, *resolved.classes.values()))
    return Description(values, _FIRST_ENVIRONMENT, _FIRST_FOLDER)


@contextmanager
def noting_state(system: type[System]) -> Iterator[None]:
    """Surround a simulation of a system in this process, so that what it changes is not taken for a patch."""
    classes = (system, *(role.node for role in system.roles.values()))
    before = _snapshot(classes)
    try:
        yield
    finally:
        changed = (name for name, texts in _snapshot(classes).items() if texts != before.get(name))
        _CHANGED_BY_SIMULATIONS.update(changed)


def _snapshot(classes: Iterable[type]) -> dict[str, set[str]]:
    values: dict[str, set[str]] = {}
    owners = dict.fromkeys(owner for tested in classes for owner in tested.__mro__)
    for owner in filter(_can_be_patched, owners):
        for copy in _copies(owner):
            for name, value in _parts(copy):
                if name not in _CHANGED_BY_SIMULATIONS:
                    values.setdefault(name, set()).add(_as_text(value))
    return values


def refuse_patches(of_test: Description, spec: RunSpec, resolved: Resolved) -> None:
    """Raise `UsageError` if the test has monkeypatched one of the run's classes.

    `of_test` is the snapshot of the classes in the test's process. It is compared with the classes in
    `resolved`, which this process has imported anew.
    """
    own = describe(resolved).values
    different = [name for name, texts in of_test.values.items() if texts != own.get(name)]
    if not different or (second := _describe_in_new_process(of_test, spec)) is None:
        return
    if patched := [name for name in different if own.get(name) == second.get(name)]:
        raise UsageError(
            f"The test has changed {patched[0]}, but real nodes and their clients run in other processes, "
            "which load the class anew. Make the change in a subclass at the top level of a file, or pass it "
            "as `Cluster(..., settings={...})` and read it from `self.settings`."
        )


def _can_be_patched(owner: type) -> bool:
    """Return whether a class is the user's own, or a built-in adapter."""
    if is_ours(owner):
        return is_adapter(owner) and ".adapters." in owner.__module__
    return not _is_standard(owner.__module__)


def _is_standard(module: str) -> bool:
    return module.partition(".")[0] in sys.stdlib_module_names


def _copies(owner: type) -> set[type]:
    """Return a class, and its namesakes in other modules that were loaded from the same file."""
    file = source_of(owner)
    modules = [vars(module) for module in list(sys.modules.values()) if type(module) is ModuleType]
    namesakes = (names.get(owner.__name__) for names in modules if names.get("__file__") == file)
    return {owner, *(namesake for namesake in namesakes if isinstance(namesake, type))}


def _parts(owner: type) -> Iterator[tuple[str, Any]]:
    """Yield the attributes of a class, and the globals that its methods use, each with its full name."""
    seen: set[FunctionType] = set()
    for name, value in vars(owner).items():
        if not name.startswith("__"):
            yield f"{owner.__qualname__}.{name}", value
        method = getattr(value, "__func__", value) if isinstance(value, staticmethod | classmethod) else value
        if isinstance(method, FunctionType):
            yield from _globals_of(method, seen)


def _globals_of(function: FunctionType, seen: set[FunctionType]) -> Iterator[tuple[str, Any]]:
    """Yield the globals that a function names, and those of its helpers in the same folder."""
    if function in seen:
        return
    seen.add(function)
    file = Path(function.__code__.co_filename)
    names = set(_names_in(function.__code__))
    used = {name: value for name, value in function.__globals__.items() if name in names}
    for name, module in list(used.items()):
        if isinstance(module, ModuleType) and not _is_standard(module.__name__):
            of_module = {part: value for part, value in vars(module).items() if part in names}
            # Which submodules a package has depends on what else the process has imported.
            used |= {f"{name}.{part}": one for part, one in of_module.items() if not inspect.ismodule(one)}
    for name, value in used.items():
        if not name.startswith("__") and name.replace(".", "_").isidentifier():  # pytest adds "@py_builtins"
            yield f"{name} in {file.name}", value
        if isinstance(value, FunctionType) and Path(value.__code__.co_filename).parent == file.parent:
            yield from _globals_of(value, seen)


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)


def _as_text(value: Any, depth: int = 0) -> str:
    """Return a text by which a value can be compared between two processes that imported the same code."""
    if isinstance(value, staticmethod | classmethod):
        value = value.__func__
    if isinstance(value, str | PurePath):  # a file may be loaded through a link, or by its true path
        return repr(
            os.path.realpath(value) if str(value).startswith("/") and str(value).isprintable() else value
        )
    if isinstance(value, bytes | int | float | None):
        return repr(value)
    if isinstance(value, FunctionType):
        return f"{Path(value.__code__.co_filename).name}:{value.__code__.co_firstlineno}"
    if isinstance(value, dict | list | tuple | set | frozenset) and depth < MAX_DEPTH:
        parts = [_as_text(part, depth + 1) for part in (value.items() if isinstance(value, dict) else value)]
        return repr(parts if isinstance(value, list | tuple) else sorted(parts))
    if isinstance(value, type):
        return value.__qualname__
    attributes = _attributes_of(value) if depth < MAX_DEPTH else {}
    return f"<{type(value).__qualname__} {_as_text(attributes, depth + 1)}>"


def _attributes_of(value: Any) -> dict[str, Any]:
    """Return the public attributes of an object that may hold a test's settings."""
    kind = type(value)
    if not issubclass(kind, SimpleNamespace | Namespace) and (_is_standard(kind.__module__) or is_ours(kind)):
        return {}
    slots = (
        name for base in kind.__mro__ for name, slot in vars(base).items() if inspect.ismemberdescriptor(slot)
    )
    names = {*getattr(value, "__dict__", ()), *slots}
    return {name: getattr(value, name, None) for name in names if not name.startswith("_")}


def _describe_in_new_process(of_test: Description, spec: RunSpec) -> Mapping[str, set[str]] | None:
    """Import the run's classes in a new process, and return a snapshot of their attributes and globals.

    The process gets the test's original environment and working folder. Returns None if it fails.
    """
    done = subprocess.run(  # noqa: S603  this Python, and a module of ours
        python_command("-m", __name__),
        input=pickle.dumps(sys.path) + pickle.dumps(spec),
        capture_output=True,
        env=of_test.environment,
        cwd=of_test.folder if Path(of_test.folder).is_dir() else None,
        check=False,
    )
    return None if done.returncode else pickle.loads(done.stdout)  # noqa: S301  of that process


def main() -> None:
    """Read `sys.path` and a run's specification from stdin, and write a snapshot of its classes to stdout."""
    with os.fdopen(os.dup(1), "wb") as output:
        os.dup2(2, 1)  # the user's code may print
        sys.path[:] = pickle.load(sys.stdin.buffer)  # noqa: S301  from the runner
        spec = pickle.load(sys.stdin.buffer)  # noqa: S301  as above
        pickle.dump(describe(resolve(spec)).values, output)


if __name__ == "__main__":
    main()
