"""Connections keep TCP's guarantees over a network that loses, repeats and reorders, and across restarts."""

import heapq
import itertools
from random import Random

import pytest

from splitbrain.systems.contract import MILLISECOND, SECOND
from splitbrain.systems.library.connections import TICK_NS, Callbacks, Connections

OTHER = {"a": "b", "b": "a"}


class Pair:
    """Two ends. Each message carries the sender's own count of connections, and its place in that one."""

    def __init__(self, seed, *, loss=0.0, copies=(1,), latency=1):
        self.chance = Random(seed)
        self.loss = loss
        self.copies = copies
        self.latency = latency
        self.now = 0
        self.under_way = []
        self.numbers = itertools.count()
        self.sent = {"a": [], "b": []}
        self.received = {"a": [], "b": []}
        self.up = dict.fromkeys(OTHER, False)
        self.ends = {}
        for name in OTHER:
            self.restart(name)

    def restart(self, name):
        def send(peer, body):
            for _ in range(self.chance.choice(self.copies)):
                if self.chance.random() >= self.loss:
                    due = self.now + self.chance.randint(1, self.latency * MILLISECOND)
                    heapq.heappush(self.under_way, (due, next(self.numbers), peer, body))

        def received(_peer, body):
            assert self.up[name]
            self.received[name][-1].append(body["text"])

        def connected(_peer):
            assert not self.up[name]
            self.up[name] = True
            self.sent[name].append([])
            self.received[name].append([])

        def disconnected(_peer):
            assert self.up[name]
            self.up[name] = False

        self.up[name] = False
        self.ends[name] = Connections(
            name, [OTHER[name]], SECOND, Callbacks(send, received, connected, disconnected)
        )

    def run(self, seconds, *, talk=True):
        for _ in range(round(seconds * SECOND / TICK_NS)):
            until = self.now + TICK_NS
            while self.under_way and self.under_way[0][0] <= until:
                self.now, _, name, body = heapq.heappop(self.under_way)
                self.ends[name].receive(OTHER[name], body, self.now)
            self.now = until
            for name, end in self.ends.items():
                end.tick(self.now)
                for _ in range(2 if talk else 0):
                    text = (len(self.sent[name]) - 1, next(self.numbers))
                    assert end.send(OTHER[name], {"type": "data", "text": text}, self.now) == self.up[name]
                    if self.up[name]:
                        self.sent[name][-1].append(text)


@pytest.mark.parametrize("seed", range(20))
def test_each_connection_delivers_a_prefix_of_one_connection_and_no_other_does(seed):
    pair = Pair(seed, copies=(1, 1, 3), latency=(20, 400, 900)[seed % 3])
    for _ in range(40):
        pair.loss = pair.chance.choice([0.0, 0.0, 0.3, 1.0])
        pair.run(pair.chance.choice([0.1, 0.5, 1.5]))
        if pair.chance.random() < 0.3:
            pair.restart(pair.chance.choice("ab"))
    for name, peer in OTHER.items():
        streams = [each for each in pair.received[name] if each]
        origins = [each[0][0] for each in streams]
        assert len(origins) == len(set(origins)) > 1
        for origin, stream in zip(origins, streams, strict=True):
            assert stream == pair.sent[peer][origin][: len(stream)]


def test_a_short_outage_loses_nothing_and_breaks_nothing():
    pair = Pair(0)
    for pair.loss, seconds in ((0.0, 1), (1.0, 0.6), (0.0, 0.5)):
        pair.run(seconds)
    pair.run(3, talk=False)
    assert pair.received == {"a": pair.sent["b"], "b": pair.sent["a"]}
    assert len(pair.sent["a"]) == len(pair.sent["b"]) == 1


def test_a_long_outage_breaks_the_connection_at_both_ends_and_it_comes_back():
    pair = Pair(0)
    pair.run(1)
    pair.loss = 1.0
    pair.run(1.2)
    assert pair.up == {"a": False, "b": False}
    pair.loss = 0.0
    pair.run(0.5)
    assert pair.up == {"a": True, "b": True}
    assert len(pair.received["a"][0]) < len(pair.sent["b"][0])
    assert pair.received["a"][1]


@pytest.mark.parametrize("name", ["a", "b"])
def test_a_restart_is_noticed_before_the_timeout(name):
    pair = Pair(0)
    pair.run(1)
    pair.restart(name)
    pair.run(0.5)
    assert len(pair.sent[OTHER[name]]) == 2
    assert pair.up == {"a": True, "b": True}


def test_a_late_copy_of_an_earlier_dial_does_not_break_the_connection():
    pair = Pair(0)
    pair.run(0.1)
    (*_, dial), *_ = pair.under_way
    pair.run(1)
    pair.restart("b")
    pair.run(1)
    pair.ends["a"].receive("b", dial, pair.now)
    pair.run(1)
    assert len(pair.sent["a"]) == 2
