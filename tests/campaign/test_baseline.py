"""Later campaigns are held to what an earlier one measured."""

import datetime as dt
import json
from random import Random
from time import monotonic

import pytest

from splitbrain.campaign.baseline import judge_bounds, keep_baseline
from splitbrain.campaign.execute import open_campaign
from splitbrain.campaign.journal import CampaignJournal
from splitbrain.campaign.results import finish
from splitbrain.campaign.schedule import Schedule
from splitbrain.campaign.summary import summarise
from splitbrain.report.campaign import render_campaign, render_campaign_junit
from splitbrain.store.run_journals import RunResult
from tests.fixtures.results import as_summary, printed

NOW = dt.datetime(2026, 11, 21, tzinfo=dt.UTC)
PLAN = """
runs = 40
[[tests]]
system = "kv"
on = "local"
bounds = ["throughput>=90%", "p99<=50ms"]
"""


@pytest.fixture
def night(tmp_path):
    """Write down a campaign of forty runs with a throughput and a latency; return it and its summary."""
    (tmp_path / "night.toml").write_text(PLAN)
    random = Random(7)

    def night(day, throughput, latency=20.0):
        opened = open_campaign(tmp_path / "night.toml", tmp_path / "store", NOW + dt.timedelta(days=day))
        fixed = {"system": "kv", "backend": "local", "seed": 0, "started": NOW.isoformat()}
        with CampaignJournal(opened.folder) as journal:
            journal.append(RunResult(number=1, verdict="invalid", **fixed))
            for place in range(40):
                measured = {"throughput": throughput * random.gauss(1, 0.03), "p99": latency}
                journal.append(RunResult(number=2 * place, verdict="valid", measured=measured, **fixed))
        return opened, printed(summarise(opened, NOW.date()))

    return night


@pytest.mark.costly
def test_a_loss_of_throughput_is_missed_and_a_small_one_is_not(night):
    first, summary = night(0, 500)
    assert summary["exit_code"] == 0
    assert "has no earlier campaign" in summary["bounds"][0]["told"]
    assert keep_baseline(first, renew=False)
    assert night(1, 480)[1]["exit_code"] == 0
    _, summary = night(2, 300)
    assert (summary["exit_code"], summary["valid"]) == (3, True)
    assert "the median was 30" in summary["reason"]
    assert 'failures="1"' in render_campaign_junit(as_summary(summary))
    assert "throughput>=90%" in render_campaign(as_summary(summary))


@pytest.mark.costly
def test_a_bound_without_a_baseline_is_not_called_kept(night):
    _, summary = night(0, 500)
    assert [each["state"] for each in summary["bounds"]] == ["undecided", "kept"]
    assert 'skipped="1"' in render_campaign_junit(as_summary(summary))


@pytest.mark.costly
def test_a_baseline_stays_until_it_is_renewed(night):
    assert keep_baseline(night(0, 500)[0], renew=False)
    slower, _ = night(1, 300)
    assert not keep_baseline(slower, renew=False)
    assert night(2, 300)[1]["exit_code"] == 3
    assert keep_baseline(slower, renew=True)
    assert night(3, 300)[1]["exit_code"] == 0


@pytest.mark.costly
def test_a_limit_that_every_run_misses_is_missed(night):
    _, summary = night(0, 500, latency=70.0)
    assert summary["exit_code"] == 3
    assert "p99<=50ms: was missed in 40 of 40 runs" in summary["reason"]


@pytest.mark.costly
def test_the_night_that_writes_a_baseline_is_not_compared_with_itself(night, tmp_path):
    first, _ = night(0, 500)
    summary = printed(
        finish(
            first,
            Schedule(first.tests, first.plan, 1, 1, monotonic),
            new_baseline=False,
            tell=print,
        )
    )
    assert summary["bounds"][0]["state"] == "undecided"
    assert "The bound throughput>=90%: has no earlier campaign" in summary["reason"]
    assert (tmp_path / "store/baseline.json").is_file()


@pytest.mark.costly
@pytest.mark.parametrize("place", ["night.baseline.json", "store/baseline.json"])
def test_a_baseline_of_a_release_is_compared_but_never_missed_and_then_replaced(night, tmp_path, place):
    keep_baseline(night(0, 500)[0], renew=False)
    stored = json.loads((tmp_path / "store/baseline.json").read_text())
    (tmp_path / "store/baseline.json").unlink()
    (tmp_path / place).write_text(json.dumps({"campaign": "old", "tests": stored["tests"]}))
    assert night(1, 500)[1]["bounds"][0]["state"] == "kept"
    slower, summary = night(2, 300)
    assert (summary["exit_code"], "of an earlier release" in summary["bounds"][0]["told"]) == (0, True)
    assert keep_baseline(slower, renew=False)
    assert night(3, 200)[1]["exit_code"] == 3


def judged(campaign, *runs):
    fixed = {"number": 0, "system": "kv", "started": NOW.isoformat()}
    results = [RunResult(**fixed, **{"verdict": "valid", **run}) for run in runs]
    return [bound["state"] for bound in printed(judge_bounds(campaign, results))]


@pytest.mark.costly
def test_slow_runs_at_the_start_miss_no_bound_that_the_night_keeps(night):
    keep_baseline(night(0, 500)[0], renew=False)
    slow = {"measured": {"throughput": 100, "p99": 900}}
    usual = {"measured": {"throughput": 500, "p99": 20}}
    campaign, _ = night(1, 500)
    assert judged(campaign, *[slow] * 6) == ["missed", "missed"]
    assert judged(campaign, *[slow] * 6, *[usual] * 60) == ["kept", "kept"]
    unmeasured = {"measured": {"throughput": None, "p99": None}}
    assert judged(campaign, *[unmeasured] * 6, usual) == ["missed", "missed"]


@pytest.mark.costly
def test_a_run_on_a_busy_machine_is_not_measured(night):
    keep_baseline(night(0, 500)[0], renew=False)
    starved = {"verdict": "unknown", "causes": ("busy-machine",), "measured": {"throughput": 9, "p99": 900}}
    usual = {"measured": {"throughput": 500, "p99": 20}}
    assert judged(night(1, 500)[0], *[starved] * 20, *[usual] * 5) == ["kept", "kept"]


@pytest.mark.costly
def test_a_test_has_one_baseline_in_every_checkout(tmp_path):
    names = []
    for checkout in (tmp_path / "one", tmp_path / "other"):
        checkout.mkdir()
        (checkout / "night.toml").write_text(f'{PLAN}plan = "calm.json"')
        (checkout / "calm.json").write_text('{"seed": 0, "duration": 9, "faults": []}')
        names.append(
            printed(judge_bounds(open_campaign(checkout / "night.toml", checkout / "store", NOW)))[0]["test"]
        )
    assert names[0] == names[1]
    assert "--plan calm.json" in names[0]
