"""One table: a correct system whose habits resemble an outage passes every command, on both backends."""

import json
import shutil
from itertools import product
from pathlib import Path

import pytest

from splitbrain.testing import simulate
from tests.fixtures.command import call
from tests.judging.habits import HABITS
from tests.judging.test_every_defect import RUN, campaign_that_can_pass, explore, run_simulated

# A verdict needs 100 seeds. With this habit a seed takes about 2 s of processor time, since many of its
# cases wait out the judge's patience, and are then repeated for longer.
SLOW_HABIT = "KeepsClientsAtOneNode"
SIMULATIONS = [
    pytest.param(command, habit, marks=pytest.mark.timeout(900) if habit == SLOW_HABIT else ())
    for command, habit in product([run_simulated, explore, campaign_that_can_pass], HABITS)
]


@pytest.fixture(params=HABITS)
def habit(request):
    return request.param


@pytest.fixture
def system(habit, tmp_path):
    shutil.copy(Path(__file__).with_name("habits.py"), tmp_path / "store.py")
    return f"{tmp_path}/store.py:{habit}"


@pytest.mark.slow
@pytest.mark.sampled(7)
@pytest.mark.parametrize(("command", "habit"), SIMULATIONS)
def test_it_passes_in_simulation(command, system, tmp_path):
    ended = command(system, tmp_path)
    assert ended.code == 0, ended.verdict["reason"]


@pytest.mark.slow
def test_it_passes_under_pytest(system, tmp_path):
    assert simulate(system, seeds=10, directory=tmp_path, check_determinism=False).runs == 10


@pytest.mark.slow
@pytest.mark.cluster
@pytest.mark.sampled(2)
def test_it_passes_on_processes(system, judged):
    ended = judged("run", system, "--on", "local", *RUN)
    assert ended.code == 0, ended.verdict["reason"]


@pytest.mark.nightly(in_turn=True)
@pytest.mark.cluster
def test_it_passes_a_search_on_processes(system, tmp_path):
    ended = call(
        ("explore", system, "--on", "local", "--faults", "kill", "--runs", 3, "--seed", 1, "--jobs", 1),
        cwd=tmp_path,
    )
    assert ended.code == 0, ended.verdict["reason"]


@pytest.mark.nightly(in_turn=True)
@pytest.mark.cluster
def test_it_passes_a_campaign_on_processes(system, tmp_path):
    plan = f'seed = 1\n\n[[tests]]\nsystem = {json.dumps(system)}\non = "local"\nruns = 2\n'
    (tmp_path / "night.toml").write_text(plan)
    ended = call(("campaign", "night.toml", "--jobs", 1, "--allow", "store.py"), cwd=tmp_path)
    assert ended.code == 0, ended.verdict["reason"]
