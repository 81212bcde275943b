"""MongoDB with `--at`. The query of the URL has the driver's options, such as `tls` and `authSource`."""

from collections.abc import Sequence
from typing import Any
from urllib.parse import quote, urlencode

from pymongo import MongoClient
from pymongo.errors import NotPrimaryError
from pymongo.read_concern import ReadConcern
from pymongo.uri_parser import parse_uri

from splitbrain.servers import Failed, ServerNode
from splitbrain.servers.adapters.mongodb import Db, MongoDB
from splitbrain.servers.hazards import (
    CHANGE_FEED,
    CONNECTIONS,
    EMPTY,
    REPLICA,
    Absent,
    Answer,
    Inspection,
    Unknown,
    present_if,
)

NOT_PRIMARY = (10107, 13435, 13436)
"""The error codes with which a member that is no primary rejects a request before executing it.

Any other code leaves the outcome unknown.
"""
OVERRULED = (
    *("w", "readconcernlevel", "directconnection", "retrywrites", "retryreads", "minpoolsize"),
    *("timeoutms", "sockettimeoutms", "wtimeoutms", "serverselectiontimeoutms", "servermonitoringmode"),
)
"""The options of a URL that the test has to set itself."""
DUMPS = "A mongodump of this database may fail if it is under way when we drop our collection."


class RunningMongoDB(MongoDB):
    """Each client talks to its own endpoint alone, so the driver discovers no other member."""

    takes = ("int64", "negative", "repeated", "missing-keys")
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
        if blank := [
            name for name, value in options.items() if not value and name.lower() != "readpreferencetags"
        ]:
            raise ValueError(f"the option {blank[0]} has no value")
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
        admin = db.own.admin
        database = db.cells.database.name

        def lack_of_connections() -> Answer:
            free = admin.command("serverStatus")["connections"]["available"]
            return inspection.lack_of_connections(free + 2, "maxIncomingConnections")

        def change_stream() -> Answer:
            everything = {"$currentOp": {"allUsers": True, "idleCursors": True}}
            fields = {"$project": {"ns": True, "pipeline": "$cursor.originatingCommand.pipeline"}}
            operations = list(admin.aggregate([everything, fields]))
            if not operations:  # not even this one is listed
                return Unknown(EMPTY)
            of_many = (f"{database}.$cmd.aggregate", "admin.$cmd.aggregate")
            stages = [
                stage
                for each in operations
                if each.get("ns") in of_many
                for stage in each.get("pipeline", ())
            ]
            harm = f"a change stream on all of {database} would pass our writes on"
            return present_if(any("$changeStream" in stage for stage in stages), harm)

        def member_on_its_own() -> Answer:
            hello = admin.command("hello")
            if "setName" in hello or hello.get("msg") == "isdbgrid":
                return Absent()
            harm = "it is a member of a replica set that runs on its own, and would then diverge"
            # Not `count`, whose answer can be wrong after a crash.
            return present_if(db.own.local.command("find", "system.replset")["cursor"]["firstBatch"], harm)

        # The usual role, readWrite, may ask none of these.
        inspection.look_for(CONNECTIONS, "how many connections are free", lack_of_connections)
        inspection.look_for(CHANGE_FEED, "whether a change stream would pass our writes on", change_stream)
        inspection.look_for(
            REPLICA, "whether it is a member that was restarted on its own", member_on_its_own
        )
        inspection.warnings.append(DUMPS)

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
