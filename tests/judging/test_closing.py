"""The closing of a scenario tells a standby from a node that has not recovered."""

import pytest

from splitbrain.systems import Node
from splitbrain.systems.contract import Client, Complete, Invoke, Received, Send
from splitbrain.systems.system import System
from splitbrain.systems.topology import Role
from splitbrain.testing import Cluster, Inconclusive

pytestmark = [pytest.mark.filterwarnings("error::splitbrain.testing.IdleStep"), pytest.mark.costly]


class Staying(Client):
    """Asks only its own node, as the client of an adapter does."""

    def step(self, event, now):
        if isinstance(event, Invoke):
            return [Send(self.preferred, {"type": "do", "msg_id": now})]
        return [Complete(event.body["outcome"], None)] if isinstance(event, Received) else []


class Empty(Node):
    """Its keys are never written, so only its refusals are judged."""

    def serve_any(self, request, _operation):
        self.reply(
            request, {"type": "do_ok", "outcome": "fail" if self.name in self.settings["refusing"] else "ok"}
        )


class Four(System):
    name = "four"
    summary = "four nodes, of which some refuse"
    roles = {"node": Role(Empty, 4)}
    client = Staying
    workloads = ("read-write",)
    settings = {"refusing": "none"}


class WithSpares(Four):
    spares = ("n3", "n4")


def restart_the_last(refusing, system=Four):
    cluster = Cluster(system, settings={"refusing": refusing}).start()
    cluster.call("read", "x", at="n1")
    cluster.restart("n4")
    return cluster


def test_nodes_stand_by_if_one_serves():
    restart_the_last("n2 n3 n4").check()


@pytest.mark.parametrize("refusing", ["n3 n4", "n3", "n4"])
def test_beside_several_that_serve_they_have_to_be_declared_as_spares(refusing):
    with pytest.raises(Inconclusive, match=f"{refusing.replace(' ', ' and ')} served no request"):
        restart_the_last(refusing).check()
    restart_the_last(refusing, WithSpares).check()
