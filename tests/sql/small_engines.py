"""A small correct SQL engine, and engines that each lack one of its rules.

A transaction works on a private copy of the table in SQLite, and its changes are merged when it commits.
"""

import atexit
import re
import sqlite3
import threading

from splitbrain.sql import Engine

SHARED = sqlite3.connect(":memory:", isolation_level=None, check_same_thread=False)
atexit.register(SHARED.close)
LOCK = threading.Lock()


def rows_of(db):
    tables = [name for (name,) in db.execute("SELECT name FROM sqlite_master WHERE type = 'table'")]
    wanted = (
        name for name in tables if "k" in [column[1] for column in db.execute(f"PRAGMA table_info({name})")]
    )
    return {(table, row[0]): row for table in wanted for row in db.execute(f"SELECT * FROM {table}")}


def apply(db, changes):
    for (table, key), row in changes.items():
        db.execute(f"DELETE FROM {table} WHERE id = ?", (key,))
        if row:
            db.execute(f"INSERT INTO {table} VALUES (?, ?, ?)", row)


def differences(before, after):
    return {key: after.get(key) for key in before | after if before.get(key) != after.get(key)}


class Connection:
    """`copy` is the table as the open transaction sees it, and `before` as it found it."""

    copy = before = None

    def cursor(self):
        return self

    def close(self):
        self.rollback()

    def rollback(self):
        if self.copy:
            self.copy.close()
        self.copy = None

    def commit(self):
        pass

    def take_snapshot(self):
        self.rollback()
        self.copy = sqlite3.connect(":memory:", isolation_level=None, check_same_thread=False)
        SHARED.backup(self.copy)
        self.before = rows_of(self.copy)


class Serial(Engine):
    """Commits a transaction that wrote only if nothing has changed since it began."""

    name = "small"
    levels = {"SERIALIZABLE": "serializable"}
    begin = ("BEGIN",)
    tables = "SELECT name FROM sqlite_master WHERE type = 'table'"
    in_a_file = True

    def connect(self, endpoint):
        return Connection()

    def execute(self, db, cursor, statement):
        with LOCK:
            if statement == "BEGIN":
                db.take_snapshot()
                db.has_written = False
            elif statement in ("COMMIT", "ROLLBACK"):
                is_kept = db.copy and statement == "COMMIT" and db.has_written
                changes = differences(db.before, rows_of(db.copy)) if is_kept else None
                db.rollback()
                if is_kept:
                    self.commit(db, changes)
            else:
                db.has_written = getattr(db, "has_written", False) or not statement.startswith("SELECT")
                return self.run(db, statement)
            return 0

    def run(self, db, statement):
        cursor = (db.copy or SHARED).execute(statement)
        return cursor.fetchall() if cursor.description else cursor.rowcount

    def has_conflict(self, own, others):
        return bool(others)

    def commit(self, db, changes):
        if self.has_conflict(changes, differences(db.before, rows_of(SHARED))):
            raise sqlite3.OperationalError("could not serialize access")
        apply(SHARED, changes)


class Snapshots(Serial):
    def has_conflict(self, own, others):
        return not own.keys().isdisjoint(others)


class LastWriterWins(Serial):
    def has_conflict(self, own, others):
        return False


class SnapshotForEachStatement(Snapshots):
    def run(self, db, statement):
        if db.copy and not db.has_written:
            db.take_snapshot()
        return super().run(db, statement)


class IgnoresSavepoints(Serial):
    def run(self, db, statement):
        return 0 if re.match("(ROLLBACK TO|RELEASE|SAVEPOINT)", statement) else super().run(db, statement)
