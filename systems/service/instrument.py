"""Compiles a program's own modules with a hook wherever CPython could switch threads.

CPython switches when it enters a Python function, after it called a C function, and at the end of a loop's
body. So `f(x)` becomes `CALL_HOOK(f, site)(x)`, and loops and `with` blocks call `STEP_HOOK(site)`.
A site is "file.py:line:column". `preemption.py` has the hooks. Lines and columns stay as they were.
"""

from __future__ import annotations

import ast
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..crash import PROGRAM_MARK

if TYPE_CHECKING:
    from types import CodeType

CALL_HOOK, STEP_HOOK, CLASS_HOOK = PROGRAM_MARK, "__splitbrain_step__", "__splitbrain_class__"

UNHOOKED_CALLS = frozenset(
    {"super", "locals", "globals", "vars", "dir", "eval", "exec"}  # they look at their caller's frame
    | {"len", "isinstance", "type"}  # CPython runs them without a call
)
ANNOTATIONS = ("annotation", "returns", "type_params")


def compile_file(path: str) -> CodeType:
    """Return the instrumented code of a source file."""
    status = Path(path).stat()
    return _compile(path, status.st_mtime_ns, status.st_size)


@lru_cache(maxsize=1024)
def _compile(path: str, *_version: int) -> CodeType:
    tree = _Instrumenter(Path(path).name).visit(ast.parse(Path(path).read_bytes(), path))
    return compile(ast.fix_missing_locations(tree), path, "exec", dont_inherit=True)


class _Instrumenter(ast.NodeTransformer):
    def __init__(self, file: str) -> None:
        self._file = file

    def generic_visit(self, node: ast.AST) -> Any:
        # Annotations may be kept as text, which libraries evaluate without our hooks.
        kept = {name: getattr(node, name) for name in ANNOTATIONS if getattr(node, name, None)}
        for name in kept:
            setattr(node, name, None)
        super().generic_visit(node)
        for name, value in kept.items():
            setattr(node, name, value)
        return node

    def visit_Call(self, node: ast.Call) -> ast.Call:
        self.generic_visit(node)
        if not (isinstance(node.func, ast.Name) and node.func.id in UNHOOKED_CALLS):
            node.func = self._hook(CALL_HOOK, node.func, node.func)
        return node

    def visit_While(self, node: ast.While | ast.For) -> ast.stmt:
        self.generic_visit(node)
        node.body.insert(0, self._step(node))
        return node

    def visit_For(self, node: ast.For) -> ast.stmt:
        return self.visit_While(node)

    def visit_With(self, node: ast.With) -> list[ast.stmt]:
        self.generic_visit(node)
        node.body.insert(0, self._step(node.items[-1].context_expr))
        return [self._step(node), node]

    def visit_ClassDef(self, node: ast.ClassDef) -> ast.ClassDef:
        self.generic_visit(node)
        node.decorator_list.insert(0, ast.copy_location(ast.Name(CLASS_HOOK, ast.Load()), node))
        return node

    def _step(self, node: ast.stmt | ast.expr) -> ast.stmt:
        return ast.copy_location(ast.Expr(self._hook(STEP_HOOK, node)), node)

    def _hook(self, name: str, node: ast.stmt | ast.expr, *arguments: ast.expr) -> ast.expr:
        column = node.end_col_offset if arguments else node.col_offset  # a.b().c() begins twice at `a`
        site = ast.Constant(f"{self._file}:{node.lineno}:{column}")
        return ast.copy_location(ast.Call(ast.Name(name, ast.Load()), [*arguments, site], []), node)
