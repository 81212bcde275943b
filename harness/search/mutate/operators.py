"""Mutation operators, each modelled on a common mistake in protocol implementations.

An operator looks at one node of a syntax tree, and yields what could be changed in it.
"""

from __future__ import annotations

import ast
from copy import copy
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator

BOUNDARIES = {ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt}
EXITS = (ast.Return, ast.Continue, ast.Break)
CONSTRUCTORS = ("__init__", "setup")
"""The methods that create a node's state. Their assignments are not mutated as forgotten resets."""


class Change(NamedTuple):
    """A part of a syntax tree, and its replacement."""

    operator: str
    old: ast.expr | ast.stmt
    new: ast.expr | ast.stmt
    description: str


def changes_of(method: ast.FunctionDef) -> list[Change]:
    """Return every change of a method, in the order of its source. Assertions are left alone."""
    asserted = {part for each in ast.walk(method) if isinstance(each, ast.Assert) for part in ast.walk(each)}
    operators = [_comparisons, _guards, _persists, _majorities]
    if method.name not in CONSTRUCTORS:
        operators.append(_resets)
    nodes = [node for statement in method.body for node in ast.walk(statement) if node not in asserted]
    found = [change for node in nodes for operator in operators for change in operator(node)]
    return sorted(found, key=lambda each: (each.old.lineno, each.old.col_offset))


def _comparisons(node: ast.AST) -> Iterator[Change]:
    if isinstance(node, ast.Compare):
        for at, comparison in enumerate(node.ops):
            if type(comparison) in BOUNDARIES:
                new = copy(node)
                new.ops = [*node.ops[:at], BOUNDARIES[type(comparison)](), *node.ops[at + 1 :]]
                yield _replaced("comparison", node, new)


def _guards(node: ast.AST) -> Iterator[Change]:
    """Yield the changes that disable a condition, as if the programmer had forgotten a check.

    In a condition with `and` or `or`, one operand at a time is disabled.
    """
    if isinstance(node, ast.BoolOp) and isinstance(node.op, ast.And):
        yield from (_assumed(each, holds=True) for each in node.values)
    elif isinstance(node, ast.If):
        test = node.test
        leaves = isinstance(node.body[-1], EXITS)
        if not isinstance(test, ast.BoolOp):
            yield _assumed(test, holds=not leaves)
        elif isinstance(test.op, ast.Or):
            yield from (_assumed(each, holds=False) for each in test.values)


def _persists(node: ast.AST) -> Iterator[Change]:
    if isinstance(node, ast.Expr) and _called(node.value) == "persist":
        yield _dropped("persist", node)
    elif isinstance(node, ast.Call):
        for each in node.keywords:
            if each.arg == "after" and not isinstance(each.value, ast.Constant) and _called(node) != "note":
                # The value is still computed, since that may write the record.
                nothing = ast.Subscript(
                    ast.Tuple([each.value, ast.Constant(None)], ast.Load()), ast.Constant(1), ast.Load()
                )
                yield Change("persist", each.value, nothing, f"does not wait for `{ast.unparse(each.value)}`")


def _resets(node: ast.AST) -> Iterator[Change]:
    if isinstance(node, ast.Delete) or (
        isinstance(node, ast.Expr) and _called(node.value) in ("clear", "pop", "discard")
    ):
        yield _dropped("reset", node)
    elif isinstance(node, ast.Assign) and len(node.targets) == 1:
        pairs = [(node.targets[0], node.value)]
        if isinstance(node.targets[0], ast.Tuple) and isinstance(node.value, ast.Tuple):
            pairs = list(zip(node.targets[0].elts, node.value.elts, strict=False))
        for target, value in pairs:
            if isinstance(target, ast.Attribute) and _is_empty(value):
                kept = ast.Attribute(target.value, target.attr, ast.Load())
                yield Change("reset", value, kept, f"drops `{ast.unparse(target)} = {ast.unparse(value)}`")


def _majorities(node: ast.AST) -> Iterator[Change]:
    match node:
        case ast.BinOp(op=ast.FloorDiv() | ast.Div(), right=ast.Constant(value=2)):
            yield _replaced("majority", node, ast.BinOp(node, ast.Sub(), ast.Constant(1)))
        case ast.Call(args=[some, among]) if _called(node) == "is_majority":
            one_more = ast.List([ast.Starred(some, ast.Load()), ast.Constant(None)], ast.Load())
            new = ast.Call(node.func, [one_more, among], node.keywords)
            yield Change("majority", node, new, f"`{ast.unparse(node)}` holds with one too few")


def _replaced(operator: str, old: ast.expr, new: ast.expr) -> Change:
    return Change(operator, old, new, f"`{ast.unparse(old)}` becomes `{ast.unparse(new)}`")


# Removed code stays as dead code, so that the method keeps its variables and its closure.


def _assumed(test: ast.expr, *, holds: bool) -> Change:
    new = ast.BoolOp(ast.Or() if holds else ast.And(), [ast.Constant(holds), test])
    return Change("guard", test, new, f"takes `{ast.unparse(test)}` to be {str(holds).lower()}")


def _dropped(operator: str, statement: ast.stmt) -> Change:
    new = ast.If(ast.Constant(value=False), [statement], [])
    return Change(operator, statement, new, f"drops `{ast.unparse(statement)}`")


def _called(node: ast.AST) -> str:
    """Return the name of the function or method that a node calls, if it is a call."""
    match node:
        case ast.Call(func=ast.Attribute(attr=name) | ast.Name(id=name)):
            return name
    return ""


def _is_empty(value: ast.expr) -> bool:
    return ast.unparse(value) in ("None", "False", "0", "''", "[]", "{}", "()", "set()")
