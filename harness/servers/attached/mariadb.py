"""MariaDB or MySQL as its guest. The query of the URL has PyMySQL's parameters, such as `ssl_ca`."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

import pymysql

from splitbrain.servers import Aborted, Failed, ServerNode
from splitbrain.servers.adapters.mariadb import STATEMENTS, MariaDB
from splitbrain.systems.topology import Up

REGISTERS = ("register", "read-write")
LOCK_WAIT_TIMEOUT = 1205
READ_ONLY = (1290, 1792, 1836)
FLAGS = {"true": True, "false": False}


class MariaDBGuest(MariaDB):
    """Its tables are in the database that the URL names, and its settings are those of its own sessions."""

    workloads = (*REGISTERS, *MariaDB.workloads)
    schemes = ("mariadb", "mysql")

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return ("linearizable",) if workload in REGISTERS else super().promised(workload, settings)

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        endpoint = node.endpoint
        options = {name: FLAGS.get(value.lower(), value) for name, value in endpoint.options.items()}
        db = pymysql.connect(
            host=node.address, port=node.port, user=endpoint.user or None,
            password=endpoint.password.encode(), database=endpoint.database or None, connect_timeout=timeout,
            read_timeout=timeout, **options,
        )  # fmt: skip
        level = self.settings["isolation"].upper().replace("-", " ")
        with db.cursor() as cursor:
            cursor.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
            cursor.execute("SET SESSION innodb_lock_wait_timeout = 1, lock_wait_timeout = 5")
            if self.settings["innodb_snapshot_isolation"]:
                cursor.execute("SET SESSION innodb_snapshot_isolation = ON")
        return db

    def form(self, dbs: Sequence[Any]) -> None:
        with self._transaction(dbs[0]) as cursor:
            self._create_tables(cursor)
        self.write(dbs[0], "ready", 0)  # that is another right

    def ready(self, db: Any) -> None:
        self.read(db, "ready")

    def read(self, db: Any, key: str) -> Any:
        with self._transaction(db) as cursor:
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
        with self._transaction(db) as cursor:
            cursor.execute("SHOW TABLES")
            return [name for (name,) in cursor.fetchall()]

    def remove_guest(self, db: Any) -> None:
        with self._transaction(db) as cursor:
            cursor.execute(self._on_tables("DROP TABLE IF EXISTS {cells}, {items}"))

    @contextmanager
    def _transaction(self, db: Any) -> Iterator[Any]:
        try:
            with super()._transaction(db) as cursor:
                yield cursor
        except pymysql.OperationalError as error:
            if error.args[0] not in (LOCK_WAIT_TIMEOUT, *READ_ONLY):
                raise
            db.rollback()
            if error.args[0] in READ_ONLY:
                raise Failed("the server is read-only") from error
            raise Aborted("lock wait timeout") from error
