"""The unmutated systems under whatever a seed draws: any violation is a mistake of ours, or of theirs."""

from __future__ import annotations

import pytest

from splitbrain.plugins.registry import names
from splitbrain.search.explore import explore, search_task
from splitbrain.search.generate.space import Limits
from splitbrain.support.resources import cores

SEEDS_AT_ONCE = 34
"""Twice the period in which the kinds of case take turns."""


def run(system, first, seeds, jobs):
    return explore(search_task(system, (), Limits()), first=first, seeds=seeds, jobs=jobs, keep_going=True)


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.timeout(400)
@pytest.mark.parametrize(("system", "seeds"), [("raft", 200), ("kv", 150), ("two-phase-commit", 30)])
def test_hundreds_of_seeds_raise_no_alarm_and_see_every_milestone(system, seeds):
    campaign = run(system, 0, seeds, cores())
    assert campaign.findings == []
    assert campaign.unrepeated == {}
    assert campaign.runs == seeds
    assert campaign.missed == ()
    # Where each sync takes half a second, no transaction is prepared in time.
    assert len(campaign.undecided) < seeds // 3


@pytest.mark.seeds(seconds=480, step=SEEDS_AT_ONCE)
@pytest.mark.parametrize("system", names("systems"))
def test_new_seeds_of_each_system_raise_no_alarm(system, seeds):
    for first in seeds:
        campaign = run(system, first, SEEDS_AT_ONCE, jobs=1)
        assert campaign.findings == []
        assert campaign.unrepeated == {}
