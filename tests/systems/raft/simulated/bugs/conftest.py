"""The two trials of a schedule, with its bugs and without. It drives a cluster to where a rule counts."""

from __future__ import annotations

import pytest

from splitbrain.systems.raft.system import RaftSystem
from splitbrain.systems.system import find_bug
from tests.systems.clusters import RaftCluster

SEEDS = range(4)


def settings_of(bugs):
    """The settings that snapshots need; those of time are the schedule's own affair."""
    options = [find_bug(RaftSystem, bug).options.get("settings", {}) for bug in bugs]
    return {name: each[name] for each in options for name in each if name != "election"}


@pytest.fixture
def settings():
    return settings_of


@pytest.fixture
def convict():
    """Run a schedule with its bugs in the nodes: under every seed a promise breaks that they may break."""

    def run(bugs, size, schedule):
        accepted = {word for bug in bugs for word in find_bug(RaftSystem, bug).verdicts}
        for seed in SEEDS:
            cluster = RaftCluster(size, bugs=bugs, seed=seed, **settings_of(bugs)).start()
            schedule(cluster)
            kinds = cluster.violations()
            assert kinds, seed
            assert kinds[0] in accepted

    return run


@pytest.fixture
def acquit():
    """Run the same schedule without the bugs: nothing breaks."""

    def run(bugs, size, schedule):
        for seed in SEEDS:
            with RaftCluster(size, seed=seed, **settings_of(bugs)) as cluster:
                schedule(cluster)
                assert cluster.logs_match()

    return run
