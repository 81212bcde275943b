"""What a file says about an operation beyond its value and result.

Readers drop nothing. A field that they have no use for stays with its operation, in `History.unread`. The
verdict names it, and asks about it if it may mean something (`analysis/interpretations/fields.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Literal, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping

NATIVE_FIELDS = frozenset(
    {"process", "type", "f", "key", "value", "time", "index", "node", "applied", "happened"}
    | {"final", "final?", "seek-to-beginning?"}
)
"""The fields that an `ok` entry may have in the native format. `error` is not among them."""


class Field(NamedTuple):
    """A field by its name in the file, and where it stood: in a request, in an answer, or beside them."""

    part: Literal["request", "answer", "entry"]
    name: str


class Written(NamedTuple):
    """An operation as the file has it, before conventions adapted it to the built-in models."""

    value: Any
    result: Any
    status: int


def set_fields(invocation: Mapping[str, Any]) -> list[str]:
    """Return the names of an invocation's extra fields, apart from those that are null or false."""
    return [
        str(name)
        for name, value in invocation.items()
        if name not in NATIVE_FIELDS and name != "error" and value is not None and value is not False
    ]


def foreign_fields(entry: Mapping[str, Any]) -> dict[Field, Any]:
    """Return the fields of a native entry that the format doesn't have."""
    return {
        Field("entry", str(name)): value
        for name, value in entry.items()
        if name not in NATIVE_FIELDS and value is not None
    }
