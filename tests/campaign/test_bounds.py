"""Bounds on measurements: what is kept is seldom called missed, and what is missed is soon seen."""

from random import Random

import pytest

from splitbrain.campaign.bounds import (
    ALLOWED_MISS_SHARE,
    evidence_of_change,
    evidence_of_misses,
    misses,
    read_bound,
)
from splitbrain.errors import UsageError

RATE = 0.05
"""The rate of false alarms that is asked for here; it is seen in 400 campaigns of up to 60 runs."""
CAMPAIGNS, RUNS = 400, 60


@pytest.mark.costly
def test_a_limit_that_is_just_kept_is_seldom_called_missed():
    random = Random(1)
    alarms = sum(
        evidence_of_misses([random.random() < ALLOWED_MISS_SHARE for _ in range(RUNS)]) >= 1 / RATE
        for _ in range(CAMPAIGNS)
    )
    assert alarms <= RATE * CAMPAIGNS


def test_a_limit_that_every_third_run_misses_is_called_missed():
    random = Random(2)
    assert evidence_of_misses([random.random() < 1 / 3 for _ in range(RUNS)]) >= 100


def change(random, slower, text="throughput>=90%"):
    baseline = [random.lognormvariate(5, 0.05) for _ in range(20)]
    measured = [random.lognormvariate(5, 0.05) * slower for _ in range(RUNS)]
    return evidence_of_change(read_bound(text), baseline, measured, random)


@pytest.mark.slow
def test_runs_like_those_of_the_baseline_are_seldom_called_worse():
    random = Random(3)
    assert (
        sum(change(random, 1, "throughput>=100%") >= 1 / RATE for _ in range(CAMPAIGNS)) <= RATE * CAMPAIGNS
    )


def test_a_loss_beyond_what_is_allowed_is_seen_and_one_within_is_not():
    assert change(Random(4), 0.7) >= 100
    assert change(Random(4), 0.95) < 100


@pytest.mark.parametrize("seed", range(5))
def test_ten_runs_show_a_large_loss_against_the_smallest_baseline(seed):
    random = Random(seed)
    baseline, measured = ([random.gauss(mean, 10) for _ in range(10)] for mean in (300, 60))
    assert evidence_of_change(read_bound("throughput>=90%"), baseline, measured, random) >= 100


def test_a_run_in_which_nothing_could_be_measured_missed_its_limit():
    assert misses(read_bound("p99<=50ms"), [40.0, 60.0, None]) == [False, True, True]


@pytest.mark.parametrize("text", ["speed>=3", "throughput>=0%", "p99<=fast", ""])
def test_what_is_no_bound_is_refused(text):
    with pytest.raises(UsageError):
        read_bound(text)
