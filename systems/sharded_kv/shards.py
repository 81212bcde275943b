"""A group's replicated state machine: the shards that it serves, and those that it is handing over.

A shard has at most one owner, like a token. A group stops serving a shard at a position in its log, so no
later entry changes it, and keeps the data until the new owner has it. The new owner serves it from the
position in its own log where it took it. So safety does not depend on which map any member knows.

Each shard has a turn number that counts its moves. Handovers may be late or duplicated, so a group takes only
one with a higher turn than it has seen. An old copy would bring back a shard that has since moved on.
"""

from .. import TEMPORARILY_UNAVAILABLE, Json, KeyValueMachine
from ..contract import Body
from ..errors import error_body
from .placement import SHARDS, shard_of


class Shards:
    """The shards of a group, and the newest shard map that it knows."""

    def __init__(self) -> None:
        self.number = 0
        self.owners = [""] * SHARDS
        self.turns = [0] * SHARDS  # the newest turn of each shard that was seen here
        self.served: dict[int, KeyValueMachine] = {}
        self.leaving: dict[int, tuple[str, Json]] = {}  # to which group, and what it holds

    def is_read(self, command: Body) -> bool:
        return bool(command["type"] == "read")

    def apply(self, command: Body, at: int) -> dict[str, Json]:
        """Apply a client's operation if this group serves its key, and otherwise return a retryable error."""
        shard = self.served.get(shard_of(command.get("key")))
        if shard is None:
            return error_body(TEMPORARILY_UNAVAILABLE, "this key is elsewhere")
        return shard.apply(command, at)

    def adopt(self, group: str, number: int, owners: list[str]) -> None:
        """Adopt a shard map if it is newer, and begin to hand over the shards that other groups now own."""
        if number > self.number:
            self.number = number
            self.owners = owners
        for shard in sorted(self.served):
            if self.owners[shard] != group:
                self.turns[shard] += 1
                self.leaving[shard] = (self.owners[shard], self.give_up(shard))

    def give_up(self, shard: int) -> Json:
        """Stop serving a shard that moves to another group, and return its data."""
        return self.served.pop(shard).snapshot()

    def take(self, shard: int, turn: int, content: Json) -> None:
        """Begin to serve a shard that another group has sent, unless this is a duplicate or a stale copy."""
        if self.is_new(shard, turn):
            self.turns[shard] = turn
            self.leaving.pop(shard, None)
            self.served[shard] = KeyValueMachine()
            self.served[shard].restore(content)

    def is_new(self, shard: int, turn: int) -> bool:
        return turn > self.turns[shard]

    def forget(self, shard: int, turn: int) -> None:
        """Delete the data of a shard that was handed over, if `turn` is the number of its latest move."""
        if turn == self.turns[shard]:
            self.leaving.pop(shard, None)

    def snapshot(self) -> Json:
        served = [[shard, self.served[shard].snapshot()] for shard in sorted(self.served)]
        leaving = [[shard, *self.leaving[shard]] for shard in sorted(self.leaving)]
        return [self.number, self.owners, self.turns, served, leaving]

    def restore(self, snapshot: Json) -> None:
        self.number, self.owners, turns, served, leaving = snapshot
        self.turns = list(turns)
        self.served = {}
        for shard, content in served:
            self.served[shard] = KeyValueMachine()
            self.served[shard].restore(content)
        self.leaving = {shard: (owner, content) for shard, owner, content in leaving}
