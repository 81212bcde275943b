"""The kernels of the scanner (`scanner.py`): from lines to entries, and from entries to operations."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.kernels.runtime import kernel, part

from ..columns import eight_bytes
from ..history import INFO, NEVER, NO_TIME, OK
from .scan_layouts import NO_HOLE, NO_NODE, ROOT, follow, learn
from .scan_values import (
    CLOSE_LIST,
    CLOSE_MAP,
    CLOSE_ROUND,
    COLON,
    COMMA,
    EQUALS,
    HASH,
    LINE_END,
    NUL,
    OPEN_LIST,
    OPEN_MAP,
    OPEN_ROUND,
    QUOTE,
    SEMICOLON,
    after_any,
    after_blanks,
    after_name,
    after_null,
    after_simple,
    after_word,
    as_word,
    read_integer,
    word_of,
)
from .texts import WRITTEN, add, append, finish, start

if TYPE_CHECKING:
    from ..columns import Column, Text
    from .scan_layouts import Layouts
    from .texts import Texts

PROCESS, TIME, INDEX, KEY, VALUE = map(word_of, ("process", "time", "index", "key", "value"))
_PROCESS, _TIME, _INDEX, _KEY, _VALUE = 1, 2, 4, 8, 16
"""The members that have a column, as bits."""
NULL = 0
"""The number of null among the simple values."""
MISSING = 1 << 62
"""The value number of an entry without a value."""
_NO_PROCESS = -(2**63)
_EACH_BYTE = 0x0101010101010101
INVOKE, NEMESIS = 3, 4
"""Kinds of shape, in addition to the completion statuses."""
BEFORE, BARE, INSIDE, AFTER = range(4)
"""Scanner states: EDN may have brackets around all entries. The closing byte is added to `INSIDE`."""


class Entries(NamedTuple):
    """A column for each part of an entry. `key` and `value` are numbers of texts, negative if not simple."""

    line: Column
    process: Column
    time: Column
    key: Column
    value: Column
    shape: Column


class Tables(NamedTuple):
    """The distinct simple values, other values, shapes and layouts of a file, and whether it is EDN."""

    simple: Texts
    other: Texts
    shapes: Texts
    layouts: Layouts
    recent: Column
    """A cache of recent integer values: pairs of integer and text number, indexed by the low bits."""
    edn: int


class Shapes(NamedTuple):
    """By shape: its status, `INVOKE` or `NEMESIS`; its function (-1: none); whether it has a remark."""

    kind: Column
    f: Column
    remark: Column


class Operations(NamedTuple):
    """The columns of `History`, with numbers of texts for keys and values, and the entries with remarks."""

    process: Column
    f: Column
    key: Column
    status: Column
    invoke: Column
    complete: Column
    time: Column
    end_time: Column
    value: Column
    result: Column
    remarked: Column
    before: int
    entries: int
    """`before` and `entries` count the operations and entries of earlier blocks."""


@kernel
def count_lines(text: Text) -> int:
    """Count the line feeds, eight bytes at a time."""
    count = 0
    for word in range((len(text) + 7) // 8):
        other = eight_bytes(text, 8 * word) ^ _EACH_BYTE * LINE_END
        is_other = (other | (other & _EACH_BYTE * 0x7F) + _EACH_BYTE * 0x7F) >> 7 & _EACH_BYTE
        count += 8 - (is_other * _EACH_BYTE >> 56 & 0xFF)
    return count


@kernel
def scan_lines(text: Text, line: int, where: int, tables: Tables, entries: Entries) -> tuple[int, int]:
    """Scan whole lines. Return the number of entries (-1: something is not understood), and `where`."""
    at = count = 0
    while at < len(text):
        at = after_blanks(text, at, tables.edn)
        if tables.edn and where == BEFORE and text[at] in (OPEN_LIST, OPEN_ROUND):
            where = INSIDE + (CLOSE_LIST if text[at] == OPEN_LIST else CLOSE_ROUND)
            at = after_blanks(text, at + 1, tables.edn)
        if text[at] in (OPEN_MAP, HASH) and where != AFTER:
            entries.line[count] = line
            where = max(where, BARE)
            end = _scan_known(text, at, tables, entries, count)
            at = end if end >= 0 else _scan_entry(text, at, tables, entries, count)
            if at < 0:
                return -1, where
            at = after_blanks(text, at, tables.edn)
            count = count + 1
        if where > AFTER and where == INSIDE + text[at]:
            at = after_blanks(text, at + 1, tables.edn)
            where = AFTER
        if tables.edn and text[at] == SEMICOLON:
            # A comment that may name a field is left to the general reader (`left_out.py`).
            while text[at] not in (LINE_END, COLON, EQUALS, NUL):
                at += 1
        if text[at] != LINE_END:
            return -1, where
        at = at + 1
        line = line + 1
    return count, where


@part
def _scan_known(text: Text, at: int, tables: Tables, entries: Entries, entry: int) -> int:
    """Scan an entry of a layout that was seen before, and return its end; or -1 if it has another."""
    entries.time[entry] = NO_TIME
    entries.key[entry] = NULL
    entries.value[entry] = MISSING
    node = ROOT
    while at >= 0:
        node = follow(tables.layouts, node, text, at)
        if node == NO_NODE:
            break
        at += tables.layouts.length[node]
        if tables.layouts.hole[node] == NO_HOLE:
            entries.shape[entry] = tables.layouts.shape[node]
            return at
        at = _scan_hole(text, at, tables.layouts.hole[node], tables, entries, entry)
    return -1


@part
def _scan_entry(text: Text, begin: int, tables: Tables, entries: Entries, entry: int) -> int:
    """Scan one entry, and return its end. Its shape is its tag, a line feed and the other members.

    Without a number for its process, the whole entry is its shape.
    """
    at = after_word(text, begin + 1) if tables.edn and text[begin] == HASH else begin
    start(tables.shapes)
    append(tables.shapes, text, begin, at)
    tables.shapes.pool[tables.shapes.state[WRITTEN] - 1] = LINE_END
    at = after_blanks(text, at, tables.edn)
    if text[at] != OPEN_MAP:
        return -1
    entries.process[entry] = _NO_PROCESS
    entries.time[entry] = NO_TIME
    entries.key[entry] = NULL
    entries.value[entry] = MISSING
    at = after_blanks(text, at + 1, tables.edn)
    seen = 0
    holes = 0
    found = tables.layouts.found
    while True:
        member, hole, at = _scan_member(text, at, tables, entries, entry)
        if at < 0 or seen & member:
            return -1
        found[3 * holes] = member
        found[3 * holes + 1] = hole
        found[3 * holes + 2] = at
        holes += member != NO_HOLE
        at = after_blanks(text, at, tables.edn)
        seen = seen | member
        if text[at] == CLOSE_MAP:
            break
        if not tables.edn:
            if text[at] != COMMA:
                return -1
            at = after_blanks(text, at + 1, tables.edn)
    if entries.process[entry] == _NO_PROCESS:
        entries.shape[entry] = add(tables.shapes, text, begin, at + 1)
    else:
        entries.shape[entry] = finish(tables.shapes, tables.shapes.state[WRITTEN] - 1)
        learn(tables.layouts, text, begin, at + 1, holes, entries.shape[entry])
    return at + 1


@part
def _scan_member(
    text: Text, begin: int, tables: Tables, entries: Entries, entry: int
) -> tuple[int, int, int]:
    """Scan one member. Return its bit if it has a column, where its value begins, and its end."""
    edn = tables.edn
    at = after_name(text, begin, edn)
    if at < 0:
        return NO_HOLE, 0, -1
    name = as_word(text, begin + 1, at - (text[begin] == QUOTE))
    at = after_blanks(text, at, edn)
    if not edn:
        if text[at] != COLON:
            return NO_HOLE, 0, -1
        at = after_blanks(text, at + 1, edn)
    member = _PROCESS * (name == PROCESS) | _TIME * (name == TIME) | _INDEX * (name == INDEX)
    member |= _KEY * (name == KEY) | _VALUE * (name == VALUE)
    end = -1 if member == NO_HOLE else _scan_hole(text, at, member, tables, entries, entry)
    if end >= 0 or member in (_KEY, _VALUE):
        return member, at, end
    end = after_any(text, at, edn)
    append(tables.shapes, text, begin, max(begin, end))
    return NO_HOLE, at, end


@part
def _scan_hole(text: Text, at: int, member: int, tables: Tables, entries: Entries, entry: int) -> int:
    """Put the value of a member into its column, and return its end."""
    if member in (_KEY, _VALUE):
        end, number = _scan_value(text, at, tables)
    else:
        end, number = read_integer(text, at)
    if end < 0:
        return -1
    if member == _PROCESS:
        entries.process[entry] = number
    elif member == _VALUE:
        entries.value[entry] = number
    elif member == _TIME:
        entries.time[entry] = number
    elif member == _KEY:
        entries.key[entry] = number
    return end


@part
def _scan_value(text: Text, at: int, tables: Tables) -> tuple[int, int]:
    """Return the end of a value, and its number."""
    end, whole = read_integer(text, at)
    if end < 0:
        end = after_null(text, at, tables.edn)
        if end >= 0:
            return end, NULL
        end, number = _number_value(text, at, tables)
        return end, number
    place = 2 * whole & len(tables.recent) - 1
    if tables.recent[place] != whole or tables.recent[place + 1] == NULL:
        end, number = _number_value(text, at, tables)
        tables.recent[place] = whole
        tables.recent[place + 1] = number
    return end, tables.recent[place + 1]


@part
def _number_value(text: Text, at: int, tables: Tables) -> tuple[int, int]:
    written = start(tables.simple)
    end, written = after_simple(text, at, tables.edn, tables.simple.pool, written)
    if end >= 0:
        tables.simple.pool[written] = COMMA
        return end, finish(tables.simple, written)
    end = after_any(text, at, tables.edn)
    return end, 0 if end < 0 else -1 - add(tables.other, text, at, end)


@kernel
def pair(
    entries: Entries, shapes: Shapes, process: Column, running: Column, found: Operations
) -> tuple[int, int]:
    """Pair entries into operations. `running` maps the dense numbers in `process` to open operations.

    Returns the number of operations (-1: an entry is not plain) and of entries with remarks.
    """
    count = found.before
    remarked = 0
    for entry in range(len(process)):
        if entries.key[entry] < 0:
            return -1, 0
        shape = entries.shape[entry]
        index = running[process[entry]]
        if shapes.kind[shape] == INVOKE:
            if index != NEVER:
                return -1, 0
            _begin(entries, entry, shapes.f[shape], found, count)
            running[process[entry]] = count
            count += 1
        elif shapes.kind[shape] != NEMESIS:
            if index == NEVER or shapes.f[shape] not in (-1, found.f[index]):
                return -1, 0
            if not _end(entries, entry, shapes.kind[shape], found, index):
                return -1, 0
            running[process[entry]] = NEVER
        if shapes.remark[shape]:
            found.remarked[2 * remarked] = entry
            found.remarked[2 * remarked + 1] = index
            remarked += 1
    return count, remarked


@part
def _begin(entries: Entries, entry: int, f: int, found: Operations, index: int) -> None:
    found.process[index] = entries.process[entry]
    found.f[index] = f
    found.key[index] = entries.key[entry]
    found.status[index] = INFO
    found.invoke[index] = found.entries + entry
    found.complete[index] = NEVER
    found.time[index] = entries.time[entry]
    found.end_time[index] = NO_TIME
    found.value[index] = NULL if entries.value[entry] == MISSING else entries.value[entry]


@part
def _end(entries: Entries, entry: int, status: int, found: Operations, index: int) -> bool:
    if entries.key[entry] not in (NULL, found.key[index]):
        return False
    found.status[index] = status
    found.end_time[index] = entries.time[entry]
    found.complete[index] = found.entries + entry
    if status == OK and entries.value[entry] != MISSING:
        found.result[index] = entries.value[entry]
    return status != OK or entries.value[entry] != MISSING or found.value[index] > NULL


@kernel
def find_runs(line: Column, size: int, runs: Column) -> int:
    """Collect the entries that start a run of consecutive lines, and return their count."""
    count = 0
    for entry in range(size):
        if entry == 0 or line[entry] != line[entry - 1] + 1:
            runs[count] = entry
            count += 1
    return count
