"""MongoDB as its guest. The query of the URL has the driver's options, such as `tls` and `authSource`."""

from collections.abc import Sequence
from typing import Any

from pymongo import MongoClient
from pymongo.errors import NotPrimaryError
from pymongo.read_concern import ReadConcern

from splitbrain.servers import Failed, ServerNode
from splitbrain.servers.adapters.mongodb import Db, MongoDB

NOT_PRIMARY = (10107, 13435, 13436)
"""The codes with which a member refuses before it has begun. Any other leaves the outcome open."""


class MongoDBGuest(MongoDB):
    """Each client talks to its own endpoint alone, so the driver discovers no other member."""

    schemes = ("mongodb",)

    def connect(self, node: ServerNode, timeout: float) -> Db:
        assert node.endpoint is not None
        endpoint, w = node.endpoint, str(self.settings["w"])
        options: dict[str, Any] = {"authSource": endpoint.database or "admin", **endpoint.options}
        options |= {"username": endpoint.user, "password": endpoint.password} if endpoint.user else {}
        options |= {"directConnection": True, "retryWrites": False, "retryReads": False}
        client: MongoClient[Any] = MongoClient(
            node.address, node.port, w=int(w) if w.isdigit() else w, serverSelectionTimeoutMS=timeout * 500,
            socketTimeoutMS=timeout * 1000, **options,
        )  # fmt: skip
        try:
            hello = client.admin.command("hello")
        except Exception:
            client.close()
            raise
        is_alone = "setName" not in hello and hello.get("msg") != "isdbgrid"  # then it has no read concerns
        concern = ReadConcern(None if is_alone else self.settings["read_concern"])
        database = client[endpoint.database or "test"]
        return Db(database.get_collection(f"{self.guest_prefix}cells", read_concern=concern), client, [])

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
