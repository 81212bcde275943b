"""The bugs in benchmarks/planted_bugs/new that concern Raft and the sharded store are real.

Each has a schedule, described in its file, that breaks a promise with the bug and none without.
"""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest

from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.sharded_kv import ShardedKv
from splitbrain.systems.sharded_kv.placement import shard_of
from tests.systems.scripted_cluster import ScriptedCluster, nothing

NEW_BUGS = Path(__file__).parents[2] / "benchmarks" / "planted_bugs/new"


def buggy(name):
    return runpy.run_path(str(NEW_BUGS / f"{name}.py"))[name.title().replace("_", "")]


def with_entries(src, dest, body):
    return bool(body.get("entries"))


def led_by_n1(system, servers, **settings):
    """A cluster in which all have applied a write of 1."""
    cluster = ScriptedCluster(system, servers, **settings)
    cluster.elect("n1")
    cluster.write("n1", 1)
    cluster.read("n1")
    cluster.run(0.1)
    return cluster


def sharded(system, **settings):
    """A store whose groups are led by their first members, with a write of 1 in the first group."""
    cluster = ScriptedCluster(system, **settings)
    for name in ("map1", "replica1-1", "replica2-1"):
        cluster.elect(name)
    owners = cluster["map1"].state_machine.owners
    cluster.key = next(key for key in "abcdefgh" if owners[shard_of(key)] == "replica1")
    cluster.write("replica1-1", 1)
    cluster.read("replica1-1")
    cluster.run(0.1)
    return cluster


def move_and_write(cluster):
    cluster.change("map1", "leave", group="replica1")
    cluster.run(0.3)
    cluster.write("replica2-1", 2)


def raft_vote_cleared(system):
    cluster = ScriptedCluster(system, 3)
    cluster.delay = lambda src, dest, body: (src, dest) == ("n2", "n3")
    cluster.lose = lambda src, dest, body: {src, dest} == {"n1", "n3"} or with_entries(src, dest, body)
    cluster.elect("n3")
    cluster.elect("n1")
    cluster.run(0.1)
    cluster.cut_off("n1")
    cluster.run(0.5)
    cluster.deliver_delayed()
    return cluster


def raft_vote_counted_twice(system):
    cluster = ScriptedCluster(system, 5)
    cluster.lose = lambda src, dest, body: src == "n1" and dest != "n2" and body["type"] != "request_prevote"
    cluster.double = lambda src, dest, body: body["type"] == "vote" and src == "n2"
    cluster.candidate = "n1"
    cluster.run_until(cluster.held)
    cluster.deliver_delayed()
    cluster.cut_off("n1", "n2")
    cluster.elect("n3")
    return cluster


def raft_compacted_voter(system):
    cluster = ScriptedCluster(system, 3, snapshot_after=3)
    cluster.elect("n1")
    cluster.cut_off("n3")
    cluster.write("n1", 1)
    cluster.write("n1", 2)
    cluster.read("n1")
    cluster.run(0.1)
    cluster.cut_off("n1")
    cluster.elect("n3")
    return cluster


def raft_restart_breaks_lease(system):
    cluster = led_by_n1(system, 3, reads="lease")
    cluster.cut_off("n3")
    cluster.run(1)
    cluster.restart("n2")
    cluster.cut_off("n1")
    cluster.elect("n3")
    cluster.write("n3", 2)
    cluster.read("n1")
    return cluster


def raft_truncated_members(system):
    cluster = led_by_n1(system, 4)
    cluster.cut_off("n1")
    cluster.change("n1", "remove_server", server="n4")
    cluster.elect("n2")
    cluster.cut_off()
    cluster.run(0.3)
    cluster.cut_off("n1", "n3")
    cluster.change("n2", "remove_server", server="n3")
    cluster.write("n2", 2)
    cluster.elect("n1")
    cluster.read("n1")
    return cluster


def raft_early_read(system):
    cluster = led_by_n1(system, 3)
    cluster.write("n1", 2)
    cluster.cut_off("n1")
    cluster.lose = with_entries
    cluster.elect("n2")
    cluster.read("n2")
    cluster.lose = nothing
    cluster.run(0.3)
    return cluster


def raft_removed_leader_counts(system):
    cluster = led_by_n1(system, 4)
    cluster.lose = lambda src, dest, body: (src, dest) != ("n1", "n3")
    cluster.change("n1", "remove_server", server="n1")
    cluster.write("n1", 2)
    cluster.lose = nothing
    cluster.cut_off("n1", "n2")
    cluster.elect("n3")
    cluster.read("n3")
    return cluster


def sharded_snapshot_merged(system):
    cluster = sharded(system, snapshot_after=3)
    cluster.cut_off("replica1-3")
    move_and_write(cluster)
    cluster.cut_off()
    cluster.run(0.3)
    cluster.cut_off("replica1-1")
    cluster.elect("replica1-3")
    cluster.read("replica1-3")
    return cluster


def sharded_read_after_move(system):
    cluster = sharded(system)
    known = cluster["replica1-1"].commit_index
    cluster.lose = lambda src, dest, body: src == "replica1-1" and body.get("commit", 0) > known
    move_and_write(cluster)
    cluster.cut_off("replica1-1")
    cluster.delay = with_entries
    cluster.elect("replica1-2")
    cluster.read("replica1-2")
    cluster.deliver_delayed()
    return cluster


SCHEDULES = {
    raft_vote_cleared: {"ES"},
    raft_vote_counted_twice: {"ES"},
    raft_compacted_voter: {"LC", "SMS"},
    raft_restart_breaks_lease: {"LIN"},
    raft_truncated_members: {"LC", "SMS", "LIN"},
    raft_early_read: {"LIN"},
    raft_removed_leader_counts: {"LC", "SMS", "LIN"},
    sharded_snapshot_merged: {"LIN"},
    sharded_read_after_move: {"LIN"},
}
each_schedule = pytest.mark.parametrize("schedule", SCHEDULES)


@pytest.mark.slow
@each_schedule
def test_the_schedule_breaks_a_promise_with_the_bug(schedule):
    assert schedule(buggy(schedule.__name__)).violations() == SCHEDULES[schedule]


@each_schedule
def test_the_correct_system_passes_the_same_schedule(schedule):
    correct = RaftSystem if schedule.__name__.startswith("raft") else ShardedKv
    assert schedule(correct).violations() == set()


@each_schedule
def test_the_bug_does_not_show_without_faults(schedule):
    system = buggy(schedule.__name__)
    if issubclass(system, RaftSystem):
        cluster = led_by_n1(system, 5, snapshot_after=3)
        leader = "n1"
    else:
        cluster = sharded(system, snapshot_after=3)
        leader = "replica1-1"
    for value in range(2, 6):
        cluster.write(leader, value)
        cluster.read(leader)
    assert cluster.values_read() == [1, 2, 3, 4, 5]
    assert cluster.violations() == set()
