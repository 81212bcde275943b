"""The import hook that forwards the modules and names in `moved`, with a warning that names the new form.

It is a hook, not a file for each old module, so that the source tree shows only what exists today. It uses
the standard library alone, since it is shipped to the nodes beside a user's system.
"""

from __future__ import annotations

import sys
import warnings
from contextlib import contextmanager
from functools import wraps
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from operator import attrgetter
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from .moved import AMENDED, INSTEAD, MEMBERS, MODULES, NAMES, PACKAGES, TAUGHT

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence


class OldFormWarning(DeprecationWarning):
    """A deprecated API was used. It still works; the message names its replacement."""


def deprecated(old: str, new: str, stacklevel: int = 3) -> None:
    """Warn at the line that called the caller."""
    warnings.warn(f"{old} is deprecated; use {new}.", OldFormWarning, stacklevel=stacklevel)


@contextmanager
def warnings_shown() -> Iterator[None]:
    """Show each such warning once, in one line. Python would hide those that a user's file causes."""
    with warnings.catch_warnings():
        show = warnings.showwarning
        shown = set()

        def in_one_line(message: Any, category: type[Warning], file: str, line: int, *rest: Any) -> None:
            if category is not OldFormWarning:
                show(message, category, file, line, *rest)
            elif str(message) not in shown:
                shown.add(str(message))
                sys.stderr.write(f"splitbrain: {message}\n")

        warnings.showwarning = in_one_line  # type: ignore[assignment]  # it is called by position
        warnings.simplefilter("always", OldFormWarning)
        yield


def install() -> None:
    """Put the hook before all other finders."""
    if _Finder not in sys.meta_path:
        sys.meta_path.insert(0, _Finder)


class _Finder:
    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if _homes(name) is not None:
            return ModuleSpec(name, _Loader(None), is_package=True)  # type: ignore[arg-type]  # importlib.abc is slow to import
        if name not in NAMES and name not in AMENDED and name not in MEMBERS:
            return None
        others = (each.find_spec(name, path, target) for each in sys.meta_path if each is not cls)
        spec = next(filter(None, others), None)
        if spec is not None:
            spec.loader = _Loader(spec.loader)  # type: ignore[assignment]  # as above
        return spec


class _Loader:
    """Wraps a module's own loader, if it still exists, and adds the module's old names."""

    def __init__(self, own: Any) -> None:
        self._own = own

    def __getattr__(self, name: str) -> Any:
        return getattr(self._own, name)

    def create_module(self, spec: ModuleSpec) -> Any:
        return None if self._own is None else self._own.create_module(spec)

    def exec_module(self, module: ModuleType) -> None:
        if self._own is not None:
            assert module.__spec__ is not None
            module.__loader__ = module.__spec__.loader = self._own
            self._own.exec_module(module)
        if module.__name__ in AMENDED:
            getattr(import_module(f"{__package__}.signatures"), AMENDED[module.__name__])(module)
        for name, renamed in MEMBERS.get(module.__name__, {}).items():
            cls = getattr(module, name)
            has_methods = all(isinstance(vars(cls).get(new), FunctionType) for new in renamed.values())
            (_alias_methods if has_methods else _alias_fields)(cls, renamed)
        lazy = vars(module).get("__getattr__")

        def forwarded(name: str) -> Any:
            place = _place(module.__name__, name)
            if place is None and lazy is not None:
                return lazy(name)
            if place is None:
                raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")
            home, _, attribute = place.partition(":")
            if module.__name__ not in TAUGHT:
                deprecated(f"{module.__name__}.{name}", INSTEAD.get(place, f"{home}.{attribute}"))
            vars(module)[name] = value = getattr(import_module(home), attribute)
            return value

        vars(module)["__getattr__"] = forwarded


def _homes(module: str) -> tuple[str, ...] | None:
    """Return the modules that replace a module that is gone, or None if there never was such a module."""
    if module in MODULES:
        return MODULES[module]
    for old, new in PACKAGES.items():
        if module == old or module.startswith(f"{old}."):
            home = new + module.removeprefix(old)
            return (home,) if find_spec(home) else None
    return None


def on_subclass(base: Any, amend: Any) -> None:
    """Call `amend` with each subclass of `base` that is defined from now on."""
    before = vars(base).get("__init_subclass__")

    def hook(cls: Any, /, **options: Any) -> None:
        amend(cls)
        if before is None:
            super(base, cls).__init_subclass__(**options)
        else:
            before.__func__(cls, **options)

    base.__init_subclass__ = classmethod(hook)


def _alias_methods(base: Any, renamed: Mapping[str, str]) -> None:
    """Give each method both of its names, in a class and in every subclass that overrides either."""

    def alias(cls: type) -> None:
        for old, new in renamed.items():
            if method := vars(cls).get(new) or vars(cls).get(old):
                setattr(cls, old, method)
                setattr(cls, new, method)

    alias(base)
    on_subclass(base, alias)


def _alias_fields(cls: Any, renamed: Mapping[str, str]) -> None:
    """Make a class accept the old names of its fields, as attributes and as arguments."""
    for old, new in renamed.items():
        setattr(cls, old, property(attrgetter(new)))
    method = "__new__" if issubclass(cls, tuple) else "__init__"
    construct = vars(cls).get(method)
    if construct is None:  # a msgspec Struct, whose constructor can't be replaced
        return

    @wraps(construct)
    def with_old_names(*arguments: Any, **keywords: Any) -> Any:
        return construct(*arguments, **{renamed.get(name, name): value for name, value in keywords.items()})

    setattr(cls, method, with_old_names)


def _place(module: str, name: str) -> str | None:
    if name in NAMES.get(module, ()):
        return NAMES[module][name]
    homes = () if name.startswith("__") else _homes(module) or ()
    return next((f"{home}:{name}" for home in homes if hasattr(import_module(home), name)), None)
