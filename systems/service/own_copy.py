"""Gives a simulated process its own copy of the files that define its `Service` and the base classes.

Threads are switched only in modules that the process has imported itself (`imports.py`). In the copy, globals
and locks belong to the process too, and end with it.

The files' top level thus runs again at each start of a node. It was written to run in the harness, so:

- It gets the harness's command line and environment.
- Its plain data then takes the value that it has in the harness. A port that was chosen at random stays the
  one that `request` knows, and a constant that a test has patched stays patched.
- If it raises, waits, or does what can't be simulated, the process starts again with the harness's own class.
  That is also used if it was patched, or has no file. A note then says why.
"""

from __future__ import annotations

import os
import sys
from copy import deepcopy
from pathlib import Path, PurePath
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from ..crash import program_line
from .imports import is_users
from .refusals import stop

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .imports import Modules

CALLED_BY_THE_SIMULATOR = ("__init__", "started", "serve_any", "step", "end_step")
"""Methods that run outside the process's threads, and so would use the harness's globals and real locks."""

SCALARS = (str, bytes, int, float, bool, type(None))

_PACKAGES: WeakKeyDictionary[type, frozenset[str]] = WeakKeyDictionary()


class OwnCopy:
    """Loads the copy of a class for one process. Make it outside the process, where the originals are."""

    def __init__(self, cls: type) -> None:
        self._class = cls
        classes = [each for each in cls.__mro__ if each is cls or is_users(sys.modules.get(each.__module__))]
        self.obstacle = next(filter(None, map(_obstacle, classes)), "")
        """Why there is no copy, or ""."""
        self.is_loading = not self.obstacle
        self._originals = {
            each.__module__: sys.modules[each.__module__] for each in classes if self.is_loading
        }
        if self.is_loading and cls not in _PACKAGES:
            _PACKAGES[cls] = _packages_used_by(self._originals.values())
        self._environment = dict(os.environb)
        self._arguments = list(sys.argv)

    def give_up(self, why: str) -> None:
        """Record why there is no copy, unless that is known already."""
        self.obstacle = self.obstacle or why
        self.is_loading = False

    def load(self, modules: Modules) -> type:
        """Return the copy of the class. This is called in the process's main thread.

        Raises:
            Unsupported: outside the thread, if there can be no copy. The process has to start again.
        """
        environment: Any = os.environ
        own = environment._data, sys.argv
        environment._data = self._environment
        sys.argv = self._arguments
        try:
            copies = modules.import_again(self._originals, _PACKAGES[self._class])
            patched = [_take_data(self._originals[name], copy, name) for name, copy in copies.items()]
            copied: type = getattr(copies[self._class.__module__], self._class.__qualname__)
        except (Exception, SystemExit) as error:  # noqa: BLE001  the harness's class does without
            place = program_line(error)
            self.obstacle = f"loading it again raises {type(error).__name__}{place and f' at {place}'}"
            stop(self.obstacle)
        environment._data, sys.argv = own
        if name := next(filter(None, patched), ""):
            self.obstacle = f"`{name}` was replaced after the file was loaded"
            stop(self.obstacle)
        self.is_loading = False
        return copied


def _obstacle(cls: type) -> str:
    """Return why a user's class can't be copied, or ""."""
    module = sys.modules.get(cls.__module__)
    if getattr(module, cls.__qualname__, None) is not cls:
        return f"{cls.__name__} is not defined at the top level of a file"
    if not is_users(module) or not Path(getattr(module, "__file__", None) or "").is_file():
        return f"{cls.__name__} is installed, or has no source file"
    overridden = next((name for name in CALLED_BY_THE_SIMULATOR if name in vars(cls)), "")
    return overridden and f"{cls.__name__} defines `{overridden}`"


def _packages_used_by(modules: Iterable[ModuleType]) -> frozenset[str]:
    """Return the top-level names of some modules, and of the user's modules that their globals lead to."""
    waiting = list(modules)
    seen = {module.__name__ for module in waiting}
    while waiting:
        for value in list(vars(waiting.pop()).values()):
            name = value.__name__ if type(value) is ModuleType else _home_of(value)
            if name not in seen:
                seen.add(name)
                waiting += filter(is_users, filter(None, [sys.modules.get(name)]))
    return frozenset(name.partition(".")[0] for name in seen if is_users(sys.modules.get(name)))


def _home_of(value: object) -> str:
    """Return the name of the module that defines a function, a class, or the class of any other value."""
    return str((value if _is_code(value) else type(value)).__module__)


def _is_code(value: object) -> bool:
    return issubclass(type(value), type | FunctionType)  # `isinstance` would wake a lazy proxy


def _take_data(original: Any, copy: Any, module: str) -> str:
    """Give the copy of a module, and its classes, the plain data of the original.

    Return the name of a function or class that the original has in another version, or "".
    """
    is_module = isinstance(copy, ModuleType)
    namespace: dict[str, Any] = dict(vars(original))
    for name, value in namespace.items():
        own = vars(copy).get(name)
        if name.startswith("__"):
            continue
        if _is_code(own) and _home_of(own) == module:
            if _definition(own) != _definition(value):
                return name
            if is_module and isinstance(own, type) and (inner := _take_data(value, own, module)):
                return f"{name}.{inner}"
        elif _is_plain(value):
            if name not in vars(copy) or (_is_plain(own) and own != value):
                setattr(copy, name, deepcopy(value))
        elif name not in vars(copy) and not is_module and callable(value):
            return name
    return ""


def _definition(value: Any) -> tuple[object, ...]:
    """Return what tells a function or a class from one that was put in its place."""
    if type(value) is FunctionType:
        return value.__code__.co_filename, value.__code__.co_qualname
    return (value.__module__, value.__qualname__) if _is_code(value) else ()


def _is_plain(value: Any) -> bool:
    kind = type(value)
    if kind is dict:
        return all(map(_is_plain, value.items()))
    if kind in (list, tuple, set, frozenset):
        return all(map(_is_plain, value))
    return kind in SCALARS or issubclass(kind, PurePath)
