"""The planted bugs in `held_out/` are real: each has a schedule that only the correct system passes.

Each schedule has the name of its bug's file, whose docstring describes it.
"""

import runpy
from pathlib import Path

import pytest

import splitbrain
from tests.systems.clusters import MOMENT, HeldCluster
from tests.systems.test_new_bugs import cut_power, elect, multipaxos, paxos, write_and_read
from tests.systems.test_new_raft_bugs import sharded, with_entries
from tests.systems.test_studied_bugs import led_by_n1, write_several

FOLDER = Path(__file__).parents[2] / "benchmarks" / "planted_bugs/held_out"


def raft_step_down_rolls_back(system):
    cluster = led_by_n1(system, 3)
    cluster.isolate_only("n3")
    cluster.write("n1", 2)
    cluster.isolate_only("n1")
    silence = cluster.drop("append_entries")
    cluster.elect("n2")
    cluster.run(1)
    cluster.end(silence)
    cluster.elect("n3")
    cluster.read("n3")
    return cluster.violations()


def raft_match_kept(system):
    cluster = led_by_n1(system, 5)
    cluster.isolate_only("n1", "n2")
    write_several(cluster, "n1")
    cluster.elect("n3")
    cluster.isolate_only("n2")
    cluster.run(0.3)
    cluster.isolate_only("n2", "n3")
    cluster.elect("n1")
    cluster.isolate_only("n1", "n4")
    cluster.write("n1", 2)
    cluster.elect("n5")
    cluster.run(0.3)
    cluster.read("n5")
    return cluster.violations()


def raft_old_snapshot_restored(system):
    cluster = led_by_n1(system, 3, snapshot_after=3)
    cluster.isolate_only("n3")
    write_several(cluster, "n1")
    cluster.reconnect()
    cluster.hold("install_snapshot", where=lambda _: not cluster.held())
    cluster.run(0.5)
    cluster.write("n1", 2)
    cluster.run(0.1)
    cluster.exchange("install_snapshot", seconds=MOMENT)
    cluster.isolate_only("n1")
    cluster.elect("n3")
    cluster.read("n3")
    return cluster.violations()


def raft_dropped_tail_returns(system):
    cluster = led_by_n1(system, 3, snapshot_after=3)
    cluster.isolate_only("n1")
    for _ in range(2):
        write_several(cluster, "n1")
    cluster.elect("n2")
    write_several(cluster, "n2")
    cluster.reconnect()
    cluster.drop(where=with_entries)
    cluster.run(0.5)
    cluster.restart("n1")
    cluster.run(0.1)
    return cluster.violations()


def paxos_acceptance_expires(system):
    cluster = paxos(system)
    cluster.ask("proposer1", "propose", "X")
    cluster.talk()
    cluster.talk(seconds=1.1)
    cluster.ask("proposer2", "propose", "Y")
    cluster.talk()
    return cluster.violations()


def multipaxos_logs_misaligned(system):
    cluster = multipaxos(system)
    elect(cluster, "n1", "n2")
    cluster.ask("n1", "write", "X")
    cluster.talk(only=("accept", "accepted"))
    cluster.ask("n1", "write", "Y")
    cluster.talk("n1", "n3", only=("accept", "accepted"))
    elect(cluster, "n3", "n2")
    cluster.ask("n3", "read")
    cluster.talk("n3", "n2")
    return cluster.violations()


def multipaxos_catch_up_keeps_own(system):
    cluster = multipaxos(system)
    elect(cluster, "n1", "n2")
    cluster.ask("n1", "write", "X")
    cluster.lose()
    elect(cluster, "n2", "n3")
    write_and_read(cluster, "n2", "n3")
    cluster.time_out("n2", "beat")
    cluster.talk()
    return cluster.violations()


def read_cells(cluster, *cells):
    cluster.talk(seconds=0.3)
    cluster.ask("coordinator", "txn", [["r", cell, None] for cell in cells])
    cluster.talk()
    return cluster.violations()


def two_phase_commit_id_reused(system):
    cluster = HeldCluster(system, "list-append")
    cluster.ask("coordinator", "txn", [["append", "c", 1]])
    cluster.talk(only=("prepare",), seconds=0.03)
    cluster.restart("coordinator")
    cluster.ask("coordinator", "txn", [["append", "f", 1]])  # a cell of the same participant
    return read_cells(cluster, "c", "f")


def two_phase_commit_recovery_aborts_active(system):
    cluster = HeldCluster(system, "list-append")
    cluster.ask("coordinator", "txn", [["append", "c", 1], ["append", "d", 1]])
    late = cluster.set_aside("prepare", dest="participant2")
    cluster.talk(seconds=0.15)
    cluster.deliver(late)
    return read_cells(cluster, "c", "d")


def primary_backup_copied_before_logged(system):
    cluster = HeldCluster(system, "register")
    stall = cluster.begin("slow-disk", "server1", delay=60)
    cluster.ask("server1", "read")
    cluster.talk(only=("copy",))
    cut_power(cluster, "server1", stall)
    cluster.ask("server1", "write", "Y")
    cluster.talk()
    cluster.ask("server1", "read")
    cluster.talk()
    cluster.talk("view_service", "server2", "server3", seconds=2)
    cluster.ask("server2", "read")
    cluster.talk("server2", "server3")
    return cluster.violations()


def quorum_kv_round_name_reused(system):
    cluster = HeldCluster(system, retry=60)
    cluster.ask("n5", "write", 1)
    cluster.talk()
    cluster.ask("n1", "read")
    cluster.exchange(("query",))
    late = [cluster.set_aside("found", dest="n1") for _ in range(2)]
    cluster.lose()
    cluster.ask("n5", "write", 2)
    cluster.talk("n3", "n4", "n5")
    cluster.restart("n1")
    cluster.ask("n1", "read")
    for message in late:
        cluster.deliver(message)
    cluster.talk()
    return cluster.violations()


def sharded_handover_acked_early(system):
    cluster = sharded(system)
    loss = cluster.drop(source="replica2-1", where=with_entries)
    cluster.change("map1", "leave", MOMENT, group="replica1")
    cluster.run(0.3)
    cluster.isolate_only("replica2-1")
    cluster.elect("replica2-2")
    cluster.reconnect()
    cluster.end(loss)
    cluster.run(3)
    reads = [cluster.read(leader) for leader in ("replica1-1", "replica2-2")]
    return cluster.violations() if [read.value for read in reads if read.outcome == "ok"] == [1] else {"LIVE"}


each_bug = pytest.mark.parametrize("name", sorted(each.stem for each in FOLDER.glob("*.py")))


def buggy_system(name):
    return runpy.run_path(str(FOLDER / f"{name}.py"))[name.title().replace("_", "")]


@pytest.mark.nightly(in_turn=True)
@each_bug
def test_only_the_system_with_the_bug_fails_its_schedule(name):
    buggy = buggy_system(name)
    schedule = globals()[name]
    assert schedule(buggy)
    assert not schedule(buggy.__base__)


@pytest.mark.nightly(in_turn=True)
@each_bug
def test_the_bug_does_no_harm_without_faults(name, tmp_path):
    system = f"{FOLDER / name}.py:{buggy_system(name).__name__}"
    verdict = splitbrain.run(system, store=tmp_path, on="sim", faults=[], seed=1, time_limit=3)
    assert verdict.valid is True or {each.kind for each in verdict.violations} == {"WORD"}
