"""PostgreSQL as its guest. The query of the URL has libpq's parameters, such as `sslmode`."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

import psycopg

from splitbrain.servers import Aborted, Failed, ServerNode
from splitbrain.servers.adapters.postgresql import STATEMENTS, Db, PostgreSQL
from splitbrain.systems.topology import Up

REGISTERS = ("register", "read-write")
LOCK_MILLISECONDS = 500


class PostgreSQLGuest(PostgreSQL):
    """It sets nothing for a session, and prepares no statement: a pooler may hand out another at any time."""

    workloads = (*REGISTERS, *PostgreSQL.workloads)
    schemes = ("postgresql", "postgres")

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return ("linearizable",) if workload in REGISTERS else super().promised(workload, settings)

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Db:
        assert node.endpoint is not None
        endpoint = node.endpoint
        given = {"user": endpoint.user, "password": endpoint.password, "dbname": endpoint.database}
        given |= {
            "connect_timeout": str(round(timeout)),
            "application_name": "splitbrain",
            **endpoint.options,
        }
        options: dict[str, Any] = {name: value for name, value in given.items() if value}
        return psycopg.connect(
            host=node.address, port=node.port, autocommit=True, prepare_threshold=None, **options
        )

    def form(self, dbs: Sequence[Db]) -> None:
        with self._limited(dbs[0]):
            self._create_tables(dbs[0])

    def ready(self, db: Db) -> None:
        self.read(db, "ready")

    def read(self, db: Db, key: str) -> Any:
        with self._limited(db):
            row = self._execute(db, STATEMENTS["r"], {"name": key}).fetchone()
        return row[0] if row else None

    def write(self, db: Db, key: str, value: int) -> None:
        with self._limited(db):
            self._execute(db, STATEMENTS["w"], {"name": key, "value": value})

    def cas(self, db: Db, key: str, old: int, new: int) -> bool:
        statement = (
            "UPDATE {cells} SET value = to_jsonb(%s::bigint) WHERE name = %s AND value = to_jsonb(%s::bigint)"
        )
        with self._limited(db):
            return bool(self._execute(db, statement, (new, key, old)).rowcount)

    def add(self, db: Db, key: str, value: int) -> None:
        with self._limited(db):
            super().add(db, key, value)

    def guest_names(self, db: Db) -> list[str]:
        return [
            name
            for (name,) in db.execute("SELECT tablename FROM pg_tables WHERE schemaname = current_schema()")
        ]

    def remove_guest(self, db: Db) -> None:
        with self._limited(db, milliseconds=round(500 * self.timeout)):
            self._execute(db, "DROP TABLE IF EXISTS {cells}, {items}, {sets}")

    @contextmanager
    def _transaction(self, db: Db) -> Iterator[None]:
        level = self.settings["isolation"].upper().replace("-", "_")
        # A standby refuses to be serializable.
        if level == "SERIALIZABLE" and db.execute("SELECT pg_is_in_recovery()").fetchone() == (True,):
            level = "REPEATABLE_READ"
        with self._limited(db, level):
            yield

    @contextmanager
    def _limited(
        self, db: Db, level: str = "READ_COMMITTED", milliseconds: int = LOCK_MILLISECONDS
    ) -> Iterator[None]:
        """Make a transaction that waits for no lock for long."""
        db.isolation_level = psycopg.IsolationLevel[level]
        try:
            with db.transaction():
                db.execute(f"SET LOCAL lock_timeout = {milliseconds}")
                yield
        except psycopg.errors.ReadOnlySqlTransaction as error:
            raise Failed("the server is read-only") from error
        except psycopg.errors.LockNotAvailable as error:
            if milliseconds != LOCK_MILLISECONDS:
                raise
            raise Aborted("LockNotAvailable") from error
