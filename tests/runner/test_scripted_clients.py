"""Clients read, write or rest as a fault's script tells them."""

from random import Random

from splitbrain import generators as gen
from splitbrain.faults.status import PlanStatus
from splitbrain.generators.base import Pending
from splitbrain.runner.scripted_clients import ScriptedClients
from splitbrain.workloads.register import RegisterWorkload

NODES = ("n1", "n2", "n3")


class Clients:
    """One client for each node."""

    def __init__(self):
        self.status = PlanStatus()
        workload = RegisterWorkload()
        options = workload.settle({})
        inner = gen.lift(workload.generator(options, Random(1)))
        self.generator = ScriptedClients(inner, NODES, workload, options, lambda: self.status)
        self.send("n1", "ok")

    def send(self, node, outcome):
        """Ask for the next operation of a node's client, and end it unless `outcome` is None."""
        context = gen.Context.start(len(NODES), draw=1).only(1 << NODES.index(node))
        invocation, _ = self.generator.op(context)
        if not isinstance(invocation, Pending):
            self.generator.update(context, invocation)
            if outcome:
                self.generator.update(context, gen.Completion(invocation, outcome, invocation.value, 0))
        return invocation


def test_a_new_leader_is_first_asked_for_the_last_acknowledged_write_and_then_for_those_in_doubt():
    clients = Clients()
    clients.status.clients = {"n1": "write"}
    writes = [clients.send("n1", outcome) for outcome in ("ok", "ok", "fail", "info", None)]
    assert {write.f for write in writes} == {"write"}
    assert len({write.key for write in writes}) == len(writes)

    clients.status.clients = {"n2": "read"}
    reads = [clients.send("n2", "ok") for _ in range(4)]
    assert [(read.f, read.key) for read in reads] == [("read", writes[at].key) for at in (1, 3, 4, 1)]


def test_only_the_clients_that_are_told_to_rest_do_so():
    clients = Clients()
    clients.status.clients = {"n2": "rest"}
    assert isinstance(clients.send("n2", "ok"), Pending)
    assert clients.send("n3", "ok").process == 2
    clients.status.clients = {}
    assert clients.send("n2", "ok").process == 1


def test_a_client_that_races_waits_for_an_open_write_and_reads_its_key():
    clients = Clients()
    clients.status.clients = {"n1": "write", "n2": "race"}
    clients.send("n1", "ok")
    assert isinstance(clients.send("n2", "ok"), Pending)
    write = clients.send("n1", None)
    read = clients.send("n2", "ok")
    assert (read.f, read.key) == ("read", write.key)
