"""The states of idle objects overflow into a file, which is closed with its store."""

import sqlite3

import pytest

from splitbrain.checkers.linearizability import idle_objects


def test_a_state_comes_back_from_the_file_and_the_file_is_closed_with_the_store(monkeypatch):
    monkeypatch.setattr(idle_objects, "MAX_OBJECTS_IN_MEMORY", 0)
    store = idle_objects.IdleObjects()
    store.put("x", 7)
    assert (store.take("x"), store.take("x")) == ((True, 7), (False, None))
    file = store._file
    del store
    with pytest.raises(sqlite3.ProgrammingError, match="closed"):
        file.execute("SELECT 1")
