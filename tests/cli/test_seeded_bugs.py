"""Each seeded bug is detected under the plan that was made for it, on real processes and in simulation.

A bug shows only in some interleavings, so it has three seeds; benchmarks/matrix.py measures how often one is
enough. Each run stops at its first violation.
"""

import pytest

from splitbrain.plugins import registry

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(300)]

BY_DAY = [
    ("kv", "torn-tail-as-data"),
    ("raft", "unconfirmed-read"),
    ("two-phase-commit", "prepare-in-memory"),
]
"""kv's ack-before-sync is detected by the test of --fail-fast in test_runs.py."""
NAMED_SYSTEMS = ("kv", "paxos", "raft", "two-phase-commit")
"""The bugs of these systems are tried every night. The others take turns."""


def others():
    """Return the other bugs that processes can show: tests/replays detects them in milliseconds by day."""
    for name in registry.names("systems"):
        for bug in registry.find("systems", name).value.bugs:
            if bug.plan and bug.options.get("on") != "sim" and (name, bug.name) not in BY_DAY:
                yield pytest.param(
                    name, bug.name, marks=pytest.mark.nightly(in_turn=name not in NAMED_SYSTEMS)
                )


@pytest.mark.slow
@pytest.mark.every_night
@pytest.mark.parametrize(
    ("system", "bug"),
    [*BY_DAY, *others()],
)
@pytest.mark.parametrize("on", ["local", "sim"])
def test_the_bug_is_detected_as_documented(system, bug, on, splitbrain, conclusive):
    described = registry.find("systems", system).value
    wanted = next(set(each.verdicts) for each in described.bugs if each.name == bug)
    seeds = iter((1, 2, 3))
    ended = conclusive(
        lambda: splitbrain("run", system, "--bug", bug, "--on", on, "--seed", next(seeds), "--fail-fast")
    )
    assert ended.code == 1, ended.out + ended.err
    assert ended.kinds & wanted
