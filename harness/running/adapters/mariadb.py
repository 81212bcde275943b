"""MariaDB or MySQL with `--at`. The query of the URL has PyMySQL's parameters, such as `ssl_ca`."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property, partial
from typing import Any
from weakref import WeakSet

import pymysql

from splitbrain.running.hazards import OPTION, REPLICA, Inspection
from splitbrain.running.sql_servers import mysql
from splitbrain.servers import Aborted, Failed, ServerNode
from splitbrain.servers.adapters.mariadb import STATEMENTS, MariaDB
from splitbrain.support.server_records import WRITES_HELD_BACK
from splitbrain.systems.topology import Up

REGISTERS = ("register", "read-write")
LOCK_WAIT_TIMEOUT = 1205
READ_ONLY = (1290, 1792, 1836)
IS_READ_ONLY = "the server is read-only"
IS_A_REPLICA = (
    f"the server replicates another, which our writes could stop; if its owner accepts that, add {OPTION} "
    f"{REPLICA}"
)
ABANDONED = """
    SELECT count(*) FROM information_schema.processlist
    WHERE id <> CONNECTION_ID() AND time >= %s AND LOCATE(%s, info) > 0"""


class RunningMariaDB(MariaDB):
    """Its tables are in the database that the URL names, and its settings are those of its own sessions.

    A replica takes an administrator's writes, and a failover may make any server one. So each transaction
    first asks what the server is, and may only read on a replica. The same holds on a new connection while
    the server still works on a statement that has timed out, such as a semi-synchronous commit.
    """

    workloads = (*REGISTERS, *MariaDB.workloads)
    schemes = ("mariadb", "mysql")

    @cached_property
    def _is_writable_replica(self) -> dict[tuple[str, int], bool]:
        """By address, whether a server had a source and no `read_only` when we first saw it."""
        return {}

    @cached_property
    def _may_write(self) -> WeakSet[Any]:
        """The connections that found no abandoned statement."""
        return WeakSet()

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return ("linearizable",) if workload in REGISTERS else super().promised(workload, settings)

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        limits = {"connect_timeout": timeout, "read_timeout": timeout, "write_timeout": timeout}
        db = mysql.connect(pymysql, node.endpoint, usual={"port": node.port}, fixed=limits)
        level = self.settings["isolation"].upper().replace("-", " ")
        with db.cursor() as cursor:
            cursor.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
            cursor.execute("SET SESSION innodb_lock_wait_timeout = 1, lock_wait_timeout = 1")
            if self.settings["innodb_snapshot_isolation"]:
                cursor.execute("SET SESSION innodb_snapshot_isolation = ON")
        return db

    def inspect_as_guest(self, db: Any, inspection: Inspection) -> None:
        mysql.inspect(partial(_ask, db), inspection)
        if self._why_no_writes(db) == IS_A_REPLICA:
            inspection.remarks.append(
                f"Nothing is written to {inspection.endpoint} while it is a replica. It lacks read_only."
            )
        db.rollback()

    def form(self, dbs: Sequence[Any]) -> None:
        with self._definitions(dbs[0]) as cursor:
            self._create_tables(cursor)
        self.write(dbs[0], "ready", 0)  # that is another right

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

    def _why_no_writes(self, db: Any) -> str:
        """Begin a transaction, which keeps a proxy to one server, and say why that takes no writes."""
        db.begin()
        ask, address = partial(_ask, db), (db.host, db.port)
        if mysql.is_read_only(ask):
            self._is_writable_replica.setdefault(address, False)
            return IS_READ_ONLY
        if REPLICA in self.guest_accepts:
            return ""
        is_replicating = mysql.is_replicating(ask)
        if address not in self._is_writable_replica:
            self._is_writable_replica[address] = is_replicating or bool(mysql.has_source(ask))
        # A fault may stop its threads for a while. Only the removal of its source tells of a promotion.
        is_stopped = self._is_writable_replica[address] and mysql.has_source(ask) is not False
        return IS_A_REPLICA if is_replicating or is_stopped else ""

    @contextmanager
    def _definitions(self, db: Any) -> Iterator[Any]:
        """Yield a cursor for CREATE or DROP, which no transaction can keep from writing."""
        with self._answers(db) as cursor:
            if refusal := self._why_no_writes(db):
                db.rollback()
                raise Failed(refusal)
            yield cursor

    @contextmanager
    def _transaction(self, db: Any) -> Iterator[Any]:
        refusal = self._why_no_writes(db)
        if not refusal and db not in self._may_write:
            if _ask(db, ABANDONED, max(1, int(self.timeout / 2)), self.guest_prefix)[0][0]:
                refusal = WRITES_HELD_BACK
            else:
                self._may_write.add(db)
        with self._answers(db, refusal or IS_READ_ONLY) as cursor:
            if refusal:
                cursor.execute("START TRANSACTION READ ONLY")
            yield cursor
            if not refusal and mysql.is_read_only(partial(_ask, db)):  # a failover has begun meanwhile
                db.rollback()
                raise Failed(IS_READ_ONLY)
            cursor.execute(f"COMMIT /* {self.guest_prefix} */")  # so that `ABANDONED` finds it

    @contextmanager
    def _answers(self, db: Any, refusal: str = IS_READ_ONLY) -> Iterator[Any]:
        """Yield a cursor, commit, and turn the errors that had no effect into failures."""
        try:
            with super()._transaction(db) as cursor:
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
