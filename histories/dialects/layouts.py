"""Which fields of a log each kind of operation uses, and which it leaves unread."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..answers import TRANSFER
from ..unread import Field
from . import vocabulary
from .reading import ANY, ROLES

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .reading import Reading
    from .records import Table


class Layout(NamedTuple):
    """The fields of one function."""

    fields: Mapping[str, list[str]]
    """The fields that have each role, such as "result", in this kind of operation."""
    unread: list[Field]
    shared: frozenset[str]
    """The fields that other functions use. Go writes their zero values for this one too."""
    opened: frozenset[str]
    """The fields whose members are fields too, in the records that have an object there."""
    request: str | None
    answer: str | None
    """The objects that a user's model gets whole, because they hold more than a value."""


def layout_of(table: Table, reading: Reading, function: str) -> Layout:
    fields = {role: reading.fields(role, function or ANY) for role in ROLES}
    used = {path for role, paths in fields.items() if role != "none" for path in paths}
    if function != "transfer":  # Go logs the zero values of a transfer's fields with each read
        fields |= {role: [] for role in TRANSFER}
    elif any(fields[role] for role in TRANSFER):  # a field that repeats the amount is no result
        fields["result"] = [path for path in fields["result"] if path not in fields["argument"]]
    values = used - {*fields["function"], *fields["event"]}
    is_native = fields["client"] == ["process"] and fields["event"] == ["type"]
    unread = [
        Field(vocabulary.side(path), path)
        for path in table.paths
        if path not in used and not (is_native and path in ("index", "node"))
        if not table.holds_only_objects(path) and not any(path.startswith(f"{each}.") for each in values)
    ]
    shared = frozenset(path for path, roles in reading.roles.items() if set(roles.values()) != {"none"})
    return Layout(
        fields, unread, shared, frozenset(filter(table.is_opened, table.paths)), *whole_objects(table)
    )


_WHOLES = (
    (
        ("input", "request"),
        (vocabulary.FUNCTION, vocabulary.KEY, vocabulary.VALUE, vocabulary.EXPECTED, vocabulary.NEW),
    ),
    (
        ("output", "response", "result", "ret"),
        (
            vocabulary.VALUE,
            vocabulary.RESULT,
            vocabulary.ERROR,
            vocabulary.FLAGS["unknown"],
            vocabulary.FLAGS["found"],
        ),
    ),
)
"""For requests and then for answers: the usual names of the whole object, and those of its ordinary fields.

An object with only such fields holds just a value.
"""


def whole_objects(table: Table) -> list[str | None]:
    """Return the log's fields with the whole request and the whole answer, for a user's own model.

    Each is None unless it is an object that holds more than a value.
    """
    return [_richer_object(table, names, hints) for names, hints in _WHOLES]


def _richer_object(table: Table, names: tuple[str, ...], hints: tuple[vocabulary.Hint, ...]) -> str | None:
    for path in table.paths:
        if vocabulary.plain(path) in names:
            inner = (each for each in table.paths if each.rpartition(".")[0] == path)
            usual = ("found", "exists", "unknown", "timeout")
            if any(
                not any(hint.exactly(each) for hint in hints)
                and vocabulary.plain(vocabulary.last_name(each)) not in usual
                for each in inner
            ):
                return path
    return None
