"""Network faults between servers that share hosts."""

from random import Random

import pytest

from splitbrain.backends.hosts.inventory import NamedHost
from splitbrain.errors import UsageError
from splitbrain.faults.kinds.partition import Partition, split
from splitbrain.faults.plan import PlannedFault
from splitbrain.faults.shared_hosts import begin_on_hosts
from splitbrain.faults.targets import ClusterView, UnresolvedTargetError
from splitbrain.runner.prepare import RunOptions, prepare


def sentinels_on(count):
    hosts = tuple(NamedHost(f"h{number}") for number in range(count))
    prepared = prepare(RunOptions(system="redis-sentinel", hosts=hosts))
    return prepared.resolved.cluster(prepared.spec)


def begin(partition, target=None, seed=0):
    entry = PlannedFault("cut", "partition", 1.0, at=0.0, target=target)
    return begin_on_hosts(partition, entry, ClusterView(sentinels_on(3)), Random(seed))


def test_a_node_is_cut_off_together_with_its_host():
    injection = begin(Partition(shape="one-node"), ("sentinel2",))
    assert injection.nodes == ("redis2", "sentinel2")
    assert injection.begin[0].links.keys() == split([injection.nodes], sentinels_on(3).nodes)
    assert set(injection.took_effect.links) <= injection.begin[0].links.keys()


@pytest.mark.parametrize(("shape", "pairs_of_hosts"), [("halves", 2), ("bridge", 1)])
def test_a_shape_is_made_of_hosts(shape, pairs_of_hosts):
    for seed in range(4):
        assert len(begin(Partition(shape=shape), seed=seed).begin[0].links) == 8 * pairs_of_hosts


def test_a_link_within_a_host_is_not_taken_for_cut():
    with pytest.raises(UnresolvedTargetError, match="share a host"):
        begin(Partition(links=(("redis1", "sentinel1"),)))


def test_servers_with_one_port_can_not_share_a_host():
    with pytest.raises(UsageError, match="redis1 and redis3 both listen on port 6379"):
        sentinels_on(2)
