"""PostgreSQL with `--at`. The query of the URL has libpq's parameters, such as `sslmode`."""

import os
import socket
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cached_property
from threading import Timer
from typing import Any
from weakref import WeakSet

import psycopg

from splitbrain.running.hazards import Inspection
from splitbrain.running.sql_servers import postgresql
from splitbrain.servers import Aborted, Failed, ServerNode
from splitbrain.servers.adapter import HEARTBEAT_KEY
from splitbrain.servers.adapters.postgresql import STATEMENTS, Db, PostgreSQL
from splitbrain.support.server_records import WRITES_HELD_BACK
from splitbrain.systems.topology import Up

REGISTERS = ("register", "read-write")
LOCK_MILLISECONDS = 500
DDL_SECONDS = 25.0
"""A distributed database that speaks this protocol may take long to create or drop a table."""
OUR_STATEMENTS = """
    FROM pg_stat_activity WHERE usename = session_user AND state = 'active' AND pid <> pg_backend_pid()"""
ABANDONED = f"""
    SELECT count(*) {OUR_STATEMENTS} AND strpos(query, %s) > 0
    AND xact_start < clock_timestamp() - %s * interval '1 second'"""
CANCEL = f"SELECT pg_cancel_backend(pid) {OUR_STATEMENTS} AND query = %s"


class RunningPostgreSQL(PostgreSQL):
    """It sets nothing for a session, and prepares no statement: a pooler may hand out another at any time.

    The server ends each of our statements after the operation's time, except a commit that waits for a
    synchronous standby. To cancel that would show its write before any standby has it, and a failover would
    then lose what was read. So the commit is left to wait, and new connections only read until it has ended.
    """

    workloads = (*REGISTERS, *PostgreSQL.workloads)
    schemes = ("postgresql", "postgres")

    _is_unlogged = False

    @cached_property
    def _may_write(self) -> WeakSet[Db]:
        """The connections that found no abandoned commit."""
        return WeakSet()

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return ("linearizable",) if workload in REGISTERS else super().promised(workload, settings)

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Db:
        assert node.endpoint is not None
        db: Db = postgresql.connect(psycopg, node.endpoint, timeout, node.port)
        return db

    def inspect_as_guest(self, db: Db, inspection: Inspection) -> None:
        self._is_unlogged |= postgresql.inspect(lambda query: db.execute(query).fetchall(), inspection)

    def form(self, dbs: Sequence[Db]) -> None:
        with self._housekeeping(dbs[0], DDL_SECONDS):
            self._create_tables(dbs[0], "UNLOGGED TABLE" if self._is_unlogged else "TABLE")

    def ready(self, db: Db) -> None:
        self.read(db, "ready")

    def read(self, db: Db, key: str) -> Any:
        with self._operation(db):
            row = self._execute(db, STATEMENTS["r"], {"name": key}).fetchone()
        return row[0] if row else None

    def write(self, db: Db, key: str, value: int) -> None:
        with self._operation(db):
            self._execute(db, STATEMENTS["w"], {"name": key, "value": value})

    def cas(self, db: Db, key: str, old: int, new: int) -> bool:
        statement = (
            "UPDATE {cells} SET value = to_jsonb(%s::bigint) WHERE name = %s AND value = to_jsonb(%s::bigint)"
        )
        with self._operation(db):
            return bool(self._execute(db, statement, (new, key, old)).rowcount)

    def add(self, db: Db, key: str, value: int) -> None:
        with self._operation(db):
            super().add(db, key, value)

    def final_read(self, db: Db, key: str) -> list[int]:
        with self._operation(db):
            return super().final_read(db, key)

    def write_guest_heartbeat(self, db: Db, number: int) -> None:
        with self._housekeeping(db, self.timeout):
            self._execute(db, STATEMENTS["w"], {"name": self.guest_prefix + HEARTBEAT_KEY, "value": number})

    def guest_names(self, db: Db) -> list[str]:
        with self._limited(db, "READ COMMITTED", self.timeout):
            tables = db.execute("SELECT tablename FROM pg_tables WHERE schemaname = current_schema()")
            return [name for (name,) in tables]

    def remove_guest(self, db: Db) -> None:
        with suppress(psycopg.ProgrammingError, psycopg.NotSupportedError):  # as in `_has_abandoned_commits`
            db.execute(CANCEL, (self._commit,))  # those that wait for a standby have our tables locked
        with self._housekeeping(db, DDL_SECONDS):
            db.execute(f"SET LOCAL lock_timeout = {round(500 * self.timeout)}")
            self._execute(db, "DROP TABLE IF EXISTS {cells}, {items}, {sets}")

    @property
    def _commit(self) -> str:
        """A COMMIT that the server's list of sessions shows to be this run's."""
        return f"COMMIT /* {self.guest_prefix} */"

    @contextmanager
    def _transaction(self, db: Db) -> Iterator[None]:
        level = self.settings["isolation"].upper().replace("-", " ")
        with _hanging_up(db, self.timeout):
            # A standby refuses to be serializable.
            if level == "SERIALIZABLE" and db.execute("SELECT pg_is_in_recovery()").fetchone() == (True,):
                level = "REPEATABLE READ"
        with self._operation(db, level):
            yield

    @contextmanager
    def _operation(self, db: Db, level: str = "READ COMMITTED") -> Iterator[None]:
        """Make the transaction of a client's operation."""
        if db not in self._may_write and not self._has_abandoned_commits(db):
            self._may_write.add(db)
        may_write = db in self._may_write
        try:
            with self._limited(db, level if may_write else f"{level}, READ ONLY", self.timeout):
                yield
        except psycopg.errors.LockNotAvailable as error:
            raise Aborted("LockNotAvailable") from error
        except Failed as error:
            raise error if may_write else Failed(WRITES_HELD_BACK) from None

    def _has_abandoned_commits(self, db: Db) -> bool:
        try:
            with _hanging_up(db, self.timeout):
                return bool(db.execute(ABANDONED, (self.guest_prefix, self.timeout / 2)).fetchall()[0][0])
        except (psycopg.ProgrammingError, psycopg.NotSupportedError):
            return False  # another engine, or an account that may not see its own sessions

    @contextmanager
    def _housekeeping(self, db: Db, seconds: float) -> Iterator[None]:
        """Make a transaction that is no part of the test, and so waits for no standby."""
        with self._limited(db, "READ COMMITTED", seconds):
            db.execute(
                "SELECT set_config('synchronous_commit', 'local', true) "
                "WHERE current_setting('synchronous_standby_names', true) <> ''"
            )
            yield

    @contextmanager
    def _limited(self, db: Db, mode: str, seconds: float) -> Iterator[None]:
        """Make a transaction that the server ends by itself if it takes too long, or if we vanish."""
        milliseconds = round(1000 * seconds)
        with _hanging_up(db, seconds):
            try:
                db.execute(
                    f"BEGIN ISOLATION LEVEL {mode}; SET LOCAL lock_timeout = {LOCK_MILLISECONDS}; "
                    f"SET LOCAL statement_timeout = {milliseconds}; "
                    f"SET LOCAL idle_in_transaction_session_timeout = {milliseconds}"
                )
                yield
                outcome = db.execute(self._commit).statusmessage
            except BaseException as error:
                with suppress(psycopg.Error):  # the connection may be lost
                    db.rollback()
                if isinstance(error, psycopg.errors.ReadOnlySqlTransaction):
                    raise Failed("the server is read-only") from error
                raise
        if outcome != "COMMIT":  # after an error that a subclass has swallowed
            raise Aborted("the transaction was rolled back")


@contextmanager
def _hanging_up(db: Db, seconds: float) -> Iterator[None]:
    """Break a connection if a block takes too long. libpq has no timeout for an answer."""

    def hang_up() -> None:
        with suppress(OSError):
            link.shutdown(socket.SHUT_RDWR)

    with socket.socket(fileno=os.dup(db.fileno())) as link:
        timer = Timer(seconds, hang_up)
        timer.daemon = True
        timer.start()
        try:
            yield
        except psycopg.OperationalError as error:
            if timer.is_alive():
                raise
            raise TimeoutError(f"no answer within {seconds:g} s") from error
        finally:
            timer.cancel()
            timer.join()
