"""The differences between SQL databases. Another is a subclass, given as `--engine ./mine.py:Class`."""

from __future__ import annotations

from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..support.guests import Endpoint

CONNECT_SECONDS = 10


class Engine:
    """How to reach a database and begin a transaction. Only `name` and `connect` are required.

    Each level and each kind of statement is tried once, and left out if the database refuses it.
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
    """A statement after `begin` that limits each wait for a lock to `{milliseconds}`."""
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
    """By level, the anomalies that its makers describe as intended. They are shown, and fail no verdict."""
    in_a_file: ClassVar[bool] = False
    """Whether the URL's path names a file. One that doesn't exist is made for the test, and then removed."""

    def connect(self, endpoint: Endpoint) -> Any:
        """Return a DB-API connection, best in autocommit mode: transactions are begun and ended in SQL."""
        raise NotImplementedError

    def execute(self, db: Any, cursor: Any, statement: str) -> Sequence[Sequence[Any]] | int:
        """Return the rows of a statement, or how many it changed. A driver may need `db` for COMMIT."""
        del db
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else int(cursor.rowcount)


def _driver(module: str, package: str) -> Any:
    try:
        return import_module(module)
    except ModuleNotFoundError as error:
        raise UsageError(f"This database needs its driver: pip install {package}") from error


class PostgreSQL(Engine):
    """PostgreSQL, poolers in front of it, and databases that speak its protocol."""

    name = "postgresql"
    levels: ClassVar = {name: level for name, level in Engine.levels.items() if name != "READ UNCOMMITTED"}
    begin = ("BEGIN ISOLATION LEVEL {level}",)
    limit_waits = "SET LOCAL lock_timeout = {milliseconds}"
    tables = f"{Engine.tables} WHERE table_schema = current_schema()"
    documented: ClassVar = {"REPEATABLE READ": ("key-reinserted", "key-twice")}

    def connect(self, endpoint: Endpoint) -> Any:
        given = {
            "host": endpoint.host,
            "port": endpoint.port,
            "user": endpoint.user,
            "dbname": endpoint.database,
        }
        given |= {"password": endpoint.password, "connect_timeout": CONNECT_SECONDS, **endpoint.options}
        options = {name: value for name, value in given.items() if value}
        # A pooler may give each transaction another session, which lacks our prepared statements.
        return _driver("psycopg", "'psycopg[binary]'").connect(
            **options, autocommit=True, prepare_threshold=None
        )


class MySQL(Engine):
    """MySQL, MariaDB, and databases that speak their protocol."""

    name = "mysql"
    begin = ("SET TRANSACTION ISOLATION LEVEL {level}", "BEGIN")
    limit_waits = "SET SESSION innodb_lock_wait_timeout = 2"  # whole seconds, but deadlocks are found at once
    tables = "SHOW TABLES"

    def connect(self, endpoint: Endpoint) -> Any:
        flags = {"true": True, "false": False}
        options = {name: flags.get(value.lower(), value) for name, value in endpoint.options.items()}
        return _driver("pymysql", "PyMySQL").connect(
            host=endpoint.host or None, port=endpoint.port or 0, user=endpoint.user or None,
            password=endpoint.password.encode(), database=endpoint.database or None, autocommit=True,
            connect_timeout=CONNECT_SECONDS, **options,
        )  # fmt: skip


class SQLite(Engine):
    """SQLite. A new file gets a write-ahead log, and an existing one keeps its journal mode."""

    name = "sqlite"
    levels: ClassVar = {"SERIALIZABLE": "serializable"}
    begin = ("BEGIN",)
    limit_waits = "PRAGMA busy_timeout = {milliseconds}"
    tables = "SELECT name FROM sqlite_master WHERE type = 'table'"
    in_a_file = True

    def connect(self, endpoint: Endpoint) -> Any:
        is_new = not Path(endpoint.path).exists()
        db = import_module("sqlite3").connect(endpoint.path, isolation_level=None)
        if db.execute(f"PRAGMA journal_mode{' = wal' * is_new}").fetchall() == [("wal",)]:
            db.execute("PRAGMA synchronous = normal")  # safe with this journal, and only for this connection
        return db


class DuckDB(Engine):
    """DuckDB, whose one level is documented as snapshot isolation."""

    name = "duckdb"
    levels: ClassVar = {"SNAPSHOT": "snapshot-isolation"}
    begin = ("BEGIN",)
    tables = "SHOW TABLES"
    in_a_file = True

    def connect(self, endpoint: Endpoint) -> Any:
        return _driver("duckdb", "duckdb").connect(
            endpoint.path, config={"autoinstall_known_extensions": False}
        )
