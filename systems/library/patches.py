"""Replaces functions of the standard library for a while, including the copies that modules hold of them."""

from __future__ import annotations

import sys
import threading
from contextlib import suppress
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

TEST_TOOLS = ("_pytest", "coverage", "execnet", "hypothesis", "pluggy", "pytest_timeout", "xdist")
"""Packages whose signal handlers and trace functions can run inside a step, and need the real clock."""

_INHERITED: Any = object()

_Attributes = tuple[dict[ModuleType, dict[str, Any]], list[tuple[type, str, Any]]]
"""Attributes of modules, and of classes."""


class Patches:
    """Stand-ins, each given as (module or class, name, stand-in).

    A stand-in must call the original unless a simulated node calls it. It is then harmless in other threads,
    and in a module that copied it with `from time import monotonic`. `stdlib` names the modules of the
    standard library whose copies are replaced too.
    """

    def __init__(self, stand_ins: Iterable[tuple[Any, str, Any]], stdlib: Collection[str] = ()) -> None:
        self._in_modules: dict[ModuleType, dict[str, Any]] = {}
        self._in_classes: list[tuple[type, str, Any]] = []
        self._by_original: dict[int, Any] = {}
        for owner, name, stand_in in stand_ins:
            if isinstance(owner, ModuleType):
                self._in_modules.setdefault(owner, {})[name] = stand_in
                self._by_original.setdefault(id(getattr(owner, name)), stand_in)
            else:
                self._in_classes.append((owner, name, stand_in))
        self._originals = [
            getattr(module, name) for module, names in self._in_modules.items() for name in names
        ]
        """References to the original functions, so that Python can't reuse their `id` for other objects."""
        self._stdlib = stdlib
        self._replaced: _Attributes | None = None
        """The attributes to restore. They are saved before the first patch, and kept until all are back."""
        self._users = 0
        self._lock = threading.Lock()
        self._adopted: dict[str, ModuleType] = {}

    def stand_in(self, module: ModuleType, name: str) -> Any:
        return self._in_modules[module][name]

    def install(self) -> None:
        """Put all stand-ins in place, or none, until `uninstall` has been called as often as this."""
        with self._lock:
            if not self._users:
                if self._replaced is None:
                    self._replaced = self._present_attributes()
                try:
                    _set_attributes((self._in_modules, self._in_classes))
                except BaseException:
                    self._restore()
                    raise
            self._users += 1

    def uninstall(self) -> None:
        """Put back what was there: the originals, or a test's own patches."""
        with self._lock:
            self._users -= 1
            if not self._users:
                self._restore()

    def missing(self) -> list[str]:
        """Return the names of the module functions that should be patched, but are the originals."""
        return [
            f"{module.__name__}.{name}"
            for module, names in self._in_modules.items()
            for name, stand_in in names.items()
            if vars(module)[name] is not stand_in and id(vars(module)[name]) in self._by_original
        ]

    def _present_attributes(self) -> _Attributes:
        in_modules = {}
        for module, names in self._in_modules.items():
            namespace = vars(module)
            in_modules[module] = {name: namespace[name] for name in names}
        in_classes = [(owner, name, vars(owner).get(name, _INHERITED)) for owner, name, _ in self._in_classes]
        return in_modules, in_classes

    def _restore(self) -> None:
        if self._replaced is not None:
            _set_attributes(self._replaced)
            self._replaced = None

    def adopt(self) -> None:
        """Patch the copies of original functions in newly imported modules, as after `from x import f`.

        These patches are never undone.
        """
        for name, module in list(sys.modules.items()):
            if self._adopted.get(name) is not module:
                if type(module) is ModuleType and (name in self._stdlib or is_third_party(name)):
                    self._adopt_attributes(module, name)
                self._adopted[name] = module  # only now, so that an interrupted module is done again

    def _adopt_attributes(self, owner: Any, module: str) -> None:
        for name, value in list(vars(owner).items()):
            plain = value.__func__ if type(value) in (staticmethod, classmethod) else value
            if id(plain) in self._by_original:
                with suppress(TypeError, AttributeError):  # a class that is written in C
                    setattr(owner, name, self._by_original[id(plain)])
            elif type(plain) is FunctionType and plain.__module__ == module:
                self._adopt_defaults(plain)
            elif type(owner) is ModuleType and _is_class_of(plain, module):
                self._adopt_attributes(plain, module)

    def _adopt_defaults(self, function: FunctionType) -> None:
        """Replace originals that a function holds as default arguments or in its closure."""
        stand_in = self._by_original.get
        if any(id(each) in self._by_original for each in function.__defaults__ or ()):
            function.__defaults__ = tuple(stand_in(id(each), each) for each in function.__defaults__ or ())
        if defaults := function.__kwdefaults__:
            defaults.update({name: stand_in(id(each), each) for name, each in defaults.items()})
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # an empty cell
                cell.cell_contents = stand_in(id(cell.cell_contents), cell.cell_contents)


def _set_attributes(attributes: _Attributes) -> None:
    in_modules, in_classes = attributes
    for module, values in in_modules.items():
        vars(module).update(values)
    for owner, name, value in in_classes:
        if value is not _INHERITED:
            setattr(owner, name, value)
        elif name in vars(owner):
            delattr(owner, name)


def is_third_party(module: str) -> bool:
    """Return whether a module belongs neither to Python, nor to splitbrain, nor to a tool that runs tests."""
    package = module.partition(".")[0]
    return package not in sys.stdlib_module_names and package != "splitbrain" and package not in TEST_TOOLS


def _is_class_of(value: Any, module: str) -> bool:
    # `isinstance` would ask lazy proxies for their `__class__`.
    return issubclass(type(value), type) and vars(value).get("__module__") == module
