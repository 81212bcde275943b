"""Finds the mutants of node classes, and puts one into effect in this process. No file is written."""

from __future__ import annotations

import ast
import inspect
import sys
import tokenize
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import CodeType, FunctionType
from typing import TYPE_CHECKING

from .operators import Change, changes_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator


@dataclass(frozen=True)
class Mutant:
    """A mutant of a system: one small change to the code of one method.

    `number` is the index of that change among all the changes that can be made to the method.
    """

    function: FunctionType
    number: int
    line: int
    operator: str
    description: str

    @property
    def file(self) -> str:
        """The file that defines the method."""
        return self.function.__code__.co_filename

    @property
    def method(self) -> str:
        """The method's name, after that of its class."""
        return self.function.__qualname__

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Give the method the changed code while the block runs."""
        code = self.function.__code__
        with rewritten(self.function, lambda tree: _Replace(_changes(tree, code)[self.number]).visit(tree)):
            yield


@contextmanager
def rewritten(function: FunctionType, edit: Callable[[ast.Module], object]) -> Iterator[None]:
    """While the block runs, give a function the code that it has after an `edit` of its module's tree."""
    original = function.__code__
    tree = ast.parse(_source(original.co_filename))
    edit(tree)
    # The whole module is compiled, so that `super()` and private names mean what they did.
    module = compile(ast.fix_missing_locations(tree), original.co_filename, "exec", dont_inherit=True)
    function.__code__ = next(each for each in _nested_code(module) if _place_of(each) == _place_of(original))
    try:
        yield
    finally:
        function.__code__ = original


def mutants_of(classes: Iterable[type]) -> list[Mutant]:
    """Return the mutants of the methods that these classes define or inherit, by file and line."""
    return mutants_in({each for node in classes for base in node.__mro__ for each in _methods(base)})


def mutants_in(functions: Collection[FunctionType]) -> list[Mutant]:
    """Return the mutants of some functions or methods, by file and line."""
    trees = {file: ast.parse(_source(file)) for file in {each.__code__.co_filename for each in functions}}
    mutants = [
        Mutant(function, number, change.old.lineno, change.operator, change.description)
        for function in functions
        for number, change in enumerate(_changes(trees[function.__code__.co_filename], function.__code__))
    ]
    return sorted(mutants, key=lambda each: (each.file, each.line, each.method, each.number))


def _methods(owner: type) -> Iterator[FunctionType]:
    """Yield the methods and property getters that a class defines, which can be mutated.

    Nothing is yielded for a class of the standard library, or of the framework that every node is built on.
    """
    package, *inner = owner.__module__.split(".")
    if package in sys.stdlib_module_names or (package == "splitbrain" and len(inner) <= 2):
        return
    for value in vars(owner).values():
        function = value.fget if isinstance(value, property) else value
        if isinstance(function, FunctionType | staticmethod | classmethod):
            function = inspect.unwrap(function)  # type: ignore[arg-type]  # a classmethod has `__wrapped__` too
            if isinstance(function, FunctionType) and Path(function.__code__.co_filename).is_file():
                yield function


@cache
def _source(file: str) -> str:
    """Read a file once: it may be edited while its mutants are searched."""
    with tokenize.open(file) as stream:
        return stream.read()


def _changes(tree: ast.Module, code: CodeType) -> list[Change]:
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0] if node.decorator_list else node
            if (node.name, first.lineno) == _place_of(code):
                return changes_of(node)
    return []


class _Replace(ast.NodeTransformer):
    def __init__(self, change: Change) -> None:
        self._change = change

    def visit(self, node: ast.AST) -> ast.AST:
        if node is self._change.old:
            return ast.copy_location(self._change.new, node)
        return self.generic_visit(node)


def _place_of(code: CodeType) -> tuple[str, int]:
    """Return what identifies a function within its file."""
    return code.co_name, code.co_firstlineno


def _nested_code(code: CodeType) -> Iterator[CodeType]:
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield each
            yield from _nested_code(each)
