"""What the record of a real run keeps of its verdict."""

import pytest

from splitbrain.store.run_journals import RunResult, share_under_faults
from tests.fixtures.results import stored


def run_with(seconds, *faults):
    verdict = {
        "valid": True,
        "violations": [],
        "measurements": {"seconds": 8.0},
        "context": {"faults": [{"began": began, "ended": ended} for began, ended in faults]},
    }
    return RunResult(system="etcd", started="", seconds=seconds).with_verdict(stored(verdict))


@pytest.mark.parametrize(
    ("faults", "seconds"),
    [
        ([], 0),
        ([(5, 6), (1, 2)], 2),
        ([(1, 4), (2, 3), (3.5, 5)], 4),
        ([(6, None), (6, 7)], 2),
    ],
)
def test_overlapping_faults_count_once_and_an_endless_one_to_the_end(faults, seconds):
    assert run_with(10, *faults).under_faults == seconds


def test_the_share_under_faults_counts_set_up_and_runs_without_faults():
    assert share_under_faults([run_with(10, (1, 4)), run_with(5)]) == 0.2
    assert share_under_faults([run_with(5)]) is None


def test_skipped_idle_time_makes_no_share_above_one():
    assert share_under_faults([run_with(40, (1, 3600))]) == 1
