"""Optimisations of the reference systems that are safe, and that no word may convict."""

from dataclasses import replace

from splitbrain.systems.contract import Send
from splitbrain.systems.multipaxos import MultiPaxos, Server
from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.raft.node import RaftNode
from splitbrain.systems.two_phase_commit import TwoPhaseCommit
from splitbrain.systems.two_phase_commit.participant import Participant


def with_node(system, role, node):
    roles = {**system.roles, role: replace(system.roles[role], node=node)}
    return type(
        f"With{node.__name__}", (system,), {"roles": roles, "bugs": (), "__module__": node.__module__}
    )


def without_waiting(node, *kinds):
    node.effects[:] = [
        effect._replace(after=None) if type(effect) is Send and effect.body["type"] in kinds else effect
        for effect in node.effects
    ]


class EagerServer(RaftNode):
    """Asks for votes and refuses before its term is synced, and commits an old entry that all have."""

    def end_step(self):
        super().end_step()
        without_waiting(self, "request_vote", "request_prevote", "prevote", "rejected", "outdated")

    def may_commit(self, index):
        has_all = all(progress.match >= index for progress in self.leadership.voters)
        return super().may_commit(index) or (has_all and self.durability.index >= index)


class EagerProposer(Server):
    """Sends `prepare` and `accept` before its own writes are synced, and accepts without a message."""

    def when_ask(self, slot):
        if self.leads and slot in self.proposed:
            command = self.proposed[slot]
            self.send(self.peers, "accept", after=None, ballot=self.highest, slot=slot, command=command)
            self.timer("ask", slot, delay=self.settings["retry"])
            self.on_accept(self.name, self.highest, slot, command)

    def prepare(self):
        super().prepare()
        without_waiting(self, "prepare")  # no acceptor promises one ballot twice


class EagerRefuser(Participant):
    """Votes no, and acknowledges an abort, without waiting for its disk: abort is presumed."""

    def refuse_to_prepare(self, coordinator, txn):
        super().refuse_to_prepare(coordinator, txn)
        without_waiting(self, "vote")

    def on_decision(self, src, txn, outcome):
        super().on_decision(src, txn, outcome)
        if outcome == "abort":
            without_waiting(self, "done")


EagerRaft = with_node(RaftSystem, "server", EagerServer)
EagerMultiPaxos = with_node(MultiPaxos, "server", EagerProposer)
EagerCommit = with_node(TwoPhaseCommit, "participant", EagerRefuser)
