"""Translates kernels from Python to Cython.

A kernel is ordinary Python within these limits:

- Parameters are annotated `int`, `bool`, `Column`, `Text`, `Buffer`, or with a `NamedTuple` of these (a
  *record*).
- It returns None, an `int`, a `bool`, a tuple of up to eight of the last two, a `Column`, or a record of
  columns and numbers. Python may get copies of the columns.
- Its variables are integers, columns or records. Global names are integer constants, records, or other
  kernels and parts, without recursion.
- It uses `if`, `while`, `for` over a range or a column, arithmetic, indexing, `len`, `min` and `max`, and
  `zeros`, `filled`, `shorter` and `eight_bytes` of `histories/columns.py`. The columns that it makes are
  freed only when Python is returned to, so it shouldn't make any in a long loop.

It then means the same compiled and uncompiled, as long as its results fit into 64 bits; beyond that compiled
arithmetic wraps around. Every index is checked, and every loop counts its turns, so that it can be
interrupted. Anything else is refused, so no Python object can slow a compiled loop down unnoticed.
"""

from __future__ import annotations

import ast
from pathlib import Path
from textwrap import indent
from typing import TYPE_CHECKING, Any, NoReturn

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from .sources import Tree

NUMBERS = {"int": "long long", "bool": "bint"}
BUFFERS = ("Column", "Text", "Buffer")
_COLUMNS = "splitbrain.histories.columns"
_MAKERS = ("zeros", "filled", "shorter")
"""The functions of that module that return a column, and that the prelude has too."""
_FAILED = "-9223372036854775807LL"
"""The return value that signals an exception. Returning it legitimately only costs an extra check."""
_ALLOWED = (
    *(ast.If, ast.While, ast.For, ast.Break, ast.Continue, ast.Return, ast.Assign, ast.AugAssign, ast.Expr),
    *(ast.BoolOp, ast.BinOp, ast.UnaryOp, ast.IfExp, ast.Compare, ast.Call, ast.Tuple, ast.Subscript),
    *(ast.Name, ast.Attribute, ast.Constant, ast.Load, ast.Store, ast.boolop, ast.unaryop),
    *(ast.Add, ast.Sub, ast.Mult, ast.FloorDiv, ast.Mod, ast.LShift, ast.RShift, ast.BitOr, ast.BitXor),
    *(ast.BitAnd, ast.Eq, ast.NotEq, ast.Lt, ast.LtE, ast.Gt, ast.GtE, ast.In, ast.NotIn),
)


class KernelError(Exception):
    """A kernel uses something that can't be compiled."""


def translate(tree: Tree, kernels: Sequence[Callable[..., Any]]) -> str:
    """Return the Cython source of one extension module.

    Raises:
        KernelError: a kernel goes beyond the limits.
    """
    module = _Module(tree)
    entries = dict.fromkeys(module.function(each).entry() for each in kernels)
    prelude = Path(__file__).with_name("prelude.pxi").read_text(encoding="utf-8")
    functions = (each.definition for each in module.functions.values())
    return "\n\n".join([prelude, *module.structs.values(), *functions, *entries]) + "\n"


def _results(count: int) -> str:
    """Return the slots that pass a tuple result. Returned by value, it could not signal an exception."""
    return ", ".join(f"results[{place}]" for place in range(count))


class _Module:
    """The functions and records of an extension module, each after those that it uses."""

    def __init__(self, tree: Tree) -> None:
        self.tree = tree
        self.functions: dict[str, _Function] = {}
        self.structs: dict[str, str] = {}
        self.fields: dict[str, dict[str, str]] = {}
        self._classes: dict[str, str] = {}

    def function(self, written: Callable[..., Any]) -> _Function:
        symbol = self.tree.runtime.symbol_of(written)
        if symbol not in self.functions:
            self.functions[symbol] = _Function(self, written, symbol)
        return self.functions[symbol]

    def type_of(self, home: str, annotation: str) -> str:
        """Return the C type for an annotation in a module, and declare it if it is a record."""
        if annotation in NUMBERS or annotation in BUFFERS:
            return NUMBERS.get(annotation, annotation)
        record = self.tree.value(home, annotation)
        if not hasattr(record, "_fields"):
            raise KernelError(f"{home}: a kernel can't take {annotation}")
        name = f"{record.__module__.rpartition('.')[2]}_{record.__name__}"
        if name not in self.structs:
            self.fields[name] = {
                field: self.type_of(record.__module__, getattr(told, "__forward_arg__", told))
                for field, told in record.__annotations__.items()
            }
            members = (f"    {kind} v_{field}" for field, kind in self.fields[name].items())
            self.structs[name] = "\n".join([f"ctypedef struct {name}:", *members])
            self._classes[name] = f"modules[{record.__module__!r}].{record.__name__}"
        return name

    def unpack(self, kind: str, target: str, given: str) -> Iterator[str]:
        """Yield the statements that convert a Python argument."""
        if kind in self.fields:
            for field, inner in self.fields[kind].items():
                yield from self.unpack(inner, f"{target}.v_{field}", f"{given}.{field}")
        else:
            yield f"{target} = as_{kind}(held, {given})" if kind in BUFFERS else f"{target} = {given}"

    def pack(self, kind: str, value: str) -> str:
        """Return the expression that converts a result for Python."""
        if kind in self.fields:
            fields = (self.pack(inner, f"{value}.v_{field}") for field, inner in self.fields[kind].items())
            return f"{self._classes[kind]}({', '.join(fields)})"
        return f"from_{kind}({value})" if kind in BUFFERS else value

    def empty(self, kind: str) -> str:
        """Return a variable's initial value, so that no pointer is uninitialised."""
        if kind in self.fields:
            return f"{kind}({', '.join(map(self.empty, self.fields[kind].values()))})"
        return f"{kind}(NULL, 0)" if kind in BUFFERS else "0"


class _Function(ast.NodeTransformer):
    """One kernel or part. Variables get the prefix `v_`, which keeps them apart from Cython's keywords."""

    def __init__(self, module: _Module, written: Callable[..., Any], symbol: str) -> None:
        self.module = module
        self.written = written
        self.symbol = symbol
        (node,) = ast.parse(module.tree.runtime.source_of(written)).body
        assert isinstance(node, ast.FunctionDef)
        self.parameters = {
            each.arg: module.type_of(written.__module__, written.__annotations__[each.arg])
            for each in node.args.args
        }
        self.variables = {
            name: "long long" for name in written.__code__.co_varnames if name not in self.parameters
        }
        self._find_types(node)
        returns = written.__annotations__["return"]
        self.results = returns[6:-1].split(", ") if returns.startswith("tuple[") else []
        self.returns = (
            None if self.results or returns == "None" else module.type_of(written.__module__, returns)
        )
        body = node.body[1:] if ast.get_docstring(node) else node.body
        self.writes = any(map(self._writes, body))
        self.loops = any(map(self._loops, body))
        for each in (inner for statement in body for inner in ast.walk(statement)):
            self._check(each)
        self.definition = self._define(
            ast.unparse(ast.fix_missing_locations(self.visit(ast.Module(body, []))))
        )

    def _find_types(self, function: ast.FunctionDef) -> None:
        """Find the variables that are columns or records."""
        assignments = (node for node in ast.walk(function) if isinstance(node, ast.Assign))
        for node in sorted(assignments, key=lambda node: node.lineno):
            targets, values = (getattr(side, "elts", [side]) for side in (node.targets[0], node.value))
            for target, value in zip(targets, values, strict=False):
                kind = self._kind(value)
                if kind and kind not in NUMBERS.values() and ast.unparse(target) in self.variables:
                    self.variables[ast.unparse(target)] = kind

    def _define(self, body: str) -> str:
        parameters = ", ".join(
            f"{kind}{'*' if kind in self.module.fields else ''} v_{name}"
            for name, kind in self.parameters.items()
        )
        result = self.returns or "int"
        failure = {"long long": f"? {_FAILED}", "bint": "? -1", "int": "? -1"}.get(result, " *")
        declared = (
            f"cdef {kind} v_{name} = {self.module.empty(kind)}" for name, kind in self.variables.items()
        )
        lines = [*declared, "cdef unsigned int small_turns = 0", body]
        head = f"cdef inline {result} c_{self.symbol}({parameters}) except{failure} nogil:"
        return "\n".join([head, indent("\n".join(lines), "    ")])

    def entry(self) -> str:
        """Return the function by which Python calls this one."""
        lines = ["cdef list held = []"]
        lines += (f"cdef {kind} v_{name}" for name, kind in self.parameters.items())
        for name, kind in self.parameters.items():
            lines += self.module.unpack(kind, f"v_{name}", f"p_{name}")
        passed = (
            f"{'&' if kind in self.module.fields else ''}v_{name}" for name, kind in self.parameters.items()
        )
        told = (f"<{NUMBERS[kind]}>results[{place}]" for place, kind in enumerate(self.results))
        lines += [
            "count_from_zero()",
            "cdef void* kept = newest_block",
            f"cdef {self.returns or 'int'} result",
            "try:",
            f"    result = c_{self.symbol}({', '.join(passed)})",
            f"    return {self.module.pack(self.returns, 'result') if self.returns else ', '.join(told)}",
            "finally:",
            "    free_blocks(kept)",
        ]
        head = f"def {self.symbol}({', '.join(f'p_{name}' for name in self.parameters)}, /):"
        return "\n".join([head, indent("\n".join(lines), "    ")])

    def _refuse(self, node: ast.AST, why: str) -> NoReturn:
        raise KernelError(f"{self.written.__module__}.{self.written.__name__}: `{ast.unparse(node)}` {why}")

    def _check(self, node: ast.AST) -> None:
        if not isinstance(node, _ALLOWED):
            self._refuse(node, f"({type(node).__name__}) can't be compiled")
        # C reads a column only after all calls in an expression, where Python goes from left to right.
        if isinstance(node, (ast.BinOp, ast.Compare, ast.Call, ast.Tuple, ast.AugAssign)):
            read = False
            for operand in ast.iter_child_nodes(node):
                if read and isinstance(getattr(node, "ctx", ast.Load()), ast.Load) and self._writes(operand):
                    self._refuse(node, "reads a column and then calls what writes one: use two statements")
                read = read or any(isinstance(each, ast.Subscript) for each in ast.walk(operand))

    def _writes(self, node: ast.AST) -> bool:
        """Return whether a node may write to a column."""
        for each in ast.walk(node):
            if isinstance(each, ast.Subscript) and isinstance(each.ctx, ast.Store):
                return True
            if isinstance(each, ast.Call) and (called := self._called(each)) and called.writes:
                return True
        return False

    def _loops(self, node: ast.AST) -> bool:
        """Return whether a node contains a loop, directly or through calls."""
        return any(
            isinstance(each, (ast.For, ast.While))
            or (isinstance(each, ast.Call) and (called := self._called(each)) is not None and called.loops)
            for each in ast.walk(node)
        )

    def _turn(self, loop: ast.For | ast.While) -> ast.stmt:
        """Return the statement that counts an iteration. Innermost loops use a cheaper local counter."""
        inner = [*loop.body, *([loop.test] if isinstance(loop, ast.While) else [])]
        return ast.Expr(
            ast.Name("turn()" if any(map(self._loops, inner)) else "SMALL_TURN(small_turns, turn)")
        )

    def _called(self, node: ast.Call) -> _Function | None:
        written = self.module.tree.runtime.written(self.written.__globals__.get(ast.unparse(node.func)))
        return self.module.function(written) if written else None

    def _built_in(self, node: ast.Call) -> str | None:
        """Return the name of the function of `columns.py` that is called, if one is."""
        called = self.written.__globals__.get(ast.unparse(node.func))
        return getattr(called, "__name__", None) if getattr(called, "__module__", "") == _COLUMNS else None

    def _kind(self, node: ast.expr) -> str | None:
        """Return the C type of a variable, of a field of a record, or of what a call returns."""
        if isinstance(node, ast.Attribute):
            return self.module.fields.get(self._kind(node.value) or "", {}).get(node.attr)
        if isinstance(node, ast.Call):
            name = ast.unparse(node.func)
            if hasattr(self.written.__globals__.get(name), "_fields"):
                return self.module.type_of(self.written.__module__, name)
            called = self._called(node)
            return called.returns if called else "Column" if self._built_in(node) in _MAKERS else None
        return (self.variables | self.parameters).get(node.id) if isinstance(node, ast.Name) else None

    def _text(self, node: ast.expr) -> str:
        return ast.unparse(self.visit(node))

    def _buffer(self, node: ast.expr) -> str:
        if self._kind(node) not in BUFFERS:
            self._refuse(node, "is neither a column nor a text")
        return self._named(node)

    def _named(self, node: ast.expr) -> str:
        """Return the code of an expression that is evaluated twice or passed by address."""
        if any(isinstance(each, ast.Call) for each in ast.walk(node)):
            self._refuse(node, "must be assigned to a variable first")
        return self._text(node)

    def visit_Constant(self, node: ast.Constant) -> ast.expr:
        if not isinstance(node.value, int) or not -(1 << 63) <= node.value < 1 << 63:
            self._refuse(node, "is not an integer of 64 bits")
        if isinstance(node.value, bool):
            return node
        # Without the suffix a literal has 32 bits in C, and a larger one is a Python object in Cython.
        return ast.Name(f"{node.value}LL" if node.value >= 0 else f"(-{-node.value - 1}LL - 1LL)")

    def visit_Name(self, node: ast.Name) -> ast.expr:
        if node.id in self.written.__code__.co_varnames:
            is_pointer = self.parameters.get(node.id) in self.module.fields
            if is_pointer and isinstance(node.ctx, ast.Store):
                self._refuse(node, "is a record of the caller: use another name")
            return ast.Name(f"v_{node.id}{'[0]' * is_pointer}")
        value = self.written.__globals__.get(node.id)
        if not isinstance(value, int):
            self._refuse(node, "is not an integer constant")
        return self.visit_Constant(ast.Constant(value))

    def visit_Attribute(self, node: ast.Attribute) -> ast.expr:
        if self._kind(node) is None or isinstance(node.ctx, ast.Store):
            self._refuse(node, "does not read a field of a record")
        return ast.Name(f"{self._named(node.value)}.v_{node.attr}")

    def visit_Subscript(self, node: ast.Subscript) -> ast.expr:
        reads_byte = self._kind(node.value) != "Column" and isinstance(node.ctx, ast.Load)
        buffer = self._buffer(node.value)
        item = f"{buffer}.data[at({self._text(node.slice)}, {buffer}.size)]"
        return ast.Name(f"wide({item})" if reads_byte else item)

    def visit_Call(self, node: ast.Call) -> ast.expr:
        if (called := self._called(node)) and called.results:
            self._refuse(node, "returns a tuple, which must be assigned to its parts")
        return ast.Name(self._call(node))

    def _call(self, node: ast.Call) -> str:
        name = ast.unparse(node.func)
        called = self._called(node)
        if name == "len":
            return f"wide({self._buffer(node.args[0])}.size)"
        if called is not None:
            passed = (
                f"&{self._named(each)}" if self._kind(each) in self.module.fields else self._text(each)
                for each in node.args
            )
            return f"c_{called.symbol}({', '.join(passed)})"
        built_in = self._built_in(node)
        kind = self._kind(node)
        if built_in == "eight_bytes":
            text = self._buffer(node.args[0])
            return f"eight_bytes({text}.data, {text}.size, at({self._text(node.args[1])}, {text}.size))"
        if kind is None and name not in ("range", "min", "max"):
            self._refuse(node, "calls what is neither a kernel nor a part")
        return f"{f'c_{built_in}' if built_in else kind or name}({', '.join(map(self._text, node.args))})"

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        node.left = ast.Name(f"wide({ast.unparse(node.left)})")  # a comparison has 32 bits in C
        return node

    def visit_Return(self, node: ast.Return) -> ast.AST | list[ast.stmt]:
        self.generic_visit(node)
        if not isinstance(node.value, ast.Tuple):
            return node if node.value else ast.Return(ast.Name("0"))
        return [ast.Assign([ast.Name(_results(len(node.value.elts)))], node.value), ast.Return(ast.Name("0"))]

    def visit_Assign(self, node: ast.Assign) -> ast.AST | list[ast.stmt]:
        called = self._called(node.value) if isinstance(node.value, ast.Call) else None
        if called is None or not called.results:
            return self.generic_visit(node)
        call = ast.Expr(ast.Name(self._call(node.value)))
        return [
            call,
            ast.Assign(list(map(self.visit, node.targets)), ast.Name(_results(len(called.results)))),
        ]

    def visit_While(self, node: ast.While) -> ast.AST:
        turn = self._turn(node)
        self.generic_visit(node)
        node.body.insert(0, turn)
        return node

    def visit_For(self, node: ast.For) -> ast.AST:
        steps = [self._turn(node)]
        is_range = isinstance(node.iter, ast.Call) and ast.unparse(node.iter.func) == "range"
        buffer = None if is_range else self._buffer(node.iter)
        self.generic_visit(node)
        if buffer is not None:
            place = f"v_{len(self.variables)}"
            self.variables[place[2:]] = "long long"
            steps.append(ast.Assign([node.target], ast.Name(f"{buffer}.data[{place}]")))
            node.target = ast.Name(place)
            node.iter = ast.Name(f"range({buffer}.size)")
        node.body[:0] = steps
        return node
