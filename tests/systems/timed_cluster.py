"""Drives the nodes of a reference system through their contract, without the simulator.

A test chooses the latency of each message and each sync, and kills and starts nodes. Times are seconds.

Prefer `splitbrain.testing.Cluster`. This driver is for what that can't do, since a replay file can't hold it:
to forge a message or a client's session, and to read or replace a node's disk.
"""

import heapq
import itertools
import json

from splitbrain.systems import contract
from splitbrain.systems.outbox import Outbox
from splitbrain.systems.system import node_classes


def copy(value):
    return json.loads(json.dumps(value))


class Host:
    def __init__(self):
        self.node = None
        self.records = []
        self.pending = []
        self.life = 0

    def store(self, up_to):
        while self.pending and self.pending[0].id <= up_to:
            write = self.pending.pop(0)
            if isinstance(write, contract.Persist):
                self.records.append(write.record)
            else:
                self.records = list(write.records)


class TimedCluster:
    """`latency(src, dest, body)` gives seconds, or None to lose the message. `sync(name)` gives seconds."""

    def __init__(self, system, counts=None, seed=1, bugs=(), **settings):
        self.members = system.members(counts, settings)
        self.classes = node_classes(system, bugs)
        self.hosts = {member.name: Host() for member in self.members}
        self.seed = seed
        self.time = 0.0
        self.queue = []
        self.order = itertools.count()
        self.latency = lambda src, dest, body: 0.001
        self.sync = lambda name: 0.0005
        self.cut = set()
        self.notes = []
        self.answers = {}
        for name in self.hosts:
            self.start(name)

    def __getitem__(self, name):
        return self.hosts[name].node

    def start(self, name):
        host = self.hosts[name]
        me = next(member for member in self.members if member.name == name)
        host.node = self.classes[me.role](me, self.members)
        host.outbox = Outbox(copy)
        host.timers = {}
        self.step(
            name,
            contract.Started(
                [json.loads(record) for record in host.records], None, self.seed * 100 + host.life
            ),
        )

    def kill(self, name, *, power=False):
        host = self.hosts[name]
        host.store(-1 if power else float("inf"))
        host.node = None
        host.pending = []
        host.life = host.life + 1

    def restart(self, name, *, power=False):
        self.kill(name, power=power)
        self.start(name)

    def replace_disk(self, name):
        self.kill(name)
        self.hosts[name].records = []
        self.start(name)

    def noted(self, kind):
        return [fields for _, _, noted_kind, fields in self.notes if noted_kind == kind]

    def isolate(self, *names):
        """Separate these nodes from the others, in place of any earlier partition."""
        self.cut = {(a, b) for a in self.hosts for b in self.hosts if (a in names) != (b in names)}

    def send(self, name, kind, client=None, msg_id=1, **fields):
        """Send a request, and return the key under which `answers` will have its answer."""
        client = client or f"{'admin' if kind.endswith('_server') else 'c'}{next(self.order)}"
        self.answers.pop((client, msg_id), None)
        self.step(name, contract.Received(client, {"type": kind, "msg_id": msg_id, **fields}))
        return client, msg_id

    def ask(self, name, kind, wait=2.0, **fields):
        """Send a request, and return its answer, which is empty if none comes."""
        key = self.send(name, kind, **fields)
        self.run(wait, lambda: key in self.answers)
        return self.answers.get(key, {})

    def run(self, seconds, until=lambda: False):
        end = self.time + seconds
        while not until():
            if not self.queue or self.queue[0][0] > end:
                self.time = end
                return False
            self.time, _, action, arguments = heapq.heappop(self.queue)
            action(*arguments)
        return True

    def later(self, seconds, action, *arguments):
        heapq.heappush(self.queue, (self.time + seconds, next(self.order), action, arguments))

    def step(self, name, event):
        host = self.hosts[name]
        now = round(self.time * contract.SECOND)
        if host.node:
            for effect in host.node.step(event, contract.Now(now, now)):
                if isinstance(effect, (contract.Persist, contract.Replace)):
                    host.outbox.write(effect.id)
                    host.pending.append(effect)
                    self.later(self.sync(name), self.synced, name, host.life, effect.id)
                elif isinstance(effect, contract.SetTimer):
                    host.timers[effect.name] = mark = next(self.order)
                    self.later(effect.delay / contract.SECOND, self.fire, name, effect.name, mark)
                elif isinstance(effect, contract.CancelTimer):
                    host.timers.pop(effect.name, None)
                elif not host.outbox.holds(effect):
                    self.perform(name, effect)

    def fire(self, name, timer, mark):
        if self.hosts[name].timers.get(timer) == mark:
            del self.hosts[name].timers[timer]
            self.step(name, contract.TimerFired(timer))

    def synced(self, name, life, record):
        host = self.hosts[name]
        if host.life == life and record > host.outbox.durable:
            host.store(record)
            host.outbox.sync(record)
            self.step(name, contract.Persisted(record))
            while host.outbox.free:
                self.perform(name, host.outbox.free.popleft())

    def perform(self, name, effect):
        if isinstance(effect, contract.Note):
            self.notes.append((self.time, name, effect.kind, effect.fields))
        elif isinstance(effect, contract.Reply):
            self.answers[effect.dest, effect.msg_id] = copy(effect.body)
        elif (name, effect.dest) not in self.cut:
            delay = self.latency(name, effect.dest, effect.body)
            if delay is not None:
                self.later(delay, self.step, effect.dest, contract.Received(name, copy(effect.body)))

    # For Raft.

    def leader(self, among=None, wait=5.0):
        """Wait until one of these nodes leads and has committed in its term. Return its name, or None."""

        def found():
            nodes = [self[name] for name in among or self.hosts if self[name]]
            return [n.name for n in nodes if n.leadership and n.commit_index >= n.leadership.start]

        self.run(wait, found)
        return max(found(), key=lambda name: self[name].term, default=None)

    def others(self, *names):
        return [name for name in self.hosts if name not in names]
