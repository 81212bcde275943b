"""Bugs towards clients, each in a schedule made for it; without the bug the promise holds in it."""

from __future__ import annotations

import pytest


def read_at_a_deposed_leader(cluster):
    """The old leader doesn't hear of the new one, and a client reads there."""
    old = cluster.settled_leader()
    cluster.isolate(old)
    new = cluster.others(old)[0]
    cluster.elect_at_once(new)
    cluster.call("append", "k", "t", at=new)
    assert cluster[old].role == "leader"
    cluster.wait(cluster.invoke("get", "k", at=old))


def read_by_a_slow_clock(cluster):
    """The old leader's clock is slow, so a successor is elected and writes while its lease seems to last."""
    old, new, third = cluster.nodes
    cluster.drop("request_prevote", source=third)
    cluster.begin("clock-skew", old, drift=-0.6)
    cluster.elect_at_once(old)
    cluster.run(0.3)
    cluster.isolate(old)
    cluster.run(0.45)
    cluster.stand(new)
    cluster.leader(new, within=0.05)
    cluster.call("append", "k", "t", at=new)
    assert cluster[old].role == "leader"
    cluster.wait(cluster.invoke("get", "k", at=old))


def retry_after_commit(cluster):
    """The leader dies after the commit and before the answer; the client asks the next leader."""
    leader = cluster.settled_leader()
    cluster.begin("kill", leader, when="note committed")
    append = cluster.invoke("append", "k", "t")
    cluster.run_until(lambda: leader not in cluster.up, within=1)
    assert not cluster.sent("append_ok", dest="clients")
    assert cluster.wait(append).outcome == "ok"
    cluster.call("get", "k")


SCHEDULES = {
    "unconfirmed-read": (("unconfirmed-read",), 5, read_at_a_deposed_leader),
    "lease-without-margin": (("lease-without-margin",), 3, read_by_a_slow_clock),
    "no-dedupe": (("no-dedupe",), 5, retry_after_commit),
}


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_a_seeded_bug_breaks_its_property_in_a_schedule_made_for_it(convict, name):
    convict(*SCHEDULES[name])


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_the_property_holds_in_that_schedule_without_the_bug(acquit, name):
    acquit(*SCHEDULES[name])
