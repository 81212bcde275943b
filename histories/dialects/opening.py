"""Gives each field of a nested object a column of its own, for a batch of records at a time.

    {"Input": {"Op": "put", "Key": "x"}}    Input.Op is "put", and Input.Key is "x"
    {"op": {"Put": {"key": "x"}}}           an enum of Rust: op is "Put", and op.key is "x"
    {"result": "Ok(Some(1))"}               a printed result of Rust: result.Ok is 1
    {"result": {"Value": 1}}                result.Value is 1; beside "Timeout", the word of result is Value
    {"args": ["x", 1]}                      args.0 is "x", and args.1 is 1
    {"url": "http://n1/kv/x?q=1"}           url.path is "/kv/x"

An object keeps its own column too, since it may be a value. That has only the names of its `Members`, unless
one of them was rewritten.

Each column is as long as the log. So an object whose members keep getting new names, as in {"user7": 7}, is
one value in all records, and `Shapes` notices that.
"""

from __future__ import annotations

import json
import re
from functools import partial
from itertools import chain, repeat
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.limits import FIELDS

from ..coded import Coded, combined, first_given
from ..errors import HistoryError
from . import vocabulary
from .records import Members

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

MAX_DEPTH, MAX_MEMBERS, MAX_ARGUMENTS = 4, 40, 5
"""Limits on the nested objects and lists of a record whose members become fields of their own.

A deeper or larger object, or a longer list, is treated as a single value.
"""
MAX_NAMES, MAX_NAMES_BELOW = 100, 500
"""In a whole log, an object may have so many different names, and so many at all its depths, to be opened."""
URL_NAMES = frozenset({"url", "URL", "Url", "uri", "URI", "Uri"})
URL = re.compile(r"(?:\w+://[^/]*)?(/[^?#]*)")
RUST_RESULT = re.compile(r"(?P<variant>Ok|Err)\((?:Some\((?P<some>.+)\)|(?P<plain>.+))\)")
_NOTHING: dict[Any, Any] = {}


class Fields(NamedTuple):
    """Some records: the names that each one has, in its own order, and a column for each name."""

    layouts: Coded[tuple[Any, ...]]
    columns: Mapping[Any, Coded[Any]]

    @classmethod
    def of(cls, objects: Sequence[dict[Any, Any]], source: str = "") -> Fields:
        own_names = list(map(tuple, objects))
        layouts = Coded.by_keys(own_names, own_names)
        names = dict.fromkeys(chain.from_iterable(layouts.values))
        if len(names) > FIELDS.most:
            raise too_many_fields(source)
        return cls(layouts, {name: Coded.of(list(map(dict.get, objects, repeat(name)))) for name in names})


class Nested(Coded[Any]):
    """A column that has `Members` in the place of each object, whose values are in `members`."""

    def __init__(self, cells: Coded[Any], members: Fields) -> None:
        super().__init__(cells.codes, cells.values, is_compact=cells.is_compact)
        self.members = members

    def whole(self) -> Coded[Any]:
        """Return the column with its objects put together."""
        inner = {
            name: list(own.whole() if isinstance(own, Nested) else own)
            for name, own in self.members.columns.items()
        }
        cells = enumerate(self)
        return Coded.of(
            [{n: inner[n][at] for n in cell} if type(cell) is Members else cell for at, cell in cells]
        )


def too_many_fields(source: str) -> HistoryError:
    cure = "put the fields whose names keep changing into one object, or leave them out"
    return HistoryError(source, None, f"{FIELDS.exceeded()}; {cure}")


class CrowdedError(Exception):
    """The objects in a field have too many different names to be opened."""

    def __init__(self, path: str) -> None:
        self.path = path


class Shapes:
    """The names inside each field of a log, as far as it was read."""

    def __init__(self) -> None:
        self.closed: set[str] = set()
        """The fields that are not opened."""
        self.enums: set[str] = set()
        """The fields whose own columns have only the names of variants."""
        self.dotted: set[str] = set()
        """The fields that only look as if they were inside another, since their names have dots."""
        self._names: dict[str, set[Any]] = {}

    def note(self, path: str, names: Iterable[Any]) -> None:
        """Note the names inside a field. Raise `CrowdedError` if it, or the one around it, has too many."""
        known = self._names.setdefault(path, set())
        before = len(known)
        known.update(names)
        if len(known) > MAX_NAMES:
            raise CrowdedError(path)
        if len(known) > before:
            outermost = min((each for each in self._names if is_within(path, each)), key=len)
            if (
                sum(len(own) for each, own in self._names.items() if is_within(each, outermost))
                > MAX_NAMES_BELOW
            ):
                raise CrowdedError(outermost)

    def close(self, path: str) -> None:
        self.closed.add(path)
        self._names = {each: names for each, names in self._names.items() if not is_within(each, path)}


def is_within(path: str, outer: str) -> bool:
    """Return whether a field is another one, or lies inside it."""
    return f"{path}.".startswith(f"{outer}.")


class _Opened(NamedTuple):
    """Fields by their paths. They are `as_given` if the objects can be put together again from them."""

    layouts: Coded[tuple[str, ...]]
    columns: dict[str, Coded[Any]]
    as_given: bool


def opened(fields: Fields, shapes: Shapes) -> Fields:
    """Return the fields of some records together with all those inside them, by their paths.

    Raises:
        CrowdedError: a field has to be closed first.
    """
    layouts, columns, _ = _open(fields, "", 0, shapes)
    return Fields(layouts, columns)


def _open(fields: Fields, prefix: str, depth: int, shapes: Shapes) -> _Opened:
    columns: dict[str, Coded[Any]] = {}
    inner_layouts = {}
    as_given = True
    # A name with a dot may be the path of another field, which then overrules it.
    dotted = [name for name in fields.columns if "." in str(name)]
    has_dots = bool(dotted)
    shapes.dotted.update(() if prefix else dotted)
    for name, cells in fields.columns.items():
        member = _open_member(name, cells, f"{prefix}{name}", depth, shapes, keeps_objects=has_dots)
        for path, found in member.columns.items():
            columns[path] = first_given([found, columns[path]], len(found)) if path in columns else found
        if len(member.columns) > 1:
            inner_layouts[name] = member.layouts
        as_given = as_given and member.as_given and not has_dots

    def paths(names: tuple[Any, ...], *inner: tuple[str, ...]) -> tuple[str, ...]:
        inside = dict(zip(inner_layouts, inner, strict=True))
        return tuple(path for name in names for path in (f"{prefix}{name}", *inside.get(name, ())))

    return _Opened(combined(paths, fields.layouts, *inner_layouts.values()), columns, as_given)


def _open_member(
    name: Any, given: Coded[Any], path: str, depth: int, shapes: Shapes, *, keeps_objects: bool
) -> _Opened:
    """Return the column of one member and those inside it. The layouts have only the latter."""
    if isinstance(given, Nested):
        if not (keeps_objects or path in shapes.closed) and all(
            _stays(name, depth, c) for c in given.distinct()
        ):
            shapes.note(path, given.members.columns)
            inner = _open(given.members, f"{path}.", depth + 1, shapes)
            if inner.as_given:
                return inner._replace(columns={path: given} | inner.columns)
        given = given.whole()
    cells = given
    if vocabulary.RESULT.exactly(path) and str in cells.kinds and any(map(_is_printed, cells.distinct())):
        cells = cells.map(lambda cell: _result_of_rust(cell) if _is_printed(cell) else cell)
    is_plain = name not in URL_NAMES and not any(issubclass(kind, dict | list) for kind in cells.kinds)
    if is_plain or path in shapes.closed:
        return _Opened(Coded.same((), len(cells)), {path: cells}, as_given=True)
    are_plain = _are_plain_objects(name, depth, cells)
    insides = cells.compact() if are_plain else cells.map(partial(_inside, name, depth))
    shapes.note(path, chain.from_iterable(insides.values))
    members = Fields.of(insides.values)
    inner = _open(members, f"{path}.", depth + 1, shapes)
    names = members.layouts.at(insides.codes).map(Members)
    is_stored = inner.as_given and not keeps_objects
    if is_stored and are_plain:
        own: Coded[Any] = names
        has_tags = False
    else:
        own = combined(partial(_own_cell, is_stored=is_stored), cells, insides, names)
        has_tags = any(map(_is_enum, cells.distinct(), insides.values))
        shapes.enums.update([path] * has_tags)
    columns = {path: own} | {each: column.at(insides.codes) for each, column in inner.columns.items()}
    return _Opened(inner.layouts.at(insides.codes), columns, cells is given and not has_tags)


def _stays(name: Any, depth: int, cell: Any) -> bool:
    """Return whether opening a cell of a `Nested` column would give just what that has already."""
    if type(cell) is Members:
        return _inside(name, depth, example := dict.fromkeys(cell)) is example
    return _inside(name, depth, cell) is _NOTHING and not _is_printed(cell)


def _are_plain_objects(name: Any, depth: int, cells: Coded[Any]) -> bool:
    """Return whether all cells are objects whose fields are just their members."""
    if cells.kinds != {dict}:
        return False
    examples = dict(zip(map(tuple, cells.distinct()), cells.distinct(), strict=True))
    return all(_inside(name, depth, example) is example for example in examples.values())


def _inside(name: Any, depth: int, value: Any) -> dict[Any, Any]:
    """Return the fields that a value has, by their names."""
    if isinstance(value, dict) and depth < MAX_DEPTH and len(value) <= MAX_MEMBERS:
        if len(value) != 1 or not vocabulary.is_tag(str(name), str(tag := next(iter(value)))):
            return value
        inner = value[tag]
        return inner if isinstance(inner, dict) else {"args": inner if isinstance(inner, list) else [inner]}
    if type(value) is str and name in URL_NAMES and (url := URL.match(value)):
        return {"path": url[1]}  # the host says which node was asked
    if type(value) is list and vocabulary.holds_arguments(str(name)) and _are_arguments(value):
        return dict(enumerate(value))
    return _NOTHING


def _is_enum(value: Any, inside: dict[Any, Any]) -> bool:
    return isinstance(value, dict) and inside is not value and inside is not _NOTHING


def _own_cell(value: Any, inside: dict[Any, Any], names: Members, *, is_stored: bool) -> Any:
    if _is_enum(value, inside):
        return next(iter(value))
    return names if is_stored and inside is value and type(value) is dict else value


def _is_printed(value: Any) -> bool:
    return type(value) is str and value[-1:] == ")"


def _result_of_rust(text: str) -> Any:
    """Return a `Result` that Rust has printed as it would be in JSON. Any other text stays as it is."""
    found = RUST_RESULT.fullmatch(text)
    if found is None:
        return text
    inner = found["some"] or found["plain"]
    try:
        return {found["variant"]: None if inner in ("None", "()") else json.loads(inner)}
    except (ValueError, RecursionError):
        return {found["variant"]: inner}


def _are_arguments(values: list[Any]) -> bool:
    return len(values) <= MAX_ARGUMENTS and not any(isinstance(each, list | dict) for each in values)
