"""Adapter for MariaDB Galera Cluster.

The usual verdicts of `splitbrain run` with MariaDB 10.11.19 and Galera 26.4.23:

    run galera --faults none --time-limit 8
        valid
    run galera --workload read-write --faults none --time-limit 15
        invalid: stale read, `not linearizable`
    run galera --workload set --faults blackout --rate 50 --time-limit 45
        invalid: `lost-write`

Transactions are checked for snapshot isolation. The last run loses writes because the servers run with
`innodb_flush_log_at_trx_commit=0`, and so don't sync each commit.

For maintainers: the adapter edits `gvwstate.dat`, so that the cluster survives a total outage.
"""

# mypy infers the types of these attributes from the parent's values.
# mypy: disable-error-code="assignment"

from collections.abc import Mapping, Sequence
from typing import Any

from splitbrain.servers import KnownSymptom, ServerNode

from .mariadb import MariaDB

REPORT = "https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2"
PROVIDER = "/usr/lib*/galera*/libgalera_smm.so"
"""Debian has the library below /usr/lib, and Fedora and its relatives below /usr/lib64."""
RESTART = """
saved=$(grep -h my_uuid data/gvwstate.dat "$HOME/gvwstate.dat" | head -n 1; tail -n +2 "$HOME/gvwstate.dat")
echo "$saved" > data/gvwstate.dat
position=$("$@" --wsrep-recover --skip-networking 2>&1 | sed -n 's/.*Recovered position: //p')
exec "$@" ${position:+--wsrep-start-position="$position"}
"""
"""The crash recovery script: read the last committed position from InnoDB, and start there.

A node that finds no primary component waits for the members of the last one that it saved. Nodes that
crashed at different times saved different components, and would wait forever. So each is configured to wait
for all nodes: together they have every commit that survived, and resume from the latest position.
"""


class Galera(MariaDB):
    """Three MariaDB servers that all accept writes, and certify them with Galera."""

    nodes = 3
    packages = {**MariaDB.packages, PROVIDER: "galera-4", "rsync": "rsync"}
    workloads = ("list-append", "rw-register", "predicates", "set", "set-full", "read-write")
    settings = {
        **MariaDB.settings,
        "innodb_snapshot_isolation": True,
        "innodb_flush_log_at_trx_commit": 0,
        "wsrep_sync_wait": 0,
    }
    tolerates = ("partition", "kill", "pause", "power-cut")
    startup = 180.0
    recovery = 15.0
    defaults = {"faults": ("partition",), "concurrency": 9, "operation_timeout": 3}
    known_symptoms = (
        KnownSymptom(
            "^LIN",
            "A node may answer a read before it has applied a commit of another. Jepsen has reported that.",
            REPORT,
            settings={"wsrep_sync_wait": 0},
        ),
        KnownSymptom(
            "^lost",
            "Commits that no node has synced are lost if all crash. Jepsen has reported that.",
            REPORT,
            faults=("blackout", "power-cut"),
            settings={"innodb_flush_log_at_trx_commit": 0},
        ),
    )

    @classmethod
    def promised(cls, workload: str, settings: Mapping[str, Any]) -> tuple[str, ...]:
        return ("linearizable",) if workload == "read-write" else super().promised(workload, settings)

    def files(self, node: ServerNode) -> dict[str, str]:
        uuids = [f"{each.number:08x}-0000-1000-8000-{each.number:012x}" for each in node.cluster]
        view = ["#vwbeg", f"view_id: 3 {uuids[0]} 1", "bootstrap: 0", *(f"member: {u} 0" for u in uuids)]
        return {
            "gvwstate.dat": "\n".join([f"my_uuid: {uuids[node.number - 1]}", *view, "#vwend\n"]),
            # A joining node copies a peer's files. Unless rsync syncs them, a power cut destroys the copy.
            ".popt": "rsync alias --inplace --inplace --fsync\n",
        }

    def prepare(self, node: ServerNode) -> list[list[Any]]:
        link = ["sh", "-c", f'set -- {PROVIDER}; ln -sf "$1" "$HOME/libgalera_smm.so"']
        return [*super().prepare(node), ["cp", node.home / "gvwstate.dat", "data"], link]

    def start(self, node: ServerNode) -> list[Any]:
        """Return the command. The first node bootstraps the cluster once; later starts use `RESTART`."""
        provider = [
            "gcache.size=16M", f"gmcast.listen_addr=tcp://{node.address}:4567", "pc.recovery=true",
            "pc.wait_prim_timeout=PT1H",  # otherwise a node that starts while partitioned exits after 30 s
            "evs.suspect_timeout=PT2S", "evs.inactive_timeout=PT5S", "evs.keepalive_period=PT0.5S",
        ]  # fmt: skip
        command = [
            *super().start(node), "--binlog-format=ROW", "--innodb-autoinc-lock-mode=2",
            f"--innodb-flush-log-at-trx-commit={self.settings['innodb_flush_log_at_trx_commit']}",
            f"--wsrep-sync-wait={self.settings['wsrep_sync_wait']}", "--wsrep-on=ON",
            f"--wsrep-provider={node.home}/libgalera_smm.so",
            f"--wsrep-provider-options={';'.join(provider)}",
            f"--wsrep-node-address={node.address}", f"--wsrep-node-name={node.name}",
            f"--wsrep-cluster-address=gcomm://{','.join(each.address for each in node.cluster)}",
        ]  # fmt: skip
        if node.first_incarnation:
            return command + ["--wsrep-new-cluster"] * (node.number == 1)
        return ["sh", "-c", RESTART, "sh", *command]

    def form(self, dbs: Sequence[Any]) -> None:
        super().form(dbs)
        self._query(dbs[0], "CREATE TABLE IF NOT EXISTS test.elements (value bigint PRIMARY KEY)")

    def ready(self, db: Any) -> bool:
        self._query(db, "SELECT * FROM test.elements")
        return "Synced" in self._query(db, "SHOW STATUS LIKE 'wsrep_local_state_comment'")[0]

    def read(self, db: Any, key: str) -> Any:
        return self.txn(db, key, [["r", "", None]])[0][2]

    def write(self, db: Any, key: str, value: int) -> None:
        self.txn(db, key, [["w", "", value]])

    def add(self, db: Any, key: str, value: int) -> None:
        self._query(db, "INSERT INTO test.elements VALUES (%s)", value)

    def final_read(self, db: Any, key: str) -> list[int]:
        self._query(db, "SET wsrep_sync_wait = 1")  # so that replication lag doesn't look like data loss
        return [value for (value,) in self._query(db, "SELECT value FROM test.elements")]

    def _query(self, db: Any, statement: str, *values: Any) -> list[Any]:
        with db.cursor() as cursor:
            cursor.execute(statement, values or None)
            rows = list(cursor.fetchall())
        db.commit()
        return rows
