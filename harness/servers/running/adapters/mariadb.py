"""MariaDB or MySQL with `--at`. The query of the URL has PyMySQL's parameters, such as `ssl_ca`."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property, partial
from typing import Any

import pymysql

from splitbrain.servers import Aborted, Failed, ServerNode
from splitbrain.servers.adapters.mariadb import STATEMENTS, MariaDB
from splitbrain.servers.hazards import (
    MAYBE_REPLICA,
    OPTION,
    REPLICA,
    Absent,
    Inspection,
    Present,
    Unknown,
    accepts,
    answer_to,
    present_if,
)
from splitbrain.servers.running.connection_books import ConnectionBooks
from splitbrain.servers.running.sql_servers import mysql, mysql_replicas
from splitbrain.support.server_records import NOT_SENT, WRITES_HELD_BACK
from splitbrain.systems.topology import Up

REGISTERS = ("register", "read-write")
LOCK_WAIT_TIMEOUT = 1205
READ_ONLY = (1290, 1792, 1836)
IS_READ_ONLY = "the server is read-only"
IS_A_REPLICA = (
    f"{NOT_SENT}the server replicates another, which our writes could stop; if its owner accepts that, add "
    f"{OPTION} {REPLICA}"
)
MAY_BE_A_REPLICA = f"{NOT_SENT}we can't tell whether the server is a replica"
MADE_ON = "splitbrain made this on server_id {}"
"""The comment of our tables, which replicas copy."""
COMMENT = (
    "SELECT table_comment FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = %s"
)


class RunningMariaDB(MariaDB):
    """Its tables are in the database that the URL names, and its settings are those of its own sessions.

    A replica may take writes, and a failover may make any server one. So each transaction first asks what
    the server is, and may write only if that is shown to be no replica. If the owner accepts that we can't
    tell, it may write only to the server on which we made our tables. A new connection also just reads while
    the server still works on a statement that has timed out, such as a semi-synchronous commit.
    """

    takes = ("int64", "negative", "missing-keys")
    workloads = (*REGISTERS, *MariaDB.workloads)
    schemes = ("mariadb", "mysql")

    @cached_property
    def _replicas(self) -> mysql_replicas.Replicas:
        return mysql_replicas.Replicas()

    @cached_property
    def _books(self) -> ConnectionBooks:
        return ConnectionBooks()

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return ("linearizable",) if workload in REGISTERS else super().promised(workload, settings)

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        limits = {"connect_timeout": timeout, "read_timeout": timeout, "write_timeout": timeout}
        connect = partial(mysql.connect, pymysql, node.endpoint, usual={"port": node.port}, fixed=limits)
        db = self._books.open(node.name, connect, lambda db: db._sock.fileno())  # noqa: SLF001  it has no other
        level = self.settings["isolation"].upper().replace("-", " ")
        try:
            with self._abandoning(db), db.cursor() as cursor:
                cursor.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
                cursor.execute("SET SESSION innodb_lock_wait_timeout = 1, lock_wait_timeout = 1")
                if self.settings["innodb_snapshot_isolation"] is True:
                    cursor.execute("SET SESSION innodb_snapshot_isolation = ON")
                self._books.name_server(db, _ask(db, "SELECT @@GLOBAL.server_id"))
        except BaseException:
            self.close(db)
            raise
        return db

    def close(self, db: Any) -> None:
        self._books.close(db)

    def inspect_as_guest(self, db: Any, inspection: Inspection) -> None:
        self._books.limit = inspection.connections
        ask = partial(_ask, db)
        role = self._replicas.answer(ask)
        if isinstance(role, Unknown):
            inspection.rule_out(REPLICA, mysql_replicas.WHAT, lambda: role)
        elif role == mysql_replicas.REPLICATES and REPLICA in self.guest_accepts:
            inspection.found(REPLICA, role.harm)
        elif role == mysql_replicas.REPLICATES:
            inspection.remarks.append(
                f"Nothing is written to {inspection.endpoint} while it is a replica. Its setting read_only "
                "is off, so it would not refuse writes."
            )
        mysql.inspect(ask, inspection)
        db.rollback()

    def form(self, dbs: Sequence[Any]) -> None:
        db = dbs[0]
        with self._definitions(db, is_creating=True) as cursor:
            self._create_tables(cursor, f"COMMENT '{self._made_here(db)}'")
        self.write(db, "ready", 0)  # that is another right

    def ready(self, db: Any) -> None:
        self.read(db, "ready")

    def read(self, db: Any, key: str) -> Any:
        with self._answers(db) as cursor:
            cursor.execute(self._on_tables(STATEMENTS["r"]), {"name": key})
            row = cursor.fetchone()
        return json.loads(row[0]) if row else None

    def write(self, db: Any, key: str, value: int) -> None:
        with self._transaction(db) as cursor:
            cursor.execute(self._on_tables(STATEMENTS["w"]), {"name": key, "value": value})

    def cas(self, db: Any, key: str, old: int, new: int) -> bool:
        statement = self._on_tables("UPDATE {cells} SET value = %s WHERE name = %s AND value = %s")
        with self._transaction(db) as cursor:
            return bool(cursor.execute(statement, (str(new), key, str(old))))

    def guest_names(self, db: Any) -> list[str]:
        with self._answers(db) as cursor:
            cursor.execute("SHOW TABLES")
            return [name for (name,) in cursor.fetchall()]

    def remove_guest(self, db: Any) -> None:
        with self._definitions(db) as cursor:
            cursor.execute(f"SET SESSION lock_wait_timeout = {max(1, round(self.timeout / 2))}")
            cursor.execute(self._on_tables("DROP TABLE IF EXISTS {cells}, {items}"))

    def _why_no_writes(self, db: Any, *, is_creating: bool = False) -> str:
        """Begin a transaction, and return the reason why we must not write to its server, or "" if we may.

        The transaction makes a proxy keep this connection on one server.
        """
        with self._abandoning(db):
            db.begin()
            role = self._replicas.answer(partial(_ask, db))
            is_accepted = isinstance(role, Unknown) and accepts(self.guest_accepts, MAYBE_REPLICA)
            if is_accepted and (
                is_creating or REPLICA in self.guest_accepts or self._has_made_our_tables(db)
            ):
                role = Absent()
            if not db.open:
                raise ConnectionError("the connection was lost before the transaction began")
        if role == mysql_replicas.READ_ONLY:
            return IS_READ_ONLY
        if isinstance(role, Present):
            return "" if REPLICA in self.guest_accepts else IS_A_REPLICA
        return MAY_BE_A_REPLICA if isinstance(role, Unknown) else ""

    def _made_here(self, db: Any) -> str:
        return MADE_ON.format(mysql_replicas.server_id(partial(_ask, db)))

    def _has_made_our_tables(self, db: Any) -> bool:
        def is_a_copy() -> Any:
            comment = _ask(db, COMMENT, self._on_tables("{cells}"))[0][0]
            return present_if(comment != self._made_here(db), "")

        return answer_to(is_a_copy) == Absent()

    @contextmanager
    def _definitions(self, db: Any, *, is_creating: bool = False) -> Iterator[Any]:
        """Yield a cursor for CREATE or DROP, or raise `Failed` if we must not write to this server.

        The check comes first because even a read-only transaction can't stop those statements.
        """
        with self._answers(db) as cursor:
            if refusal := self._why_no_writes(db, is_creating=is_creating):
                db.rollback()
                raise Failed(refusal)
            yield cursor

    @contextmanager
    def _transaction(self, db: Any) -> Iterator[Any]:
        refusal = self._why_no_writes(db) or ("" if self._books.may_write(db) else WRITES_HELD_BACK)
        with self._answers(db, refusal or IS_READ_ONLY) as cursor:
            if refusal:
                cursor.execute("START TRANSACTION READ ONLY")
            yield cursor
            if not refusal and mysql_replicas.is_read_only(partial(_ask, db)):  # a failover has just begun
                db.rollback()
                raise Failed(IS_READ_ONLY)

    @contextmanager
    def _abandoning(self, db: Any) -> Iterator[None]:
        """If PyMySQL closes `db` in the block, as after a timeout, keep counting it as an open connection."""
        try:
            yield
        finally:
            if not db.open:
                self._books.abandon(db)

    @contextmanager
    def _answers(self, db: Any, refusal: str = IS_READ_ONLY) -> Iterator[Any]:
        """Yield a cursor, commit, and turn the errors that had no effect into failures."""
        try:
            with self._abandoning(db), super()._transaction(db) as cursor:
                yield cursor
        except pymysql.OperationalError as error:
            if error.args[0] not in (LOCK_WAIT_TIMEOUT, *READ_ONLY):
                raise
            db.rollback()
            if error.args[0] in READ_ONLY:
                raise Failed(refusal) from error
            raise Aborted("lock wait timeout") from error


def _ask(db: Any, query: str, *parameters: Any) -> Any:
    with db.cursor() as cursor:
        cursor.execute(query, parameters or None)
        return cursor.fetchall()
