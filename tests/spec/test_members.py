"""Settings that the caller types reach the nodes, or are refused before anything runs."""

from pathlib import Path

import pytest

from splitbrain.errors import UsageError
from splitbrain.main import main
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.search.crash_points import scenario
from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.space import Limits


def settings_of(system, *words, **more):
    prepared = prepare(RunOptions(system, settings=words, seed=1, **more))
    return prepared.resolved.members(prepared.spec)[0].settings


def test_a_setting_is_read_as_what_its_default_is_and_the_others_keep_theirs():
    settings = settings_of("raft", "reads=lease", "election=[0.2, 0.4]", "batch=7")
    assert (settings["reads"], settings["election"], settings["batch"]) == ("lease", [0.2, 0.4], 7)
    assert settings["heartbeat"] == 0.05


def test_a_setting_of_the_caller_goes_before_that_of_a_bug():
    bug = {"bugs": ("lease-without-margin",), "on": "sim"}
    assert settings_of("raft", **bug)["reads"] == "lease"
    assert settings_of("raft", "reads=index", **bug)["reads"] == "index"


@pytest.mark.slow
def test_exploration_varies_all_settings_but_those_that_are_fixed():
    space = surveyed("load-balancer", (), Limits(settings=("policy=random",)))
    cases = [scenario(space), *(draw(space, seed) for seed in range(30))]
    assert {case.settings["policy"] for case in cases} == {"random"}
    assert {case.settings.get("retry") for case in cases} == {None, 0.05}


@pytest.mark.parametrize(
    ("system", "word", "sentence"),
    [
        ("raft", "lease", "--setting takes NAME=VALUE, not 'lease'"),
        (
            "raft",
            "read=lease",
            r"raft has no setting 'read' \(did you mean reads\?\); it has attempt_timeout, batch, ",
        ),
        ("kv", "reads=lease", "kv has no setting 'reads'; it has attempt_timeout"),
        ("raft", "election=3", r"election takes a JSON list, such as \[0.4, 0.8\], not '3'"),
        ("raft", "batch=true", "batch takes a number"),
        ("raft", "heartbeat=1e999", "heartbeat takes a number"),
        ("raft", "heartbeat=2", "raft can't work with heartbeat=2: Raft needs 0 < heartbeat < election"),
        ("load-balancer", "policy=fair", "the policy must be one of weighted, random, "),
        ("load-balancer", "weights=[1,0]", "weights must be positive"),
        ("lock-service", 'access={"k0": ["worker9"]}', "could not serve requests even with all of server1, "),
        ("lock-service", 'access={"k0": 3}', "lock-service can't work with access="),
    ],
)
def test_a_setting_that_makes_no_sense_is_refused(system, word, sentence):
    with pytest.raises(UsageError, match=sentence):
        settings_of(system, word)


@pytest.mark.parametrize("verb", ["run", "explore"])
def test_both_commands_take_settings(verb, tmp_path, capsys):
    assert main([verb, "raft", "--setting", "reads=maybe", "--store", str(tmp_path)]) == 64
    assert '`reads` must be "index" or "lease"' in capsys.readouterr().err


@pytest.mark.slow
def test_a_run_and_its_page_tell_which_settings_were_changed(tmp_path, capsys):
    short = ("--on", "sim", "--faults", "none", "--time-limit", "2", "--rate", "50", "--store", str(tmp_path))
    assert main(["run", "load-balancer", "--setting", "policy=round-robin", *short]) == 0
    assert "load-balancer (policy=round-robin): 5 nodes" in capsys.readouterr().err
    run = tmp_path / "load-balancer" / "latest"
    assert main(["report", str(run)]) == 0
    assert "policy=round-robin" in (run / "report.html").read_text()


def test_a_case_from_a_file_takes_no_other_settings(tmp_path, capsys):
    case = Path(__file__).parents[1] / "replays" / "load-balancer-retry-anything.json"
    words = ["explore", "load-balancer", "--every-crash", "--case", str(case), "--store", str(tmp_path)]
    assert main([*words, "--setting", "policy=random"]) == 64
    assert "has its own settings; leave out --setting" in capsys.readouterr().err


def test_a_system_tells_its_settings_as_they_are_typed(capsys):
    assert main(["systems", "load-balancer"]) == 0
    assert "policy=weighted, weights=[8,4,2,1]" in capsys.readouterr().out
