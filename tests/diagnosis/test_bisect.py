"""Which commit brought a failure: Bayes' rule over what runs of revisions show, however rarely they fail."""

from random import Random

import pytest

from splitbrain.search.diagnosis.bisect.suspects import Commit, Suspects
from tests.diagnosis.planted import noisy_search


def line(commits):
    """Commits 1, 2, 3... after the good one, 0."""
    return Suspects("0", [Commit(str(place), (str(place - 1),)) for place in range(1, commits + 1)])


@pytest.mark.slow
def test_a_failure_that_shows_in_one_run_of_a_hundred_is_traced_to_its_commit_among_200():
    these = Random(1)
    bugs = [these.randint(1, 200) for _ in range(20)]
    found = [noisy_search(200, bug, 0.01, these) for bug in bugs]
    assert sum(place == bug for (place, _), bug in zip(found, bugs, strict=True)) >= 19
    assert max(runs for _, runs in found) < 15_000


def test_a_run_that_fails_is_proof_and_one_that_passes_a_hint():
    suspects = line(4)
    suspects.saw(2, fails=True, by_chance=True)
    assert list(suspects.chances()[3:]) == [0, 0]
    before = suspects.chances()[1]
    suspects.saw(1, fails=False, by_chance=True)
    assert 0 < suspects.chances()[1] < before


def test_runs_that_pass_say_little_while_nobody_knows_how_rare_the_failure_is():
    rare = line(2)
    common = line(2)
    for _ in range(50):
        common.saw(2, fails=True, by_chance=True)
    for suspects in (rare, common):
        suspects.saw(2, fails=True, by_chance=False)
        for _ in range(20):
            suspects.saw(1, fails=False, by_chance=True)
    assert rare.chances()[1] > 0.1
    assert common.chances()[1] < 0.001


def test_a_side_branch_is_suspected_only_by_revisions_that_contain_it():
    # 1 -> 2 -> merge, and 1 -> side -> merge
    commits = [
        Commit("1", ("0",)),
        Commit("2", ("1",)),
        Commit("side", ("1",)),
        Commit("merge", ("2", "side")),
    ]
    suspects = Suspects("0", commits)
    suspects.saw(3, fails=True, by_chance=False)
    assert [bool(chance) for chance in suspects.chances()] == [True, True, False, True, False]


def test_two_branches_that_fail_and_have_nothing_in_common_leave_no_suspect():
    suspects = Suspects("0", [Commit("1", ("0",)), Commit("2", ("0",)), Commit("merge", ("1", "2"))])
    suspects.saw(1, fails=True, by_chance=False)
    suspects.saw(2, fails=True, by_chance=False)
    assert list(suspects.chances()) == [1, 0, 0, 0]  # it is older than both


@pytest.mark.parametrize("commits", [1, 2, 200])
def test_the_first_revision_to_run_halves_the_suspects(commits):
    suspects = line(commits)
    for _ in range(20):
        suspects.saw(commits, fails=True, by_chance=True)
    place = suspects.telling(runs=10)
    assert abs(place - commits / 2) <= 1 + commits / 50
