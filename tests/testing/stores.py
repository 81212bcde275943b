"""Nodes to be simulated by the tests: a sound store, and some that are wrong in one way each.

They stand in a module of their own, since other processes load them from this file.
"""

from __future__ import annotations

import random
from typing import ClassVar

from splitbrain.systems import contract
from splitbrain.systems.key_value import KeyValueMachine
from splitbrain.systems.node import Node
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role


class Store(Node):
    """One node that writes down what it is told before it answers."""

    def setup(self):
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        self.reply(request, self.machine.apply(operation), after=self.waits_for())

    def waits_for(self):
        return self.newest


class Hasty(Store):
    """Answers before anything is on disk."""

    def waits_for(self):
        return None


class Late(Store):
    """Writes an operation down once it has answered, and the answer waits for the record before it."""

    def serve_any(self, request, operation):
        self.reply(request, self.machine.apply(operation))
        self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        if self._replaying:
            self.machine.apply(operation)


class Careless(Store):
    """Writes nothing down: a restart loses everything."""

    def serve_any(self, request, operation):
        self.reply(request, self.machine.apply(operation))


class Once(Store):
    """Writes its state down when it starts for the first time, and never again.

    What it wrote is the very object that it goes on changing.
    """

    def setup(self):
        super().setup()
        self.values = {}

    def started(self):
        if self.newest is None and not self.values:
            self.persist("state", values=self.values)

    def wrote_state(self, values):
        self.values.update(values)

    def serve_read(self, request, key):
        self.answer(request, value=self.values.get(key))

    def serve_write(self, request, key, value):
        self.values[key] = value
        self.answer(request)

    def serve_cas(self, request, key, from_, to):
        self.refuse(request, 22, "never")


class Numbered(Once):
    """Writes its state down under whole numbers, which JSON gives back as texts."""

    def serve_write(self, request, key, value):
        self.values[int(key.strip("k"))] = value
        self.replace_log([("state", {"values": self.values})])
        self.answer(request)

    def serve_read(self, request, key):
        self.answer(request, value=self.values.get(int(key.strip("k"))))


class Shared(Careless):
    """Keeps its state in its module, where simulated crashes don't reach it."""

    MACHINES: ClassVar = {}

    def setup(self):
        self.machine = self.MACHINES.setdefault(self.name, KeyValueMachine())


class Unencodable(Store):
    """Answers with a set, which no real node could send."""

    def reply(self, request, body, /, **options):
        super().reply(request, {**body, "to": {request[0]}}, **options)


class Expecting(Store):
    """Waits for a record that it never wrote."""

    def serve_any(self, request, operation):
        self.reply(request, self.machine.apply(operation), after=7)


class Waiting(contract.BaseNode):
    """The same without handlers, where only its driver can tell."""

    def step(self, event, now):
        if not isinstance(event, contract.Received):
            return []
        return [contract.Reply(event.src, event.body["msg_id"], {"type": "read_ok", "value": None}, 0)]


class Random(Store):
    """Takes its randomness from where no seed is."""

    def reply(self, request, body, /, **options):
        super().reply(request, {**body, "random": random.random()}, **options)


class Unordered(Store):
    """Lets the order of a set decide."""

    def reply(self, request, body, /, **options):
        order = list({f"{request[0]}-{number}" for number in range(8)})
        super().reply(request, {**body, "order": order}, **options)


class Mute(Store):
    """Never answers."""

    def reply(self, request, body, /, **options):
        pass


class Unreadable(Store):
    """Aborts every read, which counts as an answer."""

    def serve_read(self, request, key):
        self.refuse(request, 14, "aborted")


class Raising(Store):
    """Trips over a cas."""

    def serve_cas(self, request, key, from_, to):
        raise KeyError("cas")


class Single(System):
    """What one node can promise."""

    name = "single"
    summary = "one node that is durable"
    roles: ClassVar = {"server": Role(Store, 1)}
    workloads = ("register",)


class HastySingle(Single):
    """The same promise for a node that can't keep it."""

    roles: ClassVar = {"server": Role(Hasty, 1)}
