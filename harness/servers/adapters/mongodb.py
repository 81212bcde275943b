"""Adapter for MongoDB.

The usual verdicts of `splitbrain run` with MongoDB 8.3.7:

    run mongodb --workload set --setting w=1 --time-limit 20
        invalid: `lost-write`
    run mongodb --time-limit 20
        valid

With `w=1`, the primary acknowledges a write before any replica has it. A primary that is cut off from the
replicas keeps acknowledging writes until it steps down. When it rejoins the replicas, it rolls those writes
back, so they are lost.
"""

from collections.abc import Sequence
from typing import Any, ClassVar, NamedTuple

from pymongo import MongoClient
from pymongo.errors import NotPrimaryError, ServerSelectionTimeoutError

from splitbrain.servers import Aborted, Failed, KnownSymptom, ServerNode, Servers, maintenance

NOT_WRITABLE_PRIMARY = 10107
"""The error code with which a member that is no primary rejects a write before executing it."""


class Db(NamedTuple):
    """A collection on the primary, a connection to the client's own member, and all addresses."""

    cells: Any
    own: MongoClient[Any]
    hosts: list[str]


class MongoDB(Servers):
    """A MongoDB replica set of three, with write concern `w` and read concern `read_concern`."""

    other_sizes = (5,)
    port = 27017
    one_leader_per_term = True
    packages = {"mongod": "mongodb from conda-forge"}
    workloads = ("register", "set", "set-full")
    takes: ClassVar[str | tuple[str, ...]] = "all"
    settings = {"w": "majority", "read_concern": "linearizable"}
    tolerates = ("partition", "kill", "pause")
    recovery = 10.0
    startup = 60.0
    defaults = {"faults": ("partition",), "rate": 100}
    known_symptoms = (
        KnownSymptom(
            "^lost|^LIN",
            "A write with `w=1` may be rolled back in a failover.",
            "https://www.mongodb.com/docs/manual/core/replica-set-rollbacks/",
            settings={"w": 1},
        ),
    )

    def start(self, node: ServerNode) -> list[Any]:
        return [
            "mongod", "--replSet", "test", "--bind_ip", node.address, "--port", node.port,
            "--dbpath", node.folder, "--nounixsocket", "--oplogSize", 64, "--wiredTigerCacheSizeGB", 0.25,
            "--quiet",
            # By default a secondary waits over ten seconds for a primary that it can no longer reach.
            "--setParameter", "oplogNetworkTimeoutBufferSeconds=1",
            "--setParameter", "oplogFetcherSteadyStateMaxFetcherRestarts=0",
        ]  # fmt: skip

    def connect(self, node: ServerNode, timeout: float) -> Db:
        hosts = [f"{each.address}:{each.port}" for each in node.cluster]
        w = str(self.settings["w"])
        routed: MongoClient[Any] = MongoClient(
            hosts, replicaSet="test", w=int(w) if w.isdigit() else w,
            readConcernLevel=self.settings["read_concern"], retryWrites=False, retryReads=False,
            serverSelectionTimeoutMS=timeout * 500, socketTimeoutMS=timeout * 1000, connect=False,
        )  # fmt: skip
        own: MongoClient[Any] = MongoClient(
            node.address, node.port, directConnection=True, timeoutMS=timeout * 1000, connect=False,
            retryWrites=False, retryReads=False,
        )  # fmt: skip
        return Db(routed.test.cells, own, hosts)

    def connect_directly(self, node: ServerNode, timeout: float) -> Db:
        db = self.connect(node, timeout)
        db.cells.database.client.close()
        concerns = {"write_concern": db.cells.write_concern, "read_concern": db.cells.read_concern}
        return db._replace(cells=db.own.test.cells.with_options(**concerns))

    def close(self, db: Db) -> None:
        db.cells.database.client.close()
        db.own.close()

    def form(self, dbs: Sequence[Db]) -> None:
        if "setName" not in dbs[0].own.admin.command("hello"):
            members = [{"_id": number, "host": host} for number, host in enumerate(dbs[0].hosts)]
            timing = {"electionTimeoutMillis": 1500, "heartbeatIntervalMillis": 300}
            dbs[0].own.admin.command(
                "replSetInitiate", {"_id": "test", "members": members, "settings": timing}
            )

    def ready(self, db: Db) -> bool:
        self.write(db, "ready", 0)
        return db.own.admin.command("replSetGetStatus")["myState"] in (1, 2)  # primary or secondary

    def leads(self, db: Db) -> int | None:
        status = db.own.admin.command("replSetGetStatus")
        # A new primary refuses writes until it has applied all that it had fetched.
        is_writable = status["myState"] == 1 and db.own.admin.command("hello")["isWritablePrimary"]
        return int(status["term"]) if is_writable else None

    def read(self, db: Db, key: str) -> int | None:
        found = db.cells.find_one({"_id": key})
        return found["value"] if found else None

    def write(self, db: Db, key: str, value: int) -> None:
        self._update(db, {"_id": key}, {"$set": {"value": value}}, upsert=True)

    def cas(self, db: Db, key: str, old: int, new: int) -> bool:
        if not self._update(db, {"_id": key, "value": old}, {"$set": {"value": new}}).matched_count:
            # An update that changes nothing isn't confirmed by a majority, so its result may be stale.
            raise Aborted("no match")
        return True

    def add(self, db: Db, key: str, value: int) -> None:
        self._update(db, {"_id": key}, {"$push": {"value": value}}, upsert=True)

    def final_read(self, db: Db, key: str) -> Any:
        return self.read(db, key) or []

    @maintenance(on="leader")
    def step_down(self, db: Db) -> Any:
        return db.own.admin.command("replSetStepDown", 3, secondaryCatchUpPeriodSecs=2)["ok"]

    def _update(self, db: Db, which: dict[str, Any], change: dict[str, Any], *, upsert: bool = False) -> Any:
        try:
            # The counter makes a change of writing the present value, so that a majority has to confirm it.
            return db.cells.update_one(which, {**change, "$inc": {"updates": 1}}, upsert=upsert)
        except NotPrimaryError as error:
            # An error of the write concern comes after the write, and a step-down may interrupt one.
            details = error.details if isinstance(error.details, dict) else {}
            if details.get("code") == NOT_WRITABLE_PRIMARY and details.get("ok") == 0:
                raise Failed("not the primary") from error
            raise
        except ServerSelectionTimeoutError as error:
            raise Failed("no primary") from error
