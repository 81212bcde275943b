"""Bugs of replication, each in a schedule made for it; without the bug the promise holds in it."""

from __future__ import annotations

from contextlib import nullcontext

import pytest

from splitbrain.systems import Role
from splitbrain.systems.raft import RaftSystem
from splitbrain.systems.system import node_classes
from splitbrain.testing import NeverHappened
from splitbrain.testing.failures import IdleStep
from tests.systems.clusters import MOMENT, RaftCluster


def lose_acknowledged(cluster):
    """Followers lose power right after they acknowledged, and the leader is gone when they are back."""
    leader = cluster.settled_leader()
    followers = cluster.others(leader)
    cluster.run(0.05)
    before = len(cluster.notes("acknowledged"))
    cluster.append(leader, "t")
    cluster.run_until(lambda: len(cluster.notes("acknowledged")) == before + len(followers), within=0.1)
    cluster.power_cut(*followers, keep=0)
    cluster.run(0.1)
    cluster.kill(leader)
    cluster.restart(*followers)
    cluster.run(5)


def figure_8(cluster):
    """S1 leads and dies, S5 leads and dies, S1 counts its old entry to a majority, S5 comes back."""
    s1 = cluster.leader()
    cluster.run(MOMENT)
    s2, s3, s4, s5 = cluster.others(s1)
    cluster.isolate(s1)
    cluster.append(s1, "old")
    cluster.run(0.01)
    cluster.kill(s2)
    cluster.elect_at_once(s5)
    cluster.isolate(s5)
    cluster.append(s5, "new")
    cluster.run(1.5)
    cluster.isolate_only(s5)
    cluster.begin("kill", "triggered", when={"effect": "note committed", "where": {"role": "leader"}})
    cluster.run_until(lambda: s1 not in cluster.up, within=20, what="a commit of S1")
    cluster.reconnect()
    cluster.run(5)
    assert {s3, s4} <= set(cluster.up)


def deliver_late_entries(cluster):
    """A deposed leader's entries arrive after those of its successor, which then dies."""
    old = cluster.settled_leader()
    cluster.run(0.05)
    new, third = cluster.others(old)
    cut = cluster.hold(source=old), cluster.drop(dest=old)
    cluster.append(old, "late")
    cluster.run(0.01)
    (late,) = cluster.held(dest=third, where=lambda message: message.body.get("entries"))
    cluster.elect_at_once(new)
    cluster.call("append", "k", "t", at=new)
    cluster.deliver(late)
    cluster.run(0.01)
    cluster.kill(new)
    cluster.end(*cut)
    cluster.run(3)


def repeat_entries(cluster):
    """A message arrives again, after one that continued it; then the leader is lost."""
    leader = cluster.settled_leader()
    cluster.run(0.05)
    near, far = cluster.others(leader)
    cluster.isolate(far)
    cluster.duplicate(dest=near, where=lambda message: message.body.get("entries"))
    cluster.append(leader, "t1")
    cluster.run(0.01)
    (early,) = cluster.held()
    cluster.call("append", "k", "t2", at=leader)
    cluster.deliver(early)
    cluster.run(0.005)
    cluster.kill(leader)
    cluster.reconnect()
    cluster.run(3)


def replace_the_first_of_three(cluster):
    """Two servers hold three entries where the next leader has one; the first of the two takes that one."""
    old = cluster.settled_leader()
    cluster.run(0.05)
    mate, new, *_ = cluster.others(old)
    cluster.isolate(old, mate)
    for number in range(3):
        cluster.append(old, f"old{number}")
    cluster.run(0.02)
    assert cluster[mate].log.last_index == cluster[old].log.last_index
    cluster.isolate(mate)
    cluster.elect_at_once(new)
    cluster.run(0.02)
    cluster.isolate_only(mate)
    cluster.run(0.3)
    assert cluster[old].term == cluster[new].term


def hear_a_heartbeat_behind_a_conflict(cluster):
    """A deposed leader is told how far its successor committed before it is sent those entries."""
    old = cluster.settled_leader()
    cluster.run(0.05)
    new = cluster.others(old)[0]
    cluster.isolate(old)
    for number in range(3):
        cluster.append(old, f"old{number}")
    cluster.run(0.01)
    cluster.elect_at_once(new)
    cluster.call("append", "k", "new", at=new)
    cluster.reconnect()
    cluster.run(0.5)
    assert cluster[old].commit_index == cluster[new].commit_index


SCHEDULES = {
    "ack-before-sync": (("ack-before-sync",), 3, lose_acknowledged),
    "figure 8": (("commit-old-term", "no-leader-noop"), 5, figure_8),
    "accept-stale-term": (("accept-stale-term",), 3, deliver_late_entries),
    "truncate-always": (("truncate-always",), 3, repeat_entries),
    "keep-stale-tail": (("keep-stale-tail",), 5, replace_the_first_of_three),
    "commit-past-new": (("commit-past-new",), 3, hear_a_heartbeat_behind_a_conflict),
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
@pytest.mark.parametrize("bug", ["commit-old-term", "no-leader-noop"])
def test_one_half_of_figure_8_alone_does_no_harm_in_it(bug):
    """With the no-op old entries carry the new term; without it the current-term rule holds them back."""

    class OneHalf(RaftSystem):
        # Given as a bug, one half would bring the other along.
        roles = {"server": Role(node_classes(RaftSystem, [bug])["server"], 5)}
        bugs = ()

    for seed in range(4):
        never_fired = (
            pytest.raises(IdleStep, match="never fired") if bug == "no-leader-noop" else nullcontext()
        )
        with never_fired, RaftCluster(system=OneHalf, seed=seed) as cluster:
            if bug == "no-leader-noop":
                # Nothing is ever committed in the last term, so nothing stops its leader: no more to see.
                with pytest.raises(NeverHappened, match="a commit of S1"):
                    figure_8(cluster)
            else:
                figure_8(cluster)
            assert cluster.logs_match()
