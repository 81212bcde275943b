"""The finer steps of a driven cluster: timers, disks, single messages and busy clients."""

import itertools

import pytest

from splitbrain.errors import UsageError
from splitbrain.simulation.simulate import simulate
from splitbrain.systems import Node
from splitbrain.testing import Cluster, IdleStep, ViolationFound


def writes():
    return ({"f": "write", "key": "x", "value": value} for value in itertools.count())


def test_an_early_timeout_moves_the_clock_of_its_node_alone():
    with Cluster("raft", nodes=3) as cluster:
        last = max(cluster.nodes, key=lambda name: cluster.timers(name)["election"])
        cluster.time_out(last, "election")  # Raft would set the timer again if its clock had not moved
        assert cluster.leader(within=0.01) == last


@pytest.mark.costly
def test_a_timer_is_named_with_or_without_its_arguments():
    with Cluster("paxos", settings={"patience": 60}) as cluster:
        cluster.drop()
        for key in "ab":
            cluster.invoke("propose", key, "X", at="proposer1")
        cluster.run(0.01)
        first, second = cluster.timers("proposer1")
        for timer, fired in (("give_up", first), (second, second)):
            cluster.time_out("proposer1", timer)
            cluster.run(0.01)
            assert cluster.sent("prepare")[-1].body["key"] == fired[-3]


@pytest.mark.parametrize("keep", [0, 1, 2, 9])
def test_a_power_cut_keeps_as_many_unsynced_writes_as_it_is_told(keep):
    with Cluster("kv", workload="register") as cluster:
        synced = len(cluster.records("n1"))
        cluster.begin("slow-disk", "n1", delay=60)
        for value in range(3):
            cluster.invoke("write", "x", value)
        cluster.run(0.01)
        written = cluster.written("n1")
        assert (len(cluster.records("n1")), len(written)) == (synced, synced + 3)
        cluster.power_cut("n1", keep=keep)
        assert cluster.records("n1") == written[: synced + keep]


def test_a_new_disk_is_empty_and_the_judge_sees_what_was_lost():
    cluster = Cluster("kv", workload="register").start()
    cluster.call("write", "x", 1)
    cluster.call("write", "x", 2)
    cluster.replace_disk("n1")
    assert cluster.records("n1") == []
    assert cluster.call("read", "x") is None
    assert cluster.violations() == ("LIN",)


def test_a_forged_message_arrives_in_the_name_of_its_source():
    with Cluster("paxos") as cluster:
        prepare = {"type": "prepare", "key": "k", "ballot": [7, "proposer2"]}
        cluster.forge(prepare, source="proposer2", dest="acceptor1")
        cluster.run(0.01)
        assert [(each.source, each.dest) for each in cluster.sent("promise")] == [("acceptor1", "proposer2")]


def test_sample_operations_are_short_enough_to_read():
    with Cluster("paxos") as cluster:
        assert 0 < max(len(repr(operation)) for operation in cluster.sample_operations()) < 300


def test_an_exchange_lets_only_its_messages_pass_and_only_for_a_while():
    with Cluster("paxos", settings={"patience": 60}) as cluster:
        cluster.hold()
        proposal = cluster.invoke("propose", "k", "X", at="proposer1")
        cluster.run(0.01)
        cluster.exchange(["prepare", "promise"], among=["proposer1", "acceptor1", "acceptor2"])
        assert {each.dest for each in cluster.lose("prepare")} == {"acceptor3"}
        assert {each.type for each in cluster.held()} == {"accept"}
        cluster.exchange()
        assert proposal.value == "X"
        cluster.invoke("propose", "other", "Y", at="proposer1")
        cluster.run(0.01)
        assert len(cluster.held("prepare")) == 3


def test_a_partition_can_replace_the_others_and_end_without_other_faults():
    with Cluster("raft", nodes=3) as cluster:
        first = cluster.isolate("n1")
        second = cluster.isolate_only("n2")
        assert second.began < first.ended
        assert second.ended is None
        cluster.kill("n3")
        cluster.reconnect()
        assert second.ended
        assert cluster.up == ("n1", "n2")


def test_busy_clients_go_on_until_they_are_ended_or_run_out_of_operations():
    with Cluster("kv", workload="register") as cluster:
        endless = cluster.keep_busy(writes(), clients=2)
        few = cluster.keep_busy([{"f": "read", "key": "x"}] * 3, clients=1)
        cluster.run_until(lambda: len(endless.operations) >= 20)
        assert sum(operation.outcome is None for operation in endless.operations) <= 2
        cluster.end(endless)
        begun = len(endless.operations)
        cluster.run(0.1)
        assert (len(endless.operations), len(few.operations)) == (begun, 3)


@pytest.mark.costly
def test_these_steps_add_up_to_a_case_that_gives_the_same_run():
    cluster = Cluster("raft", nodes=3).start()
    cluster.time_out("n1", "election")
    cluster.keep_busy(writes())
    cluster.run(0.05)
    cluster.hold(dest="n2")
    cluster.run(0.05)
    cluster.exchange("append_entries")
    cluster.lose()
    cluster.power_cut("n2", keep=1)
    cluster.heal()
    cluster.administer({"type": "remove_server", "server": "n3"}, at="n1")
    cluster.replace_disk("n3")
    cluster.forge({"type": "outdated", "term": 9}, source="n2", dest="n1")
    cluster.run(0.05)
    driven = cluster._run.finish()
    again = simulate(driven.case, cluster._run.resolved)
    assert (again.lines, again.notes) == (driven.lines, driven.notes)


def test_a_removed_server_need_not_catch_up():
    with Cluster("raft", nodes=3) as cluster:
        cluster.time_out("n1", "election")
        cluster.call("write", "x", 1, at="n1")
        cluster.administer({"type": "remove_server", "server": "n3"}, at="n1")
        cluster.call("write", "x", 2, at="n1")
        cluster.run(12)


def test_a_rule_and_a_removal_count_as_faults_only_while_they_last():
    cluster = Cluster("raft", nodes=3).start()
    cluster.time_out("n1", "election")
    cluster.call("write", "x", 1, at="n1")
    cluster.end(cluster.duplicate("vote"))
    for kind in ("remove_server", "add_server"):
        cluster.administer({"type": kind, "server": "n3"}, at="n1")
    cluster.run(1)
    lasted = {fault.fault: fault.lasts for fault in cluster._run.case().plan.faults}
    assert max(lasted["duplicated-messages"], lasted["removal"]) < 0.5


@pytest.mark.costly
def test_a_replay_names_the_rules_as_faults_that_the_system_has_to_survive(tmp_path, splitbrain):
    cluster = Cluster("raft", nodes=3, bugs=["unconfirmed-read"], directory=tmp_path).start()
    old = cluster.leader()
    cluster.call("write", "x", 1, at=old)
    cluster.drop(source=old)
    cluster.hold(dest=old)
    cluster.call("write", "x", 2, at=cluster.leader(other_than=old))
    cluster.call("read", "x", at=old)
    with pytest.raises(ViolationFound) as raised:
        cluster.check()
    ended = splitbrain("replay", raised.value.path, json_output=False)
    said = " ".join(ended.out.split())
    assert "during dropped messages and held messages" in said
    assert "beyond the fault model" not in said


@pytest.mark.parametrize(
    ("mistake", "said"),
    [
        (lambda cluster: cluster.drop("acept"), "did you mean accept.*there are accept, accepted, "),
        (lambda cluster: cluster.sent(["accept", "propose_ok"]), 'add `dest="clients"`'),
        (lambda cluster: cluster.begin("kill", when="send promis"), "did you mean promise"),
        (lambda cluster: cluster.forge({"type": "x"}, source="learner", dest="learner"), "there are accept"),
        (
            lambda cluster: cluster.forge({"type": "prepare"}, source="learner", dest="learner"),
            "no on_prepare",
        ),
        (
            lambda cluster: cluster.forge({"type": "prepare"}, source="learner", dest="acceptor1"),
            "needs 'key'",
        ),
        (lambda cluster: cluster.forge({}, source="learner", dest="learner"), "a dict with a `type`"),
        (lambda cluster: cluster.hold(among=["n1"]), "it has proposer1, .*acceptor3"),
        (lambda cluster: cluster.begin("pause", "n1"), "proposer1, .*acceptor3"),
        (lambda cluster: cluster.begin("pause", "n1", when="send accept"), "proposer1, .*acceptor3"),
        (lambda cluster: cluster.time_out("proposer1", "election"), "no.* timer 'election'; it has set none"),
        (lambda cluster: (cluster.kill("learner"), cluster.time_out("learner", "x")), "down or paused"),
        (lambda cluster: cluster.power_cut("learner", keep=-1), "keep"),
        (lambda cluster: cluster.keep_busy([], clients=0), "must be from 1 to"),
    ],
)
def test_a_wrong_name_is_answered_with_the_right_ones(mistake, said):
    with Cluster("paxos") as cluster:
        with pytest.raises(UsageError, match=said):
            mistake(cluster)
        assert cluster.call("propose", "k", "X") == "X"


def test_any_type_can_be_chosen_if_the_handlers_do_not_tell_which_there_are():
    class Dispatching(Node):
        def step(self, event, now):
            return super().step(event, now)

        def serve_any(self, request, operation):
            self.answer(request)

    cluster = Cluster(Dispatching).start()
    assert cluster.message_types is None
    cluster.drop("anything")
    with pytest.raises(IdleStep, match="drop anything met no message"):
        cluster.check()


def test_a_rule_need_not_meet_a_message_that_a_correct_system_never_sends():
    with Cluster("raft") as cluster:
        cluster.drop(where=lambda _message: False, if_any=True)
        cluster.call("write", "x", 1)
        assert cluster.call("read", "x") == 1
