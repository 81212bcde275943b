"""Adapter for PostgreSQL.

The usual verdicts of `splitbrain run` with PostgreSQL 15.18:

    run postgresql --faults kill --time-limit 6
        valid
    run postgresql --setting isolation=repeatable-read --faults none --time-limit 5
        invalid: `write skew`
    run postgresql --setting isolation=read-committed --faults none --time-limit 5
        invalid: `lost update`
    run postgresql --workload predicates --faults kill --time-limit 6
        valid
    run postgresql --workload set --faults power-cut --time-limit 15
        valid
    run postgresql --workload set --setting synchronous_commit=off --faults power-cut
        invalid: `lost-write`

The setting `isolation` chooses the level at which transactions run. They are checked for serializability
whatever you choose, which is why the weaker levels fail above. To check for another level, add
`--setting expect=snapshot-isolation`.
"""

from collections.abc import Mapping, Sequence
from typing import Any, ClassVar, TypeAlias

import psycopg

from splitbrain.servers import Aborted, KnownSymptom, ServerNode, ServerRole, Servers, maintenance, sql_rows

Db: TypeAlias = psycopg.Connection[Any]
STATEMENTS = {
    "r": "SELECT value FROM {cells} WHERE name = %(name)s",
    "w": """INSERT INTO {cells} AS cells VALUES (%(name)s, to_jsonb(%(value)s::bigint))
            ON CONFLICT (name) DO UPDATE SET value = excluded.value""",
    "append": """INSERT INTO {cells} AS cells VALUES (%(name)s, jsonb_build_array(%(value)s::bigint))
                 ON CONFLICT (name) DO UPDATE SET value = cells.value || excluded.value""",
}
UPSERT = "ON CONFLICT (name, id) DO UPDATE SET value = %s"
CONFLICTS = (psycopg.errors.SerializationFailure, psycopg.errors.DeadlockDetected)
RESTART = 'grep -qs "^[0-9]" "$0" || rm -f "$0"; exec "$@"'
"""Removes a pid file that a power cut has left without a pid, as Debian's `pg_ctlcluster` does."""
MANUAL = "https://www.postgresql.org/docs/current"


class PostgreSQL(Servers):
    """One PostgreSQL server, whose transactions run at the level `isolation` and are checked for `expect`."""

    nodes = {"server": ServerRole(stop_signal="SIGINT")}  # after SIGTERM it waits for its clients to leave
    port = 5432
    user = "postgres"
    path = ("$PATH", "/usr/lib/postgresql/*/bin")
    packages = {"postgres": "postgresql", "initdb": "postgresql"}
    workloads: ClassVar[tuple[str, ...]] = ("rw-register", "list-append", "predicates", "set", "set-full")
    takes: ClassVar[str | tuple[str, ...]] = ("int64", "negative", "repeated")
    settings = {"isolation": "serializable", "expect": "serializable", "synchronous_commit": "on"}
    checked_properties = ("serializable",)
    tolerates = ("kill", "pause", "power-cut")
    recovery = 10.0  # after a crash it syncs a thousand files, one by one
    defaults = {"concurrency": 8}
    known_symptoms: ClassVar[tuple[KnownSymptom, ...]] = (
        KnownSymptom(
            "^lost",
            "With `synchronous_commit=off`, a crash may lose the latest commits.",
            f"{MANUAL}/wal-async-commit.html",
            faults=("kill", "power-cut", "blackout"),
            settings={"synchronous_commit": "off"},
        ),
        KnownSymptom(
            "write skew|read-only anomaly",
            "Repeatable read is snapshot isolation, which allows write skew.",
            f"{MANUAL}/transaction-iso.html",
            settings={"isolation": "repeatable-read"},
        ),
        KnownSymptom(
            "write skew|read-only anomaly|lost update|read skew|fractured|long fork|non-repeatable|phantom"
            "|past the snapshot|^ISO: internal",
            "At read committed, each statement of a transaction has a snapshot of its own.",
            f"{MANUAL}/transaction-iso.html",
            settings={"isolation": "read-committed"},
        ),
    )

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return (settings["expect"],)

    def files(self, node: ServerNode) -> dict[str, str]:
        return {"hba.conf": "host all test all trust\n"}

    def prepare(self, node: ServerNode) -> list[list[Any]]:
        return [["initdb", "--no-sync", "--auth=trust", "--username=test", node.folder / "data"]]

    def start(self, node: ServerNode) -> list[Any]:
        options = {
            "listen_addresses": node.address,
            "unix_socket_directories": "",
            "hba_file": node.home / "hba.conf",
            "default_transaction_isolation": self.settings["isolation"].replace("-", " "),
            "synchronous_commit": self.settings["synchronous_commit"],
            "deadlock_timeout": "20ms",
        }
        data = node.folder / "data"
        server = ["postgres", "-D", data, *(f"--{k}={v}" for k, v in options.items())]
        return server if node.first_incarnation else ["sh", "-c", RESTART, data / "postmaster.pid", *server]

    def connect(self, node: ServerNode, timeout: float) -> Db:
        return psycopg.connect(
            host=node.address, port=node.port, user="test", dbname="postgres", autocommit=True
        )

    def form(self, dbs: Sequence[Db]) -> None:
        self._create_tables(dbs[0])
        dbs[0].execute("CHECKPOINT")  # the tables must survive a power cut at any setting

    def txn(self, db: Db, key: str, steps: list[list[Any]]) -> list[list[Any]]:
        done = []
        try:
            with self._transaction(db):
                for f, name, value in steps:
                    cursor = self._execute(db, STATEMENTS[f], {"name": f"{key}/{name}", "value": value})
                    row = cursor.fetchone() if f == "r" else None
                    done.append([f, name, row[0] if row else value])
        except CONFLICTS as error:
            raise Aborted(type(error).__name__) from error
        return done

    def predicates_txn(self, db: Db, key: str, steps: list[list[Any]]) -> list[list[Any]]:
        try:
            with self._transaction(db):
                return sql_rows.run_steps(db.cursor(), f"{self.guest_prefix}items", key, steps, UPSERT)
        except CONFLICTS as error:
            raise Aborted(type(error).__name__) from error

    def add(self, db: Db, key: str, value: int) -> None:
        self._execute(db, "INSERT INTO {sets} VALUES (%s, %s)", (key, value))

    def final_read(self, db: Db, key: str) -> list[int]:
        return [value for (value,) in self._execute(db, "SELECT value FROM {sets} WHERE name = %s", (key,))]

    @maintenance
    def checkpoint(self, db: Db) -> Any:
        return db.execute("CHECKPOINT").statusmessage

    @maintenance
    def vacuum(self, db: Db) -> Any:
        return db.execute("VACUUM (FULL, FREEZE) cells, items, sets").statusmessage

    def _create_tables(self, db: Db, kind: str = "TABLE") -> None:
        create = f"CREATE {kind} IF NOT EXISTS "
        self._execute(db, create + "{cells} (name text PRIMARY KEY, value jsonb)")
        self._execute(db, create + "{sets} (name text, value bigint)")
        self._execute(db, create + "{items} " + sql_rows.COLUMNS)

    def _transaction(self, db: Db) -> Any:
        return db.transaction()

    def _execute(self, db: Db, statement: str, parameters: Any = None) -> Any:
        """Execute a statement on our tables. With `--at`, their names have a prefix."""
        tables = {name: self.guest_prefix + name for name in ("cells", "items", "sets")}
        return db.execute(statement.format(**tables), parameters)
