"""Scenarios that depend on what happens after their last step. With TWIN=1 each runs on a broken system."""

import os

import chain
import stopwait

from splitbrain.systems import KeyValueMachine, Node, Role, System
from splitbrain.testing import Cluster

BAD = os.environ.get("TWIN") == "1"


class LogsTwice(chain.Link):
    def wrote_entry(self, request, operation):
        super().wrote_entry(request, operation)
        if not self.down:
            self.log.append(self.log[-1])


class Wasteful(chain.Good):
    roles = {"link": Role(LogsTwice, 3, least=2)}


def test_state_after_the_block():
    with Cluster(Wasteful if BAD else chain.Good, nodes=3) as c:
        c.call("write", "x", 1, at="n1")
        c.restart("n3")
        c.call("write", "y", 2, at="n1")
    assert len(c["n3"].log) == 2


class InMemory(Node):
    def setup(self):
        self.data = KeyValueMachine()

    def serve_any(self, request, operation):
        self.reply(request, self.data.apply(operation))


class Cache(System):
    name = "cache"
    summary = "keeps nothing over a kill, and says so"
    roles = {"cache": Role(InMemory)}
    tolerates = ("pause",)


class Forgetful(InMemory):
    def serve_any(self, request, operation):
        self.reply(request, KeyValueMachine().apply(operation))


class ForgetfulCache(Cache):
    roles = {"cache": Role(Forgetful)}


def test_a_dead_cache_does_not_answer():
    with Cluster(ForgetfulCache if BAD else Cache) as c:
        c.call("write", "x", 1)
        c.call("read", "x")
        c.kill("n1")
        assert c.wait(c.invoke("read", "x")).outcome != "ok"


class OverTcp(stopwait.Bad):
    """Never resends: it assumes reliable links, and says so."""

    tolerates = ("pause",)


class Impatient(stopwait.NoResend):
    def serve_any(self, request, operation):
        self.persist("entry", request=request, operation=operation)


class AnswersAlone(OverTcp):
    roles = {**OverTcp.roles, "primary": Role(Impatient, fixed=True)}


def test_no_answer_without_the_backup():
    with Cluster(AnswersAlone if BAD else OverTcp) as c:
        c.call("write", "x", 1)
        c.hold("copied")
        assert c.wait(c.invoke("write", "x", 2)).outcome != "ok"


class Persistent(Cache):
    """Claims to keep its data over a kill, and says nothing of pauses."""

    tolerates = ("kill",)


def test_a_lost_write_after_a_fault_that_is_not_tolerated():
    with Cluster(Persistent if BAD else Cache) as c:
        c.call("write", "x", 1)
        c.end(c.begin("pause", "n1"))
        c.restart("n1")
