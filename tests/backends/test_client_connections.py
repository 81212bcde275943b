"""What a client session learns from its connections, against listeners of the test's own."""

from __future__ import annotations

import selectors
import socket
import time
from contextlib import suppress

import orjson
import pytest

from splitbrain.backends.base import CLIENTS, LinkPolicy
from splitbrain.backends.client_connections import NodeClients
from splitbrain.backends.events import ActionDone, ClientDisconnected, ClientMessage, ClientUnreachable
from splitbrain.backends.probes import Probes
from splitbrain.systems.runtime.wire import credential

PING = {"type": "ping", "msg_id": 1}


class Side:
    """A connections, the port of its only node, and the events so far."""

    def __init__(self) -> None:
        self.selector = selectors.DefaultSelector()
        self.events = []
        self.probes = Probes(time.monotonic_ns, self.events.append)
        self.nodes = ["n1"]
        self.token = "secret"
        self.seed = 1
        self.clock = time.monotonic_ns
        self.listening = {}
        self.connections = NodeClients()
        self.connections.open(self)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.listening["n1"] = ("127.0.0.1", self.port)

    def run(self, condition) -> None:
        deadline = time.monotonic() + 30
        while not condition():
            assert time.monotonic() < deadline, f"the condition did not come about: {self.events}"
            for key, mask in self.selector.select(0.005):
                key.data(mask)
            self.connections.pump()
            self.probes.expire(time.monotonic_ns())

    def accept(self) -> socket.socket:
        self.listener.settimeout(5)
        return self.listener.accept()[0]


@pytest.fixture
def side():
    side = Side()
    yield side
    side.connections.close()
    side.listener.close()
    side.selector.close()


def test_a_request_is_one_envelope_line_behind_the_hello_and_its_reply_is_an_event(side):
    side.connections.send("c1", "n1", PING)
    with side.accept() as node:
        side.run(lambda: side.connections.counts()["lines"] == 1 and not side.connections.pump())
        node.settimeout(0.005)
        request = b""

        def whole() -> bool:
            nonlocal request
            with suppress(TimeoutError):
                request += node.recv(4096)
            return request.count(b"\n") == 2

        side.run(whole)
        assert [orjson.loads(line) for line in request.splitlines()] == [
            {"hello": {"token": credential("secret", "c1"), "src": "c1"}},
            {"src": "c1", "dest": "n1", "body": PING},
        ]
        node.send(b'{"src":"n1","dest":"c1","body":{"type":"po')
        node.send(b'ng"}}\n')
        side.run(lambda: side.events)
    assert side.events == [ClientMessage("c1", "n1", {"type": "pong"})]


def test_a_refused_connection_means_that_nothing_arrived(side):
    side.listener.close()
    side.connections.send("c1", "n1", PING)
    side.run(lambda: side.events)
    assert side.events == [ClientUnreachable("c1", "n1", 1)]


def test_a_connection_that_was_accepted_and_broke_may_have_carried_the_request(side):
    side.connections.send("c1", "n1", PING)
    side.accept().close()
    side.run(lambda: side.events)
    assert side.events == [ClientDisconnected("c1", "n1")]


def test_a_connection_that_nobody_accepted_is_not_taken_for_a_refused_one(side):
    side.connections.send("c1", "n1", PING)
    sent = side.connections._sessions["c1"]["n1"].stream
    side.run(lambda: sent.connected)
    side.listener.close()
    side.run(lambda: side.events)
    assert side.events == [ClientDisconnected("c1", "n1")]


def test_a_node_that_writes_garbage_loses_its_connection(side):
    side.connections.send("c1", "n1", PING)
    with side.accept() as node:
        side.run(lambda: side.connections._sessions["c1"]["n1"].stream.connected)
        node.send(b"garbage\n")
        side.run(lambda: side.events)
    assert side.events == [ClientDisconnected("c1", "n1")]


def test_sessions_have_connections_of_their_own_and_a_retired_one_is_silent(side):
    side.connections.send("c1", "n1", PING)
    first = side.accept()
    side.connections.send("c2", "n1", PING)
    second = side.accept()
    side.connections.retire("c1")
    first.close()
    second.close()
    side.run(lambda: side.events)
    assert side.events == [ClientDisconnected("c2", "n1")]


def test_a_probe_on_a_client_link_meets_its_policies(side):
    side.connections.lay(
        "slow", {(CLIENTS, "n1"): LinkPolicy(delay=0.02), ("n1", CLIENTS): LinkPolicy(cut=True)}
    )
    side.connections.probe(1, CLIENTS, "n1", 20.0)
    side.connections.probe(2, "n1", CLIENTS, 0.05)
    side.run(lambda: len(side.events) == 2)
    arrived, blocked = sorted(side.events, key=lambda done: done.ticket)
    assert arrived.outcome["arrived"]
    assert arrived.outcome["seconds"] >= 0.02
    assert blocked == ActionDone(2, {"arrived": False, "seconds": None}, None)
    side.connections.lift("slow")
    side.connections.probe(3, "n1", CLIENTS, 1.0)
    assert side.events[-1].outcome["arrived"]
