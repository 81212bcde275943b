"""Adapter for PostgreSQL with Patroni.

The usual verdicts of `splitbrain run` with Patroni 3.0.2:

    run patroni --time-limit 30
        invalid: `lost-write`
    run patroni --setting synchronous=true --faults partition,kill,switchover --time-limit 45
        valid

Patroni 3.2.2 and later wait at least 20 s before they fail over, so give them a `--time-limit` of 60 or more.
"""

# mypy infers the types of these attributes from the parent's values.
# mypy: disable-error-code="assignment, dict-item"

import json
from dataclasses import replace
from typing import Any
from urllib.request import Request, urlopen

import psycopg

from splitbrain.servers import KnownSymptom, ServerNode, maintenance
from splitbrain.systems.topology import Up

from .postgresql import PostgreSQL

REST_PORT = 8008
TTL_SECONDS, RAISED_TTL_SECONDS = 6, 20
"""How long the key of a dead leader is to last, and what Patroni 3.2.2 and later raise that to."""


class Patroni(PostgreSQL):
    """A PostgreSQL primary and two replicas, with Patroni for failover and one etcd for its leader key."""

    nodes = {"pg": 3, "etcd": 1}
    port = {"pg": 5432, "etcd": 2379}
    one_leader_per_term = False  # two replicas that are promoted can choose the same timeline
    packages = {**PostgreSQL.packages, "patroni": "patroni python3-etcd", "etcd": "etcd-server"}
    workloads = ("set", "set-full", "list-append", "rw-register", "predicates")
    settings = {"synchronous": False, "isolation": "serializable", "expect": "serializable"}
    tolerates = ("partition", "kill", "pause", "power-cut")
    startup = 180.0
    recovery = RAISED_TTL_SECONDS + 15.0
    defaults = {"faults": ("partition",), "rate": 50, "operation_timeout": 3}
    known_symptoms = (
        KnownSymptom(
            "^lost",
            "With asynchronous replication, a failover may lose committed transactions.",
            "https://patroni.readthedocs.io/en/latest/replication_modes.html",
            settings={"synchronous": False},
        ),
    )

    @staticmethod
    def serves(up: Up) -> bool:
        return up.etcd.majority and up.pg.majority

    def files(self, node: ServerNode) -> dict[str, str]:
        stores = [f"{each.address}:{each.port}" for each in node.cluster if each.role == "etcd"]
        shared = {
            "ttl": TTL_SECONDS, "loop_wait": 1, "retry_timeout": 2,
            "synchronous_mode": self.settings["synchronous"],
            "synchronous_mode_strict": self.settings["synchronous"],
            "postgresql": {"use_pg_rewind": True, "remove_data_directory_on_rewind_failure": True},
        }  # fmt: skip
        postgresql = {
            **dict.fromkeys(("listen", "connect_address"), f"{node.address}:{node.port}"),
            "data_dir": str(node.folder / "data"),
            "pgpass": str(node.home / "pgpass"),
            "authentication": {role: {"username": "test"} for role in ("superuser", "replication")},
            "pg_hba": ["host all test all trust", "host replication test all trust"],
            "basebackup": {"checkpoint": "fast"},
            "parameters": {
                "unix_socket_directories": "",
                "deadlock_timeout": "20ms",
            },
        }
        configuration = {
            "scope": "test",
            "name": node.name,
            "etcd3": {"hosts": stores},
            "restapi": dict.fromkeys(("listen", "connect_address"), f"{node.address}:{REST_PORT}"),
            # Only what `prepare` writes is made durable for a server, so this initdb must not skip its sync.
            "bootstrap": {"dcs": shared},
            "postgresql": postgresql,
            "watchdog": {"mode": "off"},  # it would reset the host
        }
        return {"patroni.yml": json.dumps(configuration)} if node.role == "pg" else {}

    def prepare(self, node: ServerNode) -> list[list[Any]]:
        return []  # Patroni runs initdb on one node, and copies it to the others

    def start(self, node: ServerNode) -> list[Any]:
        if node.role == "pg":
            return ["patroni", node.home / "patroni.yml"]
        peers = {each.name: f"http://{each.address}:2380" for each in node.cluster if each.role == "etcd"}
        url = f"http://{node.address}:{node.port}"
        return [
            "etcd", "--name", node.name, "--data-dir", node.folder,
            "--listen-peer-urls", peers[node.name], "--initial-advertise-peer-urls", peers[node.name],
            "--listen-client-urls", url, "--advertise-client-urls", url,
            "--initial-cluster", ",".join(f"{name}={peer}" for name, peer in peers.items()),
        ]  # fmt: skip

    def connect(self, node: ServerNode, timeout: float) -> Any:
        """Connect to the first node that accepts writes, beginning with the client's own."""
        hosts = dict.fromkeys(each.address for each in (node, *node.cluster) if each.role == "pg")
        level = self.settings["isolation"].replace("-", "\\ ")
        db: Any = psycopg.connect(
            host=",".join(hosts), port=node.port, user="test", dbname="postgres", autocommit=True,
            target_session_attrs="read-write", connect_timeout=2,
            options=f"-c default_transaction_isolation={level}",
        )  # fmt: skip
        db.node = node
        return db

    def connect_directly(self, node: ServerNode, timeout: float) -> Any:
        return self.connect(replace(node, cluster=(node,)), timeout)

    def ready(self, db: Any) -> bool:
        replicas = [each for (each,) in db.execute("SELECT sync_state FROM pg_stat_replication")]
        complete = len(replicas) == sum(each.role == "pg" for each in db.node.cluster) - 1
        return complete and ("sync" in replicas or not self.settings["synchronous"])

    def leads(self, db: Any) -> int | None:
        status = json.loads(self._rest(db.node, "patroni"))
        return status.get("timeline") if status["role"] in ("master", "primary") else None

    @maintenance(on="leader")
    def switchover(self, db: Any) -> str:
        """Promote a replica to leader."""
        return self._rest(db.node, "switchover", {"leader": db.node.name}, timeout=self.recovery)

    @maintenance(on="leader")
    def checkpoint(self, db: Any) -> Any:
        return super().checkpoint(db)

    @maintenance(on="leader")
    def vacuum(self, db: Any) -> Any:
        return super().vacuum(db)

    def _rest(self, node: ServerNode, path: str, body: Any = None, timeout: float = 0) -> str:
        request = Request(f"http://{node.address}:{REST_PORT}/{path}", body and json.dumps(body).encode())
        with urlopen(request, timeout=timeout or self.timeout) as answer:  # noqa: S310  always http
            return str(answer.read().decode())
