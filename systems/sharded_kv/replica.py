"""A replica of a group, which serves the group's keys and moves shards as the map directs.

Every change of ownership goes through the group's log (`shards.py` applies it). The leader proposes:

    adopt   a newer map has arrived: give up the shards that now belong elsewhere
    take    a shard has arrived
    forget  a shard that was given up has reached its new owner

The clients' newest answers move with a shard. A client that lost an answer may retry after the move, and its
operation must not take effect twice (Ongaro's thesis, 6.3).
"""

from .. import Json, Request
from ..key_value import OPERANDS
from ..raft.node import RaftNode
from .placement import first_map, shard_of
from .shards import Shards


class Replica(RaftNode):
    """Serves some shards, together with the others of its group."""

    machine = Shards
    state_machine: Shards

    def setup(self) -> None:
        """Begin with the first map, and the group's share of empty shards."""
        super().setup()
        self.proposed: dict[tuple[str, Json], tuple[int, int]] = {}  # by kind and shard: term and index
        number, _, owners = first_map(self.members)
        self.state_machine.adopt(self.me.group, number, owners)
        for shard, owner in enumerate(owners):
            if owner == self.me.group:
                self.state_machine.take(shard, 1, {})

    def started(self) -> None:
        super().started()
        self.note_owned()
        self.timer("hand_over", delay=self.settings["retry"])

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Serve the keys that are here, and name a replica of the right group for others."""
        shard = shard_of(operation.get("key"))
        known = self.state_machine
        if operation["type"] not in OPERANDS:
            self.redirect(request, self.random.choice(self.of_role("map")))
        elif shard in known.served:
            super().serve_any(request, operation)
        else:
            self.redirect(request, self.random.choice(self.of_role("replica", known.owners[shard])))

    # What the leader proposes.

    def propose_own(self, kind: str, **fields: Json) -> None:
        """Propose a shard command, if this server leads and the same one is not still pending.

        Messages are repeated until they take effect. With an entry for each, a slow log would never catch up.
        """
        what = kind, fields.get("shard")
        if self.leadership is not None and self.proposed.get(what, (0, 0)) <= (self.term, self.applied_index):
            self.proposed[what] = self.term, self.propose(self.leadership, {"type": kind, "fields": fields})

    def on_shard_map(self, src: str, number: int, owners: list[str]) -> None:
        """Adopt a newer map."""
        if number > self.state_machine.number:
            self.propose_own("adopt", number=number, owners=owners)

    def when_hand_over(self) -> None:
        """As leader, send each outgoing shard to its new owner. A timer repeats this until it has arrived."""
        if self.leadership is not None:
            for shard, (owner, content) in self.state_machine.leaving.items():
                self.send(self.of_role("replica", owner), "shard", handover=self.handover(shard, content))
        self.timer("hand_over", delay=self.settings["retry"])

    def handover(self, shard: int, content: Json) -> dict[str, Json]:
        """Return the message that moves a shard: its data, its move count, the sessions and the shard map."""
        known = self.state_machine
        turn = known.turns[shard]
        sessions = self.sessions_to_move()
        return {
            "shard": shard,
            "turn": turn,
            "content": content,
            "sessions": sessions,
            "number": known.number,
            "owners": known.owners,
        }

    def sessions_to_move(self) -> dict[str, Json]:
        """Return each client's newest answer, to send along with a shard.

        The client may not have got that answer, and may retry at the new owner (thesis 6.3).
        """
        return {client: list(newest) for client, newest in self.sessions.items()}

    def on_shard(self, src: str, handover: dict[str, Json]) -> None:
        """Take a shard, and acknowledge it only once the group's log has it."""
        shard, turn = handover["shard"], handover["turn"]
        if self.state_machine.is_new(shard, turn):
            self.propose_own("take", **handover)
        else:
            self.send(src, "shard_taken", shard=shard, turn=turn)

    def on_shard_taken(self, src: str, shard: int, turn: int) -> None:
        """Propose to delete this group's copy of a shard, since its new owner has acknowledged it."""
        if shard in self.state_machine.leaving:
            self.propose_own("forget", shard=shard, turn=turn)

    # Applying committed commands.

    def execute(self, command: Json) -> None:
        """Apply the group's own shard commands, and note the client operations that take effect."""
        match command:
            case [None, _, {"type": kind, "fields": fields}, _]:
                getattr(self, f"do_{kind}")(**fields)
            case [str(client), msg_id, _, _] if not self.was_executed(client, msg_id):
                super().execute(command)
                if self.leadership is not None and self.was_executed(client, msg_id):
                    self.note("took-effect", group=self.me.group, client=client, msg_id=msg_id)
            case _:
                super().execute(command)

    def do_adopt(self, number: int, owners: list[str]) -> None:
        """Apply a committed shard map: stop serving the shards that it assigns to other groups."""
        self.state_machine.adopt(self.me.group, number, owners)
        self.note_owned()

    def do_take(
        self, shard: int, turn: int, content: Json, sessions: dict[str, Json], number: int, owners: list[str]
    ) -> None:
        """Serve a shard, merge its clients' answers, and hand it on if it belongs elsewhere."""
        self.state_machine.take(shard, turn, content)
        for client, (msg_id, answer) in sessions.items():
            if not self.was_executed(client, msg_id):
                self.sessions[client] = (msg_id, answer)
        self.do_adopt(number, owners)

    def do_forget(self, shard: int, turn: int) -> None:
        """Drop a shard that its new owner has received."""
        self.state_machine.forget(shard, turn)
        self.note("handed-over", shard=shard, turn=turn)

    def note_owned(self) -> None:
        """Report to the harness which shards this group serves, and how often each has moved."""
        turns = [[shard, self.state_machine.turns[shard]] for shard in sorted(self.state_machine.served)]
        self.note("owns", group=self.me.group, shards=turns)
