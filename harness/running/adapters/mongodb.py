"""MongoDB with `--at`. The query of the URL has the driver's options, such as `tls` and `authSource`."""

from collections.abc import Sequence
from typing import Any
from urllib.parse import quote, urlencode

from pymongo import MongoClient
from pymongo.errors import NotPrimaryError
from pymongo.read_concern import ReadConcern
from pymongo.uri_parser import parse_uri

from splitbrain.running.hazards import CHANGE_FEED, CONNECTIONS, REPLICA, Inspection
from splitbrain.servers import Failed, ServerNode
from splitbrain.servers.adapters.mongodb import Db, MongoDB

NOT_PRIMARY = (10107, 13435, 13436)
"""The codes with which a member refuses before it has begun. Any other leaves the outcome open."""
OVERRULED = (
    *("w", "readconcernlevel", "directconnection", "retrywrites", "retryreads", "minpoolsize"),
    *("timeoutms", "sockettimeoutms", "wtimeoutms", "serverselectiontimeoutms", "servermonitoringmode"),
)
"""The options of a URL that the test has to set itself."""


class RunningMongoDB(MongoDB):
    """Each client talks to its own endpoint alone, so the driver discovers no other member."""

    schemes = ("mongodb",)
    recovery = 20.0  # by default the members wait 10 s before they begin an election

    def connect(self, node: ServerNode, timeout: float) -> Db:
        assert node.endpoint is not None
        endpoint = node.endpoint
        given = {name.lower(): value for name, value in endpoint.options.items()}
        # The concerns of the URL are tested, unless the run's settings name others.
        concerns = {"w": given.get("w"), "read_concern": given.get("readconcernlevel")}
        w, level = (
            value if value and self.settings[name] == MongoDB.settings[name] else self.settings[name]
            for name, value in concerns.items()
        )
        options = {name: value for name, value in endpoint.options.items() if name.lower() not in OVERRULED}
        host = endpoint.address if endpoint.port or endpoint.socket else f"{endpoint.address}:{node.port}"
        login = f"{quote(endpoint.user, '')}{endpoint.password and ':'}{quote(endpoint.password, '')}@"
        query = urlencode(options | {"w": w}, quote_via=quote)
        url = f"mongodb://{login if endpoint.user else ''}{host}/{quote(endpoint.database)}?{query}"
        parse_uri(url)  # the client would only warn of a wrong option
        # With timeoutMS the server, too, gives up on an operation, even if it waits for a majority.
        client: MongoClient[Any] = MongoClient(
            url, directConnection="loadbalanced" not in given, retryWrites=False, retryReads=False,
            serverSelectionTimeoutMS=timeout * 500, timeoutMS=timeout * 1000, serverMonitoringMode="poll",
        )  # fmt: skip
        try:
            hello = client.admin.command("hello")
        except Exception:
            client.close()
            raise
        is_alone = "setName" not in hello and hello.get("msg") != "isdbgrid"  # then it has no read concerns
        concern = ReadConcern(None if is_alone else level)
        database = client[endpoint.database or "test"]
        return Db(database.get_collection(f"{self.guest_prefix}cells", read_concern=concern), client, [])

    def inspect_as_guest(self, db: Db, inspection: Inspection) -> None:
        admin, database = db.own.admin, db.cells.database.name
        with inspection.looking_for(CONNECTIONS, "how many connections are free"):
            free = admin.command("serverStatus")["connections"]["available"]
            inspection.check_connections(free + 2, "maxIncomingConnections")
        with inspection.looking_for(CHANGE_FEED, "whether a change stream would pass our writes on"):
            of_many = {"$in": [f"{database}.$cmd.aggregate", "admin.$cmd.aggregate"]}
            streams = {"ns": of_many, "cursor.originatingCommand.pipeline.0.$changeStream": {"$exists": True}}
            everything = {"$currentOp": {"allUsers": True, "idleCursors": True}}
            if list(admin.aggregate([everything, {"$match": streams}, {"$limit": 1}])):
                inspection.found(
                    CHANGE_FEED, f"a change stream on all of {database} would pass our writes on"
                )
        hello = admin.command("hello")
        if "setName" not in hello and hello.get("msg") != "isdbgrid":
            with inspection.looking_for(REPLICA, "whether it is a member that was restarted on its own"):
                if db.own.local.system.replset.find_one():
                    inspection.found(
                        REPLICA,
                        "it is a member of a replica set that runs on its own, and would then diverge",
                    )

    def form(self, dbs: Sequence[Db]) -> None:
        self.write(dbs[0], "ready", 0)

    def ready(self, db: Db) -> bool:
        return True

    def read(self, db: Db, key: str) -> int | None:
        try:
            return super().read(db, key)
        except NotPrimaryError as error:
            raise Failed("not the primary") from error

    def guest_names(self, db: Db) -> list[str]:
        return list(db.cells.database.list_collection_names(authorizedCollections=True, nameOnly=True))

    def remove_guest(self, db: Db) -> None:
        try:
            db.cells.database.drop_collection(f"{self.guest_prefix}cells")
        except NotPrimaryError as error:
            raise Failed("not the primary") from error

    def _update(self, db: Db, which: dict[str, Any], change: dict[str, Any], *, upsert: bool = False) -> Any:
        try:
            return super()._update(db, which, change, upsert=upsert)
        except NotPrimaryError as error:
            details = error.details if isinstance(error.details, dict) else {}
            if details.get("code") in NOT_PRIMARY and details.get("ok") == 0:
                raise Failed("not the primary") from error
            raise
