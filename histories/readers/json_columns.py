"""Parses a batch of a log's JSON objects into columns, and makes no dictionary for any of them.

The objects of a log have much the same members. So those are learnt from a few, and msgspec parses all into
structs with just these members. A batch that has a further member teaches it, and is parsed once more.

There are no errors here. For a batch that is malformed, or that `json_objects.py` must look at more closely,
the result is None. The members of each object get the order in which the log first named them.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from functools import reduce
from itertools import compress, repeat
from operator import attrgetter, is_not, or_
from types import NoneType
from typing import TYPE_CHECKING, Any

import msgspec
from msgspec import UNSET, UnsetType

from ..coded import Coded, combined
from ..columns import column
from ..dialects.opening import MAX_DEPTH, MAX_MEMBERS, Fields, Nested
from ..dialects.records import Members
from .json_objects import are_within_limits, parse_plain

if TYPE_CHECKING:
    from collections.abc import Sequence

EXAMPLES = 20
"""So many objects are learnt from at first."""
MAX_NAMES = 200
"""A log with more different members in its objects gets no structs."""
_EXACT = frozenset({int, str, bool, NoneType})
"""The types that msgspec takes for nothing else. It would take an integer for a float."""


@dataclass
class _Shape:
    """What a member has held so far: the types of its values, and the members of those that are objects."""

    kinds: set[type] = field(default_factory=set)
    members: dict[str, _Shape] = field(default_factory=dict)
    is_optional: bool = False

    def widen(self, values: Sequence[Any], depth: int = 0) -> None:
        objects = [each for each in values if type(each) is dict]
        has_had_objects = dict in self.kinds
        self.kinds.update(map(type, values))
        if depth > MAX_DEPTH or len(self.members) > MAX_NAMES:
            return
        found: dict[str, list[Any]] = {name: [] for name in self.members}
        for each in objects:
            for name, value in each.items():
                found.setdefault(name, []).append(value)
        for name, own in found.items():
            member = self.members.setdefault(name, _Shape(is_optional=has_had_objects))
            member.is_optional |= len(own) < len(objects)
            member.widen(own, depth + 1)

    @property
    def is_struct(self) -> bool:
        return self.kinds <= {dict, NoneType} and 0 < len(self.members) <= MAX_MEMBERS

    def annotation(self) -> Any:
        if self.is_struct:
            return self.struct() | None if NoneType in self.kinds else self.struct()
        return reduce(or_, self.kinds) if self.kinds <= _EXACT else Any

    def struct(self) -> Any:
        names = {f"m{place}": name for place, name in enumerate(self.members)}
        members: list[Any] = [
            (own, member.annotation(), *[UNSET] * member.is_optional)
            for own, member in zip(names, self.members.values(), strict=True)
        ]
        options: dict[str, Any] = {"forbid_unknown_fields": True, "kw_only": True, "gc": False}
        return msgspec.defstruct("Record", members, rename=names, **options)


class JsonColumns:
    """The parser of one file."""

    def __init__(self) -> None:
        self._shape = _Shape()
        self._decoder: msgspec.json.Decoder[Any] | None = None
        self._colons = 0
        """How many colons the text of the columns that were made so far would have."""

    def parse(self, texts: Sequence[bytes]) -> Fields | None:
        whole = b"\n".join(texts)
        has_escaped_colon = b"\\" in whole and rb"\u003" in whole
        if not texts or has_escaped_colon or not are_within_limits(texts):
            return None
        records = self._records(texts)
        self._colons = 0
        fields = None if records is None else self._fields(records, self._shape)
        return fields if self._colons == whole.count(b":") else None  # else a member stands twice

    def _records(self, texts: Sequence[bytes]) -> list[Any] | None:
        for examples in ((), texts[:EXAMPLES], texts):
            if examples and not self._learn(examples):
                break
            try:
                if self._decoder is not None:
                    return list(map(self._decoder.decode, texts))
            except msgspec.ValidationError:
                continue
            except msgspec.DecodeError:
                break
        return None

    def _learn(self, texts: Sequence[bytes]) -> bool:
        objects = parse_plain(texts) if len(self._shape.members) <= MAX_NAMES else None
        if objects is None:
            return False
        self._shape.widen(objects)
        self._decoder = None
        if len(self._shape.members) <= MAX_NAMES:
            with suppress(ValueError):  # msgspec takes no name with a quote or a control character
                self._decoder = msgspec.json.Decoder(self._shape.struct())
        return self._decoder is not None

    def _fields(self, records: Sequence[Any], shape: _Shape) -> Fields:
        columns = {}
        having = []
        for place, (name, member) in enumerate(shape.members.items()):
            cells = list(map(attrgetter(f"m{place}"), records))
            is_known = (
                len(member.kinds) == 1
                and (member.kinds <= _EXACT or member.is_struct)
                and not member.is_optional
            )
            kinds = set(member.kinds if is_known else map(type, cells))
            if kinds == {UnsetType}:
                continue
            has, amount = Coded.same(value=True, length=len(cells)), len(cells)
            if UnsetType in kinds:
                has = _are_not(UNSET, cells)
                amount = has.counts()[True]
                cells = [None if cell is UNSET else cell for cell in cells]
                kinds = (kinds - {UnsetType}) | {NoneType}
            having.append(has)
            self._colons += (1 + name.count(":")) * amount
            columns[name] = self._column(cells, kinds, member)
        nothing = Coded.same((), len(records))
        return Fields(combined(lambda _, *has: tuple(compress(columns, has)), nothing, *having), columns)

    def _column(self, cells: list[Any], kinds: set[type], shape: _Shape) -> Coded[Any]:
        if not shape.is_struct or kinds == {NoneType}:
            if not kinds.isdisjoint((str, list, dict)):
                self._colons += msgspec.json.encode(cells).count(b":")
            return Coded.of(cells, kinds)
        if NoneType not in kinds:
            members = self._fields(cells, shape)
            return Nested(members.layouts.map(Members), members)
        places = _are_not(None, cells).where(bool)
        members = self._fields(list(map(cells.__getitem__, places)), shape)

        def spread(own: Coded[Any], blank: Any = None) -> Coded[Any]:
            whole = Coded.merged(len(cells), [(places, own)], blank).compact()
            if not isinstance(own, Nested):
                return whole
            columns = {name: spread(each) for name, each in own.members.columns.items()}
            return Nested(whole, Fields(spread(own.members.layouts, ()), columns))

        return spread(Nested(members.layouts.map(Members), members))


def _are_not(other: object, cells: Sequence[Any]) -> Coded[bool]:
    return Coded(column([*map(is_not, cells, repeat(other))]), (False, True))
