"""Checks shard ownership: one group serves a shard at a time, and each operation takes effect in one group.

Each shard has a counter, its turn, which increases whenever the shard moves. Nodes note

    owns          {group, shards}          the shards that their group serves, each with its turn
    took-effect   {group, client, msg_id}  an operation that their group executed

A turn of a shard belongs to one group for ever. So does an operation: another group must recognise a retry.
Two groups that claim the same one contradict each other at any time, so no clocks are compared. A missing
note proves nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from splitbrain.systems.properties import Broken, Property

from .reading import UnreadableError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.properties import NodeNote, Reads, Run


class ShardOwnership(Property):
    """Mutual exclusion of the groups, shard by shard and operation by operation."""

    name: ClassVar[str] = "shard-ownership"
    summary: ClassVar[str] = "no shard is served by two groups at once, and no operation is executed by two"
    reads: ClassVar[Reads] = {
        "owns": {"group": str, "shards": list},
        "took-effect": {"group": str, "client": object, "msg_id": object},
    }

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield a violation for each shard that two groups served in the same period of its ownership.

        Then yield one for each client with an operation that two groups executed.
        """
        served = [(note, shard, turn) for note in run.known("owns") for shard, turn in _shards(note)]
        for shard, turn, one, two in _claimed_twice(served):
            groups = f"{_group(one)} and {_group(two)}"
            sentence = f"{groups} both served shard {shard} in the same ownership turn ({turn})."
            cited = ((one, "its group serves the shard"), (two, "its group also serves the shard"))
            yield Broken("OWNER", sentence, cited)
        effects = [(note, note.fields["client"], note.fields["msg_id"]) for note in run.known("took-effect")]
        for client, msg_id, one, two in _claimed_twice(effects):
            sentence = (
                f"Operation {msg_id} of {client} took effect in {_group(one)} and again in {_group(two)}."
            )
            yield Broken("DUP", sentence, ((one, "it takes effect"), (two, "it takes effect again")))

    check_so_far = check


def _shards(note: NodeNote) -> Iterator[tuple[int | str, int]]:
    for each in note.fields["shards"]:
        match each:
            case (int() | str() as shard, int() as turn):
                yield shard, turn
            case _:
                raise UnreadableError(note, "with `shards` that are not pairs of a shard and its turn")


def _claimed_twice(claims: list[tuple[NodeNote, Any, Any]]) -> Iterator[tuple[Any, Any, NodeNote, NodeNote]]:
    """Yield the things that two different groups have claimed, such as one period of a shard's ownership.

    Each result has the shard or client, the number of the period or request, and a note from each group.
    There is at most one result for each shard or client.
    """
    first: dict[tuple[Any, Any], NodeNote] = {}
    reported = set()
    for note, subject, number in sorted(claims, key=lambda claim: claim[0].time):
        other = first.setdefault((subject, number), note)
        if _group(other) != _group(note) and subject not in reported:
            reported.add(subject)
            yield subject, number, other, note


def _group(note: NodeNote) -> Any:
    return note.fields["group"]
