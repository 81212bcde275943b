"""The types of the JSON documents that the reports show, so that mypy checks each name that a report reads.

    verdict.py    the verdict on a run or a file, its context, and the operations of one key
    evidence.py   a violation and its evidence
    searches.py   the verdicts of `explore`, and the result of `shrink`
    campaign.py   the summary of a campaign
    matrix.py     the matrix of seeded bugs

A type has the fields that some report reads, and ignores the others. A field that an earlier release did not
write has a default. With `typed`, a report takes a document as JSON or as its type.
"""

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
    """Convert a JSON document to the class `kind`, or return it unchanged if it is an instance already.

    Raises:
        UsageError: a field has another type, as it may in a file that was edited.
    """
    return document if isinstance(document, kind) else from_json(kind, document, "The stored result")
