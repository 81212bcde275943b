"""Operation histories: the columnar representation, file readers, and the journal that records a run."""

from .builder import build_history
from .errors import HistoryError
from .history import History, Operation, Status
from .journal import Journal, JournalError
from .keys import KEYED, Keyed
from .readers.names import Names
from .reading import FORMATS, read_history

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
