"""The shard map: which group owns which shard, as a state machine that Raft replicates.

    {"type": "join" | "leave", "group"}    join_ok, leave_ok; idempotent
    {"type": "shard_map"}                  shard_map_ok {"number", "owners"}: the owner of each shard

The map assigns the shards, and the groups move them (`replica.py`). Groups need the newest map only for
progress, not for safety. A higher number is a newer map.
"""

from .. import PRECONDITION_FAILED, Json, Request
from ..contract import Body
from ..errors import NOT_SUPPORTED, error_body
from ..key_value import OPERANDS
from ..raft.node import RaftNode
from .placement import SHARDS, first_map, groups_of, shard_of, share_out


class ShardMap:
    """The groups that take part, and the owner of each shard."""

    def __init__(self) -> None:
        self.number = 0
        self.groups: list[str] = []
        self.owners = [""] * SHARDS

    def is_read(self, command: Body) -> bool:
        return command["type"] not in ("join", "leave")

    def apply(self, command: Body, at: int) -> dict[str, Json]:
        """Let a group join or leave, or return the map."""
        del at
        kind = command["type"]
        group = str(command.get("group"))
        if kind == "shard_map":
            return {"type": "shard_map_ok", "number": self.number, "owners": self.owners}
        if kind not in ("join", "leave"):
            return error_body(NOT_SUPPORTED, f"the shard map has no operation {kind!r}")
        if kind == "leave" and self.groups == [group]:
            return error_body(PRECONDITION_FAILED, f"{group} is the last group")
        if (kind == "join") != (group in self.groups):
            self.groups = [*self.groups, group] if kind == "join" else [g for g in self.groups if g != group]
            self.number = self.number + 1
            self.owners = self.place()
        return {"type": f"{kind}_ok"}

    def place(self) -> list[str]:
        """Keep the shares of the groups even, and move as little as that takes (`placement.py`)."""
        return share_out(self.owners, self.groups)

    def snapshot(self) -> Json:
        return [self.number, self.groups, self.owners]

    def restore(self, snapshot: Json) -> None:
        self.number, self.groups, self.owners = snapshot


class MapServer(RaftNode):
    """Replicates the map, and tells the groups and the clients what is in it."""

    machine = ShardMap
    state_machine: ShardMap
    administration = (*RaftNode.administration, "join", "leave")

    def setup(self) -> None:
        """Start with the same initial map that the groups compute."""
        super().setup()
        self.state_machine.restore(first_map(self.members))

    def started(self) -> None:
        super().started()
        self.note_placed(self.state_machine.owners)
        self.timer("publish", delay=self.settings["publish"])

    def when_publish(self) -> None:
        """Resend the newest map to all groups, since some may have missed it."""
        if self.leadership is not None:
            known = self.state_machine
            self.send(self.of_role("replica"), "shard_map", number=known.number, owners=known.owners)
        self.timer("publish", delay=self.settings["publish"])

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Redirect key operations to a replica of the key's group, and serve map operations."""
        kind = operation["type"]
        group = operation.get("group")
        if kind in OPERANDS:
            owner = self.state_machine.owners[shard_of(operation.get("key"))]
            self.redirect(request, self.random.choice(self.of_role("replica", owner)))
        elif kind == "join" and group not in groups_of(self.members):
            self.refuse(request, PRECONDITION_FAILED, f"there is no group {group!r}", after=None)
        else:
            super().serve_any(request, operation)

    def execute(self, command: Json) -> None:
        """Apply a command, and note the map if that made a new one."""
        number, before = self.state_machine.number, self.state_machine.owners
        super().execute(command)
        if self.state_machine.number > number:
            self.note_placed(before)

    def note_placed(self, before: list[str]) -> None:
        """Note the new placement and the previous one. It is committed, so the note waits for no disk.

        The answer to an administrator doesn't wait either, and is checked against this note.
        """
        known = self.state_machine
        self.note(
            "placed", number=known.number, groups=known.groups, owners=known.owners, before=before, after=None
        )
