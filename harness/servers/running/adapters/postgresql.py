"""PostgreSQL with `--at`. The query of the URL has libpq's parameters, such as `sslmode`."""

import math
import time
from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cached_property, partial
from typing import Any

import psycopg

from splitbrain.servers import Aborted, Failed, ServerNode
from splitbrain.servers.adapter import HEARTBEAT_KEY
from splitbrain.servers.adapters.postgresql import STATEMENTS, Db, PostgreSQL
from splitbrain.servers.hazards import Inspection
from splitbrain.servers.running.connection_books import ConnectionBooks
from splitbrain.servers.running.sql_servers import postgresql, postgresql_dumps
from splitbrain.support.server_records import NOT_SENT, WRITES_HELD_BACK
from splitbrain.systems.topology import Up

REGISTERS = ("register", "read-write")
LOCK_MILLISECONDS = 500
DDL_SECONDS = 25.0
"""The time limit for creating or dropping tables, which a distributed database may take long to do."""
CANARY_KEY = "unlogged"
"""The key of a row that is never deleted. If it is missing, our unlogged table has been emptied."""
EMPTIED = f"{NOT_SENT}a crash or a failover has emptied our tables, which we made unlogged"
REFUSALS = (psycopg.ProgrammingError, psycopg.NotSupportedError)
"""The errors that mean that the server is not PostgreSQL itself, or that the account lacks a right."""


class TimedConnection(psycopg.Connection):  # type: ignore[misc]  # psycopg is optional, so it has no types here
    """A connection that stops waiting for an answer at `deadline`, but stays open.

    libpq itself has no timeout for an answer.
    """

    deadline = math.inf

    def wait(self, gen: Generator[Any, Any, Any], *more: Any, **named: Any) -> Any:
        return super().wait(self._until_deadline(gen), *more, **named)

    def _until_deadline(self, steps: Generator[Any, Any, Any]) -> Generator[Any, Any, Any]:
        try:
            awaited = next(steps)
            # psycopg resumes us ten times a second, even if the socket is not ready.
            while (ready := (yield awaited)) or time.monotonic() < self.deadline:
                awaited = steps.send(ready)
        except StopIteration as end:
            return end.value
        raise TimeoutError("no answer in time")


class RunningPostgreSQL(PostgreSQL):
    """It sets nothing for a session, and prepares no statement: a pooler may hand out another at any time.

    The server ends each of our statements after the operation's time, except a commit that waits for a
    synchronous standby. To cancel that would show its write before any standby has it, and a failover would
    then lose what was read. So the commit is left to wait, and new connections only read until it has ended.
    """

    takes = ("int64", "negative", "repeated", "missing-keys")
    workloads = (*REGISTERS, *PostgreSQL.workloads)
    schemes = ("postgresql", "postgres")

    _is_unlogged = False

    @cached_property
    def _books(self) -> ConnectionBooks:
        return ConnectionBooks()

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return ("linearizable",) if workload in REGISTERS else super().promised(workload, settings)

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Db:
        assert node.endpoint is not None
        connect = partial(postgresql.connect, psycopg, node.endpoint, timeout, node.port, TimedConnection)
        db: Db = self._books.open(node.name, connect, TimedConnection.fileno)
        try:
            with suppress(*REFUSALS):
                self._books.name_server(db, self._ask(db, "SELECT pg_postmaster_start_time()::text"))
        except BaseException:
            self.close(db)
            raise
        return db

    def close(self, db: Db) -> None:
        self._books.close(db)

    def inspect_as_guest(self, db: Db, inspection: Inspection) -> None:
        self._books.limit = inspection.connections
        self._is_unlogged |= postgresql.inspect(lambda query: db.execute(query).fetchall(), inspection)

    def form(self, dbs: Sequence[Db]) -> None:
        try:
            self._create(dbs[0], postgresql_dumps.GRANT)
        except REFUSALS:  # another engine may lack such a grant
            self._create(dbs[0], "")

    def _create(self, db: Db, grant: str) -> None:
        with self._housekeeping(db, DDL_SECONDS):
            self._create_tables(db, "UNLOGGED TABLE" if self._is_unlogged else "TABLE")
            if grant:
                db.execute(grant.format(table=", ".join(self._tables)))
            if self._is_unlogged:
                self._execute(db, STATEMENTS["w"], {"name": CANARY_KEY, "value": 0})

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
        def run(statement: str) -> None:
            with self._housekeeping(db, DDL_SECONDS):
                db.execute(f"SET LOCAL lock_timeout = {round(500 * self.timeout)}; {statement}")

        # Commits that wait for a standby have our tables locked, and nobody else writes to those.
        writers = f"pg_locks WHERE mode = 'RowExclusiveLock' AND {postgresql_dumps.on_tables(self._tables)}"
        with suppress(*REFUSALS):
            self._ask(db, f"SELECT pg_cancel_backend(pid) FROM (SELECT DISTINCT pid FROM {writers}) AS ours")
        postgresql_dumps.drop(partial(self._ask, db), run, self._tables)

    @property
    def _tables(self) -> list[str]:
        return [self.guest_prefix + name for name in ("cells", "items", "sets")]

    def _ask(self, db: Db, query: str) -> Any:
        with self._within(db, self.timeout):
            return db.execute(query).fetchall()

    @contextmanager
    def _transaction(self, db: Db) -> Iterator[None]:
        level = self.settings["isolation"].upper().replace("-", " ")
        # A standby refuses to be serializable.
        if level == "SERIALIZABLE" and self._ask(db, "SELECT pg_is_in_recovery()") == [(True,)]:
            level = "REPEATABLE READ"
        with self._operation(db, level):
            yield

    @contextmanager
    def _operation(self, db: Db, level: str = "READ COMMITTED") -> Iterator[None]:
        """Run the block as the transaction of one client operation, at the isolation level `level`."""
        may_write = self._books.may_write(db)
        try:
            with self._limited(db, level if may_write else f"{level}, READ ONLY", self.timeout):
                self._check_canary(db)
                yield
        except psycopg.errors.LockNotAvailable as error:
            raise Aborted("LockNotAvailable") from error
        except Failed as error:
            raise error if may_write else Failed(WRITES_HELD_BACK) from None

    def _check_canary(self, db: Db) -> None:
        """Raise `Failed` if a crash or a failover has emptied our unlogged tables.

        Otherwise the reads from them would look like lost writes.
        """
        if self._is_unlogged and not self._execute(db, STATEMENTS["r"], {"name": CANARY_KEY}).rowcount:
            raise Failed(EMPTIED)

    @contextmanager
    def _housekeeping(self, db: Db, seconds: float) -> Iterator[None]:
        """Run the block in a transaction that is not part of the test, and so waits for no standby."""
        with self._limited(db, "READ COMMITTED", seconds):
            db.execute(
                "SELECT set_config('synchronous_commit', 'local', true) "
                "WHERE current_setting('synchronous_standby_names', true) <> ''"
            )
            yield

    @contextmanager
    def _limited(self, db: Db, mode: str, seconds: float) -> Iterator[None]:
        """Run the block in a transaction that the server ends if it takes too long or the client vanishes."""
        milliseconds = round(1000 * seconds)
        with self._within(db, seconds):
            try:
                db.execute(
                    f"BEGIN ISOLATION LEVEL {mode}; SET LOCAL lock_timeout = {LOCK_MILLISECONDS}; "
                    f"SET LOCAL statement_timeout = {milliseconds}; "
                    f"SET LOCAL idle_in_transaction_session_timeout = {milliseconds}"
                )
                yield
                outcome = db.execute("COMMIT").statusmessage
            except BaseException as error:
                if not isinstance(error, TimeoutError):
                    with suppress(psycopg.Error):  # the connection may be lost
                        db.rollback()
                if isinstance(error, psycopg.errors.ReadOnlySqlTransaction):
                    raise Failed("the server is read-only") from error
                raise
        if outcome != "COMMIT":  # after an error that a subclass has swallowed
            raise Aborted("the transaction was rolled back")

    @contextmanager
    def _within(self, db: Db, seconds: float) -> Iterator[None]:
        """If the block takes longer than `seconds`, stop using the connection and raise `TimeoutError`."""
        db.deadline = time.monotonic() + seconds
        try:
            yield
        except TimeoutError:
            self._books.abandon(db)
            raise TimeoutError(f"no answer within {seconds:g} s") from None
        finally:
            db.deadline = math.inf
