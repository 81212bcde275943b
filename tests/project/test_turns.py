"""Dear tests take turns, and none is left out for good. Random loops get new seeds."""

import os
import re
import shlex
import subprocess
import sys
from datetime import date, timedelta
from pathlib import Path

import pytest

TOP = Path(__file__).parents[2]
TESTS = """
import os, pytest

def test_quick(): pass

@pytest.mark.nightly
@pytest.mark.every_push
def test_guard(): pass

@pytest.mark.nightly
@pytest.mark.parametrize("case", range(20))
def test_dear(case):
    if os.environ.get("DIES_AT") == str(case):
        os._exit(9)

@pytest.mark.seeds(fixed=3, seconds=0)
def test_loop(seeds):
    for seed in seeds:
        print("seed", seed)
        assert str(seed) != os.environ.get("FAILS_AT")
"""
DEAR = [f"test_dear[{case}]" for case in range(20)]
ALWAYS = ["test_quick", "test_guard", "test_loop[fixed]", "test_loop[new]"]
ONCE = "pytest.main(['--record-passed=passed', *sys.argv[1:]])"
EACH_NIGHT = "for night in sys.argv[1:]: pytest.main(['--record-passed=passed', '--take-turns', night])"

pytestmark = pytest.mark.slow


@pytest.fixture
def run(tmp_path):
    """Run pytest on `TESTS`, and return what it prints."""
    (tmp_path / "test_it.py").write_text(TESTS)
    (tmp_path / "pytest.ini").write_text(
        "[pytest]\naddopts = -p tests.fixtures.new_seeds -p tests.fixtures.selection"
    )
    (tmp_path / "passed").touch()

    def run(*options, program=ONCE, **variables):
        variables |= {"PYTHONPATH": str(TOP), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        command = [sys.executable, "-c", f"import pytest, sys\n{program}", *options]
        return subprocess.run(
            command, cwd=tmp_path, env=os.environ | variables, capture_output=True, text=True, check=False
        ).stdout

    return run


def passed(folder):
    return [line.partition("::")[2] for line in (folder / "passed").read_text().splitlines()]


def test_each_dear_test_runs_once_in_two_weeks_and_the_others_each_night(run, tmp_path):
    nights = [f"--date={date(2026, 12, 25) + timedelta(night)}" for night in range(14)]
    run(*nights, program=EACH_NIGHT)
    assert sorted(passed(tmp_path)) == sorted([*DEAR, *len(nights) * ALWAYS])


def test_a_run_that_was_killed_goes_on_where_it_ended(run, tmp_path):
    run(DIES_AT="4")
    assert passed(tmp_path)[-1] == "test_dear[3]"
    run("--leave-out=passed")
    assert passed(tmp_path) == [*ALWAYS[:2], *DEAR, *ALWAYS[2:]]


def test_each_night_has_new_seeds_and_a_failing_one_is_repeated_by_the_printed_command(run):
    def seeds(*options):
        return re.findall(r"seed (\d+)\n", run("-s", *options))

    first, second = (seeds("-k", "loop", f"--date=2026-12-{day}") for day in (30, 31))
    assert first[:3] == second[:3] == ["0", "1", "2"]
    assert len({*first, *second}) == 9
    failure = run("--date=2026-12-31", FAILS_AT=second[4])
    assert seeds(*shlex.split(re.search(r"\.venv/bin/pytest (.*)", failure)[1]))[0] == second[4]


def test_the_night_refuses_what_is_no_date():
    refused = subprocess.run([TOP / ".ci/night", "part-3"], capture_output=True, text=True, check=False)
    assert (refused.returncode, "part-3 is no date" in refused.stderr) == (64, True)
