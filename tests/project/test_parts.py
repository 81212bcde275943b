"""A push runs a part of the dear tests and the night all of them, so no test may fall between the parts."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

TOP = Path(__file__).parents[2]
TESTS = """
import os, pytest

def test_quick(): pass

@pytest.mark.slow
@pytest.mark.every_push
def test_guard(): pass

@pytest.mark.slow
@pytest.mark.parametrize("case", range(6))
def test_dear(case):
    if os.environ.get("DIES_AT") == str(case):
        os._exit(9)
"""
DEAR = [f"test_dear[{case}]" for case in range(6)]


@pytest.fixture
def passed(tmp_path):
    """Run pytest on `TESTS`, and return all tests that it has recorded as passed so far."""
    shutil.copy(TOP / "tests/conftest.py", tmp_path)
    (tmp_path / "test_it.py").write_text(TESTS)
    (tmp_path / "pytest.ini").touch()
    (tmp_path / "passed").touch()

    def run(*options, **variables):
        command = [sys.executable, "-m", "pytest", "--record-passed=passed", *options]
        subprocess.run(command, cwd=tmp_path, env=os.environ | variables, capture_output=True, check=False)
        return [line.partition("::")[2] for line in (tmp_path / "passed").read_text().splitlines()]

    return run


@pytest.mark.slow
def test_each_dear_test_is_in_one_part_and_the_others_are_in_all(passed):
    assert len(passed("--part=1/2")) == 5
    assert sorted(passed("--part=2/2")) == sorted([*DEAR, *2 * ["test_quick", "test_guard"]])


@pytest.mark.slow
def test_a_run_that_was_killed_goes_on_where_it_ended(passed):
    assert passed(DIES_AT="4")[-1] == "test_dear[3]"
    assert passed("--leave-out=passed") == ["test_quick", "test_guard", *DEAR]


def test_the_night_lists_its_parts_and_refuses_any_other():
    parts = json.loads(subprocess.check_output([TOP / ".ci/night", "--list"]))
    assert {"1", "shipped", "mutants-verifier"} <= set(parts)
    refused = subprocess.run([TOP / ".ci/night", "0"], capture_output=True, text=True, check=False)
    assert (refused.returncode, "has no part 0" in refused.stderr) == (64, True)
