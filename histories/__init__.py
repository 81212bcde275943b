"""Operation histories: the columnar representation, file readers, and the journal that records a run."""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from .builder import build_history
from .errors import HistoryError
from .history import History, Operation, Status
from .keys import KEYED, Keyed
from .readers.names import Names
from .reading import FORMATS, read_history

if TYPE_CHECKING:
    from .journal import Journal, JournalError

__all__ = [
    "FORMATS",
    "KEYED",
    "History",
    "HistoryError",
    "Journal",
    "JournalError",
    "Keyed",
    "Names",
    "Operation",
    "Status",
    "build_history",
    "read_history",
]


def __dir__() -> list[str]:
    """Include the public names that are not loaded yet."""
    return sorted({*globals(), *__all__})


if not TYPE_CHECKING:  # or a type checker would accept any misspelt name

    def __getattr__(name: str) -> Any:
        """Import the journal when it is first used. Runs write one, but a check doesn't."""
        if name == "journal":
            return import_module(".journal", __name__)
        if name in ("Journal", "JournalError"):
            return getattr(import_module(".journal", __name__), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
