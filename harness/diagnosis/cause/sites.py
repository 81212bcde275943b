"""Rewrites a function so that each of its decisions and values passes through a probe, which may alter it.

`if a < b: self.x = y` becomes, in effect, `if probe(0, a < b): if probe(1, True): self.x = probe(2, y)`.
With a probe that returns what it gets, the function does what it did. One compilation thus serves every
alteration (mutant schemata: Untch, Offutt and Harrold, 1993).
"""

from __future__ import annotations

import ast
from copy import deepcopy
from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple, cast

if TYPE_CHECKING:
    from collections.abc import Iterator

PLACEHOLDER = "<the probe>"
"""The constant that stands for the probe in rewritten code, so that no module needs a new name."""
BOUNDARIES = {ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt}


class Kind(Enum):
    """What the probe of a site gets."""

    CONDITION = auto()
    """A value of which only the truth counts."""
    RESULT = auto()
    """What the function returns, and then its parameters."""
    VALUE = auto()
    """What is assigned, passed or looped over, and then the function's parameters."""
    STATEMENT = auto()
    """True; False skips the statement."""
    BOUNDARY = auto()
    """False; True moves the boundary of a comparison."""
    CALLEE = auto()
    """The function that is about to be called."""
    WAIT = auto()
    """The record that an effect waits for."""


class Site(NamedTuple):
    """A part of a function. `others` are the parameters that its probe gets, or the moved comparison."""

    kind: Kind
    line: int
    text: str
    others: tuple[str, ...] = ()


def add_probes(function: ast.FunctionDef, first: int) -> list[Site]:
    """Rewrite a function in place and return its sites; the probe knows them by number, from `first` on."""
    rewriter = _Rewriter(function, first)
    function.body = [cast("ast.stmt", rewriter.visit(each)) for each in function.body]
    return rewriter.sites


class _Rewriter(ast.NodeTransformer):
    def __init__(self, function: ast.FunctionDef, first: int) -> None:
        self.sites: list[Site] = []
        self._first = first
        self._kinds: dict[ast.AST, Kind] = {}
        names = [each for each in ast.walk(function) if isinstance(each, ast.Name)]
        deleted = {each.id for each in names if isinstance(each.ctx, ast.Del)}
        given = (*function.args.posonlyargs, *function.args.args, *function.args.kwonlyargs)
        self._parameters = [each.arg for each in given if each.arg not in ("self", "cls", *deleted)]

    def visit(self, node: ast.AST) -> ast.AST:
        if _is_left_alone(node):
            return node
        self._kinds.update(_parts(node))
        kind = Kind.STATEMENT if _can_be_skipped(node) else self._kinds.get(node)
        moved = _moved(node)
        text = ast.unparse(node) if kind or moved else ""
        new = self.generic_visit(node)
        if moved is not None:
            assert isinstance(new, ast.expr)
            site = Site(Kind.BOUNDARY, new.lineno, text, (ast.unparse(moved),))
            new = ast.copy_location(ast.IfExp(self._probe(site, ast.Constant(value=False)), moved, new), node)
        if kind is None or isinstance(new, ast.Starred):
            return new
        if isinstance(new, ast.stmt):
            test = self._probe(Site(kind, new.lineno, text), ast.Constant(value=True))
            return ast.copy_location(ast.If(test, [new], []), node)
        assert isinstance(new, ast.expr)
        others = [each for each in self._parameters if each != text and kind in (Kind.RESULT, Kind.VALUE)]
        site = Site(kind, new.lineno, text, tuple(others))
        return ast.copy_location(
            self._probe(site, new, *(ast.Name(each, ast.Load()) for each in others)), node
        )

    def _probe(self, site: Site, *values: ast.expr) -> ast.expr:
        self.sites.append(site)
        number = ast.Constant(self._first + len(self.sites) - 1)
        return ast.Call(ast.Attribute(ast.Constant(PLACEHOLDER), "see", ast.Load()), [number, *values], [])


def _is_left_alone(node: ast.AST) -> bool:
    """Tell whether altering a part could only hide a failure, or is not allowed by Python."""
    match node:
        case ast.Expr(value=ast.Call(func=ast.Attribute(attr="note"))):
            return True
    return isinstance(node, ast.Assert | ast.Raise | ast.JoinedStr | ast.pattern | ast.ClassDef)


def _parts(node: ast.AST) -> Iterator[tuple[ast.AST, Kind]]:
    """Yield those children of a node that are sites."""
    match node:
        case ast.If(test=test) | ast.IfExp(test=test):
            yield test, Kind.CONDITION
        case ast.BoolOp(values=tests) | ast.comprehension(ifs=tests):
            yield from ((each, Kind.CONDITION) for each in tests)
        case ast.Return(value=ast.expr() as value):
            yield value, Kind.RESULT
        case ast.keyword(arg="after", value=value):
            yield value, Kind.WAIT
        case ast.Assign(value=value) | ast.For(iter=value) | ast.keyword(arg=str(), value=value):
            yield value, Kind.VALUE
        case ast.Call(func=ast.Name(id="min" | "max" | "any" | "all") as callee):
            yield callee, Kind.CALLEE
        case ast.Call(func=ast.Attribute(attr=name) as callee, args=arguments):
            yield from ((each, Kind.VALUE) for each in arguments)
            if name.startswith("wrote_"):
                yield callee, Kind.CALLEE


def _can_be_skipped(node: ast.AST) -> bool:
    """Tell whether a statement has an effect, and binds no local name that later ones need."""
    match node:
        case ast.Expr(value=ast.Call()) | ast.AugAssign():
            return True
        case ast.Assign(targets=targets) | ast.Delete(targets=targets):
            parts = [part for each in targets for part in getattr(each, "elts", [each])]
            return all(isinstance(each, ast.Attribute | ast.Subscript) for each in parts)
    return False


def _moved(node: ast.AST) -> ast.Compare | None:
    """Return a comparison with `<=` for `<` and so on, if the node is one."""
    if not isinstance(node, ast.Compare) or type(node.ops[0]) not in BOUNDARIES:
        return None
    moved = deepcopy(node)
    moved.ops[0] = BOUNDARIES[type(node.ops[0])]()
    return moved
