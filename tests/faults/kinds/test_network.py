"""Links that work badly."""

import random

import pytest

from splitbrain.backends.base import LinkPolicy
from splitbrain.errors import UsageError
from splitbrain.faults import LinkFault
from splitbrain.faults.base import check_usable
from splitbrain.faults.kinds.partition import links_of
from splitbrain.faults.occurrence import disturbance
from splitbrain.faults.plan import PlannedFault
from splitbrain.faults.targets import Cluster, ClusterView
from splitbrain.systems.raft import RaftSystem

NODES = ("n1", "n2", "n3", "n4", "n5")
VIEW = ClusterView(Cluster(RaftSystem.members(), ("leader",)), leading={"leader": ("n2",)})


def entry(kind, target=None, **parameters):
    return PlannedFault("f", kind, 1.0, at=1.0, target=target, parameters=parameters)


def begin(faults, planned, view=VIEW, seed=1):
    return faults[planned.fault].with_parameters(planned).begin(planned, view, random.Random(seed))


def test_what_a_network_may_always_do_impairs_no_link_and_the_rest_all_that_it_hits(faults):
    for kind in ("duplicate", "reorder"):
        assert disturbance(begin(faults, entry(kind, "all")))["impaired"] == ()
    for kind in ("slow", "lossy"):
        found = disturbance(begin(faults, entry(kind, ("n1", "n2"))))
        assert found["impaired"] == found["strained"] == tuple(sorted(links_of(("n1", "n2"), NODES)))


def test_each_bad_link_is_bad_in_its_own_way(faults):
    def laid(planned):
        return set(begin(faults, planned).begin[-1].links.values())

    assert laid(entry("duplicate", probability=0.2)) == {LinkPolicy(duplicate=0.2)}
    assert laid(entry("reorder", probability=0.2)) == {LinkPolicy(reorder=0.2)}
    assert laid(entry("lossy", loss=0.2)) == {LinkPolicy(loss=0.2)}
    assert laid(entry("slow", delay=0.2, jitter=0.1)) == {LinkPolicy(delay=0.2, jitter=0.1)}
    assert laid(entry("slow", delay=0.2, rate=5000)) == {LinkPolicy(delay=0.2, rate=5000)}


class Flaky(LinkFault):
    name = "flaky"
    summary = "slow and lossy at once"

    def policy(self):
        return LinkPolicy(delay=0.3, loss=0.1)


def test_a_link_fault_of_ones_own_needs_only_its_policy():
    assert Flaky().capabilities() == ("delay", "loss")
    injection = begin({"flaky": Flaky()}, entry("flaky", ("n1",)))
    assert set(injection.begin[-1].links) == links_of(("n1",), NODES)
    assert injection.took_effect.counters


def test_a_capability_that_no_backend_has_is_refused_by_name():
    class Mangle(Flaky):
        def capabilities(self):
            return ("mangle",)

    with pytest.raises(
        UsageError, match="asks for 'mangle', which no backend has; `asks` may name clocks, cut"
    ):
        check_usable("mangle", Mangle(), "sim", RaftSystem)
