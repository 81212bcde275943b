"""A subclass of a system keeps the claims that fit its nodes, and a pass names the others."""

from dataclasses import replace

import pytest

from splitbrain.judging.invariants import remarks_on_unchecked
from splitbrain.systems import Node, Role
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.kv.system import KvSystem
from splitbrain.systems.multipaxos import MultiPaxos, Server
from splitbrain.systems.raft import RaftSystem
from splitbrain.testing import Cluster, ViolationFound


def with_node(system, node, **more):
    return type("Mine", (system,), {"roles": {"server": replace(system.roles["server"], node=node)}, **more})


@pytest.mark.parametrize("system", [RaftSystem, MultiPaxos, KvSystem])
def test_a_subclass_of_the_node_keeps_the_claims(system):
    node = type("Changed", (system.roles["server"].node,), {})
    mine = with_node(system, node, settings={**system.settings, "more": 1})
    assert (mine.catches_up, mine.bounded_log) == (system.catches_up, True)
    assert remarks_on_unchecked(mine, ()) == []


def test_other_nodes_lose_the_claims_and_a_pass_says_so_until_they_are_waived():
    mine = with_node(RaftSystem, type("Other", (Node,), {}))
    assert (mine.catches_up, mine.bounded_log) == ({}, False)
    [remark] = remarks_on_unchecked(type("Further", (mine,), {"bounded_log": False}), ())
    assert "`catches_up` was not inherited" in remark
    assert "no node derives from RaftNode" in remark
    assert "bounded_log" not in remark


class OnlyApplies:
    def apply(self, command, at):
        return {}


class Logging(Node):
    def wrote_line(self):
        pass


@pytest.mark.parametrize(
    ("mine", "why"),
    [
        (with_node(KvSystem, type("Counting", (KvNode,), {"wrote_more": lambda _: None})), "Counting"),
        (with_node(MultiPaxos, type("Plain", (Server,), {"machine": OnlyApplies})), "Plain"),
        (type("Mine", (KvSystem,), {"roles": {**KvSystem.roles, "log": Role(Logging)}}), "Logging"),
        (type("Mine", (KvSystem,), {"settings": {}}), "compact_after"),
    ],
)
def test_a_log_that_cannot_be_compacted_has_no_bound(mine, why):
    assert not mine.bounded_log
    assert why in mine.lost_claims["bounded_log"]


class KeepsItsLog(KvNode):
    def compact_state(self):
        return None


class NeverCompacts(KvNode):
    def replace_log(self, records):
        pass


def growth_of(system):
    """Return the failure of a system whose log gets long, or "" if it passes."""
    try:
        with Cluster(system, workload="register", settings={"compact_after": 2}) as cluster:
            for value in range(160):
                cluster.call("write", "x", value)
    except ViolationFound as failure:
        return " ".join(str(failure).split())
    return ""


@pytest.mark.costly
def test_a_subclass_that_keeps_its_log_has_a_bound_only_if_it_says_so():
    assert not growth_of(with_node(KvSystem, KeepsItsLog))
    said = growth_of(with_node(KvSystem, KeepsItsLog, bounded_log=True))
    assert "grew to 150 entries" in said
    assert "inherited" not in said


@pytest.mark.costly
def test_a_conviction_by_an_inherited_claim_gives_the_line_that_drops_it():
    said = growth_of(with_node(KvSystem, NeverCompacts))
    assert "inherited the claim `bounded_log` from KvSystem" in said
    assert "`bounded_log = False`" in said
