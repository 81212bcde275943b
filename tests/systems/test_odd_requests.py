"""No request crashes a node of a reference system."""

from random import Random

import pytest

from splitbrain.faults.kinds.hostile_clients import HostileClients
from splitbrain.faults.plan import PlannedFault
from splitbrain.faults.targets import Cluster, ClusterView
from splitbrain.plugins import registry
from splitbrain.spec.message_samples import sample_messages
from splitbrain.systems.contract import Received
from tests.systems.timed_cluster import TimedCluster, copy

QUICK = ("load-balancer", "raft", "two-phase-commit")


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=() if name in QUICK else pytest.mark.slow)
        for name in registry.names("systems")
    ],
)
def test_nodes_survive_all_that_hostile_clients_send_and_can_restart(name):
    system = registry.find("systems", name).value
    workload = registry.find("workloads", system.workloads[0], beside=system).value
    net = TimedCluster(system)
    net.run(1.5)
    samples = sample_messages(system, net.classes, workload, net.members)
    view = ClusterView(Cluster(net.members, message_samples=lambda: samples))
    for harass in (
        HostileClients().begin(PlannedFault("h", "hostile-clients", 1.0, 0.0), view, Random(1)).begin
    ):
        for number, body in enumerate(harass.bodies):
            net.later(number * 0.01, net.step, harass.node, Received(f"c{number}", copy(body)))
    net.run(2)
    for node in net.hosts:
        net.restart(node)
    net.run(1)
    assert "error" in {answer["type"] for answer in net.answers.values()}
    if "key" in samples.requests[0]:  # other valid requests could disturb the honest clients
        assert {0, -1} <= {msg_id for _, msg_id in net.answers}
