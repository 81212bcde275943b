"""Long runs: correct systems pass them, their verdicts are used again, and their slow steps are shown."""

import json
from importlib.metadata import distribution
from pathlib import Path

import pytest

from splitbrain import run
from splitbrain.judging import judge
from splitbrain.main import main
from splitbrain.report import check_progress
from splitbrain.support.slow_steps import slow_step
from tests.fixtures.new_seeds import date_of_night

SYSTEMS = sorted(
    entry.name for entry in distribution("splitbrain").entry_points.select(group="splitbrain.systems")
)


@pytest.fixture
def night(pytestconfig):
    return date_of_night(pytestconfig).toordinal()


@pytest.mark.nightly
@pytest.mark.cluster
def test_tonights_system_passes_ten_minutes_on_processes(splitbrain, night):
    ended = splitbrain(
        "run",
        SYSTEMS[night % len(SYSTEMS)],
        "--on",
        "local",
        "--time-limit",
        "10m",
        "--rate",
        50,
        "--seed",
        night,
    )
    assert ended.code == 0, f"{ended.err.splitlines()[0]}: {ended.verdict['reason']}"


@pytest.mark.nightly
@pytest.mark.parametrize("system", SYSTEMS)
def test_each_system_passes_a_simulated_half_hour(splitbrain, night, system):
    """At a lower rate, all writes of two seconds can go to paused nodes, and the run is then UNKNOWN."""
    ended = splitbrain("run", system, "--on", "sim", "--time-limit", "30m", "--rate", 10, "--seed", night)
    assert ended.code == 0, f"seed {night}: {ended.verdict['reason']}"


@pytest.mark.costly
def test_explain_judges_a_run_again_only_if_its_files_have_changed(tmp_path, monkeypatch, capsys):
    verdict = run("kv", on="sim", faults=(), time_limit=1, rate=20, seed=1, store=tmp_path)
    with monkeypatch.context() as patch:
        patch.delattr(judge, "judge")
        assert main(["explain", verdict.run, "--json"]) == 0
    explained = json.loads(capsys.readouterr().out)
    assert all(explained[name] == verdict.to_json()[name] for name in ("reason", "checks", "trace", "replay"))
    history = Path(verdict.run, "history.jsonl")
    history.write_text("".join(history.read_text().splitlines(keepends=True)[:10]))
    assert main(["explain", verdict.run]) == 2


def test_a_slow_step_is_shown_only_where_a_command_asks_for_it(monkeypatch, capsys, wait_until):
    monkeypatch.setattr(check_progress, "SLOW_STEP_SECONDS", 0)
    monkeypatch.setattr("splitbrain.report.progress.LOG_LINE_SECONDS", 0)
    with slow_step("searching"), check_progress.showing_steps(), slow_step("judging") as step:
        step.progress = "half done"
        wait_until(lambda: "s; half done" in capsys.readouterr().err)
    assert "searching" not in capsys.readouterr().err
