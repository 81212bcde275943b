"""The planted bugs in `new/` are real: under one schedule each breaks a promise that its system keeps.

Each schedule has the name of its bug's file, whose docstring tells it in words.
"""

import importlib.util
from pathlib import Path

import pytest

import splitbrain
from splitbrain.systems import System
from tests.systems.all_nodes import AllNodes

FOLDER = Path(__file__).parents[2] / "benchmarks" / "planted_bugs/new"
ELECTION = ("prepare", "promise")


def paxos_one_ballot(cluster):
    cluster.ask("proposer1", "propose", "X")
    cluster.deliver("proposer1", "acceptor1", "acceptor2", only=ELECTION)
    cluster.talk("proposer1", "acceptor1")
    cluster.ask("proposer2", "propose", "Y")
    cluster.talk("proposer2", "acceptor2", "acceptor3")
    cluster.time_out("proposer1", "give_up")
    cluster.talk("proposer1", "acceptor1")
    cluster.time_out("proposer1", "give_up")
    cluster.talk("proposer1", "acceptor1", "acceptor2")


def elect(cluster, leader, voter):
    cluster.campaign(leader)
    cluster.talk(leader, voter)
    assert cluster.nodes[leader].node.leads


def write_and_read(cluster, leader, voter):
    """Give the history a read of a written value: without one it is left undecided."""
    for request in (("write", "Z"), ("read",)):
        cluster.ask(leader, *request)
        cluster.talk(leader, voter)


def multipaxos_accept_is_no_promise(cluster):
    elect(cluster, "n1", "n2")
    cluster.slow_disks.add("n1")
    cluster.ask("n1", "write", "X")
    late = cluster.take("n3", "accept")
    cluster.lose()
    cluster.power_cut("n1")
    elect(cluster, "n2", "n1")
    cluster.ask("n2", "write", "Y")
    cluster.talk("n2", "n3", only=("accept", "accepted"))
    cluster.arrive(late)
    cluster.lose()
    elect(cluster, "n3", "n1")
    write_and_read(cluster, "n3", "n1")


def multipaxos_old_acceptances(cluster):
    elect(cluster, "n1", "n3")
    cluster.ask("n1", "write", "X")
    cluster.lose()
    elect(cluster, "n2", "n3")
    cluster.ask("n2", "write", "Y")
    cluster.lose()
    cluster.time_out("n1", "ask")
    cluster.talk("n1", "n3")  # n1 learns that it was outbid
    cluster.campaign("n1")
    cluster.slow_disks.add("n1")
    cluster.talk("n1", "n3")
    cluster.power_cut("n1")
    cluster.time_out("n2", "ask")
    cluster.talk("n1", "n2")  # and so does n2
    elect(cluster, "n2", "n1")
    write_and_read(cluster, "n2", "n1")


def multipaxos_copy_acked_early(cluster):
    elect(cluster, "n1", "n2")
    cluster.slow_disks.add("n2")
    cluster.ask("n1", "write", "X")
    cluster.talk("n1", "n2")
    cluster.time_out("n1", "ask")
    cluster.talk("n1", "n2")
    cluster.power_cut("n2")
    elect(cluster, "n2", "n3")
    cluster.ask("n2", "read")
    cluster.talk("n2", "n3")
    write_and_read(cluster, "n2", "n3")


def multipaxos_acks_lost_write(cluster):
    elect(cluster, "n1", "n2")
    cluster.ask("n1", "write", "X")
    cluster.lose()
    elect(cluster, "n2", "n3")
    cluster.ask("n2", "read")
    cluster.talk("n2", "n3")
    cluster.time_out("n2", "beat")
    cluster.talk()
    cluster.ask("n2", "read")
    cluster.talk()
    write_and_read(cluster, "n2", "n3")


def two_phase_commit_locks_not_restored(cluster):
    cluster.ask("coordinator", "txn", [["append", "c", 1]])  # a cell of participant1
    cluster.run(0.03, only=("prepare", "vote"))
    cluster.kill("participant1")
    cluster.ask("coordinator", "txn", [["r", "c", None]])
    cluster.talk()
    cluster.run(0.3)
    cluster.ask("coordinator", "txn", [["r", "c", None]])
    cluster.run(0.03)


def quorum_kv_version_tie(cluster):
    cluster.ask("n1", "write", 1)
    cluster.ask("n1", "write", 2)
    cluster.deliver(only=("query", "found"))
    cluster.take("n4", "store")
    cluster.take("n5", "store")
    cluster.talk()
    cluster.ask("n1", "read")
    cluster.talk("n1", "n2", "n3")
    cluster.ask("n5", "read")
    cluster.talk("n3", "n4", "n5")


def primary_backup_stale_ready(cluster):
    cluster.ask("server1", "write", "X")
    cluster.run(0.09)
    cluster.tick()
    late = cluster.take("view_service", "ping")
    assert (late.src, late.body["paired"]) == ("server1", True)
    cluster.run(0.3, "view_service", "server1", "server3")
    while cluster.nodes["view_service"].node.views.newest.number == 1:
        cluster.run(0.01, "view_service", "server1", "server3", only=("ping",))
    cluster.arrive(late)
    cluster.run(2, "view_service", "server2", "server3")
    for server in ("server2", "server3"):
        cluster.ask(server, "read")
        cluster.talk("server2", "server3")
    assert not cluster.open


def eventual_kv_vector_first(cluster):
    cluster.tick()
    cluster.ask("n1", "write", "X", session={})
    cluster.slow_disks.add("n2")
    while not cluster.nodes["n2"].log:
        cluster.run(0.01)
    cluster.power_cut("n2", surviving=1)
    cluster.run(4)
    for replica in cluster.nodes:
        cluster.ask(replica, "read", session={})


SCHEDULES = {
    paxos_one_ballot: {"AGR", "LIN"},
    multipaxos_accept_is_no_promise: {"AGR"},
    multipaxos_old_acceptances: {"AGR"},
    multipaxos_copy_acked_early: {"AGR", "LIN"},
    multipaxos_acks_lost_write: {"LIN"},
    two_phase_commit_locks_not_restored: {"SER"},
    quorum_kv_version_tie: {"LIN"},
    primary_backup_stale_ready: {"LIN"},
    eventual_kv_vector_first: {"CONV"},
}
each_bug = pytest.mark.parametrize("schedule", SCHEDULES, ids=lambda schedule: schedule.__name__)


def buggy_system(schedule):
    spec = importlib.util.spec_from_file_location(schedule.__name__, FOLDER / f"{schedule.__name__}.py")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    own = [each for each in vars(module).values() if getattr(each, "__module__", "") == module.__name__]
    (system,) = [each for each in own if isinstance(each, type) and issubclass(each, System)]
    return system


def violations(system, schedule):
    cluster = AllNodes(system)
    schedule(cluster)
    return cluster.violations()


@each_bug
def test_the_bug_breaks_a_promise_under_its_schedule(schedule):
    assert violations(buggy_system(schedule), schedule) == SCHEDULES[schedule]


@each_bug
def test_the_correct_system_keeps_its_promises_under_the_same_schedule(schedule):
    assert violations(buggy_system(schedule).__base__, schedule) == set()


@pytest.mark.nightly(in_turn=True)
@each_bug
def test_the_bug_does_not_show_without_faults(schedule, tmp_path):
    system = f"{FOLDER / schedule.__name__}.py:{buggy_system(schedule).__name__}"
    for workload in buggy_system(schedule).workloads:
        verdict = splitbrain.run(
            system, store=tmp_path, on="sim", workload=workload, faults=[], seed=1, time_limit=3
        )
        assert verdict.valid is True, workload
