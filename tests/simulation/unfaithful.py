"""A system whose variants each break the node contract in one way that makes runs unrepeatable."""

import random
import time
from itertools import count
from typing import ClassVar

from splitbrain.systems.node import Node
from splitbrain.systems.system import Bug, System
from splitbrain.systems.topology import Role

COLOURS = ("amber", "beige", "coral", "denim", "ebony", "fawn", "green", "hazel", "ivory", "jade", "khaki")
VALUES = {}
TICKETS = count()


class Gossiper(Node):
    """Tells its peers of its rounds, and its clients what was written to it."""

    def setup(self):
        self.rounds = []
        self.values = {}

    def started(self):
        self.note("woke", colours=self.colours())
        self.when_round()

    def when_round(self):
        self.rounds.append(self.amount())
        self.send(self.peers, "gossip", rounds=self.rounds)
        self.timer("round", delay=self.delay())

    def on_gossip(self, src, rounds: list):
        pass

    def serve_read(self, request, key):
        self.answer(request, value=self.values.get(key))

    def serve_write(self, request, key, value):
        self.values[key] = value
        self.answer(request)

    def serve_cas(self, request, key, from_, to):
        self.refuse(request, 22, "never")

    def amount(self):
        return self.clock.steady % 7

    def colours(self):
        return list(COLOURS)

    def delay(self):
        return 0.02


class ClockReader(Gossiper):
    def delay(self):
        return 0.02 + time.time_ns() % 1000 / 1000


class RandomReader(Gossiper):
    def amount(self):
        return random.randint(1, 10**9)


class SetIterator(Gossiper):
    def colours(self):
        return list(set(COLOURS))


class Sharing(Gossiper):
    """Keeps what is written in its module, where it outlives a crash and is seen by the others."""

    def serve_write(self, request, key, value):
        VALUES[key] = value
        self.answer(request)

    def serve_read(self, request, key):
        self.answer(request, value=VALUES.get(key))


class Numbering(Gossiper):
    """Takes its numbers from a counter of its module."""

    def amount(self):
        return next(TICKETS)


class Remembering(Gossiper):
    """Counts its lives in its class."""

    LIVES: ClassVar = [0]

    def amount(self):
        self.LIVES[0] += 1
        return self.LIVES[0]


class Defaulting(Gossiper):
    """Keeps something in a default argument."""

    def amount(self, seen=[]):  # noqa: B006  that is the mistake
        seen.append(1)
        return len(seen)


class UnfaithfulSystem(System):
    name = "gossip"
    summary = "nodes that tell each other of their rounds"
    roles: ClassVar = {"server": Role(Gossiper, 3)}
    workloads = ("register",)
    bugs = tuple(
        Bug(name, str(number), name, "the node contract", (), {"server": node})
        for number, (name, node) in enumerate(
            {
                "clock": ClockReader,
                "random": RandomReader,
                "set": SetIterator,
                "module": Sharing,
                "counter": Numbering,
                "class": Remembering,
                "default": Defaulting,
            }.items()
        )
    )
