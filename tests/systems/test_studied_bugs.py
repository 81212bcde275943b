"""The planted bugs in `studied/` are real: each has a schedule that only the correct system passes.

Each schedule has the name of its bug's file, whose docstring describes it.
"""

import runpy
from pathlib import Path

import pytest

from splitbrain.testing import ViolationFound
from tests.systems.all_nodes import AllNodes
from tests.systems.scripted_cluster import ScriptedCluster, nothing

FOLDER = Path(__file__).parents[2] / "benchmarks" / "planted_bugs/studied"


def led_by_n1(system, servers, **settings):
    cluster = ScriptedCluster(system, servers, **settings)
    cluster.elect("n1")
    cluster.write("n1", 1)
    cluster.read("n1")
    cluster.run(0.1)
    return cluster


def write_several(cluster, leader):
    for value in range(10, 14):
        cluster.write(leader, value)
    cluster.run(0.1)


def raft_stale_vote(system):
    cluster = ScriptedCluster(system, 3)
    cluster.cut_off("n3")
    cluster.delay = lambda src, dest, body: body["type"] == "vote"
    cluster.lose = lambda src, dest, body: (src, body["term"]) == ("n1", 2)
    cluster.candidate = "n1"
    cluster.run_until(lambda: cluster["n1"].term == 2)
    cluster.run(0.01)
    cluster.cut_off("n1")
    cluster.deliver_delayed()
    cluster.elect("n3")
    return cluster.violations()


def raft_prevote_counted(system):
    cluster = ScriptedCluster(system, 3)
    cluster.lose = lambda src, dest, body: src == "n1" and body["type"] != "request_prevote"
    cluster.elect("n1")
    cluster.cut_off("n1")
    cluster.elect("n3")
    return cluster.violations()


def raft_longest_log(system):
    cluster = led_by_n1(system, 3)
    cluster.cut_off("n1")
    write_several(cluster, "n1")
    cluster.elect("n2")
    cluster.write("n2", 2)
    cluster.run(1)
    cluster.cut_off("n2")
    cluster.elect("n1")
    return cluster.violations()


def raft_old_refusal_crashes(system):
    cluster = led_by_n1(system, 3)
    cluster.delay = lambda src, dest, body: src == "n1"
    cluster.elect("n2")
    cluster.delay = nothing
    cluster.cut_off("n2")
    cluster.elect("n1")
    try:
        cluster.deliver_delayed()
    except ViolationFound as failure:
        return set(failure.kinds)
    return cluster.violations()


def raft_compacted_candidate(system):
    cluster = led_by_n1(system, 3, snapshot_after=1)
    cluster.restart("n1")
    for name in cluster.nodes:
        cluster.elect(name)
    return set() if cluster.leaders() else {"LIVE"}


def raft_old_heartbeat_confirms(system):
    cluster = led_by_n1(system, 3)
    cluster.delay = lambda src, dest, body: dest == "n1"
    cluster.run(0.05)
    cluster.cut_off("n1")
    cluster.elect("n2")
    cluster.write("n2", 2)
    cluster.read("n1")
    cluster.run(0.05)
    cluster.deliver_delayed()
    return cluster.violations()


def remove_two(cluster):
    for server in ("n3", "n4"):
        cluster.change("n1", "remove_server", server=server)
    write_several(cluster, "n1")


def elect_n5_by_the_removed(cluster):
    cluster.cut_off("n1", "n2")
    cluster.write("n1", 2)
    cluster.elect("n5")
    cluster.read("n5")
    return cluster.violations()


def raft_snapshot_members_ignored(system):
    cluster = led_by_n1(system, 5, snapshot_after=3)
    cluster.cut_off("n5")
    remove_two(cluster)
    cluster.cut_off()
    cluster.run(0.3)
    return elect_n5_by_the_removed(cluster)


def raft_restart_resets_members(system):
    cluster = led_by_n1(system, 5)
    remove_two(cluster)
    cluster.restart("n5")
    return elect_n5_by_the_removed(cluster)


def elect_n1_by_n3_alone(cluster):
    cluster.elect("n2")
    write_several(cluster, "n2")
    cluster.cut_off()
    cluster.run(0.3)
    cluster.cut_off("n1", "n3")
    cluster.change("n2", "remove_server", server="n3")
    cluster.write("n2", 2)
    cluster.elect("n1")
    cluster.read("n1")
    return cluster.violations()


def raft_purged_members_kept(system):
    cluster = led_by_n1(system, 4, snapshot_after=3)
    cluster.cut_off("n1")
    cluster.change("n1", "remove_server", server="n4")
    return elect_n1_by_n3_alone(cluster)


def raft_snapshot_members_uncommitted(system):
    cluster = led_by_n1(system, 4, snapshot_after=10)
    for value in range(20, 27):
        cluster.write("n1", value)
    cluster.delay = lambda src, dest, body: dest == "n1"
    cluster.write("n1", 27)  # the tenth entry, whose commit makes n1 take a snapshot
    cluster.lose = lambda src, dest, body: src == "n1" and body.get("entries")
    cluster.change("n1", "remove_server", server="n4")
    cluster.deliver_delayed()
    cluster.run(0.1)
    cluster.restart("n1")
    cluster.lose = nothing
    return elect_n1_by_n3_alone(cluster)


def paxos_acceptances_add_up(system):
    cluster = AllNodes(system)
    for proposer, value, accepting in (("proposer1", "X", "acceptor1"), ("proposer2", "Y", "acceptor2")):
        cluster.ask(proposer, "propose", value)
        cluster.deliver(proposer, accepting, "acceptor3", only=("prepare", "promise"))
        cluster.talk(proposer, accepting, "learner")
    cluster.time_out("proposer1", "give_up")
    cluster.talk("proposer1", "acceptor1", "acceptor3")
    return cluster.violations()


def multipaxos_stale_promise(system):
    cluster = AllNodes(system)
    cluster.campaign("n1")
    cluster.arrive(cluster.take("n2", "prepare"))
    late = cluster.take("n1", "promise")
    cluster.lose()
    cluster.campaign("n3")
    cluster.talk("n3", "n2")
    for request in (("write", "Y"), ("read",)):
        cluster.ask("n3", *request)
        cluster.talk("n3", "n2")
    cluster.campaign("n1")
    cluster.lose()
    cluster.arrive(late)
    cluster.ask("n1", "write", "X")
    cluster.talk("n1", "n2", only=("accept", "accepted"))
    return cluster.violations()


def stored_by_n1_alone(system):
    cluster = AllNodes(system)
    cluster.ask("n1", "write", 0)
    cluster.talk()
    cluster.ask("n1", "write", 1)
    cluster.deliver(only=("query", "found"))
    return cluster


def read_without_n1_and_n2(cluster):
    cluster.lose()
    cluster.ask("n5", "read")
    cluster.talk("n3", "n4", "n5")
    return cluster.violations()


def quorum_kv_ack_counted_twice(system):
    cluster = stored_by_n1_alone(system)
    cluster.arrive(cluster.take("n2", "store"))
    for message in [cluster.take("n1", "stored")] * 2:
        cluster.arrive(message)
    return read_without_n1_and_n2(cluster)


def quorum_kv_repairs_one(system):
    cluster = stored_by_n1_alone(system)
    cluster.lose()
    cluster.ask("n1", "read")
    cluster.talk("n1", "n2", "n3", only=("query", "found"))
    return read_without_n1_and_n2(cluster)


def two_phase_commit_decision_deleted(system):
    cluster = AllNodes(system)
    cluster.ask("coordinator", "txn", [["append", "c", 1], ["append", "d", 1]])
    cluster.run(0.03, only=("prepare", "vote"))
    cluster.run(0.2, "coordinator", "participant1")
    cluster.run(0.3)
    cluster.ask("coordinator", "txn", [["r", "c", None], ["r", "d", None]])
    cluster.run(0.03)
    return cluster.violations()


@pytest.mark.nightly(in_turn=True)
@pytest.mark.parametrize("name", sorted(each.stem for each in FOLDER.glob("*.py")))
def test_only_the_system_with_the_bug_fails_its_schedule(name):
    buggy = runpy.run_path(str(FOLDER / f"{name}.py"))[name.title().replace("_", "")]
    schedule = globals()[name]
    assert schedule(buggy)
    assert not schedule(buggy.__base__)
