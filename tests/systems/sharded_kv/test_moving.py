"""Shards on the move: one owner at a time, everything goes with them, and nothing comes back."""

from __future__ import annotations

import json
from typing import Any

from splitbrain.systems.contract import Received
from splitbrain.systems.sharded_kv import ShardedKv
from splitbrain.systems.sharded_kv.placement import SHARDS, shard_of
from splitbrain.systems.sharded_kv.shards import Shards
from tests.systems.one_node import OneNode


class LedGroup(OneNode):
    """A replica that leads its group: another one votes for it, and stores all that it has."""

    def __init__(self, name: str = "replica1-1", *bugs: str) -> None:
        super().__init__(ShardedKv, name, *bugs)
        self.other = f"{name[:-1]}2"
        self.wait(1.0).sync()
        self.hear(self.other, "prevote", **{"term": 0, "for": 1, "granted": True}).sync()
        self.hear(self.other, "vote", term=1, granted=True)
        assert self.node.role == "leader"
        self.commit()

    def commit(self) -> LedGroup:
        """Let the other one store all that this one has."""
        self.wait(0).sync()
        round_ = self.node.leadership.round
        last = self.node.log.last_index
        self.hear(self.other, "appended", term=1, round=round_, match=last)
        return self

    def ask(self, client: str, msg_id: int, kind: str, **fields: Any) -> dict[str, Any]:
        """Ask for something, and return the answer."""
        self.tell(Received(client, {"type": kind, "msg_id": msg_id, **fields}))
        self.commit()
        (answer,) = (body for dest, number, body in self.replies if (dest, number) == (client, msg_id))
        self.replies.clear()
        return answer

    def handed_over(self) -> list[dict[str, Any]]:
        """Let some time pass, and return the handovers that are sent then, each once."""
        self.sent.clear()
        self.wait(0.11).sync()
        return [
            body["handover"] for dest, body in self.sent if body["type"] == "shard" and dest.endswith("1")
        ]


def key_of(owner: str, group: LedGroup) -> str:
    """Return a key whose shard belongs to that owner by the map that the group knows."""
    owners = group.node.state_machine.owners
    return next(key for key in map(str, range(1000)) if owners[shard_of(key)] == owner)


ALL_TO_TWO = {"number": 2, "owners": ["replica2"] * SHARDS}
ALL_TO_ONE = {"number": 3, "owners": ["replica1"] * SHARDS}


def moving():
    """A group that wrote a key and then learnt that all its shards belong to the other one."""
    group = LedGroup()
    key = key_of("replica1", group)
    assert group.ask("c", 1, "append", key=key, value="a")["type"] == "append_ok"
    group.hear("map1", "shard_map", **ALL_TO_TWO).commit()
    (handover,) = (each for each in group.handed_over() if each["shard"] == shard_of(key))
    return group, key, handover


def test_the_old_owner_stops_serving_before_the_new_one_begins():
    group, key, _ = moving()
    answer = group.ask("c", 2, "read", key=key)
    assert answer["code"] == 11
    assert answer["leader"].startswith("replica2")


def test_an_operation_that_was_in_the_log_behind_the_move_takes_no_effect():
    group = LedGroup()
    key = key_of("replica1", group)
    group.hear("map1", "shard_map", **ALL_TO_TWO)
    assert group.ask("c", 1, "append", key=key, value="late")["code"] == 11
    assert all(each["content"] == {} for each in group.handed_over())


def test_the_new_owner_serves_what_the_old_one_held():
    _, key, handover = moving()
    other = LedGroup("replica2-1")
    assert other.ask("d", 1, "read", key=key)["code"] == 11
    other.hear("replica1-1", "shard", handover=handover).commit()
    assert other.ask("d", 2, "read", key=key)["value"] == "a"


def test_who_asks_the_new_owner_again_gets_the_old_ones_answer():
    """Ongaro's thesis, 6.3: an operation takes effect once, however often it is sent."""
    _, key, handover = moving()
    other = LedGroup("replica2-1").hear("replica1-1", "shard", handover=handover)
    other.commit()
    assert other.ask("c", 1, "append", key=key, value="a")["type"] == "append_ok"
    assert other.ask("d", 1, "read", key=key)["value"] == "a"


def test_the_new_owner_says_that_it_has_a_shard_only_when_its_group_has_it():
    _, _, handover = moving()
    other = LedGroup("replica2-1").hear("replica1-1", "shard", handover=handover)
    assert not [body for _, body in other.sent if body["type"] == "shard_taken"]
    other.commit()
    other.hear("replica1-1", "shard", handover=handover).sync()
    assert ("replica1-1", {"type": "shard_taken", "shard": handover["shard"], "turn": 2}) in other.sent


def test_a_shard_is_offered_until_the_new_owner_has_it():
    group, _, handover = moving()
    assert handover in group.handed_over()
    group.hear("replica2-3", "shard_taken", shard=handover["shard"], turn=2).commit()
    assert handover["shard"] not in [each["shard"] for each in group.handed_over()]


def test_a_late_copy_of_a_handover_does_not_bring_a_shard_back():
    _, _, handover = moving()
    shard = handover["shard"]
    other = LedGroup("replica2-1").hear("replica1-1", "shard", handover=handover)
    other.commit()
    other.hear("map1", "shard_map", **ALL_TO_ONE).commit()
    other.hear("replica1-1", "shard_taken", shard=shard, turn=3).commit()
    other.hear("replica1-1", "shard", handover=handover).commit()
    assert shard not in [each["shard"] for each in other.handed_over()]


def test_a_shard_that_belongs_elsewhere_by_now_is_handed_on_at_once():
    _, _, handover = moving()
    other = LedGroup("replica2-1").hear("map1", "shard_map", **ALL_TO_ONE)
    other.commit()
    other.hear("replica1-1", "shard", handover=handover).commit()
    (on,) = (each for each in other.handed_over() if each["shard"] == handover["shard"])
    assert (on["turn"], on["content"]) == (3, handover["content"])


def test_what_is_said_again_while_the_group_is_at_it_gets_no_second_entry():
    group, _, handover = moving()
    for hearer, sender, kind, fields in (
        (LedGroup(), "map1", "shard_map", ALL_TO_TWO),
        (LedGroup("replica2-1"), "replica1-1", "shard", {"handover": handover}),
        (group, "replica2-1", "shard_taken", {"shard": handover["shard"], "turn": 2}),
    ):
        before = hearer.node.log.last_index
        hearer.hear(sender, kind, **fields).hear(sender, kind, **fields)
        assert hearer.node.log.last_index == before + 1, kind


def test_one_shard_does_not_wait_for_another():
    other = LedGroup("replica2-1")
    for handover in moving()[0].handed_over():
        other.hear("replica1-1", "shard", handover=handover)
    assert len(other.commit().node.state_machine.served) == SHARDS


def test_a_newer_map_is_adopted_as_soon_as_the_last_one_is():
    group = LedGroup().hear("map1", "shard_map", **ALL_TO_TWO).commit()
    assert group.hear("map1", "shard_map", **ALL_TO_ONE).commit().node.state_machine.number == 3


def test_an_older_map_changes_nothing():
    group, _, _ = moving()
    before = group.node.log.last_index
    group.hear("map1", "shard_map", number=1, owners=["replica1"] * SHARDS).commit()
    assert group.node.log.last_index == before


def test_no_client_can_move_shards():
    group = LedGroup()
    answer = group.ask("c", 1, "adopt", fields=ALL_TO_TWO)
    assert answer["leader"].startswith("map")
    assert group.node.state_machine.number == 1


def test_a_snapshot_holds_what_is_served_and_what_is_leaving():
    """Paper, 7: a snapshot stands for all that the log led to."""
    for group in (LedGroup(), moving()[0]):
        group.ask("c", 7, "write", key=key_of(group.node.state_machine.owners[0], group), value=1)
        machine = group.node.state_machine
        copy = Shards()
        copy.restore(json.loads(json.dumps(machine.snapshot())))
        assert copy.snapshot() == machine.snapshot()
        assert copy.leaving.keys() == machine.leaving.keys()
