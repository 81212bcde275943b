"""The view service replicated by Raft, so that it survives the loss of a machine.

All nodes of the view service watch the storage servers, and their Raft leader decides which is the primary.
Each decision is written to Raft's log. If another decision has got there in the meantime, the late one is
ignored. So an old and a new leader can't appoint two primaries at once.

    splitbrain run primary-backup-on-raft

Raft is used only to choose the primary and the backup. The clients' reads and writes don't go through it.

Runs are checked for linearizability and Raft's invariants. It has no seeded bugs of its own.
"""

from collections.abc import Sequence

from .. import Json, Node, Role, Up
from ..contract import Body, Member
from ..raft.node import RaftNode
from ..raft.system import RaftSystem
from .server import Server
from .system import PrimaryBackup
from .view_service import View, Views, ViewService, first_view


class ReplicatedViews(Views):
    """The newest view as a state machine."""

    def apply(self, command: Body, at: int) -> dict[str, Json]:
        del at  # a view holds until the next one
        view = View(command["number"], command["active"], command["primary"], command["backup"])
        # Another view may have become active since this one was proposed, and served without its primary.
        if view.primary in self.complete:
            self.take(view)
        return {"type": "view_ok"}

    def is_read(self, command: Body) -> bool:
        del command
        return False

    def snapshot(self) -> Json:
        return [list(self.newest), list(self.complete)]

    def restore(self, snapshot: Json) -> None:
        newest, complete = snapshot
        self.newest = View(*newest)
        self.complete = tuple(complete)


class ReplicatedViewService(ViewService, RaftNode):
    """One server of the cluster that decides on views."""

    serve_any = Node.serve_any  # refuses all client requests

    def setup(self) -> None:
        super().setup()
        self.state_machine = self.views = ReplicatedViews(first_view(self.of_role("server")))

    def decide(self, view: View) -> None:
        """Propose a view, if this server leads. It takes effect when committed."""
        if self.leadership is not None:
            self.propose(self.leadership, {"type": "view", **view._asdict()})


class PrimaryBackupOnRaft(PrimaryBackup):
    """The same store, which also survives the loss of a server of its view service."""

    name = "primary-backup-on-raft"
    summary = "primary and backup, switched by a view service that is replicated by Raft"
    roles = {"view_service": Role(ReplicatedViewService, 3, least=3), "server": Role(Server, 3, least=2)}
    settings = {**RaftSystem.settings, **PrimaryBackup.settings}
    variations = {**PrimaryBackup.variations, "snapshot_after": (3,)}
    leaders = {**PrimaryBackup.leaders, **RaftSystem.leaders}
    takes = "all"
    checked_properties = (*PrimaryBackup.checked_properties, "raft")
    bugs = ()

    @classmethod
    def served_by(cls, members: Sequence[Member]) -> tuple[str, ...]:
        """Let clients talk to the servers alone."""
        return tuple(each.name for each in members if each.role == "server")

    @staticmethod
    def serves(up: Up) -> bool:
        """Serve while a majority of the view service is there, and one server is missing at most."""
        return up.view_service.majority and up.server.missing <= 1 < up.server.count
