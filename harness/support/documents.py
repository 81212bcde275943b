"""The base of the typed results that `--json` prints, that pages show, and that are stored.

Each is declared once. `to_json` writes it, and `typed` reads it. In one that is stored, a field that an
earlier release did not write has a default. With `omit_defaults`, only the fields without a default are
always printed.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias, TypeVar

from msgspec import Struct

from .typed_json import from_json

Json: TypeAlias = Mapping[str, object]
"""A document as it is stored, or as `--json` prints it."""


class Document(Struct, frozen=True, kw_only=True):
    """A JSON object with known fields. Any others are ignored when it is read."""


D = TypeVar("D", bound=Document)


def typed(kind: type[D], document: D | Json) -> D:
    """Convert a JSON document to the class `kind`, or return it unchanged if it is an instance already.

    Raises:
        UsageError: a field has another type, as it may in a file that was edited.
    """
    return document if isinstance(document, kind) else from_json(kind, document, "The stored result")
