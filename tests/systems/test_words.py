"""Each word of a reference system is broken by a scenario, which the reference itself passes."""

from pathlib import Path

import pytest

from splitbrain.replay.file import read_replay
from splitbrain.replay.replay import repeat
from splitbrain.search.generate.cases import surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.search.task import Task
from splitbrain.systems.kv.node import KvNode
from splitbrain.systems.kv.system import KvSystem
from splitbrain.systems.multipaxos import MultiPaxos, Server
from splitbrain.systems.paxos import Paxos
from splitbrain.systems.paxos.acceptor import Acceptor
from splitbrain.systems.paxos.proposer import Proposer
from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.raft.node import RaftNode
from splitbrain.systems.two_phase_commit import TwoPhaseCommit
from splitbrain.systems.two_phase_commit.coordinator import Coordinator
from splitbrain.systems.two_phase_commit.participant import Participant
from splitbrain.testing import Cluster
from tests.systems.lawful import with_node, without_waiting

ADD_TO_TWO = [["append", "a", 1], ["append", "b", 1]]


def hasty(node, kind):
    """Return a node class that sends one type of message without waiting for its disk."""

    def end_step(self):
        node.end_step(self)
        without_waiting(self, kind)

    return type("Hasty", (node,), {"end_step": end_step})


def write(cluster):
    cluster.call("write", "x", 1, at=cluster.leader())


def propose(cluster):
    cluster.call("propose", "k", "A")


def transact(cluster):
    cluster.call("txn", "k", ADD_TO_TWO)
    cluster.run(0.1)


def lose_votes(cluster):
    cluster.drop("request_vote")
    cluster.run(2)


def lose_acknowledgements(cluster):
    leader = cluster.leader()
    cluster.drop("append_entries", source=leader)
    cluster.invoke("write", "x", 1, at=leader)
    cluster.run(0.1)


def lose_promises(cluster):
    cluster.drop("prepare", dest=["acceptor2", "acceptor3"])
    cluster.drop("accept")
    cluster.invoke("propose", "k", "A")
    cluster.run(0.5)


def lose_acceptances(cluster):
    cluster.drop("accept", dest=["acceptor2", "acceptor3"])
    cluster.invoke("propose", "k", "A")
    cluster.run(0.04)


def propose_another(cluster):
    cluster.drop("accepted")
    cluster.invoke("propose", "k", "A", at="proposer1")
    cluster.run(0.04)
    cluster.kill("proposer1")
    cluster.invoke("propose", "k", "B", at="proposer2")
    cluster.run(0.5)


def fail_over_with_an_open_slot(cluster):
    old = cluster.leader()
    cluster.drop("accepted", dest=old)
    cluster.invoke("write", "x", 1, at=old)
    cluster.run(0.05)
    cluster.kill(old)
    cluster.leader(other_than=old)


def lose_a_prepare(cluster):
    cluster.drop("prepare", dest="participant2")
    cluster.invoke("txn", "k", ADD_TO_TWO)
    cluster.run(0.1)


class LeadsAlone(RaftNode):
    def count_votes(self):
        if self.role == "candidate":
            self.begin_leadership()


class CommitsAlone(RaftNode):
    def leader_commit(self, leadership):
        return self.durability.index


class ForgetsTheTail(RaftNode):
    def surviving(self, started):
        return started.records[:-1]


def restart_a_follower(cluster):
    write(cluster)
    cluster.run(0.1)
    cluster.restart(cluster.others(cluster.leader())[0])


class TrustsOnePromise(Proposer):
    def on_promise(self, src, key, ballot, accepted):
        for acceptor in self.of_role("acceptor"):
            super().on_promise(acceptor, key, ballot, accepted)


class TrustsOneAcceptance(Proposer):
    def on_accepted(self, src, key, ballot, value):
        self.learn(key, value)


class ProposesItsOwn(Proposer):
    def value_to_propose(self, own, accepted):
        return own


class CompactsPromisesAway(Acceptor):
    def compact_state(self):
        return [("snapshot", {"promised": {}, "accepted": self.accepted})]


class ReportsNothing(Server):
    def send(self, dest, kind, /, **fields):
        super().send(dest, kind, **fields | ({"accepted": []} if kind == "promise" else {}))


class VotesFromMemory(Participant):
    def prepare(self, txn, values, results):
        self.wrote_prepared(txn, values, results)


class CommitsFromMemory(Coordinator):
    def commit(self, txn):
        voting = self.voting.pop(txn)
        self.wrote_commit(txn, voting.request, voting.actions)


class TrustsOneYes(Coordinator):
    def on_vote(self, src, txn, yes, results):
        if txn in self.voting:
            self.commit(txn)


class AnswersAtOnce(KvNode):
    def reply(self, request, body, /, *, after=None):
        super().reply(request, body, after=None)


class ReadsAtOnce(KvNode):
    def serve_any(self, request, operation):
        if self.machine.is_read(operation):
            self.reply(request, self.machine.apply(operation), after=None)
        else:
            super().serve_any(request, operation)


def read_an_unsynced_write(cluster):
    cluster.begin("slow-disk", "n1", delay=0.1)
    cluster.invoke("write", "x", 1)
    cluster.run(0.01)
    cluster.call("read", "x")


def forget_a_commit(cluster):
    call = cluster.invoke("txn", "k", ADD_TO_TWO)
    decisions = cluster.hold("decision")
    cluster.wait(call)
    cluster.begin("slow-disk", "participant2", delay=0.5)
    cluster.end(decisions)
    cluster.run(0.3)


OPTIONS = {
    RaftSystem: {"nodes": 3},
    Paxos: {"settings": {"compact_after": 2}},
    MultiPaxos: {},
    TwoPhaseCommit: {"workload": "list-append"},
    KvSystem: {"workload": "register"},
}
SCENARIOS = [
    ("durable-vote", RaftSystem, "server", hasty(RaftNode, "vote"), write),
    ("durable-acknowledgement", RaftSystem, "server", hasty(RaftNode, "appended"), write),
    ("durable-acknowledgement", RaftSystem, "server", ForgetsTheTail, restart_a_follower),
    ("elected-by-majority", RaftSystem, "server", LeadsAlone, lose_votes),
    ("committed-by-majority", RaftSystem, "server", CommitsAlone, lose_acknowledgements),
    ("durable-promise", Paxos, "acceptor", hasty(Acceptor, "promise"), propose),
    ("durable-promise", Paxos, "acceptor", CompactsPromisesAway, propose),
    ("durable-acceptance", Paxos, "acceptor", hasty(Acceptor, "accepted"), propose),
    ("prepared-by-majority", Paxos, "proposer", TrustsOnePromise, lose_promises),
    ("chosen-by-majority", Paxos, "proposer", TrustsOneAcceptance, lose_acceptances),
    ("safe-proposal", Paxos, "proposer", ProposesItsOwn, propose_another),
    ("durable-promise", MultiPaxos, "server", hasty(Server, "promise"), write),
    ("durable-acceptance", MultiPaxos, "server", hasty(Server, "accepted"), write),
    ("complete-promise", MultiPaxos, "server", ReportsNothing, fail_over_with_an_open_slot),
    ("durable-yes", TwoPhaseCommit, "participant", VotesFromMemory, transact),
    ("durable-commit", TwoPhaseCommit, "coordinator", CommitsFromMemory, transact),
    ("durable-commit", TwoPhaseCommit, "participant", hasty(Participant, "done"), forget_a_commit),
    ("committed-by-all", TwoPhaseCommit, "coordinator", TrustsOneYes, lose_a_prepare),
    ("durable-answer", KvSystem, "server", AnswersAtOnce, lambda cluster: cluster.call("write", "x", 1)),
    ("durable-answer", KvSystem, "server", ReadsAtOnce, read_an_unsynced_write),
]


def words_after(scenario, system, **options):
    cluster = Cluster(system, **options).start()
    scenario(cluster)
    words = cluster._run.world.words.records()
    cluster.close()
    assert [word.error for word in words if word.error] == []
    return [word.name for word in words if word.breach]


@pytest.mark.parametrize(("word", "system", "role", "node", "scenario"), SCENARIOS)
def test_a_word_is_broken_at_its_step(word, system, role, node, scenario):
    assert word in words_after(scenario, with_node(system, role, node), **OPTIONS[system])
    assert words_after(scenario, system, **OPTIONS[system]) == []


def test_the_commit_of_figure_8_is_not_final():
    repeated = repeat(read_replay(Path(__file__).parents[1] / "replays/raft-figure-8.json"))
    assert "commit-is-final" in [word.name for word in repeated.outcome.words if word.breach]
    assert repeated.same


@pytest.mark.slow
@pytest.mark.parametrize("name", ["EagerRaft", "EagerMultiPaxos", "EagerCommit"])
def test_a_lawful_optimisation_is_not_convicted(name):
    system = f"tests.systems.lawful:{name}"
    run = Task(system, (), Limits(), surveyed(system, (), Limits()).vocabulary).prepare()
    assert [result.reason for result in map(run, range(6)) if result.verdict != "valid"] == []
