"""The differences between SQL databases. Another is a subclass, given as `--engine ./mine.py:Class`."""

from __future__ import annotations

import re
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from ..errors import UsageError
from ..servers.running.sql_servers import mysql, postgresql, postgresql_dumps
from ..support.installing import install_command

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ..servers.endpoints import Endpoint
    from ..servers.hazards import Ask, Inspection

CONNECT_SECONDS = 10
CONFLICT_WORDS = re.compile(
    r"serializ(e|ation)|deadlock|conflict|concurrent|restart(ing)? transaction|has changed since|is locked"
    r"|lock (wait |request )?time[- ]?out",
    re.IGNORECASE,
)
CONFLICT_STATES = ("40", "55P03")
"""The SQLSTATEs of a transaction that was rolled back, and of a lock that was not to be had."""
WAL_BYTES = slice(18, 20)
"""The bytes of an SQLite file that are 2 if it has a write-ahead log."""


class Engine:
    """How to reach a database and begin a transaction. Only `name` and `connect` are required.

    Before the test, splitbrain tries each isolation level and each kind of SQL statement once. It leaves out
    those that the database refuses.
    """

    name: ClassVar[str]
    levels: ClassVar[Mapping[str, str]] = {
        "READ UNCOMMITTED": "read-uncommitted",
        "READ COMMITTED": "read-committed",
        "REPEATABLE READ": "repeatable-read",
        "SERIALIZABLE": "serializable",
    }
    """Its levels, weakest first, each with the definition that it is compared with."""
    begin: ClassVar[Sequence[str]] = ("START TRANSACTION ISOLATION LEVEL {level}",)
    limit_waits: ClassVar[str] = ""
    """A statement after `begin` that limits each wait for a lock to `{milliseconds}` or `{seconds}`."""
    blocked: ClassVar[Sequence[str]] = ()
    """Queries for how many statements on `{table}` wait for a lock. The first that works is used."""
    create: ClassVar[Sequence[str]] = (
        "CREATE TABLE {table} (id int PRIMARY KEY, k int, v int)",
        "CREATE INDEX {table}_k ON {table} (k)",
    )
    upserts: ClassVar[Sequence[str]] = (
        "{insert} ON CONFLICT (id) DO UPDATE SET k = {k}, v = {v}",
        "{insert} ON DUPLICATE KEY UPDATE k = {k}, v = {v}",
    )
    """The ways to write an upsert. The first that works is used."""
    tables: ClassVar[str] = "SELECT table_name FROM information_schema.tables"
    """A query for the names of the tables, among which `--clean` looks for ours."""
    documented: ClassVar[Mapping[str, Sequence[str]]] = {}
    """For each isolation level, the anomalies that the database's documentation describes as intended.

    They are shown, but don't make the verdict INVALID.
    """
    documented_by_default: ClassVar[Mapping[str, Sequence[str]]] = {}
    """Like `documented`, for a level that is documented to mean something else than its name suggests.

    These anomalies still fail a definition that the user asks for with `--consistency`.
    """
    in_a_file: ClassVar[bool] = False
    """Whether the URL's path names a file. One that doesn't exist is made for the test, and then removed."""

    keep_unanalyzed: ClassVar[str] = ""
    """A statement that keeps the server from analyzing `{table}`. An engine may refuse it."""
    grant: ClassVar[str] = ""
    """A statement that lets the owner's backups read `{table}`. It is sent in one string with `create`."""
    reuses_table: ClassVar[bool] = False
    """Whether an anomaly is reproduced in the existing table, since a new table could make a backup fail."""

    def connect(self, endpoint: Endpoint) -> Any:
        """Return a DB-API connection, best in autocommit mode: transactions are begun and ended in SQL."""
        raise NotImplementedError

    def execute(self, db: Any, cursor: Any, statement: str) -> Sequence[Sequence[Any]] | int:
        """Return the rows of a statement, or how many it changed. A driver may need `db` for COMMIT."""
        del db
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else int(cursor.rowcount)

    def is_conflict(self, error: Exception) -> bool:
        """Return whether a driver's error was caused by a conflict with another transaction.

        After any other error, the interleaving that was being tried doesn't count as tested.
        """
        state = getattr(error, "sqlstate", None)
        if isinstance(state, str) and state not in ("HY000", "XX000"):  # those two stand for any error
            return state.startswith(CONFLICT_STATES)
        return CONFLICT_WORDS.search(str(error)) is not None

    def drop(self, ask: Ask, run: Callable[[str], object], tables: Sequence[str]) -> None:
        """Drop all our tables. `run` cancels a statement that takes too long."""
        del ask
        for table in tables:
            run(f"DROP TABLE {table}")

    def cancel(self, db: Any) -> None:
        """End the statement that another thread waits for, if the driver can."""
        for method in ("cancel_safe", "cancel", "interrupt"):
            if hasattr(db, method):
                getattr(db, method)()
                return

    def inspect(self, ask: Ask, inspection: Inspection) -> Sequence[str]:
        """Before the first write, look for ways in which the test could harm the database's other users.

        Return the statements that create a table: `create`, or a variant that avoids the harm.
        """
        del ask, inspection
        return self.create

    def inspect_role(self, ask: Ask, inspection: Inspection) -> None:
        """Check that the server is not a replica that would accept writes. The test repeats this check."""

    def inspect_replica(self, ask: Ask, inspection: Inspection) -> None:
        """Look for ways in which the test could harm the server at `--replica`, where it only reads."""

    def can_stand_in(self, file: Path) -> bool:
        """Return whether a new, empty database file can be tested in place of the user's `file`.

        That is so if the engine treats both files alike. The test's locks then don't block the programs that
        use `file`. See `make_stand_in`.
        """
        del file
        return False

    def make_stand_in(self, file: Path, stand_in: Path) -> None:
        """Copy the settings that matter to isolation from the user's `file` to the new file `stand_in`."""


def _driver(module: str, package: str) -> Any:
    try:
        return import_module(module)
    except ModuleNotFoundError as error:
        raise UsageError(f"This database needs its driver: {install_command(package)}") from error


class PostgreSQL(Engine):
    """PostgreSQL, poolers in front of it, and databases that speak its protocol."""

    name = "postgresql"
    levels: ClassVar = {name: level for name, level in Engine.levels.items() if name != "READ UNCOMMITTED"}
    begin = ("BEGIN ISOLATION LEVEL {level}",)
    limit_waits = "SET LOCAL lock_timeout = {milliseconds}"
    blocked = (
        """SELECT count(*) FROM pg_stat_activity
           WHERE CASE WHEN strpos(query, '{table}') > 0 THEN cardinality(pg_blocking_pids(pid)) > 0 END""",
    )
    tables = f"{Engine.tables} WHERE table_schema = current_schema()"
    documented: ClassVar = {"REPEATABLE READ": ("key-reinserted", "key-twice")}
    # Its manual says that this level is snapshot isolation, and allows "serialization anomalies".
    documented_by_default: ClassVar = {"REPEATABLE READ": ("G2-item", "G2", "read-only")}
    # Once a small table is analyzed, each statement scans all of it. Serializable transactions then conflict
    # on every row, and are aborted before they can show an anomaly.
    keep_unanalyzed = "ALTER TABLE {table} SET (autovacuum_enabled = false)"
    grant = postgresql_dumps.GRANT

    def connect(self, endpoint: Endpoint) -> Any:
        return postgresql.connect(_driver("psycopg", "'psycopg[binary]'"), endpoint, CONNECT_SECONDS)

    def inspect(self, ask: Ask, inspection: Inspection) -> Sequence[str]:
        kind = "UNLOGGED TABLE" if postgresql.inspect(ask, inspection) else "TABLE"
        return [statement.replace("CREATE TABLE", f"CREATE {kind}") for statement in self.create]

    def inspect_replica(self, ask: Ask, inspection: Inspection) -> None:
        postgresql.inspect_limits(ask, inspection)

    def drop(self, ask: Ask, run: Callable[[str], object], tables: Sequence[str]) -> None:
        postgresql_dumps.drop(ask, run, tables)


class MySQL(Engine):
    """MySQL, MariaDB, and databases that speak their protocol."""

    name = "mysql"
    begin = ("SET TRANSACTION ISOLATION LEVEL {level}", "BEGIN")
    limit_waits = "SET SESSION innodb_lock_wait_timeout = {seconds}"
    # The tables that name the waiters need a right, or are refreshed only ten times a second.
    blocked = tuple(
        f"""SELECT LEAST(count(*), (SELECT variable_value + 0 FROM {schema}.global_status
                                    WHERE variable_name = 'INNODB_ROW_LOCK_CURRENT_WAITS'))
            FROM information_schema.processlist
            WHERE id <> CONNECTION_ID() AND LOCATE('{{table}}', info) > 0"""
        for schema in ("information_schema", "performance_schema")
    )
    # One statement, since a dump under way may fail at each change of the schema.
    create = ("CREATE TABLE {table} (id int PRIMARY KEY, k int, v int, INDEX {table}_k (k))",)
    tables = "SHOW TABLES"
    reuses_table = True

    def connect(self, endpoint: Endpoint) -> Any:
        usual = {"connect_timeout": CONNECT_SECONDS}
        fixed = {"autocommit": True}
        connect = partial(mysql.connect, _driver("pymysql", "PyMySQL"), endpoint, usual=usual, fixed=fixed)
        db = connect()
        db.cancel = mysql.make_cancellable(db, connect)  # PyMySQL has no such method
        return db

    def inspect(self, ask: Ask, inspection: Inspection) -> Sequence[str]:
        inspection.connections += 1  # to cancel a statement
        mysql.inspect(ask, inspection)
        return self.create

    def inspect_replica(self, ask: Ask, inspection: Inspection) -> None:
        inspection.connections += 1  # as above
        mysql.inspect_limits(ask, inspection)

    def inspect_role(self, ask: Ask, inspection: Inspection) -> None:
        mysql.inspect_role(ask, inspection)


class SQLite(Engine):
    """SQLite. A new database file gets a write-ahead log.

    A scratch file that is tested in place of the user's file gets the same journal mode as that file.
    """

    name = "sqlite"
    levels: ClassVar = {"SERIALIZABLE": "serializable"}
    begin = ("BEGIN",)
    limit_waits = "PRAGMA busy_timeout = {milliseconds}"
    tables = "SELECT name FROM sqlite_master WHERE type = 'table'"
    in_a_file = True

    def connect(self, endpoint: Endpoint) -> Any:
        endpoint.refuse_options_but(())
        is_new = not Path(endpoint.path).exists()
        db = import_module("sqlite3").connect(endpoint.path, isolation_level=None)
        if db.execute(f"PRAGMA journal_mode{' = wal' * is_new}").fetchall() == [("wal",)]:
            db.execute("PRAGMA synchronous = normal")  # safe with this journal, and only for this connection
        return db

    def can_stand_in(self, file: Path) -> bool:
        header = _header(file)
        return not header or header.startswith(b"SQLite format 3\0")

    def make_stand_in(self, file: Path, stand_in: Path) -> None:
        if _header(file)[WAL_BYTES] != b"\2\2":
            stand_in.touch()  # which keeps `connect` from giving it a write-ahead log


class DuckDB(Engine):
    """DuckDB, whose one level is documented as snapshot isolation."""

    name = "duckdb"
    levels: ClassVar = {"SNAPSHOT": "snapshot-isolation"}
    begin = ("BEGIN",)
    tables = "SHOW TABLES"
    in_a_file = True

    def connect(self, endpoint: Endpoint) -> Any:
        endpoint.refuse_options_but(())
        return _driver("duckdb", "duckdb").connect(
            endpoint.path, config={"autoinstall_known_extensions": False}
        )

    def can_stand_in(self, file: Path) -> bool:
        return _header(file)[8:12] == b"DUCK"


def _header(file: Path) -> bytes:
    """Return the first bytes of a database's file, which takes no lock."""
    try:
        with file.open("rb") as opened:
            return opened.read(100)
    except OSError as error:
        raise UsageError(f"Can't open {file}: {error.strerror}.") from None
