"""The shard map: groups join and leave, clients and groups are told."""

from __future__ import annotations

import pytest

from splitbrain.systems.contract import Received
from splitbrain.systems.sharded_kv import ShardedKv
from splitbrain.systems.sharded_kv.shard_map import ShardMap
from tests.systems.one_node import OneNode


def shard_map():
    known = ShardMap()
    known.restore((1, ["a", "b"], ["a", "b"] * 6))
    return known


def test_the_shards_of_a_group_that_leaves_go_to_the_others():
    known = shard_map()
    assert known.apply({"type": "leave", "group": "a"}, 0) == {"type": "leave_ok"}
    assert known.apply({"type": "shard_map"}, 0) == {
        "type": "shard_map_ok",
        "number": 2,
        "owners": ["b"] * 12,
    }


def test_what_is_asked_twice_makes_one_new_map():
    known = shard_map()
    for _ in range(2):
        assert known.apply({"type": "leave", "group": "a"}, 0) == {"type": "leave_ok"}
    assert known.number == 2
    for _ in range(2):
        assert known.apply({"type": "join", "group": "a"}, 0) == {"type": "join_ok"}
    assert known.number == 3


def test_the_last_group_stays():
    known = shard_map()
    known.apply({"type": "leave", "group": "a"}, 0)
    assert known.apply({"type": "leave", "group": "b"}, 0)["code"] == 22
    assert known.groups == ["b"]


def test_a_client_that_asks_for_a_key_is_sent_to_the_group_that_has_it():
    server = OneNode(ShardedKv, "map2")
    for number, key in enumerate("abcdef", 1):
        server.tell(Received("c", {"type": "read", "key": key, "msg_id": number}))
    hints = [body["leader"] for _, _, body in server.replies]
    assert {hint.partition("-")[0] for hint in hints} == {"replica1", "replica2"}


def test_only_who_leads_tells_the_groups():
    server = OneNode(ShardedKv, "map2").wait(0.3).sync()
    assert not [body for _, body in server.sent if body["type"] == "shard_map"]


@pytest.mark.parametrize(
    ("client", "group", "code"), [("admin-1", "x", 22), ("c", "replica1", 10), ("admin-1", "replica1", 11)]
)
def test_only_administrators_have_groups_join_and_only_those_that_exist(client, group, code):
    request = {"type": "join", "group": group, "msg_id": 1}
    server = OneNode(ShardedKv, "map2").tell(Received(client, request))
    assert server.replies[0][2]["code"] == code
