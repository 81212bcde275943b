"""Derives Cython's declarations (a `.pxd` file) from a module that is compiled as a whole.

Without them, compiled code is hardly faster than the interpreter. The source itself is compiled unchanged.

- A class without bases or decorators becomes an extension type, with the attributes that its methods set.
- A function or method is called directly, unless it has a decorator, a closure or a `*` in its signature.
- A parameter, variable or attribute is typed if it is annotated as such a class of the same package. An
  attribute also takes the type of the parameter or constructor that it is set from.
- Variables and attributes that are annotated as `dict` or `list` must be exactly that, or None.
- `UInt64` is an unsigned number of 64 bits. Every other number stays a Python object, so nothing overflows.
"""

from __future__ import annotations

import ast
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

UINT64 = {"UInt64": "cython.ulonglong"}
CONTAINERS = {"dict": "dict", "list": "list"}
CLOSURES = (ast.Lambda, ast.GeneratorExp, ast.FunctionDef, ast.Yield, ast.YieldFrom)


def declarations(sources: Mapping[str, str]) -> dict[str, str]:
    """Return the declarations of the modules of one package, given their sources by name."""
    trees = {module: ast.parse(source) for module, source in sources.items()}
    classes = {module: [each.name for each in tree.body if _is_plain(each)] for module, tree in trees.items()}
    return {module: "\n".join(_module(tree, classes)) + "\n" for module, tree in trees.items()}


def _is_plain(node: ast.stmt) -> bool:
    return isinstance(node, ast.ClassDef) and not node.bases and not node.decorator_list


def _module(tree: ast.Module, classes: Mapping[str, list[str]]) -> Iterator[str]:
    yield "cimport cython"
    types = UINT64 | {each.name: each.name for each in tree.body if _is_plain(each)}
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.level == 1:
            for name in (each.name for each in node.names if each.name in classes.get(node.module, ())):
                types[name] = name
                yield f"from .{node.module} cimport {name}"
    for node in tree.body:
        if isinstance(node, ast.FunctionDef):
            yield from _function(node, types)
        elif _is_plain(node):
            yield f"cdef class {node.name}:"
            yield from (f"    {line}" for line in _class(node, types))
        elif isinstance(node, ast.AnnAssign) and (word := _type(node.annotation, UINT64)):
            yield f"cdef {word} {ast.unparse(node.target)}"  # other modules can't import it


def _class(node: ast.ClassDef, types: Mapping[str, str]) -> Iterator[str]:
    methods = [each for each in node.body if isinstance(each, ast.FunctionDef)]
    attributes = {ast.unparse(each.target): "" for each in node.body if isinstance(each, ast.AnnAssign)}
    for method in methods:
        for name, annotation in _assigned(method):
            if name.startswith("self.") and (attribute := name.removeprefix("self.")).isidentifier():
                attributes[attribute] = attributes.get(attribute) or _type(annotation, CONTAINERS | types)
    yield "cdef object __weakref__"
    for attribute, kind in attributes.items():
        yield f"cdef public {kind or 'object'} {attribute}"
    for method in methods:
        yield from _function(method, types)


def _function(node: ast.FunctionDef, types: Mapping[str, str]) -> Iterator[str]:
    signature = node.args
    has_star = signature.vararg or signature.kwarg or signature.kwonlyargs or signature.posonlyargs
    has_closure = any(isinstance(each, CLOSURES) for statement in node.body for each in ast.walk(statement))
    if has_star or has_closure or node.decorator_list or node.name.startswith("__"):
        return
    variables = [
        f"{each.target.id}={kind}"
        for each in ast.walk(node)
        if isinstance(each, ast.AnnAssign) and isinstance(each.target, ast.Name)
        if (kind := _type(each.annotation, CONTAINERS | types))
    ]
    if variables:
        yield f"@cython.locals({', '.join(variables)})"
    required = len(signature.args) - len(signature.defaults)
    parameters = [
        f"{_type(each.annotation, types)} {each.arg}{'=*' if at >= required else ''}".lstrip()
        for at, each in enumerate(signature.args)
    ]
    yield f"cpdef {_type(node.returns, types) or 'object'} {node.name}({', '.join(parameters)})"


def _assigned(method: ast.FunctionDef) -> Iterator[tuple[str, ast.expr | None]]:
    """Yield the target of each assignment, with what may name its type."""
    parameters = {each.arg: each.annotation for each in ast.walk(method.args) if isinstance(each, ast.arg)}
    for node in ast.walk(method):
        if isinstance(node, ast.AnnAssign):
            yield ast.unparse(node.target), node.annotation
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            yield ast.unparse(node), None
        elif isinstance(node, ast.Assign):
            pairs = [(node.targets[0], node.value)]
            if isinstance(node.targets[0], ast.Tuple) and isinstance(node.value, ast.Tuple):
                pairs = list(zip(node.targets[0].elts, node.value.elts, strict=True))
            for target, value in pairs:
                named = value.func if isinstance(value, ast.Call) else parameters.get(ast.unparse(value))
                yield ast.unparse(target), named


def _type(annotation: ast.expr | None, types: Mapping[str, str]) -> str:
    """Return Cython's name for an annotation, or "" if it stands for any object."""
    if isinstance(annotation, ast.BinOp) and ast.unparse(annotation.right) == "None":
        annotation = annotation.left
    if isinstance(annotation, ast.Subscript):
        annotation = annotation.value
    return types.get(annotation.id, "") if isinstance(annotation, ast.Name) else ""
