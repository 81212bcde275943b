"""Compiled fast reader for JSON lines and EDN files with one plain entry per line.

Lines differ mostly in their process, time, index, key and value. The kernels put these into columns, and
number the distinct values and the distinct *shapes*, which are all the rest of an entry. Each distinct text
is then parsed once by the general parser of its format, and the builder's fast path decides whether a shape
is plain. So the scanner has no rules or error messages of its own: on unsupported or invalid input it gives
up, and the general reader starts from the beginning. Most lines match the layout of an earlier one and are
not parsed at all (`scan_layouts.py`).
"""

from __future__ import annotations

from itertools import pairwise, repeat
from typing import TYPE_CHECKING, Any, NamedTuple

import orjson

from splitbrain.kernels.runtime import is_compiled, kernel

from ..builder import NEMESIS
from ..builder_fast_path import take_plain
from ..columns import column, filled, number_rows, picked, zeros
from ..errors import HistoryError
from ..history import NEVER, Draft
from ..tabled import Tabled
from . import scan_entries as scan
from .etcd_reports import is_etcd
from .json_lines import parse_object
from .scan_entries import Entries, Operations, Shapes, Tables
from .scan_layouts import no_layouts
from .texts import TextSet, add

if TYPE_CHECKING:
    from array import array

    from ..columns import Text
    from .edn_values import MapKeys
    from .source import Source
    from .texts import Texts

_IN_COLUMNS = frozenset({"process", "time", "index", "key", "value"})
_RECENT = 1 << 11
"""The length of `Tables.recent`: a power of two."""
_OF_DRAFT = ("process", "f", "status", "invoke", "complete", "time", "end_time")


class _GiveUp(Exception):  # noqa: N818 - no error
    """The file needs the general reader."""


class Scanned(NamedTuple):
    """A draft without values and results, the numbers of their texts, and the texts."""

    draft: Draft
    values: array[int]
    results: array[int]
    simple: TextSet
    other: list[Any]
    """The values that are not simple, reversed so that their negative numbers index them."""

    def with_values(self) -> Draft:
        """Return the whole draft. Operations with equal values share one object."""
        simple = orjson.loads(self.simple.joined())
        if self.other and min(min(self.values), min(self.results)) < 0:  # noqa: PLW3301 - two columns
            table = simple + self.other
            self.draft.values = list(map(table.__getitem__, self.values))
            self.draft.results = list(map(table.__getitem__, self.results))
        else:
            self.draft.values, self.draft.results = (
                Tabled.of(simple, self.values),
                Tabled.of(simple, self.results),
            )
        return self.draft


class _Shape(NamedTuple):
    """The content that all entries of one shape share."""

    kind: int
    f: str | None = None
    unapplied: bool = False
    error: Any = None
    nemesis: dict[str, Any] | None = None


def scan_file(source: Source, *, edn: bool) -> Scanned | None:
    """Scan a file, or return None if it needs the general reader."""
    if not is_compiled(scan.scan_lines):
        return None
    try:
        return _Scanner(edn=edn).read(source)
    except (_GiveUp, ValueError):
        return None


@kernel
def _add(texts: Texts, text: Text) -> int:
    return add(texts, text, 0, len(text))


class _Scanner:
    def __init__(self, *, edn: bool) -> None:
        self._edn = edn
        self._simple, self._other, self._shape_texts = TextSet(), TextSet(), TextSet()
        self._shapes: list[_Shape] = []
        self._others: list[Any] = []
        self._layouts, self._recent = no_layouts(), zeros(_RECENT)
        self._draft = Draft()
        self._map_keys: MapKeys | None = None
        self._described = Shapes(filled(0, 0), filled(0, 0), filled(0, 0))
        self._operations = {name: filled(0, 0) for name in (*_OF_DRAFT, "key", "value", "result")}
        self._count = 0
        self._running: dict[int, int] = {}
        """By process, its open operation or `NEVER`."""
        _add(self._simple.with_room(1, 4), b"null")

    def read(self, source: Source) -> Scanned:
        where, line = scan.BEFORE, 1
        for block, torn in source.whole_lines():
            text = block + b"\n" if torn else block
            if not text.isascii():
                text.decode()
            lines, size = scan.count_lines(text), 2 * len(text)
            sets = (self._simple, self._other, self._shape_texts)
            simple, other, shapes = (each.with_room(2 * lines, size) for each in sets)
            entries = Entries(*(filled(lines, 0) for _ in Entries._fields))
            tables = Tables(simple, other, shapes, self._layouts, self._recent, self._edn)
            count, where = scan.scan_lines(text, line, where, tables, entries)
            if count < 0:
                raise _GiveUp
            self._parse_new_texts()
            self._pair(entries, count)
            line += lines
        if where not in (scan.BARE, scan.AFTER) or not self._count:
            raise _GiveUp
        return self._finish()

    def _parse_new_texts(self) -> None:
        for number in range(len(self._shapes), len(self._shape_texts)):
            self._describe(self._shape(bytes(self._shape_texts[number])))
        for number in range(len(self._others), len(self._other)):
            entry = self._parse((b"{:value %b}" if self._edn else b'{"value":%b}') % self._other[number])
            if len(entry) != 1:
                raise _GiveUp
            self._others.append(entry["value"])

    def _describe(self, shape: _Shape) -> None:
        """Register a new shape. Shapes and invoked functions are numbered in order of appearance."""
        numbers = self._draft.function_numbers
        if shape.kind == scan.INVOKE:
            numbers.setdefault(str(shape.f), len(numbers))
        if shape.f is not None and shape.f not in numbers:
            raise _GiveUp
        self._shapes.append(shape)
        self._described.kind.append(shape.kind)
        self._described.f.append(-1 if shape.f is None else numbers[shape.f])
        self._described.remark.append(shape.unapplied or shape.error is not None or shape.nemesis is not None)

    def _parse(self, text: bytes) -> dict[str, Any]:
        if not self._edn:
            try:
                return parse_object(text, "", 0)
            except HistoryError as error:
                raise _GiveUp from error
        from .edn import parse_forms  # noqa: PLC0415 - its patterns take milliseconds to compile
        from .edn_values import MapKeys  # noqa: PLC0415 - as above

        self._map_keys = self._map_keys or MapKeys()
        match parse_forms(text.decode(), self._map_keys):
            case [dict() as entry]:
                return entry
        raise _GiveUp

    def _shape(self, text: bytes) -> _Shape:
        """Interpret a shape by running a sample entry through the builder's fast path."""
        tag, _, members = text.partition(b"\n")
        if not members:
            entry = self._parse(text)
            if entry.get("process") != NEMESIS or is_etcd(entry):
                raise _GiveUp
            return _Shape(scan.NEMESIS, nemesis=entry)
        fields = self._parse(b"%b{%b}" % (tag, members))
        f = fields.get("f", "")
        if type(f) is not str or not _IN_COLUMNS.isdisjoint(fields) or is_etcd(fields):
            raise _GiveUp
        draft, invocation = Draft(), {"process": 0, "type": "invoke", "f": f}
        draft.function_numbers[f] = 0
        invokes = fields.get("type") == "invoke"
        entries = (
            [{"process": 0, **fields}]
            if invokes
            else [invocation, {"process": 0, "f": f, "value": 0, **fields}]
        )
        if take_plain(draft, entries, 0) < len(entries):
            raise _GiveUp
        kind = scan.INVOKE if invokes else draft.status[0]
        return _Shape(kind, fields.get("f"), bool(draft.unapplied), draft.errors.get(0))

    def _pair(self, entries: Entries, size: int) -> None:
        """Add the first `size` entries to the operations."""
        draft, before = self._draft, self._draft.lines.count
        for each in self._operations.values():
            each.extend(filled(self._count + size - len(each), 0))
        found = Operations(**self._operations, remarked=zeros(2 * size), before=self._count, entries=before)
        process, firsts = number_rows(entries.process[:size])
        named = picked(entries.process, firsts)
        running = column(map(self._running.get, named, repeat(NEVER)))
        self._count, remarked = scan.pair(entries, self._described, process, running, found)
        if self._count < 0:
            raise _GiveUp
        self._running.update(zip(named, running, strict=True))
        for entry, index in zip(
            found.remarked[: 2 * remarked : 2], found.remarked[1 : 2 * remarked : 2], strict=True
        ):
            _take_remark(draft, self._shapes[entries.shape[entry]], before + entry, index)
        runs = zeros(size)
        for begin, end in pairwise([*runs[: scan.find_runs(entries.line, size, runs)], size]):
            draft.lines.add(entries.line[begin], end - begin)

    def _finish(self) -> Scanned:
        draft, found = self._draft, self._operations
        for each in found.values():
            del each[self._count :]
        for name in _OF_DRAFT:
            setattr(draft, name, found[name])
        draft.functions = list(draft.function_numbers)
        draft.key, firsts = number_rows(found["key"])
        for first in firsts:
            draft.keys.number(orjson.loads(self._simple[found["key"][first]]))
        return Scanned(draft, found["value"], found["result"], self._simple, self._others[::-1])


def _take_remark(draft: Draft, shape: _Shape, position: int, index: int) -> None:
    if shape.nemesis is not None:
        draft.nemesis.append({**shape.nemesis, "position": position})
    if shape.unapplied:
        draft.unapplied.add(index)
    if shape.error is not None:
        draft.errors[index] = shape.error
