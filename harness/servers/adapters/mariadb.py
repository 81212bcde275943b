"""Adapter for MariaDB.

The usual verdicts of `splitbrain run` with MariaDB 10.11.19:

    run mariadb --faults none --time-limit 5
        invalid: `lost update`
    run mariadb --setting innodb_snapshot_isolation=true --faults none --time-limit 5
        valid
    run mariadb --workload predicates --faults none --time-limit 5
        invalid: `Write past the snapshot`

Transactions run at repeatable read and are checked for snapshot isolation. MariaDB claims that only with
`innodb_snapshot_isolation`, which is on by default from version 11.6.2. Without it, if two transactions
update the same row, the second can overwrite the first without having seen it. The adapter leaves that
variable as it is, unless you set it to `true` or `false`.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, ClassVar

import pymysql

from splitbrain.errors import UsageError
from splitbrain.servers import Aborted, KnownSymptom, ServerNode, Servers, maintenance, sql_rows

STATEMENTS = {
    "r": "SELECT value FROM {cells} WHERE name = %(name)s",
    "w": "INSERT INTO {cells} VALUES (%(name)s, %(value)s) ON DUPLICATE KEY UPDATE value = %(value)s",
    "append": """INSERT INTO {cells} VALUES (%(name)s, JSON_ARRAY(%(value)s))
                 ON DUPLICATE KEY UPDATE value = JSON_ARRAY_APPEND(value, '$', %(value)s)""",
}
UPSERT = "ON DUPLICATE KEY UPDATE value = %s"
CONFLICTS = {1020: "record has changed since last read", 1213: "deadlock"}
NO_SNAPSHOT = "(?i)lost update|read skew|long fork|past the snapshot|key inserted again|^ISO: internal"
SNAPSHOT_ISOLATION = {
    None: [],
    True: ["--innodb-snapshot-isolation=ON"],
    False: ["--loose-innodb-snapshot-isolation=OFF"],  # "loose" lets versions without the variable start
}


class MariaDB(Servers):
    """One MariaDB server, whose transactions run at the level `isolation` and are checked for `expect`."""

    nodes = 1
    port = 3306
    user = "mysql"
    packages = {"mariadbd": "mariadb-server", "mariadb-install-db": "mariadb-server"}
    workloads: ClassVar[tuple[str, ...]] = ("rw-register", "list-append", "predicates")
    takes: ClassVar[str | tuple[str, ...]] = ("int64", "negative")
    settings: ClassVar[Mapping[str, Any]] = {
        "isolation": "repeatable-read",
        "expect": "snapshot-isolation",
        "innodb_snapshot_isolation": None,
    }
    checked_properties = ("snapshot-isolation",)
    tolerates = ("kill", "pause", "power-cut")
    defaults = {"concurrency": 8}
    known_symptoms: ClassVar[tuple[KnownSymptom, ...]] = (
        KnownSymptom(
            NO_SNAPSHOT,
            "`innodb_snapshot_isolation` is off by default, so writes ignore the snapshot.",
            "https://jira.mariadb.org/browse/MDEV-35124",
            fixed_in=("11.6.2",),
            settings={"isolation": "repeatable-read", "innodb_snapshot_isolation": None},
        ),
        KnownSymptom(
            NO_SNAPSHOT,
            "Without `innodb_snapshot_isolation`, writes at repeatable read ignore the snapshot.",
            "https://jira.mariadb.org/browse/MDEV-35124",
            settings={"isolation": "repeatable-read", "innodb_snapshot_isolation": False},
        ),
    )

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return (settings["expect"],)

    def prepare(self, node: ServerNode) -> list[list[Any]]:
        return [["mariadb-install-db", *self._storage(node), "--skip-test-db", "--skip-name-resolve"]]

    def start(self, node: ServerNode) -> list[Any]:
        if self.settings["innodb_snapshot_isolation"] not in list(SNAPSHOT_ISOLATION):
            raise UsageError("The setting innodb_snapshot_isolation takes true or false.")
        return [
            "mariadbd", *self._storage(node), f"--bind-address={node.address}", f"--port={node.port}",
            "--socket=socket", "--skip-grant-tables", "--skip-name-resolve",
            f"--transaction-isolation={self.settings['isolation']}",
            *SNAPSHOT_ISOLATION[self.settings["innodb_snapshot_isolation"]],
        ]  # fmt: skip

    def _storage(self, node: ServerNode) -> list[str]:
        return ["--no-defaults", f"--datadir={node.folder / 'data'}", "--innodb-log-file-size=8M"]

    def connect(self, node: ServerNode, timeout: float) -> Any:
        return pymysql.connect(
            host=node.address, port=node.port, user="test", ssl_disabled=True,
            connect_timeout=timeout, read_timeout=timeout,
        )  # fmt: skip

    def form(self, dbs: Sequence[Any]) -> None:
        with dbs[0].cursor() as cursor:
            cursor.execute("CREATE DATABASE IF NOT EXISTS test")
            self._create_tables(cursor)

    def _create_tables(self, cursor: Any, options: str = "") -> None:
        create = "CREATE TABLE IF NOT EXISTS "
        for table in ("{cells} (name varchar(64) PRIMARY KEY, value text)", "{items} " + sql_rows.COLUMNS):
            cursor.execute(f"{create}{self._on_tables(table)} {options}")

    def _on_tables(self, statement: str) -> str:
        """Put the names of our tables into a statement. With `--at`, they have a prefix."""
        return statement.format(
            **{name: (self.guest_prefix or "test.") + name for name in ("cells", "items")}
        )

    def txn(self, db: Any, key: str, steps: list[list[Any]]) -> list[list[Any]]:
        done = []
        with self._transaction(db) as cursor:
            for f, name, value in steps:
                cursor.execute(self._on_tables(STATEMENTS[f]), {"name": f"{key}/{name}", "value": value})
                row = cursor.fetchone()
                done.append([f, name, json.loads(row[0]) if row else value])
        return done

    def predicates_txn(self, db: Any, key: str, steps: list[list[Any]]) -> list[list[Any]]:
        with self._transaction(db) as cursor:
            return sql_rows.run_steps(cursor, self._on_tables("{items}"), key, steps, UPSERT)

    @contextmanager
    def _transaction(self, db: Any) -> Iterator[Any]:
        try:
            with db.cursor() as cursor:
                yield cursor
            db.commit()
        except pymysql.OperationalError as error:
            if error.args[0] not in CONFLICTS:
                raise
            db.rollback()
            raise Aborted(CONFLICTS[error.args[0]]) from error

    @maintenance
    def flush_logs(self, db: Any) -> None:
        with db.cursor() as cursor:
            cursor.execute("FLUSH LOCAL LOGS")
            cursor.execute("FLUSH LOCAL TABLES")
