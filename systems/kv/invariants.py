"""The invariant of KV, which the simulator checks as each answer leaves (`systems/invariant.py`).

A `disk` is a node that has replayed only the synced records. An operation that changes nothing, such as a
compare-and-set that is refused, need not be written.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..invariant import Invariant, Outgoing
from ..json_text import encode

if TYPE_CHECKING:
    from ..contract import Json
    from .node import KvNode


class Answer(NamedTuple):
    """An answer that a node gave immediately, without waiting for its disk, and the key's value then."""

    request: tuple[str, int]
    read: dict[str, Json]
    value: Json


class DurableAnswer(Invariant):
    """An answer rests only on writes that are on disk (Mohan et al., ARIES, 1992, section 1.1).

    An answer that has waited may be behind the disk by then, so only one that is given at once is checked.
    """

    about = "answer"
    lasts = False

    def __init__(self) -> None:
        self.answered: dict[str, int] = {}  # by client: its newest request that has an answer

    def claim(self, said: Outgoing, node: KvNode) -> Answer | None:
        client = str(said.dest)
        msg_id = said.fields["in_reply_to"]
        is_repeated = msg_id <= self.answered.get(client, -1)
        self.answered[client] = max(msg_id, self.answered.get(client, -1))
        if is_repeated or said.request is None or "key" not in said.request:
            return None
        read = {"type": "read", "key": said.request["key"]}
        value = node.machine.apply(read).get("value")
        is_older_value = node.machine.is_read(said.request) and said.fields.get("value") != value
        return None if is_older_value else Answer((client, msg_id), read, value)

    def is_kept(self, claim: Answer, disk: KvNode) -> bool:
        return disk.machine.apply(claim.read).get("value") == claim.value or disk.has_answered(*claim.request)

    def explain(self, claim: Answer, disk: KvNode) -> str:
        key = encode(claim.read["key"])
        on_disk = encode(disk.machine.apply(claim.read).get("value"))
        return f"The key {key} was {encode(claim.value)} in its memory, and {on_disk} on its disk."


INVARIANTS = (DurableAnswer,)
