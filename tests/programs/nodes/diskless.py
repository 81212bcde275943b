"""Subclasses of the references that keep nothing on disk, and so don't tolerate power cuts."""

from splitbrain.systems import Role
from splitbrain.systems.paxos import Paxos
from splitbrain.systems.paxos.acceptor import Acceptor
from splitbrain.systems.paxos.proposer import Proposer
from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.raft.node import RaftNode
from splitbrain.testing import Cluster


class Forgetful:
    """Applies each record, and replays none."""

    def _replay(self, records):
        self.was_restarted = bool(records)


class Server(Forgetful, RaftNode): ...


class Good(RaftSystem):
    roles = {"server": Role(Server, 5)}
    tolerates = ("partition", "pause")


class CommitsEarly(Server):
    """Commits what two of five servers have."""

    def leader_commit(self, leadership):
        own = min(self.durability.index, self.log.last_index)
        matches = sorted([own, *(peer.match for peer in leadership.voters)], reverse=True)
        index = matches[max(0, self.majority - 2)]
        return index if index > self.commit_index and self.may_commit(index) else self.commit_index


class Bad(Good):
    roles = {"server": Role(CommitsEarly, 5)}


class RetiringAcceptor(Forgetful, Acceptor):
    """Has forgotten its promises after a restart, so it takes no part any more."""

    was_restarted = False

    def started(self):
        self.persist("start")

    def wrote_start(self): ...

    def on_prepare(self, src, key, ballot):
        if not self.was_restarted:
            super().on_prepare(src, key, ballot)

    def on_accept(self, src, key, ballot, value):
        if not self.was_restarted:
            super().on_accept(src, key, ballot, value)


class Retires(Paxos):
    roles = {**Paxos.roles, "acceptor": Role(RetiringAcceptor, 3, fixed=True)}
    tolerates = ("partition", "pause", "kill")


class OwnValue(Proposer):
    def value_to_propose(self, own, accepted):
        return own


class IgnoresPromises(Retires):
    roles = {**Retires.roles, "proposer": Role(OwnValue, 2, least=2)}


def test_an_acceptor_retires_after_its_promise():
    with Cluster(Retires) as c:
        rule = c.drop("accept", dest="acceptor3")
        c.call("propose", "first", "A", at="proposer1")
        c.run(0.05)
        c.end(rule)
        # Only acceptor1 accepts B, and the other two promise a higher ballot.
        c.drop("accept", source="proposer1", dest=["acceptor2", "acceptor3"])
        c.invoke("propose", "second", "B", at="proposer1")
        c.run_until(lambda: "second" in c["acceptor1"].accepted)
        c.kill("proposer1")
        unheard = c.drop("prepare", dest="acceptor1")
        held = c.hold("promise")
        proposal = c.invoke("propose", "second", "C", at="proposer2")
        c.run_until(lambda: c["acceptor2"].promised["second"][1] == "proposer2")
        c.run(0.01)
        c.restart("acceptor2")
        c.deliver("promise")
        c.end(held)
        c.end(unheard)
        c.wait(proposal)
