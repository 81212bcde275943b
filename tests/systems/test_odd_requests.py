"""No request crashes a node of a reference system."""

import pytest

from splitbrain.plugins import registry
from splitbrain.spec.message_samples import sample_messages
from splitbrain.systems.system import node_classes
from splitbrain.testing import Cluster

QUICK = ("load-balancer", "raft", "two-phase-commit")


@pytest.mark.costly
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
    samples = sample_messages(system, node_classes(system, ()), workload, system.members())
    with Cluster(name) as net:
        net.run(1.5)
        net.begin("hostile-clients", "all", seconds=2)
        net.run(2)
        for node in net.nodes:
            net.restart(node)
        net.run(1)
        answers = net.sent(dest="clients")
    assert "error" in {answer.type for answer in answers}
    if "key" in samples.requests[0]:  # other valid requests could disturb the honest clients
        assert {0, -1} <= {answer.body["in_reply_to"] for answer in answers}
