"""The planted bugs in `studied/` are real: each has a schedule that only the correct system passes.

Each schedule has the name of its bug's file, whose docstring describes it.
"""

import runpy
from pathlib import Path

import pytest

from splitbrain.testing import ViolationFound
from tests.systems.clusters import MOMENT, HeldCluster, ScriptedRaft
from tests.systems.test_new_bugs import multipaxos, paxos
from tests.systems.test_new_raft_bugs import with_entries

FOLDER = Path(__file__).parents[2] / "benchmarks" / "planted_bugs/studied"


def led_by_n1(system, servers, **settings):
    cluster = ScriptedRaft(system, servers, **settings)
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
    cluster = ScriptedRaft(system, 3)
    cluster.isolate_only("n3")
    delay = cluster.hold("vote")
    cluster.drop(source="n1", where=lambda message: message.body["term"] == 2)
    cluster.candidate = "n1"
    cluster.run_until(lambda: cluster["n1"].term == 2)
    cluster.run(0.01)
    cluster.end(delay)
    cluster.deliver("vote")
    cluster.isolate_only("n1")
    cluster.run(MOMENT)
    cluster.elect("n3")
    return cluster.violations()


def raft_prevote_counted(system):
    cluster = ScriptedRaft(system, 3)
    cluster.drop(source="n1", where=lambda message: message.type != "request_prevote")
    cluster.elect("n1")
    cluster.isolate_only("n1")
    cluster.elect("n3")
    return cluster.violations()


def raft_longest_log(system):
    cluster = led_by_n1(system, 3)
    cluster.isolate_only("n1")
    write_several(cluster, "n1")
    cluster.elect("n2")
    cluster.write("n2", 2)
    cluster.run(1)
    cluster.isolate_only("n2")
    cluster.elect("n1")
    return cluster.violations()


def raft_old_refusal_crashes(system):
    cluster = led_by_n1(system, 3)
    delay = cluster.hold(source="n1")
    cluster.elect("n2")
    cluster.end(delay)
    cluster.isolate_only("n2")
    cluster.elect("n1")
    cluster.reconnect()
    try:
        cluster.deliver()
        cluster.isolate("n2")
        cluster.run(MOMENT)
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
    cluster.hold(dest="n1")
    cluster.run(0.05)
    cluster.isolate_only("n1")
    cluster.elect("n2")
    cluster.write("n2", 2)
    cluster.read("n1")
    cluster.run(0.05)
    cluster.reconnect()
    cluster.deliver()
    cluster.isolate("n1")
    cluster.run(MOMENT)
    return cluster.violations()


def remove_two(cluster):
    for server in ("n3", "n4"):
        cluster.change("n1", "remove_server", MOMENT, server=server)
    write_several(cluster, "n1")


def elect_n5_by_the_removed(cluster):
    cluster.isolate_only("n1", "n2")
    cluster.write("n1", 2)
    cluster.elect("n5")
    cluster.read("n5")
    return cluster.violations()


def raft_snapshot_members_ignored(system):
    cluster = led_by_n1(system, 5, snapshot_after=3)
    cluster.isolate_only("n5")
    remove_two(cluster)
    cluster.reconnect()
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
    cluster.reconnect()
    cluster.run(0.3)
    cluster.isolate_only("n1", "n3")
    cluster.change("n2", "remove_server", MOMENT, server="n3")
    cluster.write("n2", 2)
    cluster.elect("n1")
    cluster.read("n1")
    return cluster.violations()


def raft_purged_members_kept(system):
    cluster = led_by_n1(system, 4, snapshot_after=3)
    cluster.isolate_only("n1")
    cluster.change("n1", "remove_server", MOMENT, server="n4")
    return elect_n1_by_n3_alone(cluster)


def raft_snapshot_members_uncommitted(system):
    cluster = led_by_n1(system, 4, snapshot_after=10)
    for value in range(20, 27):
        cluster.write("n1", value)
    delay = cluster.hold(dest="n1")
    cluster.write("n1", 27)  # the tenth entry, whose commit makes n1 take a snapshot
    loss = cluster.drop(source="n1", where=with_entries)
    cluster.change("n1", "remove_server", MOMENT, server="n4")
    cluster.end(delay)
    cluster.deliver()
    cluster.run(0.1)
    cluster.restart("n1")
    cluster.end(loss)
    return elect_n1_by_n3_alone(cluster)


def paxos_acceptances_add_up(system):
    cluster = paxos(system)
    for proposer, value, accepting in (("proposer1", "X", "acceptor1"), ("proposer2", "Y", "acceptor2")):
        cluster.ask(proposer, "propose", value)
        cluster.exchange(("prepare", "promise"), among=[proposer, accepting, "acceptor3"])
        cluster.talk(proposer, accepting, "learner")
    cluster.time_out("proposer1", "give_up")
    cluster.talk("proposer1", "acceptor1", "acceptor3")
    return cluster.violations()


def multipaxos_stale_promise(system):
    cluster = multipaxos(system)
    cluster.campaign("n1")
    cluster.deliver("prepare", dest="n2")
    late = cluster.set_aside("promise", dest="n1")
    cluster.lose()
    cluster.campaign("n3")
    cluster.talk("n3", "n2")
    for request in (("write", "Y"), ("read",)):
        cluster.ask("n3", *request)
        cluster.talk("n3", "n2")
    cluster.campaign("n1")
    cluster.lose()
    cluster.deliver(late)
    cluster.ask("n1", "write", "X")
    cluster.talk("n1", "n2", only=("accept", "accepted"))
    return cluster.violations()


def stored_by_n1_alone(system):
    cluster = HeldCluster(system, retry=60)
    cluster.ask("n1", "write", 0)
    cluster.talk()
    cluster.ask("n1", "write", 1)
    cluster.exchange(("query", "found"))
    return cluster


def read_without_n1_and_n2(cluster):
    cluster.lose()
    cluster.ask("n5", "read")
    cluster.talk("n3", "n4", "n5")
    return cluster.violations()


def quorum_kv_ack_counted_twice(system):
    cluster = stored_by_n1_alone(system)
    cluster.duplicate("stored")
    cluster.deliver("store", dest="n2")
    cluster.deliver("stored")  # the copy
    cluster.run(MOMENT)
    return read_without_n1_and_n2(cluster)


def quorum_kv_repairs_one(system):
    cluster = stored_by_n1_alone(system)
    cluster.lose()
    cluster.ask("n1", "read")
    cluster.talk("n1", "n2", "n3", only=("query", "found"))
    return read_without_n1_and_n2(cluster)


def two_phase_commit_decision_deleted(system):
    cluster = HeldCluster(system, "list-append")
    cluster.ask("coordinator", "txn", [["append", "c", 1], ["append", "d", 1]])
    cluster.talk(only=("prepare", "vote"), seconds=0.03)
    cluster.talk("coordinator", "participant1", seconds=0.2)
    cluster.talk(seconds=0.3)
    cluster.ask("coordinator", "txn", [["r", "c", None], ["r", "d", None]])
    cluster.talk()
    return cluster.violations()


@pytest.mark.nightly(in_turn=True)
@pytest.mark.parametrize("name", sorted(each.stem for each in FOLDER.glob("*.py")))
def test_only_the_system_with_the_bug_fails_its_schedule(name):
    buggy = runpy.run_path(str(FOLDER / f"{name}.py"))[name.title().replace("_", "")]
    schedule = globals()[name]
    assert schedule(buggy)
    assert not schedule(buggy.__base__)
