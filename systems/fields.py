"""Message validation: derives a message's fields and their types from its handler's signature.

    def on_vote(self, src: str, txn: str, yes: bool) -> None

accepts bodies with exactly the fields `txn`, a string, and `yes`, a boolean. A parameter with a default is
optional. A parameter without a type, or with a non-JSON type, accepts any value. So does any parameter of a
record's handler, since the node has written that record itself.

The contents of a peer's lists are trusted. Client requests are checked to the full depth of the annotation,
so a handler with `value: list[tuple[str, int]]` gets pairs of a string and an integer.

Every message is validated, so a reader function is generated once for each handler. That is twice as fast as
inspecting the parameters each time.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import keyword
import re
from functools import cache
from typing import TYPE_CHECKING, Any, NamedTuple

from .request import restored

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .contract import Body, Json

RESERVED = frozenset(f"{word}_" for word in (*keyword.kwlist, *dir(builtins), "after", "delay"))
"""Parameter names with a trailing underscore, for fields whose names Python or `Node`'s methods reserve."""

TYPES: Mapping[str, tuple[type, ...]] = {
    "None": (type(None),),
    "bool": (bool,),
    "int": (int,),
    "float": (int, float),
    "str": (str,),
    "list": (list,),
    "tuple": (list,),
    "Sequence": (list,),
    "dict": (dict,),
    "Mapping": (dict,),
}
"""The decoded JSON types that match each annotation."""


class Fields:
    """The fields that one handler accepts: its parameters after the first `skip`.

    `prefix` is that of the handler's name, which says where the fields come from.
    """

    def __init__(self, handler: Callable[..., None], skip: int, prefix: str = "on_") -> None:
        parameters = {_plain(p.name): p for p in list(inspect.signature(handler).parameters.values())[skip:]}
        self.types = {name: _text(parameter.annotation) for name, parameter in parameters.items()}
        """The annotation of each field, as text."""
        self._types = {name: () if prefix == "wrote_" else _types(text) for name, text in self.types.items()}
        self._may_be_requests = {
            name
            for name, parameter in parameters.items()
            if prefix != "serve_"
            and (parameter.annotation is parameter.empty or "Request" in self.types[name])
        }
        self._defaults = {name: p.default for name, p in parameters.items() if p.default is not p.empty}
        nested = {name: ast.parse(text, mode="eval").body for name, text in self.types.items() if "[" in text}
        self._inside = {name: _inside(annotation) for name, annotation in nested.items()}
        self.read = self._reader()
        """Return the handler's arguments from a body, or None if the body doesn't match."""

    def explain(self, body: Body) -> str:
        """Describe why `read` rejected a body."""
        for name, types in self._types.items():
            if name not in body:
                if name not in self._defaults:
                    return f"needs {name!r}"
            elif types and type(body[name]) not in types:
                return f"needs {name!r} as {' or '.join(each.__name__ for each in types)}"
        more = [name for name in body if name != "type" and name not in self._types]
        return f"takes no {more[0]!r}"

    def misfit(self, body: Body) -> str | None:
        """Describe a type error nested inside the fields of a body that `read` accepted, or return None."""
        for name, fits in self._inside.items():
            if name in body and not fits(body[name]):
                return f"needs {name!r} as {self.types[name]}"
        return None

    def _reader(self) -> Callable[[Body], tuple[Json, ...] | None]:
        names = list(self._types)
        scope: dict[str, Any] = {"known": {"type", *names}, "NoneType": type(None), "restored": restored}
        lines = []
        tests = []
        for at, name in enumerate(names):
            if name in self._defaults:
                scope[f"default{at}"] = self._defaults[name]
                lines.append(f"  v{at} = body.get({name!r}, default{at})")
            else:
                lines.append(f"  v{at} = body[{name!r}]")
            if name in self._may_be_requests:
                lines.append(f"  if type(v{at}) is list: v{at} = restored(v{at})")
            elif self._types[name]:
                wrong = [f"type(v{at}) is not {each.__name__}" for each in self._types[name]]
                if name in self._defaults:  # the default may have another type
                    wrong.append(f"v{at} is not default{at}")
                tests.append(" and ".join(wrong))
        tests.append("not known.issuperset(body)" if self._defaults else f"len(body) != {len(names) + 1}")
        text = "\n".join(
            [
                "def read(body):",
                " try:",
                *lines,
                "  pass",
                " except KeyError:",
                "  return None",
                f" if {' or '.join(tests)}:",
                "  return None",
                f" return ({''.join(f'v{at}, ' for at in range(len(names)))})",
            ]
        )
        exec(text, scope)  # noqa: S102  made of the names in a signature, never of a message
        reader: Callable[[Body], tuple[Json, ...] | None] = scope["read"]
        return reader


class Handler(NamedTuple):
    """A handler method, its fields, and the function that reads them from a message."""

    call: Callable[..., None]
    fields: Fields
    read: Callable[[Body], tuple[Json, ...] | None]


@cache
def handlers_of(node: type) -> dict[str, dict[str, Handler]]:
    """Return a class's handlers by prefix and type. `serve_final_read` is also listed as "final-read"."""
    handlers = {
        prefix: {
            name.removeprefix(prefix): Handler(getattr(node, name), fields, fields.read)
            for name in dir(node)
            if name.startswith(prefix) and name != "serve_any"
            for fields in [Fields(getattr(node, name), skip, prefix)]
        }
        for prefix, skip in (("on_", 2), ("serve_", 2), ("wrote_", 1))
    }
    with_hyphens = {kind.replace("_", "-"): handler for kind, handler in handlers["serve_"].items()}
    handlers["serve_"] = with_hyphens | handlers["serve_"]
    return handlers


def body_of(kind: str, fields: dict[str, Json]) -> dict[str, Json]:
    """Return the body of that type with these fields."""
    return {"type": kind, **plain(fields)}


def plain(fields: dict[str, Json]) -> dict[str, Json]:
    """Return keyword arguments as JSON fields, without the underscore of reserved words such as `from_`."""
    if RESERVED.isdisjoint(fields):
        return fields
    return {_plain(name): value for name, value in fields.items()}


def _plain(name: str) -> str:
    return name[:-1] if name in RESERVED else name


def _text(annotation: Any) -> str:
    """Return an annotation as text, because not every annotation can be evaluated."""
    if isinstance(annotation, str):
        return annotation
    return annotation.__name__ if type(annotation) is type else str(annotation)


def _inside(annotation: ast.expr) -> Callable[[Json], bool]:
    """Return a predicate that checks a value against an annotation, to its full depth."""
    if isinstance(annotation, ast.BinOp):  # a union
        left = _inside(annotation.left)
        right = _inside(annotation.right)
        return lambda value: left(value) or right(value)
    parts: list[ast.expr] = []
    if isinstance(annotation, ast.Subscript):
        inner = annotation.slice
        parts = inner.elts if isinstance(inner, ast.Tuple) else [inner]
        annotation = annotation.value
    name = ast.unparse(annotation)
    types = TYPES.get(name, ())
    tests = [_inside(part) for part in parts if ast.unparse(part) != "..."]
    if not types or not tests:
        return lambda value: not types or type(value) in types
    if types == (dict,):
        return lambda value: type(value) is dict and all(map(tests[-1], value.values()))
    if name == "tuple" and len(tests) == len(parts):
        return lambda value: (
            type(value) is list
            and len(value) == len(tests)
            and all(test(each) for test, each in zip(tests, value, strict=True))
        )
    return lambda value: type(value) is list and all(map(tests[0], value))


def _types(text: str) -> tuple[type, ...]:
    """Return the types that an annotation allows; () allows any."""
    while (outer := re.sub(r"\[[^][]*\]", "", text)) != text:  # without type arguments
        text = outer
    allowed = [TYPES.get(name.strip(), ()) for name in text.split("|")]
    return tuple(dict.fromkeys(kind for types in allowed for kind in types)) if all(allowed) else ()
