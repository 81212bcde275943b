"""Whole clusters of Multi-Paxos: a leader stays while it can work, and servers that fell behind catch up."""

import pytest

from splitbrain.systems.contract import Received
from splitbrain.systems.multipaxos import MultiPaxos
from splitbrain.systems.multipaxos.server import MAX_SLOTS_AHEAD
from tests.systems.timed_cluster import TimedCluster


def leaders(net):
    return [name for name in net.hosts if net[name] and net[name].leads]


def cluster(**settings):
    net = TimedCluster(MultiPaxos, **settings)
    net.run(2)
    [leader] = leaders(net)
    return net, leader, *net.others(leader)


def test_a_server_that_cannot_hear_the_leader_does_not_depose_it():
    net, leader, follower, _ = cluster()
    net.cut = {(leader, follower)}
    net.run(4)
    net.isolate()
    net.run(2)
    assert (leaders(net), len(net.noted("elected"))) == ([leader], 1)


def test_a_leader_that_hears_nobody_is_replaced():
    net, leader, *followers = cluster()
    net.cut = {(follower, leader) for follower in followers}
    net.run(2)
    [successor] = leaders(net)
    assert net.ask(successor, "write", key="k", value=1) == {"type": "write_ok"}


@pytest.mark.parametrize(("writes", "compact_after"), [(150, 1000), (10, 8)])
def test_a_server_catches_up_before_it_leads(writes, compact_after):
    net, leader, late, other = cluster(compact_after=compact_after)
    net.isolate(late)
    for number in range(1, writes + 1):
        net.ask(leader, "append", client="c", msg_id=number, key="k", value="x")
    net.kill(leader)
    net.isolate()
    net.notes.clear()
    net.latency = lambda src, dest, body: (
        None if body["type"] in ("prevote", "chosen") and dest == other else 0.001
    )
    net.run(1.5)
    assert len(net.noted("proposed")) <= min(MAX_SLOTS_AHEAD, compact_after)
    net.ask(late, "append", client="c", msg_id=writes, key="k", value="x")
    assert net.ask(late, "read", key="k")["value"] == "x" * writes


def test_no_promise_is_made_for_slots_that_a_snapshot_has_replaced():
    net, leader, late, other = cluster(compact_after=4)
    net.isolate(late)
    for number in range(6):
        net.ask(leader, "write", key="k", value=number)
    net.step(other, Received(late, {"type": "prepare", "ballot": [9, late], "first": 1}))
    assert net[other].promised < [9, late]


@pytest.mark.parametrize("compact_after", [12, 1000], ids=["snapshot", "commands"])
def test_a_large_state_is_sent_in_parts(compact_after):
    net, leader, late, _ = cluster(compact_after=compact_after)
    net.kill(late)
    for key in range(6):
        net.ask(leader, "write", key=key, value="x" * 400_000)
    net.latency = lambda src, dest, body: 0.001 if len(str(body)) < 1_100_000 else None
    net.start(late)
    assert net.run(1, lambda: net[late].done == 6)
    assert net[late].state.snapshot() == net[leader].state.snapshot()
