"""Months of nights with a known real bug: the real bookkeeping, on drawn outcomes of its replays.

pytest tests/campaign/test_real_replays.py -rP    # prints the share of teams that got a red night
"""

from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from splitbrain.campaign.real_replays import Tried, replays_of_a_night
from splitbrain.campaign.retests import outcome_of_replays
from splitbrain.store.findings.marks import Remark
from splitbrain.store.findings.nights import Night
from splitbrain.store.findings.replay_rate import ReplayRate, rate_of
from tests.fixtures.results import stored

PASSES_OF_A_SERIES = 8
VIOLATION = {"kind": "CRASH", "summary": "n1 crashed.", "evidence": {}}


class Team:
    """Has declared a bug known, which shows in a `share` of its replays."""

    def __init__(self, share, seed, nights=()):
        self.share = share
        self.random = Random(seed)
        self.finding = SimpleNamespace(
            id="db-crash", system="db", kind="CRASH", state="known", remark=Remark(), nights=list(nights)
        )

    def replay(self, seconds):
        for runs in range(1, 1 + (1 if seconds is None else PASSES_OF_A_SERIES)):
            if self.random.random() < self.share:
                verdict = {"valid": False, "violations": [VIOLATION], "run": "store/db/1"}
                series = {"result": "reproduced", "runs": runs}
                break
        else:
            verdict = {"valid": True}
            series = {"result": "gone", "runs": runs}  # there was a commit, so the code has changed
        series |= {"failed": int(not verdict["valid"]), "before": {"failed": 1, "runs": 1}}
        return stored(verdict if seconds is None else {**verdict, "regression": series})

    def night(self):
        finding = self.finding
        rate = rate_of(finding.nights, "plan")
        verdicts = replays_of_a_night(finding, rate, self.replay, Tried())
        night = Night(
            finding=finding.id, started=f"{len(finding.nights):03}", change="not replayed", plan="plan"
        )
        finding.nights.append(outcome_of_replays(Path(), verdicts, finding, night, rate))
        return finding.nights[-1].change


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("of_twenty", [1, 5, 18])
def test_a_known_bug_stays_known_for_a_month(of_twenty):
    teams = [Team(of_twenty / 20, seed) for seed in range(1000)]
    red = sum(any(team.night() == "gone" for _ in range(30)) for team in teams)
    print(f"{red} of 1,000 teams")  # noqa: T201  the figure in benchmarks.md
    assert red <= 20


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("nights_before", [1, 2, 20])
def test_a_frequent_bug_is_gone_within_five_nights_of_its_fix_and_then_returns(nights_before):
    late = 0
    for seed in range(1000):
        team = Team(18 / 20, seed)
        for _ in range(nights_before):
            team.night()
        team.share = 0.0
        if not any(team.night() == "gone" for _ in range(5)):
            late += 1
            continue
        team.share = 1.0
        assert team.night() == "returned"
    print(f"{late} of 1,000 teams")  # noqa: T201  as above
    assert late <= 10


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("shares", [(0.9, 0.25), (0.9, 0.1), (0.9,) * 9 + (0.05,)])
def test_a_known_bug_stays_known_although_it_is_rare_on_some_nights(shares):
    def is_misled(team):
        for _ in range(30):
            team.share = team.random.choice(shares)
            if team.night() == "gone":
                return True
        return False

    red = sum(is_misled(Team(0.0, seed)) for seed in range(1000))
    print(f"{red} of 1,000 teams")  # noqa: T201  as above
    assert red <= 20


def test_a_bug_is_gone_only_on_its_third_clean_night_in_a_row():
    team = Team(1.0, 0)
    changes = []
    for team.share in (1.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0):
        changes.append(team.night())
    assert changes[1:3] == changes[4:6] == ["not seen", "not seen"]
    assert "on 1 more night to call it gone" in team.finding.nights[-2].reason
    assert changes[-1] == "gone"


def test_a_bug_that_no_replay_has_shown_is_never_gone_and_its_owner_is_told_how_to_close_it():
    team = Team(0.0, 0)
    assert {team.night() for _ in range(100)} == {"not seen"}
    assert "`splitbrain findings fixed db-crash --by COMMIT`" in team.finding.nights[-1].reason


def test_the_nights_of_earlier_releases_and_of_another_run_give_no_rate():
    failing = {"finding": "db-crash", "started": "0", "change": "still failing", "tries": 1}
    nights = [*[Night(**failing)] * 20, *[Night(**failing, plan="another", shown=1)] * 20]
    assert Team(0.0, 0, nights).night() == "not seen"


def test_a_failure_in_another_run_ends_a_series_of_passes():
    nights = [
        Night(finding="", started="1", change="still failing", plan="plan", shown=5),
        Night(finding="", started="2", change="not seen", plan="plan", passed=9),
    ]
    assert rate_of(nights, "plan") == ReplayRate(5, 5, 9, nights=1)
    assert rate_of(nights, "plan", last_failure="3") == ReplayRate(5, 14, 0)


def test_a_rarer_bug_needs_more_passes():
    assert [ReplayRate(*rate).passes_lacking() for rate in ((5, 5), (5, 5, 4), (5, 20), (0, 0))] == [
        10,
        6,
        72,
        None,
    ]
