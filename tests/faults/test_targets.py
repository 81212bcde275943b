"""Whom a fault hits."""

import random

import pytest

from splitbrain.errors import UsageError
from splitbrain.faults.plan import PlannedFault, Trigger
from splitbrain.faults.targets import Cluster, ClusterView, UnresolvedTargetError, check_target
from splitbrain.systems.contract import Member
from splitbrain.systems.raft import RaftSystem

NODES = ("n1", "n2", "n3", "n4", "n5")
CLUSTER = Cluster(RaftSystem.members(), ("leader",))
VIEW = ClusterView(CLUSTER, leading={"leader": ("n2",)})


def entry(kind, target=None, *, when=None, **parameters):
    return PlannedFault(
        "f", kind, 1.0, at=None if when else 1.0, when=when, target=target, parameters=parameters
    )


def begin(faults, planned, view=VIEW, seed=1):
    return faults[planned.fault].with_parameters(planned).begin(planned, view, random.Random(seed))


@pytest.mark.parametrize(
    ("target", "count"), [(None, 1), ("one", 1), ("all", 5), ("minority", 2), ("majority", 3)]
)
def test_words_for_numbers_choose_that_many_nodes(faults, target, count):
    chosen = [begin(faults, entry("kill", target), seed=seed).nodes for seed in range(20)]
    assert {len(nodes) for nodes in chosen} == {count}
    assert count == 5 or len(set(chosen)) > 1


def test_leaders_others_and_lists_name_nodes(faults):
    assert begin(faults, entry("pause", "leader")).nodes == ("n2",)
    assert begin(faults, entry("pause", "others")).nodes == ("n1", "n3", "n4", "n5")
    assert begin(faults, entry("pause", ("n5", "n1"))).nodes == ("n5", "n1")
    view = ClusterView(CLUSTER, triggered="n4")
    assert begin(faults, entry("pause", "others", when=Trigger("send vote")), view).nodes == (
        "n1",
        "n2",
        "n3",
        "n5",
    )
    assert begin(faults, entry("pause", "triggered", when=Trigger("send vote")), view).nodes == ("n4",)


def test_choices_avoid_nodes_that_are_down_or_stopped_or_hit(faults):
    view = ClusterView(CLUSTER, down=frozenset(["n1"]), paused=frozenset(["n2"]), hit=frozenset(["n3"]))
    for seed in range(20):
        assert set(begin(faults, entry("kill", "minority"), view, seed).nodes) == {"n4", "n5"}


def test_a_leader_that_there_is_not_is_unresolved(faults):
    for planned in (
        entry("kill", "leader"),
        entry("kill", "others"),
        entry("partition", shape="leader-alone"),
    ):
        with pytest.raises(UnresolvedTargetError, match="leader"):
            begin(faults, planned, ClusterView(CLUSTER))


# Roles and groups


SHARDS = Cluster(
    tuple(
        Member(name, role, group, {})
        for role, group, names in (
            ("router", "", ["r"]),
            ("shard", "shard1", ["a1", "a2", "a3"]),
            ("shard", "shard2", ["b1", "b2", "b3"]),
        )
        for name in names
    ),
    ("primary",),
)
SHARDED = ClusterView(SHARDS, leading={"primary": ("a2", "b3")})


@pytest.mark.parametrize(
    ("target", "among", "count"),
    [
        ("router", "r", 1),
        ("one of shard", "a1 a2 a3 b1 b2 b3", 1),
        ("majority of shard", "a1 a2 a3 b1 b2 b3", 4),
        ("minority of shard2", "b1 b2 b3", 1),
        ("majority of shard1", "a1 a2 a3", 2),
        ("all of shard1", "a1 a2 a3", 3),
        ("all", "r a1 a2 a3 b1 b2 b3", 7),
        ("primary", "a2 b3", 1),
        ("primary of shard1", "a2", 1),
        ("primary of shard2", "b3", 1),
    ],
)
def test_a_fault_can_aim_at_any_role_group_and_leader(faults, target, among, count):
    planned = entry("kill", target)
    check_target(planned, SHARDS)
    hits = [begin(faults, planned, SHARDED, seed).nodes for seed in range(60)]
    assert {len(nodes) for nodes in hits} == {count}
    assert set().union(*hits) == set(among.split())


@pytest.mark.parametrize("target", ["one of shards", "shard3", "leader", "primary of shard3", "two of shard"])
def test_a_target_that_there_is_not_is_refused_with_those_that_there_are(target):
    with pytest.raises(UsageError) as caught:
        check_target(entry("kill", target), SHARDS)
    sentence = str(caught.value)
    assert repr(target) in sentence
    for there in ("primary", "router", "shard1", "shard2", "b3"):
        assert there in sentence


def test_a_follower_is_any_node_but_the_leader_and_needs_one(faults):
    chosen = {begin(faults, entry("kill", "follower"), seed=seed).nodes for seed in range(40)}
    assert chosen == {("n1",), ("n3",), ("n4",), ("n5",)}
    with pytest.raises(UnresolvedTargetError):
        begin(faults, entry("kill", "follower"), ClusterView(CLUSTER))
    with pytest.raises(UsageError, match="no target 'follower'"):
        check_target(entry("kill", "follower"), Cluster(CLUSTER.members))


def test_a_follower_has_the_role_of_the_leader_unless_a_role_is_called_so(faults):
    def chosen(*roles):
        members = tuple(Member(f"n{number}", role, "", {}) for number, role in enumerate(roles, 1))
        view = ClusterView(Cluster(members, ("leader",)), leading={"leader": ("n1",)})
        return {begin(faults, entry("kill", "follower"), view, seed).nodes for seed in range(20)}

    assert chosen("db", "db", "web") == {("n2",)}
    assert chosen("db", "db", "follower") == {("n3",)}


def test_the_serving_node_is_the_one_that_answered_last(faults):
    assert begin(faults, entry("kill", "serving"), ClusterView(CLUSTER, serving="n4")).nodes == ("n4",)
