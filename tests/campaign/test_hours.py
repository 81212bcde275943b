"""`hours` bounds a campaign, whatever takes long."""

import datetime as dt
from pathlib import Path
from time import monotonic

import pytest

from splitbrain.campaign.absent_hosts import Absences, HostLostError
from splitbrain.campaign.execute import conduct, open_campaign
from splitbrain.campaign.schedule import Schedule
from splitbrain.campaign.summary import summarise
from splitbrain.main import main
from tests.campaign.tin import write_tin
from tests.fixtures.results import printed

NOW = dt.datetime(2026, 11, 21, tzinfo=dt.UTC)
NIGHT = """
hours = 1
seed = 0
tests = [{system = "kv"}]
canary = [{system = "kv", settings = {compact_after = 20}}]
"""


@pytest.mark.slow
def test_no_further_run_counts_once_the_time_is_up_and_the_rest_is_named(tmp_path, monkeypatch):
    runs = []
    monkeypatch.setattr("splitbrain.campaign.execute.monotonic", lambda: 3600.0 * any(runs))
    (tmp_path / "night.toml").write_text(NIGHT)
    campaign = open_campaign(tmp_path / "night.toml", tmp_path / "store", NOW)
    conduct(campaign, jobs=1, progress=lambda _, run: runs.append(run))
    summary = printed(summarise(campaign, NOW.date()))
    assert (sum(map(bool, runs)), summary["exit_code"]) == (1, 2)
    assert sorted(undone["told"] for undone in summary["undone"]) == [
        "enough runs of kv on sim",
        "the canary kv (compact_after=20) on sim",
    ]


@pytest.mark.slow
def test_past_its_time_a_campaign_writes_only_its_own_page(tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Schedule, "deadline_of_pages", lambda _: 0.0)
    write_tin(tmp_path, "raises")
    Path("night.toml").write_text('runs = 10\nseed = 0\nshrink = 0\ntests = [{system = "./tin.py:Tin"}]\n')
    assert main(["campaign", "night.toml", "--jobs=1", "--allow=."]) == 1
    assert [page.parts[1] for page in Path("store").rglob("*.html")] == ["campaigns"]
    assert "no time for the pages" in capfd.readouterr().err


def test_a_host_is_not_awaited_past_the_end_of_the_campaign(tmp_path):
    absences = Absences(tmp_path, 300, lambda _: None)
    absences.deadline = monotonic()
    with pytest.raises(HostLostError, match="time was over"):
        absences.wait(["h1"], {"h1": "it is down"})
