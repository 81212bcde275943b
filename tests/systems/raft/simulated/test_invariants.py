"""Raft under random torment in virtual time: no invariant breaks, and it serves again afterwards."""

from __future__ import annotations

from contextlib import contextmanager
from random import Random

import pytest

from tests.systems.clusters import RaftCluster


def hurt_and_heal(cluster, random, seconds, every=0.15):
    """Hurt the cluster at random for that long, then heal it and let it run for two more seconds."""
    cluster.begin("reorder", "all", lateness=0.002)
    loss, duplicate = random.choice(((0.0, 0.0), (0.02, 0.05), (0.15, 0.1)))
    if loss:
        cluster.begin("lossy", "all", loss=loss)
        cluster.begin("duplicate", "all", probability=duplicate)
    for name in cluster.nodes:
        cluster.begin("slow-disk", name, delay=random.uniform(0.0001, 0.0015))
    while cluster.now < seconds:
        injected(cluster, random)
        assert cluster.logs_match()
        cluster.run(every * random.uniform(0.2, 2))
    cluster.heal()
    cluster.run(2)
    assert cluster.logs_match()


def injected(cluster, random):
    name = random.choice(cluster.nodes)
    down = cluster.others(*cluster.up)
    fault = random.randrange(8)
    if down and (fault < 3 or len(down) > len(cluster.nodes) // 2):
        cluster.restart(random.choice(down))
    elif fault == 3:
        cluster.kill(name)
    elif fault == 4:
        cluster.power_cut(*cluster.leaders() or [name], keep=0)
    elif fault == 5:
        cluster.power_cut(*random.sample(cluster.nodes, random.randint(1, len(cluster.nodes))), keep=0)
    elif fault == 6:
        cluster.isolate_only(*random.sample(cluster.nodes, random.randint(1, 2)))
    else:
        cluster.begin("partition", links=[(name, random.choice(cluster.others(name)))])


@contextmanager
def tormented(seed, **settings):
    """Yield a cluster that has been through faults, and whose clients have stopped. Then judge its run."""
    settings = {"batch": 3 if seed % 2 else 500} | settings
    with RaftCluster(3 if seed % 3 == 0 else 5, seed=seed, **settings) as cluster:
        load = cluster.add_clients(4, seed)
        hurt_and_heal(cluster, Random(seed), 2)
        served = cluster.acknowledged()
        cluster.run(1)
        assert cluster.acknowledged() > served, f"seed {seed}: nothing is served two seconds after the heal"
        cluster.end(load)
        yield cluster


def torment(seed, **settings):
    with tormented(seed, **settings) as cluster:
        return cluster


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("part", range(3))
def test_crashes_power_cuts_partitions_loss_and_duplicates_break_no_invariant(part):
    """Figure 3: election safety, log matching, leader completeness and state-machine safety always hold."""
    for seed in range(4 * part, 4 * part + 4):
        torment(seed)


SNAPSHOTS = [
    {"snapshot_after": 3, "snapshot_chunk": 64},
    {"snapshot_after": 3},
    {"snapshot_after": 8, "snapshot_chunk": 512, "batch": 1},
]


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("settings", SNAPSHOTS, ids=str)
def test_snapshots_every_few_entries_break_no_invariant(settings):
    """7: figure 3 holds through compaction, restarts from snapshots and installed ones."""
    seen = set()
    for seed in range(3):
        cluster = torment(seed, **settings)
        seen |= {kind for kind in ("snapshot-taken", "snapshot-installed") if cluster.notes(kind)}
    assert seen == {"snapshot-taken", "snapshot-installed"}


@pytest.mark.slow
def test_a_follower_catches_up_by_snapshot_while_the_leader_goes_on_compacting():
    """7, thesis 5.1: a slow transfer ends, however fast the log grows."""
    with RaftCluster(snapshot_after=3, snapshot_chunk=20) as cluster:
        load = cluster.add_clients(8)
        cluster.run(1)
        away = next(name for name in cluster.nodes if name != cluster.leader())
        cluster.isolate(away)
        cluster.run(1)
        cluster.reconnect()
        leader = cluster.leader()
        cluster.run_until(lambda: cluster[away].applied_index >= cluster[leader].applied_index, within=2)
        assert cluster.notes("snapshot-installed", away)
        cluster.end(load)
        cluster.run(0.5)
        states = [cluster[name].state_machine.snapshot() for name in cluster.nodes]
        assert states == [states[0]] * 5


@pytest.mark.seeds(seconds=60)
def test_new_seeds_break_no_invariant(seeds):
    """Figure 3, over more schedules."""
    for seed in seeds:
        torment(seed)


@pytest.mark.slow
def test_all_nodes_hold_one_state_when_the_cluster_has_come_to_rest():
    """5.3: replicas that apply one log hold one state."""
    with tormented(4) as cluster:
        cluster.run(1)
        states = [cluster[name].state_machine.snapshot() for name in cluster.nodes]
        assert states == [states[0]] * 5
        last_index = cluster[cluster.leader()].log.last_index
        assert {cluster[name].applied_index for name in cluster.nodes} == {last_index}


@pytest.mark.slow
def test_one_seed_gives_one_execution():
    """The node is deterministic: the same events give the same notes."""
    first, second = (torment(7) for _ in range(2))
    assert first.notes() == second.notes()
    assert [vars(message) for message in first.sent()] == [vars(message) for message in second.sent()]


def test_two_servers_with_one_seed_draw_different_timeouts():
    """5.2: the spread makes split votes rare, so a common seed must not undo it."""
    with RaftCluster() as cluster:
        assert len({cluster[name].patience for name in cluster.nodes}) == 5


def test_three_of_five_elect_one_of_them_and_go_on_when_it_dies():
    """5.2: the cluster has a leader as long as a majority can talk to each other."""
    with RaftCluster() as cluster:
        cluster.leader(within=5)
        for _ in range(2):
            leader = cluster.leader()
            cluster.kill(leader)
            cluster.leader(within=5)
        cluster.kill(cluster.leader())
        cluster.run(5)
        assert cluster.leaders() == ()
