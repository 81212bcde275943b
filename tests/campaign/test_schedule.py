"""Which run comes next, by weights and budgets, and after a campaign was cut short."""

from collections import Counter

import pytest

from splitbrain.campaign import plan
from splitbrain.campaign.journal import CampaignJournal, read_runs
from splitbrain.campaign.schedule import Schedule
from splitbrain.errors import UsageError
from splitbrain.store.run_journals import RunResult

SIMULATED = plan.Test(system="raft", on="sim")
REAL = plan.Test(system="raft", on="local", numbers=(("time_limit", 10),))
CANARY = plan.Test(system="kv", on="sim", bugs=("ack-before-sync",), canary=True, runs=100)


class Night:
    """Carries out runs that take no time but say that they did."""

    def __init__(self, *tests, seconds=1.0, verdict="valid", needed=0, **budget):
        self.now = 0.0
        self.seconds = seconds
        self.verdict = verdict
        budgets = plan.CampaignPlan(tests=(plan.Entry(system="raft"),), **budget)
        self.done = []
        self.needed = needed
        self.schedule = Schedule(tests, budgets, 2, 1, lambda: self.now, has_too_few=self.has_too_few)

    def has_too_few(self, test):
        return sum(number % len(self.schedule.shares) == test for number in self.done) < self.needed

    def go(self, most=10_000):
        while len(self.done) < most and (simulated := self.schedule.turn()) is not None:
            for number in self.schedule.numbers() if simulated else self.numbers_of_slices():
                self.over(number)
                self.now += self.seconds / (2 if simulated else 1)
                if len(self.done) >= most:
                    break
        return Counter(number % len(self.schedule.shares) for number in self.done)

    def numbers_of_slices(self):
        for piece in self.schedule.slices():
            for case in range(min(piece.cases, round(piece.seconds / self.seconds))):
                yield piece.number + case * len(self.schedule.shares)
                if piece.ends_with_a_pass and not self.has_too_few(self.schedule.test_of(piece.number)):
                    break
            self.schedule.slice_over(piece)

    def over(self, number, **more):
        self.done.append(number)
        run = RunResult(
            number=number,
            system="raft",
            backend="sim",
            seed=0,
            started="",
            seconds=self.seconds,
            verdict=self.verdict,
        )
        self.schedule.over(run, **more)


def test_tests_share_the_time_by_their_weights():
    heavy = plan.Test(system="kv", on="sim", weight=3)
    assert Night(SIMULATED, heavy, runs=400).go() == {0: 100, 1: 300}


def test_a_real_run_counts_for_all_cores_that_it_keeps_from_others():
    counts = Night(SIMULATED, REAL, runs=300).go()
    assert counts[0] == pytest.approx(2 * counts[1], rel=0.05)


@pytest.mark.parametrize(
    ("replays", "shrinking", "end"), [(0, 0, 96), (30, 0, 96), (0, 10, 86), (0, 500, 71)]
)
def test_the_runs_leave_time_for_the_rest_of_the_job(replays, shrinking, end):
    night = Night(SIMULATED, hours=100 / 3600)
    night.now = replays
    night.schedule.shrink_seconds = shrinking
    night.go()
    assert night.now == pytest.approx(end, abs=0.6)


def test_simulated_tests_get_enough_runs_before_a_real_one_takes_its_share():
    light = plan.Test(system="kv", on="sim", weight=0.01)
    assert Night(REAL, light, hours=0.1).go()[1] >= 100


SEARCHED = [plan.Test(system=name, on="local") for name in ("raft", "paxos")]


def test_each_real_test_gets_the_runs_for_a_pass_and_the_weights_share_the_rest():
    night = Night(plan.Test(system="kv", on="sim", weight=50), *SEARCHED, hours=0.2, needed=200)
    night.schedule.start_runs()
    counts = night.go()
    assert (counts[1], counts[2]) == (200, 200)
    assert counts[0] > 500


def test_a_real_test_that_was_interrupted_still_gets_the_runs_for_a_pass():
    night = Night(plan.Test(system="kv", on="sim", weight=50), SEARCHED[0], hours=0.2, needed=200)
    assert night.go(most=110)[1] == 10
    resumed = Night(plan.Test(system="kv", on="sim", weight=50), SEARCHED[0], hours=0.2, needed=200)
    for number in night.done:
        resumed.over(number, before=True)
    resumed.schedule.start_runs()
    assert resumed.go()[1] == 200


def test_a_real_test_that_never_passes_does_not_take_the_night():
    heavy = plan.Test(system="kv", on="sim", weight=50)
    night = Night(heavy, SEARCHED[0], hours=1, needed=10**6, verdict="unknown")
    night.schedule.start_runs()
    assert night.go()[1] == 600


def test_a_test_that_had_too_few_runs_in_the_night_before_goes_first():
    night = Night(SIMULATED, SIMULATED, hours=0.1)
    night.schedule.shares[1].is_behind = True
    assert night.go(most=100) == {1: 100}


@pytest.mark.parametrize("hours", [0.1, 8])
def test_slices_leave_each_real_test_its_share_of_a_short_or_a_long_night(hours):
    night = Night(REAL, REAL, plan.Test(system="kv", on="local", weight=2), seconds=10, hours=hours)
    assert night.go() == pytest.approx({0: 90 * hours, 1: 90 * hours, 2: 180 * hours}, rel=0.12)
    assert len(set(night.done)) == len(night.done)


def test_canaries_come_first_and_end_with_their_conviction():
    night = Night(SIMULATED, CANARY, runs=5, verdict="invalid")
    night.go()
    assert [number % 2 for number in night.done] == [1, 0, 0, 0, 0, 0]


def test_what_had_no_time_in_the_night_before_goes_before_the_canaries():
    night = Night(SIMULATED, CANARY, CANARY, hours=0.1)
    night.schedule.shares[0].is_behind = night.schedule.shares[2].is_behind = True
    night.go(most=201)
    assert [number % 3 for number in night.done] == [2] * 100 + [0] * 100 + [1]


def test_a_real_canary_gets_no_more_time_than_is_left():
    night = Night(plan.Test(system="kv", on="local", canary=True, runs=3), hours=50 / 3600)
    assert next(night.schedule.slices()).seconds == 48


def test_a_canary_that_lives_does_not_keep_others_from_running():
    assert Night(SIMULATED, CANARY, runs=5).go() == {0: 5, 1: 100}


def test_what_was_done_before_is_not_done_again():
    first = Night(SIMULATED, plan.Test(system="kv", on="sim"), runs=100)
    first.go(most=37)
    second = Night(SIMULATED, plan.Test(system="kv", on="sim"), runs=100)
    for number in first.done:
        second.over(number, before=True)
    second.go()
    assert sorted(second.done) == sorted({*second.done})
    assert len(second.done) == 100


def test_two_processes_cannot_carry_out_one_campaign(tmp_path):
    with CampaignJournal(tmp_path), pytest.raises(UsageError, match="in use by another process"):
        CampaignJournal(tmp_path)


def test_a_line_that_was_cut_off_is_a_run_that_is_not_over(tmp_path):
    run = RunResult(number=1, system="raft", backend="sim", seed=0, started="")
    with CampaignJournal(tmp_path) as journal:
        journal.append(run)
        journal.append(run)
    path = tmp_path / "runs.jsonl"
    path.write_bytes(path.read_bytes()[:-9])
    assert len(list(read_runs(tmp_path))) == 1
    with CampaignJournal(tmp_path) as journal:
        journal.append(run)
    assert len(list(read_runs(tmp_path))) == 2
