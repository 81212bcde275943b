"""All nodes of a system, while a test decides which messages arrive, which disks sync and which timers fire.

A node's messages to itself always arrive at once. The product's own checkers judge what happened.

Prefer `splitbrain.testing.Cluster`. This driver is for what that can't do: to fire one timer before its time,
and to choose how many unsynced records survive a power cut.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from splitbrain import build_history, check
from splitbrain.checkers.protocols.consensus import Consensus
from splitbrain.checkers.protocols.convergence import Convergence
from splitbrain.systems.contract import SECOND, Received, TimerFired
from splitbrain.systems.errors import ABORT, KEY_DOES_NOT_EXIST, TEMPORARILY_UNAVAILABLE
from splitbrain.systems.promise import NodeNote, Run
from tests.systems.one_node import OneNode

TICK = 0.01
MODELS = {"propose": "consensus", "txn": "list-append", "read": "register", "write": "register"}


class Message(NamedTuple):
    src: str
    dest: str
    body: dict[str, Any]


class AllNodes:
    def __init__(self, system):
        self.system = system
        self.nodes = {each.name: OneNode(system, each.name) for each in system.members()}
        self.notes = {name: [] for name in self.nodes}
        self.in_flight: list[Message] = []
        self.slow_disks: set[str] = set()
        self.history = []
        self.open = {}
        self.time = 0

    # Clients.

    def ask(self, name, f, value=None, **fields):
        """Let a new client send a node one request for the key "k"."""
        process = len(self.history)
        invoked = {"process": process, "type": "invoke", "f": f, "value": value, "time": self.time}
        self.history.append(invoked)
        self.open[f"c{process}"] = invoked
        operands = fields if value is None else {"value": value, **fields}
        self.nodes[name].hear(f"c{process}", f, msg_id=1, key="k", **operands)
        self.collect(name)

    def complete(self, client, body):
        invoked = self.open.pop(client)
        assert body.get("code") in (None, KEY_DOES_NOT_EXIST, ABORT, TEMPORARILY_UNAVAILABLE), body
        status = "fail" if body.get("code") in (ABORT, TEMPORARILY_UNAVAILABLE) else "ok"
        value = body.get("value", invoked["value"])
        self.history.append({**invoked, "type": status, "value": value, "time": self.time})

    # Messages.

    def collect(self, name):
        """Sync a node's disk unless it is slow, and take what leaves the node."""
        node = self.nodes[name]
        while True:
            if name not in self.slow_disks:
                node.sync()
            if not node.sent:
                break
            dest, body = node.sent.pop(0)
            if dest == name:
                node.tell(Received(name, body))
            else:
                self.in_flight.append(Message(name, dest, body))
        while node.replies:
            client, _, body = node.replies.pop(0)
            self.complete(client, body)
        while node.notes:
            self.notes[name].append(NodeNote(name, len(self.notes[name]), self.time, *node.notes.pop(0)))

    def arrive(self, message):
        self.nodes[message.dest].tell(Received(message.src, message.body))
        self.collect(message.dest)

    def deliver(self, *among, only=None):
        """Deliver messages (`only` some types) between these nodes, or all, until there is none."""
        among = set(among or self.nodes)

        def passes(message):
            return {message.src, message.dest} <= among and (only is None or message.body["type"] in only)

        while message := next(filter(passes, self.in_flight), None):
            self.in_flight.remove(message)
            self.arrive(message)

    def talk(self, *among, only=None):
        """Deliver these messages, and lose all others."""
        self.deliver(*among, only=only)
        self.lose()

    def lose(self):
        self.in_flight.clear()

    def take(self, dest, kind):
        """Take the oldest such message off the network: it is lost, unless the test lets it `arrive`."""
        message = next(each for each in self.in_flight if (each.dest, each.body["type"]) == (dest, kind))
        self.in_flight.remove(message)
        return message

    # Time and crashes.

    def time_out(self, name, timer):
        """Let a node's timer of that kind run out before any other timer does."""
        node = self.nodes[name]
        found = next(each for each in node.timers if each.split()[0] == timer)
        node.time = max(node.time, node.timers.pop(found))
        node.tell(TimerFired(found))
        self.collect(name)

    def campaign(self, name):
        """Let a server of Multi-Paxos win a pre-vote, after a silence in which all lose their leader."""
        for node in self.nodes.values():
            node.time += 2 * SECOND
        for leader in [other for other, node in self.nodes.items() if node.node.leads]:
            self.time_out(leader, "beat")
        self.time_out(name, "no_leader")
        self.deliver(only=("request_prevote", "prevote"))

    def tick(self):
        """Let a moment pass on all nodes."""
        self.time += int(TICK * SECOND)
        for name, node in self.nodes.items():
            node.wait(TICK)
            self.collect(name)

    def run(self, seconds, *among, only=None):
        """Let time pass while only these messages arrive."""
        for _ in range(round(seconds / TICK)):
            self.tick()
            self.talk(*among, only=only)

    def kill(self, name):
        self.power_cut(name, surviving=len(self.nodes[name].log))

    def power_cut(self, name, surviving=0):
        """Restart a node with its synced records, and so many of the others."""
        node = self.nodes[name]
        self.nodes[name] = node.next_life(node.log[: node.durable + surviving])
        self.nodes[name].time = node.time
        self.slow_disks.discard(name)
        self.collect(name)

    # The verdict.

    def violations(self):
        """Return the kinds of violations, of those promises that the system makes."""
        assert any(each["type"] == "ok" for each in self.history), "no request was served"
        promises = self.system.promises
        run = Run(self.system.members(), build_history(self.history).operations, self.notes)
        kinds = set()
        for promise in (Consensus(), Convergence()):
            if promise.name in promises:
                assert not promise.untested(run)
                kinds |= {each.kind for each in promise.check(run)}
        for name, kind in (("linearizable", "LIN"), ("strict-serializable", "SER")):
            if name in promises:
                verdict = check(self.history, MODELS[self.history[0]["f"]])
                assert verdict.valid in (True, False), verdict
                kinds |= set() if verdict.valid else {kind}
        return kinds
