"""A host that is away costs a campaign no runs, and is named."""

import json
import socket
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.campaign import absent_hosts
from splitbrain.campaign.plan_reader import read_plan
from splitbrain.campaign.real import Searches
from splitbrain.main import main

PLAN = 'runs = 3\n[[tests]]\nsystem = "kv"\non = "ssh"\nfaults = "none"\nworkload = "kv"\nhosts = {}\n'


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(absent_hosts, "FIRST_PAUSE_SECONDS", 0.0)


@pytest.fixture
def campaign(monkeypatch, capfd):
    """Run a campaign whose real runs pass, but for those that the script gives an absent host."""

    def carry_out(script, *words):
        seeds = []
        absent = iter(script)

        def run_slice(_searches, runs, piece, report):
            run = runs.begun(piece.number)
            if run.bugs:  # the canary
                return report(replace(run, verdict="invalid"))
            seeds.append(run.seed)
            host, verdict = next(absent, None) or ("", "valid")
            return report(replace(run, verdict=verdict, away={host: "no answer"} if host else {}))

        monkeypatch.setattr(Searches, "run_slice", run_slice)
        Path("night.toml").write_text("seed = 0\n" + PLAN.format('["h1", "h2"]'))
        code = main(["campaign", "night.toml", "--allow=night.toml", "--json", *words])
        return code, json.loads(capfd.readouterr().out), seeds

    return carry_out


@pytest.mark.costly
def test_a_run_that_a_host_refused_or_lost_is_made_again_and_the_verdict_says_so(campaign):
    code, summary, seeds = campaign([None, ("h2", "unknown"), ("h2", "failed")])
    assert (code, summary["runs"], seeds) == (0, 3, [0, 1, 1, 1, 2])
    assert summary["reason"].count("The host h2 was away from") == 1


@pytest.mark.costly
def test_a_run_that_loses_a_host_each_time_counts_in_the_end(campaign):
    _, summary, seeds = campaign([("h1", "unknown")] * 3)
    assert (seeds, summary["tests"][0]["unknown"]) == ([0, 0, 0, 1, 2], 1)


@pytest.mark.costly
def test_a_host_that_stays_away_stops_the_campaign_which_then_resumes(campaign):
    code, summary, _ = campaign([None, ("h1", "failed")], "--host-wait=0")
    assert (code, summary["runs"]) == (2, 1)
    since = summary["outages"][0]["since"]
    assert summary["reason"].startswith(f"The host h1 has been away since {since} (no answer), and was not")
    code, summary, seeds = campaign([])
    assert (code, seeds) == (0, [1, 2])
    assert f"The host h1 was away from {since} to " in summary["reason"]


@pytest.mark.slow
@pytest.mark.needs("ssh")
def test_a_closed_port_is_a_host_that_is_away(capfd):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        Path("config").write_text(f"Host h1\nHostName 127.0.0.1\nPort {closed.getsockname()[1]}\n")
        Path("night.toml").write_text(PLAN.format('"h1 config=config"'))
        assert main(["campaign", "night.toml", "--allow=night.toml", "--host-wait=0"]) == 2
    assert "The host h1 has been away since" in capfd.readouterr().out
    assert not next(Path("store").glob("campaigns/*/runs.jsonl")).read_text()


def test_hosts_may_be_a_file_beside_the_campaign_file():
    Path("lab").mkdir()
    Path("lab/hosts").write_text("h1\nh2 ports=7000-7010\n")
    Path("lab/night.toml").write_text(PLAN.format('"hosts"'))
    assert [host.name for host in read_plan(Path("lab/night.toml"))[1][0].hosts] == ["h1", "h2"]


@pytest.mark.needs("ssh")
@pytest.mark.parametrize(("hosts", "told"), [("lab/hosts", "lab/hosts"), ("h1 config=missing", "missing")])
def test_a_dry_run_finds_wrong_hosts(hosts, told, capfd):
    Path("night.toml").write_text(PLAN.format(f'"{hosts}"'))
    assert main(["campaign", "night.toml", "--dry-run"]) == 64
    assert told in capfd.readouterr().err
