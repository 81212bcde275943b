"""`Row`: a foreign entry with native field names, before its values are interpreted."""

from __future__ import annotations

import re
import shlex
from typing import TYPE_CHECKING, Any, NamedTuple

from ..builder import READS, show
from ..errors import HistoryError
from ..unread import NO_ANSWER, UNKNOWN_ERROR, Field, Translated
from .names import OF_HTTP, TYPES, Names, first_word

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .nested import Flat


NO_ERROR = ("", "<nil>", "nil", "null", "none", "ok", "success", "noerror")
"""Values of an error field that mean "no error", in lower case."""


class Row(NamedTuple):
    """An event, or a whole operation if it has a `start`."""

    source: str
    line: int
    fields: dict[str, Any]
    spellings: Mapping[str, str]
    """The text of the cells that may be strings; see `spellings.py`."""
    function: str
    """The function name without case and separators."""
    flat: Flat
    unread: dict[Field, Any]
    wholes: dict[str, Any]
    """The "request" and the "answer" as objects, if a user's model gets them whole."""

    @property
    def is_read(self) -> bool:
        return self.function in READS

    @property
    def may_answer(self) -> bool:
        """False for an event other than a successful completion."""
        return "start" in self.fields or self.fields["type"] == "ok"

    @property
    def answer_field(self) -> str:
        return "result" if "result" in self.fields else "value"

    @property
    def reported_error(self) -> Any:
        error = self.fields.get("error")
        return error if error and str(error).lower().strip(" .") not in NO_ERROR else None

    def status_of_error(self, error: Any, names: Names) -> str:
        """Return the type of an operation whose outcome is told only by its error."""
        for text in (error, str(error).partition(":")[0]):
            if (stated := names.word(text)) in ("ok", "fail", "info"):
                return str(stated)
        if not re.search(NO_ANSWER, str(error)):
            self.unread[UNKNOWN_ERROR] = error
        return "info"

    def translated(self, entry: dict[str, Any]) -> Translated:
        """Return a native entry made from this row, with what the row says beyond it."""
        if entry["type"] != "invoke":
            return Translated(entry, self.unread, self.wholes.get("answer"))
        of_request = {field: value for field, value in self.unread.items() if field.part == "request"}
        return Translated(entry, of_request, self.wholes.get("request"))

    def status(self, told: Any, names: Names, known: Mapping[str, str]) -> str:
        """Return the native type for the row's type or outcome word.

        Raises:
            HistoryError: the word is unknown. A guess could hide a violation, or invent one.
        """
        word = names.word(told)
        found = known.get(first_word(str(word))) or OF_HTTP.get(str(word)[:-2])
        if found is None:
            text = told if isinstance(told, str) else show(told)
            said = f"map it to one of these, as in --rename {shlex.quote(f'{text}=ok')}"
            raise self.error(f"the entry has the type {show(word)}, expected {', '.join(TYPES)}; {said}")
        return found

    def error(self, message: str) -> HistoryError:
        return HistoryError(self.source, self.line, message)


def counted(rows: list[Row], what: str) -> str:
    """Return the beginning of a remark, such as "3 reads (first in line 7)"."""
    line = min(row.line for row in rows)
    return f"1 {what} (line {line})" if len(rows) == 1 else f"{len(rows):,} {what}s (first in line {line})"
