"""`Row`: the values of a foreign record by our names, while their spellings and clients are settled."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..dialects.vocabulary import kind_of

if TYPE_CHECKING:
    from collections.abc import Mapping


class Row(NamedTuple):
    """An event, or a whole operation."""

    number: int
    """The number of the log's record from which this row was made."""
    line: int
    fields: dict[str, Any]
    """Any of process, key, value, expected and result."""
    spellings: Mapping[str, str]
    """The text of the cells that may be strings; see `spellings.py`."""
    function: str
    is_answer: bool
    """Whether it is, or includes, a successful completion."""

    @property
    def is_read(self) -> bool:
        return kind_of(self.function) == "read"
