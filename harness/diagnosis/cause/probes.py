"""Puts probes (`sites.py`) into functions of this process, and takes them out again. No file is written."""

from __future__ import annotations

import ast
import inspect
import linecache
from collections import defaultdict
from contextlib import contextmanager, suppress
from types import CodeType, FunctionType
from typing import TYPE_CHECKING, Any

from .sites import PLACEHOLDER, add_probes

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
    from types import ModuleType

    from .sites import Site


class Probes:
    """The functions and methods of some modules that have one of `codes`, each with a probed twin."""

    def __init__(self, modules: Iterable[ModuleType], codes: Collection[CodeType]) -> None:
        self.sites: list[tuple[CodeType, Site]] = []
        self.see: Callable[..., Any]
        """What rewritten code calls with the number of a site, its value, and the parameters."""
        self._twins: dict[CodeType, tuple[FunctionType, CodeType]] = {}
        self._caches: list[Any] = []
        files: dict[str, dict[tuple[str, int], FunctionType]] = defaultdict(dict)
        for module in modules:
            for each in _definitions(module, module.__name__):
                if hasattr(each, "cache_clear"):
                    self._caches.append(each)
                function = inspect.unwrap(each)
                if isinstance(function, FunctionType) and function.__code__ in codes:
                    files[function.__code__.co_filename][place_of(function.__code__)] = function
        for file, functions in sorted(files.items()):
            with suppress(SyntaxError):  # the file is being edited; its functions are left alone
                self._rewrite(file, functions)

    @contextmanager
    def installed(self, see: Callable[..., Any], only: CodeType | None = None) -> Iterator[None]:
        """Have all functions, or one, call `see` while the block runs."""
        self.see = see
        twins = self._twins if only is None else {only: self._twins[only]}
        self._clear_caches()
        try:
            for function, twin in twins.values():
                function.__code__ = twin
            yield
        finally:
            for original, (function, _) in twins.items():
                function.__code__ = original
            self._clear_caches()

    def _clear_caches(self) -> None:
        """Keep `functools.cache` from hiding a call, or from carrying an altered result into another run."""
        for each in self._caches:
            each.cache_clear()

    def _rewrite(self, file: str, functions: Mapping[tuple[str, int], FunctionType]) -> None:
        tree = ast.parse("".join(linecache.getlines(file)))
        probed = {}
        for node in [each for each in ast.walk(tree) if isinstance(each, ast.FunctionDef)]:
            place = node.name, (node.decorator_list[0] if node.decorator_list else node).lineno
            if function := functions.get(place):
                probed[place] = function
                self.sites += [(function.__code__, each) for each in add_probes(node, len(self.sites))]
        # The whole module is compiled, so that `super()` and private names mean what they did.
        for code in nested_code(compile(ast.fix_missing_locations(tree), file, "exec", dont_inherit=True)):
            function = probed.get(place_of(code))
            if function is not None and function.__code__.co_freevars == code.co_freevars:
                self._twins[function.__code__] = function, self._bound(code)

    def _bound(self, code: CodeType) -> CodeType:
        constants = (
            self._bound(each) if isinstance(each, CodeType) else self if each == PLACEHOLDER else each
            for each in code.co_consts
        )
        return code.replace(co_consts=tuple(constants))


def _definitions(owner: object, module: str, prefix: str = "") -> Iterator[Any]:
    """Yield the functions of a module or class, and those of the classes that are defined in it."""
    for name, value in list(vars(owner).items()):
        if isinstance(value, type):
            if (value.__module__, value.__qualname__) == (module, prefix + name):
                yield from _definitions(value, module, f"{prefix}{name}.")
        elif isinstance(value, property):
            yield from filter(None, (value.fget, value.fset))
        elif isinstance(value, staticmethod | classmethod):
            yield value.__func__
        elif inspect.isroutine(value) and getattr(value, "__module__", None) == module:
            yield value


def place_of(code: CodeType) -> tuple[str, int]:
    """Return what identifies a function within its file."""
    return code.co_name, code.co_firstlineno


def nested_code(code: CodeType) -> Iterator[CodeType]:
    """Yield all code that is defined within some code, at any depth."""
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield each
            yield from nested_code(each)
