"""Nodes on hosts of their own, which are network namespaces, under faults that these hosts lay."""

import subprocess
from pathlib import Path

import pytest

from splitbrain.backends.base import ClearLinks, LinkCounters, LinkPolicy, Probe, SetLinks
from splitbrain.backends.events import ActionDone
from splitbrain.backends.netns.placement import Namespaces
from splitbrain.backends.process_cluster import ProcessCluster, stepped
from splitbrain.errors import UsageError
from splitbrain.plugins.registry import Shipment
from splitbrain.systems.contract import Member

pytestmark = pytest.mark.cluster

RELAY = Shipment("extensions.relay_system:RelayNode", Path(__file__).parents[1] / "local/relay_system.py")
SECOND = 1_000_000_000


def devices():
    return subprocess.run(["ip", "-br", "link"], capture_output=True, text=True, check=True).stdout


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, require):
    require("ip", "nft")
    before = devices()
    members = [Member(f"n{number}", "server", "", {}) for number in (1, 2, 3)]
    try:
        with ProcessCluster(
            Namespaces(["n1", "n2", "n3"]),
            stepped(RELAY, members, watch=["heard"]),
            directory=tmp_path_factory.mktemp("run") / "nodes",
            seed=7,
        ) as opened:
            assert devices() != before
            yield opened
    except UsageError as error:
        pytest.skip(str(error))
    assert devices() == before


def do(cluster, action):
    ticket = cluster.perform(action)
    deadline = cluster.now() + 30 * SECOND
    while cluster.now() < deadline:
        for event in cluster.poll(deadline):
            if isinstance(event, ActionDone) and event.ticket == ticket:
                assert event.error is None, event.error
                return event.outcome
    raise AssertionError(f"{action} was not done")


def reaches(cluster, source, destination):
    return do(cluster, Probe(source, destination, 0.2))["arrived"]


def wait_for_link(cluster, source, destination):
    """A node drops what it sends while it has no connection, and makes a pause before it tries again."""
    deadline = cluster.now() + 30 * SECOND
    while not reaches(cluster, source, destination):
        assert cluster.now() < deadline


@pytest.mark.costly
def test_faults_on_links_cut_one_direction_add_up_and_end(cluster):
    wait_for_link(cluster, "n1", "n2")
    do(cluster, SetLinks("first", {("n1", "n2"): LinkPolicy(cut=True)}))
    do(cluster, SetLinks("second", {("n1", "n2"): LinkPolicy(cut=True), ("n3", "n2"): LinkPolicy(loss=0.01)}))
    do(cluster, ClearLinks("first"))
    assert not reaches(cluster, "n1", "n2")
    wait_for_link(cluster, "n2", "n1")
    wait_for_link(cluster, "n3", "n2")
    assert do(cluster, LinkCounters())["dropped"] > 0
    do(cluster, ClearLinks("second"))
    wait_for_link(cluster, "n1", "n2")


@pytest.mark.costly
def test_a_link_that_has_a_rate_still_carries_messages(cluster):
    do(cluster, SetLinks("narrow", {("n1", "n2"): LinkPolicy(rate=100_000)}))
    wait_for_link(cluster, "n1", "n2")
    do(cluster, ClearLinks("narrow"))
    wait_for_link(cluster, "n1", "n2")
