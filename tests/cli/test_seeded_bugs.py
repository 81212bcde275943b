"""Each seeded bug is convicted on real processes under the plan that was made for it.

Real processes interleave as they like, so a bug has three tries; how often one is enough is
measured by benchmarks/matrix.py. Each run stops at its first violation. The same command has to convict in
simulation too: both worlds promise the same.
"""

import pytest

from splitbrain.plugins import registry

pytestmark = [pytest.mark.cluster, pytest.mark.timeout(300)]

BY_DAY = [
    ("kv", "torn-tail-as-data"),
    ("raft", "unconfirmed-read"),
    ("two-phase-commit", "prepare-in-memory"),
]
"""kv's ack-before-sync is convicted by the test of --fail-fast in test_runs.py."""


def others():
    """Return the other bugs that processes can show: tests/replays convicts them in milliseconds by day."""
    for name in registry.names("systems"):
        for bug in registry.find("systems", name).value.bugs:
            if bug.plan and bug.options.get("on") != "sim" and (name, bug.name) not in BY_DAY:
                yield pytest.param(name, bug.name, marks=pytest.mark.nightly)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("system", "bug"),
    [*BY_DAY, *others()],
)
@pytest.mark.parametrize("on", ["local", "sim"])
def test_the_bug_is_convicted_as_documented(system, bug, on, splitbrain):
    described = registry.find("systems", system).value
    wanted = next(set(each.verdicts) for each in described.bugs if each.name == bug)
    ends = []
    for seed in (1, 2, 3):
        ended = splitbrain("run", system, "--bug", bug, "--on", on, "--seed", seed, "--fail-fast")
        ends.append((ended.code, ended.kinds))
        if ended.code == 1:
            break
    assert ends[-1][0] == 1, ends
    assert ends[-1][1] & wanted, ends
