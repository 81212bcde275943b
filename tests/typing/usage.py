"""A user's code, for strict mypy. An `ignore` marks a mistake, and is itself an error if none is found."""

from pathlib import Path

import splitbrain
from splitbrain import systems, testing
from splitbrain.servers import ServerNode, ServerRole, Servers, fault, hook, maintenance
from splitbrain.testing import Simulator

Db = dict[str, int]


class Shop(Servers):
    port = 8000
    nodes = {"web": 2, "worker": ServerRole(after="web")}

    def start(self, node: ServerNode) -> list[str]:
        return ["shop", node.folder / "data", node.home.name, str(node.folder.with_suffix(".log"))]

    def read(self, db: Db, bank: str, accounts: list[str]) -> Db:
        return db

    async def write(self, client: Db, name: str, value: int) -> None:
        client[name] = value

    @maintenance(on="leader")
    def compact(self, db: Db) -> bool:
        return True

    @fault
    def fill_cache(self, node: ServerNode) -> list[str]:
        return ["touch", node.folder / "cache"]

    @fault(stopped=True)
    def hide_index(self, node: ServerNode) -> list[str]:
        return ["mv", "index", "hidden"]

    @hide_index.undo
    def restore_index(self, node: ServerNode) -> list[str]:
        return ["mv", "hidden", "index"]


class Mistaken(Servers):
    def read(self, db: Db) -> int:  # type: ignore[override]
        return 0

    @hook("ready", role="worker")
    def has_started(self, node: ServerNode) -> bool:
        return bool(node.folder.nmae)  # type: ignore[attr-defined]


def correct(simulator: Simulator) -> None:
    simulator("raft")
    splitbrain.run(Shop, on="netns", faults=["kill"], settings={"sync": True}, plan=Path("p"), skip_idle="2h")
    splitbrain.check("history.edn", consistency="serializable", map={"f": "op"}, timeout=None)


def mistaken() -> None:
    splitbrain.run(Shop, time_limt=5)  # type: ignore[call-arg]
    splitbrain.run(Shop, on="docker")  # type: ignore[arg-type]
    splitbrain.check("history.edn", consistancy="serializable")  # type: ignore[call-arg]
    splitbrain.load_history("history.edn", order="random")  # type: ignore[arg-type]
    splitbrain.explor(Shop)  # type: ignore[attr-defined]
    testing.simulat("raft")  # type: ignore[attr-defined]
    systems.Nod()  # type: ignore[attr-defined]
