"""Bugs of elections, each in a schedule made for it; without the bug the promise holds in it."""

from __future__ import annotations

import pytest

from tests.systems.clusters import RaftCluster
from tests.systems.raft import raft_messages as messages


def vote_twice(cluster):
    """Two candidates of one term; the voters of the first restart before the second can ask them."""
    first, second, *voters = cluster.nodes
    cluster.isolate(second)
    for candidate in (first, second):
        cluster.stand(candidate)
    cluster.leader(first, within=0.2)
    cluster.kill(*voters)
    cluster.isolate_only(first)
    cluster.restart(*voters)
    cluster.run(0.3)


def cut_power_between_two_writes(cluster):
    """A voter loses power right after its vote left; back again, another candidate of that term asks it."""
    *candidates, voter = cluster.nodes
    cluster.drop("vote", where=lambda message: not message.body["granted"])
    for candidate in candidates:
        cluster.stand(candidate)
        cluster.forge(messages.prevote(0, 1, granted=True), source=voter, dest=candidate)
    cluster.run_until(lambda: cluster.notes("voted", voter), within=0.2)
    cluster.power_cut(voter, keep=0)
    cluster.isolate(cluster.leader(within=0.2))
    cluster.restart(voter)
    cluster.run(0.2)


def elect_a_laggard(cluster):
    """A follower misses entries while it is cut off, and asks for votes when the leader is."""
    leader = cluster.settled_leader()
    laggard = cluster.others(leader)[0]
    cluster.isolate(laggard)
    cluster.append(leader, "t")
    cluster.run(2)
    assert cluster[leader].commit_index > cluster[laggard].log.last_index
    cluster.isolate_only(leader)
    cluster.forget_leaders()
    cluster.stand(laggard)
    cluster.run(3)


SCHEDULES = {
    "forget-vote": (("forget-vote",), 5, vote_twice),
    "split-vote-write": (("split-vote-write",), 3, cut_power_between_two_writes),
    "skip-log-check": (("skip-log-check",), 5, elect_a_laggard),
}


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_a_seeded_bug_breaks_its_property_in_a_schedule_made_for_it(convict, name):
    convict(*SCHEDULES[name])


@pytest.mark.costly
@pytest.mark.parametrize("name", SCHEDULES)
def test_the_property_holds_in_that_schedule_without_the_bug(acquit, name):
    acquit(*SCHEDULES[name])


@pytest.mark.costly
@pytest.mark.parametrize("bug", ["", "prevote-refreshes-leader"])
def test_a_server_that_asks_and_never_hears_silences_all_others_if_their_consent_puts_them_off(bug):
    for seed in range(4):
        with RaftCluster(bugs=[bug] if bug else [], seed=seed) as cluster:
            leader = cluster.settled_leader()
            deaf = cluster.others(leader)[0]
            cluster.run(0.05)
            cluster.kill(leader)
            cluster.begin("partition", deaf, shape="one-way", direction="in")
            cluster.forget_leaders()
            cluster.stand(deaf)
            cluster.run(5)
            assert bool(cluster.leaders()) == (not bug)
