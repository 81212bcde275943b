"""Scenarios from the papers of the four named systems. Each passes, and fails with a seeded bug."""

import pytest

from splitbrain.testing import Cluster, ViolationFound

SCENARIOS = []


def scenario(system, bug, kind, **options):
    """Register a scenario, with the seeded bug that it catches and the kind of violation that shows."""

    def register(steps):
        SCENARIOS.append(pytest.param(steps, system, bug, kind, options, id=steps.__name__))
        return steps

    return register


def elect(cluster, candidate):
    """Let only one server of Raft gather pre-votes, until it leads."""
    others_are_mute = cluster.drop("request_prevote", source=cluster.others(candidate))
    cluster.leader(candidate)
    cluster.end(others_are_mute)


# Raft: Ongaro & Ousterhout 2014.


@scenario("raft", "unconfirmed-read", "LIN", nodes=3)
def a_deposed_leader_answers_no_read(cluster):
    """Section 8."""
    old = cluster.leader()
    cluster.call("write", "x", 1, at=old)
    cluster.isolate(old)
    new = cluster.leader(other_than=old)
    cluster.call("write", "x", 2, at=new)
    cluster.invoke("read", "x", at=old)


@scenario("raft", "skip-log-check", "LC", nodes=3)
def a_server_that_lacks_a_committed_entry_is_not_elected(cluster):
    """Section 5.4.1, and figure 9."""
    elect(cluster, "n1")
    cluster.isolate("n3")
    cluster.call("write", "x", 1, at="n1")
    cluster.heal()
    cluster.kill("n1")
    cluster.drop("append_entries", source="n1")
    cluster.drop("request_prevote", source="n2")
    cluster.run(2)


@scenario("raft", "commit-old-term", "LC", nodes=5)
def an_entry_of_an_old_term_is_not_committed_by_counting(cluster):
    """Figure 8."""
    elect(cluster, "n1")
    cluster.call("write", "x", 0, at="n1")
    cluster.drop("append_entries", source="n1", dest=["n3", "n4", "n5"])
    cluster.drop("request_prevote")
    cluster.invoke("write", "x", 1, at="n1")  # (a) it reaches n2 alone
    cluster.run(1.1)
    cluster.heal()
    cluster.kill("n1")
    cluster.drop("append_entries", source="n5")
    elect(cluster, "n5")
    cluster.invoke("write", "x", 2, at="n5")  # (b) it reaches nobody
    cluster.run(0.01)
    cluster.kill("n5")
    cluster.restart("n1")
    elect(cluster, "n1")
    cluster.run(0.3)  # (c) n1 spreads its old entry
    cluster.heal()
    cluster.kill("n1")
    cluster.drop("request_prevote", source=["n2", "n3", "n4"])
    cluster.run(2)  # (d) n5 may win only if that entry was not committed


# Paxos: Lamport 2001.


@scenario("paxos", "own-value", "AGR")
def a_later_ballot_proposes_the_chosen_value(cluster):
    """Section 2.2, P2c."""
    cluster.isolate("proposer2", "acceptor3")
    cluster.call("propose", "k", "X", at="proposer1")
    cluster.heal()
    cluster.isolate("proposer1", "acceptor1")
    assert cluster.call("propose", "k", "Y", at="proposer2") == "X"


@scenario("paxos", "forget-promise", "AGR")
def an_acceptor_remembers_through_a_restart(cluster):
    """Section 2.5."""
    cluster.isolate("proposer2", "acceptor3")
    cluster.call("propose", "k", "X", at="proposer1")
    cluster.heal()
    cluster.isolate("proposer1", "acceptor1")
    cluster.restart("acceptor2")
    assert cluster.call("propose", "k", "Y", at="proposer2") == "X"


@scenario("paxos", "highest-value", "AGR")
def the_value_of_the_highest_ballot_wins(cluster):
    """Section 2.2, phase 2. One acceptor has Z from an old ballot, and the others have chosen A."""
    cluster.hold("accept")
    cluster.invoke("propose", "k", "Z", at="proposer1")
    cluster.deliver("accept", dest="acceptor1")
    cluster.heal()
    cluster.kill("proposer1", "acceptor1")
    cluster.call("propose", "k", "A", at="proposer2")
    cluster.kill("acceptor3")
    cluster.restart("acceptor1", "proposer1")
    assert cluster.call("propose", "k", "B", at="proposer1") == "A"


# Two-phase commit: Gray & Lamport 2006, section 3.

ON_TWO_PARTICIPANTS = [["append", "c", 1], ["append", "d", 1]]
READ_BOTH = [["r", "c", None], ["r", "d", None]]


@scenario("two-phase-commit", "abort-after-yes", "ATOM", workload="list-append")
def a_prepared_participant_waits_for_the_decision(cluster):
    cluster.drop("decision", dest="participant1")
    cluster.call("txn", "k", ON_TWO_PARTICIPANTS)
    cluster.run(2)
    assert cluster["participant1"].prepared


@scenario("two-phase-commit", "prepare-in-memory", "LIN", workload="list-append")
def a_participant_stays_prepared_through_a_restart(cluster):
    cluster.drop("decision")
    cluster.call("txn", "k", ON_TWO_PARTICIPANTS)
    cluster.restart("participant1")
    cluster.heal()
    cluster.run(1)
    cluster.call("txn", "k", READ_BOTH)


@scenario("two-phase-commit", "decision-not-logged", "ATOM", workload="list-append")
def a_decision_that_was_sent_outlives_the_coordinator(cluster):
    cluster.begin("power-cut", "coordinator", when="send decision", seconds=0.1)
    cluster.wait(cluster.invoke("txn", "k", ON_TWO_PARTICIPANTS))
    cluster.run(1)


# A durable store: the write-ahead rule of Gray & Reuter 1993.


@scenario("kv", "ack-before-sync", "LIN", workload="register")
def an_acknowledged_write_outlives_a_power_cut(cluster):
    for value in range(4):  # an unsynced write survives by chance
        cluster.begin("power-cut", "n1", when="answer write", seconds=0.01)
        cluster.call("write", "x", value)
        assert cluster.call("read", "x") == value


@scenario("kv", "torn-tail-as-data", "LIN", workload="register")
def a_torn_record_is_not_read_as_data(cluster):
    cluster.call("write", "x", 1)
    for value in range(1000, 1020):  # each record is torn at another place
        cluster.begin("power-cut", "n1", when="persist", tear=True)
        cluster.wait(cluster.invoke("write", "x", value))
        cluster.restart("n1")
        cluster.call("read", "x")


each_scenario = pytest.mark.parametrize(("steps", "system", "bug", "kind", "options"), SCENARIOS)


@each_scenario
def test_the_correct_system_passes(steps, system, bug, kind, options):
    with Cluster(system, **options) as cluster:
        steps(cluster)


@pytest.mark.slow
@each_scenario
def test_the_seeded_bug_is_caught(steps, system, bug, kind, options, tmp_path):
    cluster = Cluster(system, bugs=[bug], directory=tmp_path, **options)
    with pytest.raises(ViolationFound, match="replay file") as raised, cluster:
        steps(cluster)
    assert kind in raised.value.kinds
