"""Exceptions for unreadable histories, and `Doubt` for ambiguous ones."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Self

from splitbrain.picklable import PicklableError
from splitbrain.remarks import Caveat as Caveat  # noqa: PLC0414  readers take all their remarks from here

if TYPE_CHECKING:
    from collections.abc import Collection

CONVERSION_GUIDE = "docs/histories.md#no-option-reads-my-log"
HOW_TO_CONVERT = f"If no option fits your log, convert it with a few lines of Python: see {CONVERSION_GUIDE}"


class HistoryError(PicklableError):
    """A history is malformed or unreadable.

    `path` names the file, `line` is its 1-based line (None when the file as a whole is meant), and
    `message` says what was found and what was expected. `str()` gives all three as one sentence.
    """

    def __init__(self, path: str, line: int | None, message: str) -> None:
        self.path = path
        self.line = line
        self.message = printable(message)
        where = path if line is None else f"{path}, line {line}"
        super().__init__(f"{where}: {self.message}")


def printable(text: str) -> str:
    """Escape newlines and control characters, which a hostile file could send to the terminal."""
    if text.isprintable():
        return text
    return "".join(mark if mark.isprintable() else repr(mark)[1:-1] for mark in text)


class MemoryLimitError(HistoryError):
    """The caller's limit on memory was reached before the history was read; the file may be fine."""


class EncodingError(HistoryError):
    """A line is not in the encoding in which its file is read."""


class MalformedEntryError(HistoryError):
    """A line doesn't have the syntax of an entry. `readers/left_out.py` decides what becomes of it."""


class NotNativeError(HistoryError):
    """An entry doesn't fit the native format, but may fit a log that is read as records."""


class NoHistoryError(HistoryError):
    """The file is not a history."""


class TornHistoryError(HistoryError):
    """The file ends inside its last entry, as it does when its writer was killed or is still writing."""


TIED = "several clients complete one operation and invoke the next at the same time stamp"
"""A reader's remark on a history whose time stamps leave some of its order open (`time_order.py`)."""


class Doubt(str):
    """A reader's remark about something that could hide a violation. Its history can't be called valid."""

    __slots__ = ()


class OuterFields(str):  # noqa: SLOT000 - it has an attribute
    """A reader's remark on the fields that a file has beside its list of operations (`outer_fields.py`)."""

    members: dict[str, Any]

    @classmethod
    def from_members(cls, members: dict[str, Any]) -> Self:
        note = cls(f"beside its operations, the file has {printable(', '.join(members))[:200]}")
        note.members = members
        return note

    def ignoring(self, names: Collection[str]) -> Self:
        """Return the same remark without the content of some fields."""
        note = type(self)(self)
        note.members = {name: value for name, value in self.members.items() if name not in names}
        return note


class Convention(str):
    """A reader's remark on how it adapted answers to the built-in models. A user's model gets them as is."""

    __slots__ = ()


class LimitingConvention(Convention, Caveat):
    """A convention by which some operations prove less."""

    __slots__ = ()


class DoubtfulConvention(Convention, Doubt):
    """A convention that could hide a violation."""

    __slots__ = ()


class DroppedResults(LimitingConvention):
    """A convention that leaves the results of a function unchecked."""

    function: str

    @classmethod
    def for_function(cls, function: str, remark: str) -> Self:
        note = cls(remark)
        note.function = function
        return note
