"""Compiled fast reader for JSON lines and EDN files with one plain entry per line.

Lines differ mostly in their process, time, index, key and value. The kernels put these into columns, and
number the distinct values and the distinct shapes, which are all the rest of an entry. Each distinct text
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
from .json_objects import parse_object
from .names import is_etcd
from .scan_entries import Entries, Operations, Shapes, Tables
from .scan_layouts import no_layouts
from .texts import TextSet, add

if TYPE_CHECKING:
    from array import array
    from collections.abc import Collection, Mapping

    from ..columns import Text
    from ..unread import Field
    from .edn_values import MapKeys
    from .in_memory import InMemory
    from .source import Source
    from .texts import Texts

_IN_COLUMNS = frozenset({"process", "time", "index", "key", "value"})
"""The fields that the kernels take out of an entry. The rest is its shape."""
_RECENT_TEXTS = 1 << 11
"""The length of `Tables.recent`: a power of two."""
_COLUMNS_OF_DRAFT = ("process", "f", "status", "invoke", "complete", "time", "end_time")
_TEXTS_PER_LINE = 2
"""A line adds at most its key and its value to a set of texts."""
_NO_FUNCTION = -1


class _GiveUp(Exception):  # noqa: N818 - no error
    """The file needs the general reader."""


class Scanned(NamedTuple):
    """A draft without values and results, the numbers of their texts, and the texts.

    A *simple* value is one that the kernels could write as JSON. It has a number from 0 up, and is parsed
    with all the others at once. A complex value needs the general parser, and has a number from -1 down.
    """

    draft: Draft
    values: array[int]
    results: array[int]
    simple: TextSet
    complex_values: list[Any]
    """In reverse order, so that their negative numbers index them."""

    def with_values(self) -> Draft:
        """Return the whole draft. Operations with equal values share one object."""
        simple_values = orjson.loads(self.simple.joined())
        if self.complex_values and (min(self.values) < 0 or min(self.results) < 0):
            table = simple_values + self.complex_values
            self.draft.values = list(map(table.__getitem__, self.values))
            self.draft.results = list(map(table.__getitem__, self.results))
        else:
            self.draft.values = Tabled.of(simple_values, self.values)
            self.draft.results = Tabled.of(simple_values, self.results)
        return self.draft


class _Shape(NamedTuple):
    """The content that all entries of one shape share."""

    kind: int
    f: str | None = None
    unapplied: bool = False
    error: Any = None
    unread: Mapping[Field, Any] | None = None
    nemesis: dict[str, Any] | None = None
    invocation_fields: Collection[str] = ()

    @property
    def has_details(self) -> bool:
        """Whether it says something for which the kernels have no column."""
        return self.unapplied or any(each is not None for each in (self.error, self.unread, self.nemesis))

    def add_details(self, draft: Draft, position: int, index: int) -> None:
        """Record that for the entry at a position, which belongs to the operation with this index."""
        if self.nemesis is not None:
            draft.nemesis.append({**self.nemesis, "position": position})
        if self.unapplied:
            draft.unapplied.add(index)
        if self.error is not None:
            draft.errors[index] = self.error
        if self.unread is not None:
            draft.add_unread(index, self.unread)


def scan_file(source: Source | InMemory, *, edn: bool) -> Scanned | None:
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
    """Reads one file block by block: scan its lines, parse the new texts, pair entries into operations."""

    def __init__(self, *, edn: bool) -> None:
        self._is_edn = edn
        self._map_keys: MapKeys | None = None
        # What the kernels remember between blocks.
        self._simple_texts = TextSet()
        self._complex_texts = TextSet()
        self._shape_texts = TextSet()
        self._layouts = no_layouts()
        self._recent_texts = zeros(_RECENT_TEXTS)
        # What those texts mean, by their numbers.
        self._complex_values: list[Any] = []
        self._shapes: list[_Shape] = []
        self._shape_columns = Shapes(filled(0, 0), filled(0, 0), filled(0, 0))
        # The operations so far. The columns have spare room at their ends.
        self._draft = Draft()
        self._columns = {name: filled(0, 0) for name in (*_COLUMNS_OF_DRAFT, "key", "value", "result")}
        self._operation_count = 0
        self._open_operation: dict[int, int] = {}
        """By process, the index of its open operation or `NEVER`."""
        # Text 0 is null, so that an entry without a key or a value needs no special case.
        _add(self._simple_texts.with_room(1, len(b"null")), b"null")

    def read(self, source: Source | InMemory) -> Scanned:
        place_in_file = scan.BEFORE
        first_line = 1
        for block, lacks_newline in source.whole_lines():
            text = block + b"\n" if lacks_newline else block
            line_count = scan.count_lines(text)
            entries = Entries(*(filled(line_count, 0) for _ in Entries._fields))
            tables = self._tables_with_room(line_count, len(text))
            entry_count, place_in_file = scan.scan_lines(text, first_line, place_in_file, tables, entries)
            if entry_count < 0:
                raise _GiveUp
            self._parse_new_texts()
            self._pair(entries, entry_count)
            self._record_lines(entries, entry_count)
            first_line += line_count
        is_complete = place_in_file in (scan.BARE, scan.AFTER)  # no list of entries is left open
        if not is_complete or not self._operation_count:
            raise _GiveUp
        return self._finish()

    def _tables_with_room(self, line_count: int, byte_count: int) -> Tables:
        """Make room for all texts of a block, since a kernel can't grow a table."""
        room = (_TEXTS_PER_LINE * line_count, 2 * byte_count)  # EDN grows when it is written as JSON
        return Tables(
            self._simple_texts.with_room(*room),
            self._complex_texts.with_room(*room),
            self._shape_texts.with_room(*room),
            self._layouts,
            self._recent_texts,
            self._is_edn,
        )

    def _parse_new_texts(self) -> None:
        for number in range(len(self._shapes), len(self._shape_texts)):
            self._add_shape(self._parse_shape(bytes(self._shape_texts[number])))
        # The general parsers take whole entries, so each value is wrapped in one.
        wrapper = b"{:value %b}" if self._is_edn else b'{"value":%b}'
        for number in range(len(self._complex_values), len(self._complex_texts)):
            entry = self._parse_entry(wrapper % self._complex_texts[number])
            if len(entry) != 1:
                raise _GiveUp
            self._complex_values.append(entry["value"])

    def _add_shape(self, shape: _Shape) -> None:
        """Register a new shape. Shapes and invoked functions are numbered in order of appearance."""
        functions = self._draft.function_numbers
        if shape.kind == scan.INVOKE:
            functions.setdefault(str(shape.f), len(functions))
        if shape.f is None:
            function = _NO_FUNCTION
        elif shape.f in functions:
            function = functions[shape.f]
        else:  # it completes a function that was never invoked
            raise _GiveUp
        self._shapes.append(shape)
        self._draft.invocation_fields.update(shape.invocation_fields)
        self._shape_columns.kind.append(shape.kind)
        self._shape_columns.f.append(function)
        self._shape_columns.remark.append(shape.has_details)

    def _parse_entry(self, text: bytes) -> dict[str, Any]:
        if not self._is_edn:
            try:
                return parse_object(text, "", 0)
            except HistoryError as error:
                raise _GiveUp from error
        from .edn import parse_forms
        from .edn_values import MapKeys

        self._map_keys = self._map_keys or MapKeys()
        match parse_forms(text.decode(), self._map_keys):
            case [dict() as entry]:
                return entry
        raise _GiveUp

    def _parse_shape(self, text: bytes) -> _Shape:
        """Parse an EDN tag (if any), a newline and the members; or a whole line, which is the nemesis's."""
        tag, _, members = text.partition(b"\n")
        if members:
            return _shape_of_client(self._parse_entry(b"%b{%b}" % (tag, members)))
        entry = self._parse_entry(text)
        if entry.get("process") != NEMESIS or is_etcd(entry):
            raise _GiveUp
        return _Shape(scan.NEMESIS, nemesis=entry)

    def _pair(self, entries: Entries, entry_count: int) -> None:
        """Begin an operation for each invocation of a block, and end one for each completion."""
        first_position = self._draft.lines.count
        for grown in self._columns.values():
            grown.extend(filled(self._operation_count + entry_count - len(grown), 0))
        # For each entry whose shape has details, the kernel writes its number and its operation's index.
        detailed = zeros(2 * entry_count)
        operations = Operations(
            **self._columns, remarked=detailed, before=self._operation_count, entries=first_position
        )
        # A kernel has no dictionaries, so the block's processes are numbered from 0.
        process_numbers, first_entries = number_rows(entries.process[:entry_count])
        processes = picked(entries.process, first_entries)
        open_operations = column(map(self._open_operation.get, processes, repeat(NEVER)))
        self._operation_count, detailed_count = scan.pair(
            entries, self._shape_columns, process_numbers, open_operations, operations
        )
        if self._operation_count < 0:
            raise _GiveUp
        self._open_operation.update(zip(processes, open_operations, strict=True))
        pairs = detailed[: 2 * detailed_count]
        for entry, index in zip(pairs[::2], pairs[1::2], strict=True):
            self._shapes[entries.shape[entry]].add_details(self._draft, first_position + entry, index)

    def _record_lines(self, entries: Entries, entry_count: int) -> None:
        """Record the line numbers of a block's entries, as runs of consecutive lines."""
        run_starts = zeros(entry_count)
        run_count = scan.find_runs(entries.line, entry_count, run_starts)
        for start, end in pairwise([*run_starts[:run_count], entry_count]):
            self._draft.lines.add(entries.line[start], end - start)

    def _finish(self) -> Scanned:
        draft = self._draft
        columns = self._columns
        for grown in columns.values():
            del grown[self._operation_count :]
        for name in _COLUMNS_OF_DRAFT:
            setattr(draft, name, columns[name])
        draft.functions = list(draft.function_numbers)
        draft.key, first_uses = number_rows(columns["key"])
        for index in first_uses:
            draft.keys.number(orjson.loads(self._simple_texts[columns["key"][index]]))
        complex_values = self._complex_values[::-1]
        return Scanned(draft, columns["value"], columns["result"], self._simple_texts, complex_values)


def _shape_of_client(fields: dict[str, Any]) -> _Shape:
    """Interpret a shape by running a sample entry through the builder's fast path."""
    f = fields.get("f", "")
    if type(f) is not str or not _IN_COLUMNS.isdisjoint(fields) or is_etcd(fields):
        raise _GiveUp
    is_invocation = fields.get("type") == "invoke"
    if is_invocation:
        entries = [{"process": 0, **fields}]
    else:
        entries = [{"process": 0, "type": "invoke", "f": f}, {"process": 0, "f": f, "value": 0, **fields}]
    sample = Draft()
    sample.function_numbers[f] = 0
    if take_plain(sample, entries, 0) < len(entries):
        raise _GiveUp
    kind = scan.INVOKE if is_invocation else sample.status[0]
    details = (bool(sample.unapplied), sample.errors.get(0), sample.unread.get(0))
    return _Shape(kind, fields.get("f"), *details, invocation_fields=sample.invocation_fields)
