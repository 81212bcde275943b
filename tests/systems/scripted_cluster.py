"""A system on Raft whose network follows a test's script, judged by the product's checkers.

Clocks run alike, timers fire when they are due, and disks sync at once. A script can only partition, restart,
and lose, delay or duplicate messages. It chooses who is elected by losing the others' requests for pre-votes.
"""

from __future__ import annotations

from dataclasses import replace

from splitbrain import check
from splitbrain.checkers.protocols.raft.check import RaftSafety
from splitbrain.systems.contract import Received
from splitbrain.systems.json_text import frozen
from splitbrain.systems.node import ADMINISTRATOR
from splitbrain.systems.promise import NodeNote
from tests.systems.one_node import OneNode

TICK = 0.01


def nothing(src, dest, body):
    return False


class ScriptedCluster:
    """All nodes of a system. `lose`, `delay` and `duplicate` choose messages by sender, receiver and body."""

    def __init__(self, system, servers=None, **settings):
        if servers is not None:
            roles = {"server": replace(system.roles["server"], count=servers)}
            system = type(system.__name__, (system,), {"roles": roles})
        self.nodes = {each.name: OneNode(system, each.name, settings=settings) for each in system.members()}
        self.lose = self.delay = self.duplicate = nothing
        self.apart = set()
        self.candidate = None
        self.delayed = []
        self.notes = {name: [] for name in self.nodes}
        self.history = []
        self.key = "k"
        self.requests = 0
        self.waiting = {}

    # Faults.

    def cut_off(self, *names):
        """Separate these nodes from all others, in place of any earlier partition."""
        self.apart = set(names)

    def restart(self, name):
        self.nodes[name] = self.nodes[name].kill()

    def deliver_delayed(self):
        self.delay = nothing
        for src, dest, body in self.delayed:
            self.deliver(src, dest, body)
        self.delayed.clear()
        self.settle()

    def elect(self, name):
        """Let only this node ask for pre-votes, until it leads or two seconds are over."""
        self.candidate = name
        self.run(2, until=lambda: self.nodes[name].node.role == "leader")
        self.candidate = None

    # Clients: each request comes from a new one.

    def write(self, name, value):
        self.operate(name, "write", value, value=value)

    def read(self, name):
        self.operate(name, "read", None)

    def operate(self, name, f, argument, **fields):
        self.requests += 1
        client = f"c{self.requests}"
        entry = {"process": self.requests, "f": f, "value": argument}
        self.waiting[client] = entry
        self.history.append({"type": "invoke", **entry})
        self.nodes[name].hear(client, f, msg_id=1, key=self.key, **fields)
        self.settle()

    def administer(self, name, kind, **fields):
        self.requests += 1
        self.nodes[name].hear(ADMINISTRATOR, kind, msg_id=self.requests, **fields)
        self.settle()

    def complete(self, client, answer):
        entry = self.waiting.pop(client, None)
        if entry is not None and answer["type"] == "error":
            self.history.append({"type": "fail" if entry["f"] == "read" else "info", **entry})
        elif entry is not None:
            self.history.append({"type": "ok", **entry, "value": answer.get("value", entry["value"])})

    # Time and messages.

    def run(self, seconds, until=lambda: False):
        for _ in range(round(seconds / TICK)):
            for each in self.nodes.values():
                each.wait(TICK)
            self.settle()
            if until():
                return

    def settle(self):
        """Carry messages until none is left; that takes no time."""
        while sent := [message for name in self.nodes for message in self.collect(name)]:
            for src, dest, body in sent:
                self.carry(src, dest, body)

    def collect(self, name):
        """Take a node's notes and answers, and return its messages."""
        one = self.nodes[name].sync().wait(0).sync()
        notes = self.notes[name]
        for kind, fields in one.notes:
            notes.append(NodeNote(name, len(notes), 0, kind, frozen(fields)))
        for client, _, answer in one.replies:
            self.complete(client, answer)
        sent = [(name, dest, frozen(body)) for dest, body in one.sent]
        one.notes = []
        one.replies = []
        one.sent = []
        return sent

    def carry(self, src, dest, body):
        unwanted = body["type"] == "request_prevote" and src != self.candidate
        if unwanted or (src in self.apart) != (dest in self.apart) or self.lose(src, dest, body):
            return
        if self.delay(src, dest, body):
            self.delayed.append((src, dest, body))
            return
        for _ in range(1 + self.duplicate(src, dest, body)):
            self.deliver(src, dest, body)

    def deliver(self, src, dest, body):
        self.nodes[dest].tell(Received(src, body))

    # The verdict.

    def violations(self):
        """Return the kinds of violation in the nodes' notes, and LIN if the history is not linearizable."""
        raft = RaftSafety().decide(self.notes)
        linearizable = check(self.history, "register").valid if self.history else True
        assert "unknown" not in (raft.valid, linearizable)
        return {each.kind for each in raft.violations} | (set() if linearizable else {"LIN"})

    def values_read(self):
        return [each["value"] for each in self.history if (each["type"], each["f"]) == ("ok", "read")]
