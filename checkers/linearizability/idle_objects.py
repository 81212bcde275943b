"""Store for the states of idle objects in the online checker, which spills to a temporary file.

A history that grows for days may use new keys all the time. Any of them may be used again, so none can be
discarded.
"""

from __future__ import annotations

import pickle
import sqlite3
import weakref
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Hashable

MAX_OBJECTS_IN_MEMORY = 200_000
"""The maximum number of objects kept in memory."""


class IdleObjects:
    """States by object name. The overflow file is temporary and anonymous."""

    def __init__(self) -> None:
        self._states: dict[Hashable, Any] = {}
        self._file: sqlite3.Connection | None = None

    def put(self, name: Hashable, state: Any) -> None:
        self._states[name] = state
        if len(self._states) > MAX_OBJECTS_IN_MEMORY:
            self._spill()

    def take(self, name: Hashable) -> tuple[bool, Any]:
        """Remove an object; return whether it was present, and its state."""
        if name in self._states:
            return True, self._states.pop(name)
        if self._file is None:
            return False, None
        row = self._file.execute(
            "DELETE FROM idle WHERE name = ? RETURNING state", (pickle.dumps(name),)
        ).fetchone()
        return (False, None) if row is None else (True, pickle.loads(row[0]))  # noqa: S301 - written below

    def _spill(self) -> None:
        if self._file is None:
            self._file = sqlite3.connect("", isolation_level=None, check_same_thread=False)
            weakref.finalize(self, self._file.close)  # in whichever thread drops the checker
            self._file.execute("CREATE TABLE idle (name BLOB PRIMARY KEY, state BLOB) WITHOUT ROWID")
        rows = [(pickle.dumps(name), pickle.dumps(state)) for name, state in self._states.items()]
        self._file.execute("BEGIN")
        self._file.executemany("INSERT OR REPLACE INTO idle VALUES (?, ?)", rows)
        self._file.execute("COMMIT")
        self._states.clear()
