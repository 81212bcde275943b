"""Turns a JSON document into its type."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias, TypeVar

from msgspec import Struct

from ...support.typed_json import from_json

Json: TypeAlias = Mapping[str, object]
"""A document as it is stored, or as `--json` prints it."""


class Document(Struct, frozen=True, kw_only=True):
    """A JSON object of which the reports know the fields."""


D = TypeVar("D", bound=Document)


def typed(kind: type[D], document: D | Json) -> D:
    """Return a document as its type, which it may have already.

    Raises:
        UsageError: a field has another type, as it may in a file that was edited.
    """
    return document if isinstance(document, kind) else from_json(kind, document, "The stored result")
