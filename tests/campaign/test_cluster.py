"""Campaigns on a Dask cluster of two processes."""

import datetime as dt
import os
import signal
from collections import Counter

import pytest
from distributed import LocalCluster

from splitbrain.campaign.conduct import conduct, open_campaign
from splitbrain.campaign.journal import read_runs
from splitbrain.campaign.summary import summarise
from splitbrain.errors import UsageError
from splitbrain.main import main
from splitbrain.store.directory import is_run

NOW = dt.datetime(2026, 11, 21, tzinfo=dt.UTC)
SEEDED = '[[tests]]\nsystem = "kv"\nbug = "ack-before-sync"\n'


@pytest.fixture
def cluster(tmp_path):
    # Even without a dashboard the scheduler listens at 8787 unless told otherwise, and that may be taken.
    with LocalCluster(
        n_workers=2, threads_per_worker=1, dashboard_address="127.0.0.1:0", local_directory=tmp_path
    ) as cluster:
        yield cluster


@pytest.mark.slow
def test_the_runs_of_a_worker_that_is_lost_are_done_again_and_failures_come_back(cluster, tmp_path):
    (tmp_path / "night.toml").write_text(f"runs = 60\nseed = 0\n{SEEDED}")
    campaign = open_campaign(tmp_path / "night.toml", tmp_path / "store", NOW)
    worker = cluster.workers[0]

    def lose_a_worker(schedule, _run):
        if schedule.runs == 1:
            os.kill(worker.pid, signal.SIGKILL)

    conduct(campaign, jobs=1, cluster=cluster.scheduler_address, progress=lose_a_worker)
    runs = list(read_runs(campaign.folder))
    assert max(Counter(run.number for run in runs).values()) == 1
    summary = summarise(campaign, NOW.date())
    assert (summary["exit_code"], summary["runs"]) == (0, 60)
    assert summary["findings"]
    assert all(is_run(campaign.store / run.where) for run in runs if run.where)


def test_a_worker_with_other_code_is_refused(cluster, tmp_path, monkeypatch):
    (tmp_path / "night.toml").write_text(f"runs = 60\nseed = 0\n{SEEDED}")
    campaign = open_campaign(tmp_path / "night.toml", tmp_path / "store", NOW)
    monkeypatch.setattr("splitbrain.campaign.cluster.code_of", lambda _tests: "another")
    with pytest.raises(UsageError, match="another version of splitbrain"):
        conduct(campaign, jobs=1, cluster=cluster.scheduler_address, progress=lambda *_: None)


def test_a_cluster_that_is_not_there_is_a_mistake(tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("splitbrain.campaign.cluster.PATIENCE", 1)
    (tmp_path / "night.toml").write_text(f"runs = 60\nseed = 0\n{SEEDED}")
    assert main(["campaign", "night.toml", "--cluster", "tcp://127.0.0.1:9"]) == 64
    assert "There is no Dask cluster with workers at tcp://127.0.0.1:9" in capfd.readouterr().err
