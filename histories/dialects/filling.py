"""Fills the `Table` of a log with batches of records, so that no record outlives its batch."""

from __future__ import annotations

from array import array
from collections import Counter, defaultdict
from itertools import count, filterfalse, groupby, islice
from typing import TYPE_CHECKING, Any, cast

from splitbrain.limits import FIELDS

from ..coded import Coded, keys_of
from ..columns import column, counting, filled, number_rows, picked, put
from ..integers import Integers
from ..readers.cells import Ambiguous, DecimalMarks
from ..readers.dates import Dates, is_date
from ..readers.source import Records
from .opening import CrowdedError, Fields, Shapes, is_within, opened, too_many_fields
from .records import Members, Table
from .vocabulary import is_part_of_operation

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

RECORDS_PER_BATCH = 2000
MAX_REMEMBERED = 1 << 17
"""So many different values of a field are looked up when it has one again."""
RARE, MAX_RARE = "rare_fields", 100
"""If more fields than this are in only one record each, they become one field, and so one question."""
MIN_UNIQUE = 1000
"""If a batch of so many cells repeats none, they are ids or times, which are not looked up."""


class _Growing:
    """A column to which batches are added. Equal texts and integers are stored once."""

    def __init__(self) -> None:
        self._codes = array("q")
        self._values: list[Any] | Dates | Integers = []
        self._may_repeat = False
        self._known: dict[Hashable, int] = {}

    def add(self, first: int, batch: Coded[Any]) -> None:
        """Add the cells of the records from the number `first` on. Those that were left out get None."""
        if not self._codes and is_date(next(filter(None, batch.distinct()), None)):
            self._values = Dates()
        elif isinstance(batch.values, Integers) and type(self._values) is list:
            self._values = Integers.of(self._values)
        if len(self._codes) < first:
            self._extend(Coded.same(None, first - len(self._codes)))
        self._extend(batch.compact())

    def _extend(self, batch: Coded[Any]) -> None:
        stored = len(self._values)
        keys = range(0) if isinstance(self._values, Dates | Integers) else keys_of(batch.values)
        self._may_repeat |= 2 * len(batch.values) < len(batch)
        if isinstance(keys, range) or len(keys) == len(batch) >= MIN_UNIQUE:
            codes = filled(len(batch.values), 0)
            put(codes, every := counting(len(codes)), every, stored)
            self._values.extend(batch.values)
        else:
            known = self._known
            if bool in batch.kinds:  # Python holds True and 1 equal, and another batch may have the number
                keys = [(bool, key) if type(key) is bool else key for key in keys]
            if len(known) > MAX_REMEMBERED:
                known.clear()
            new = {key: value for key, value in zip(keys, batch.values, strict=True) if key not in known}
            known.update(zip(new, count(stored)))
            codes = column([*map(known.__getitem__, keys)])
            self._values.extend([*new.values()])
        self._codes += picked(codes, batch.codes)

    def whole(self, length: int) -> Coded[Any]:
        self.add(length, Coded.same(None, 0))
        self._known.clear()
        if isinstance(self._values, Integers) and self._may_repeat:  # they are looked up all at once
            codes, firsts = number_rows(self._values.numbers)
            self._codes, self._values = picked(codes, self._codes), self._values.at(firsts)
        if isinstance(self._values, Integers) and (self._may_repeat or len(self._values) < MIN_UNIQUE):
            self._values = list(self._values)
        if len(self._values) == 1:
            return Coded.same(self._values[0], length)
        return Coded(self._codes, self._values, is_compact=True)


class Filling:
    """A table that is still being read. `len` counts its records."""

    def __init__(self) -> None:
        self.sources: list[tuple[int, str]] = []
        self._lines = array("q")
        self._layouts = _Growing()
        self._columns: dict[str, _Growing] = defaultdict(_Growing)
        self._late: list[tuple[range, str]] = []
        self._shapes = Shapes()
        self.has_open_ends = False
        self.decimal_marks = DecimalMarks()

    def __len__(self) -> int:
        return len(self._lines)

    def add_entries(self, source: str, entries: Iterable[tuple[int, dict[str, Any]] | Records]) -> None:
        """Add objects, each with its line. If reading one fails, those before it are in the table."""
        for kind, alike in groupby(entries, type):
            if kind is Records:
                for lines, fields in cast("Iterable[Records]", alike):
                    self.add(source, lines, fields)
            else:
                self._add_objects(source, cast("Iterable[tuple[int, dict[str, Any]]]", alike))

    def _add_objects(self, source: str, unread: Iterable[tuple[int, dict[str, Any]]]) -> None:
        while True:
            batch: list[tuple[int, dict[str, Any]]] = []
            try:
                batch.extend(islice(unread, RECORDS_PER_BATCH))
            finally:
                if batch:
                    lines, objects = zip(*batch, strict=True)
                    self.add(source, lines, Fields.of(objects, source))
            if not batch:
                return

    def add(self, source: str, lines: Sequence[int], fields: Fields) -> Sequence[tuple[str, ...]]:
        """Add a batch of records, and return the different lists of paths that they have."""
        if not self.sources or self.sources[-1][1] != source:
            self.sources.append((len(self), source))
        layouts, columns = self._opened(source, fields)
        if len(self._columns.keys() | columns.keys()) > FIELDS.most:
            raise too_many_fields(source)
        self._layouts.add(len(self), layouts)
        for path, cells in columns.items():
            self._columns[path].add(len(self), cells)
        self._lines.extend(lines)
        return layouts.distinct()

    def _opened(self, source: str, fields: Fields) -> Fields:
        while True:
            try:
                return opened(fields, self._shapes)
            except CrowdedError as crowded:
                if crowded.path in self._shapes.enums:
                    raise too_many_fields(source) from crowded
                self._close(crowded.path)

    def _close(self, path: str) -> None:
        """Make a field one value in the earlier records too, so that it doesn't matter where a batch ends."""
        self._shapes.close(path)
        if path not in self._columns:
            return
        cells = {each: own.whole(len(self)) for each, own in self._columns.items() if is_within(each, path)}
        objects = Table(self.sources, self._lines, Coded.same((), len(self)), cells).column(path)
        whole = [objects[at] if type(cell) is Members else cell for at, cell in enumerate(cells[path])]
        for each in cells.keys() - self._shapes.dotted:
            del self._columns[each]
        self._columns[path] = _Growing()
        self._columns[path].add(0, Coded.of(whole))

    def add_field(self, path: str, cells: Sequence[Any]) -> None:
        """Give a further field to the latest records, as many as there are cells. None has it yet."""
        numbers = range(len(self) - len(cells), len(self))
        self._columns[path].add(numbers.start, Coded.apart(list(cells)))
        self._late.append((numbers, path))

    def table(self) -> Table:
        """Return the table, which takes the columns over."""
        layouts = self._layouts.whole(len(self))
        for numbers, path in self._late:
            places = column(numbers)
            longer = layouts.at(places).map(lambda paths, last=path: (*paths, last))  # type: ignore[misc]
            layouts = Coded.merged(len(self), [(column(range(len(self))), layouts), (places, longer)])
        cells = {path: growing.whole(len(self)) for path, growing in self._columns.items()}
        if self._shapes.closed:
            layouts = layouts.map(lambda paths: tuple(filter(cells.__contains__, paths)))
        if self.decimal_marks.are_needed:
            settled = self.decimal_marks.settled
            cells |= {path: own.map(settled) for path, own in cells.items() if Ambiguous in own.kinds}
        layouts = _with_rare_fields_as_one(layouts, cells)
        self._layouts = _Growing()
        self._columns.clear()
        return Table(self.sources, self._lines, layouts.unified(), cells, has_open_ends=self.has_open_ends)


def _with_rare_fields_as_one(
    layouts: Coded[tuple[str, ...]], cells: dict[str, Coded[Any]]
) -> Coded[tuple[str, ...]]:
    """Move the fields that only one record has into the column `RARE`, and return the new layouts."""
    if len(cells) <= MAX_RARE or RARE in cells:
        return layouts
    uses = Counter[str]()
    for paths, amount in layouts.counts().items():
        uses.update(dict.fromkeys(paths, amount))
    outermost = {path for path, amount in uses.items() if amount == 1 and "." not in path}
    outermost = set(filterfalse(is_part_of_operation, outermost))
    rare = {path for path in uses if path.partition(".")[0] in outermost and uses[path] == 1}
    if len(rare) <= MAX_RARE:
        return layouts
    places = layouts.where(rare.intersection)
    texts = [" ".join(f"{path}={cells[path][at]}" for path in layouts[at] if path in rare) for at in places]
    for path in rare:
        del cells[path]
    cells[RARE] = Coded.merged(len(layouts), [(places, Coded.apart(texts))])
    return layouts.map(lambda paths: tuple(dict.fromkeys(RARE if each in rare else each for each in paths)))
