"""The public API, as type checkers and careless tests meet it."""

import inspect
import subprocess
import sys
from pathlib import Path

import click
import pytest

import splitbrain
from splitbrain.analysis.options import CHOICES, CheckKeywords
from splitbrain.api import RunKeywords
from splitbrain.cli import command
from splitbrain.faults.actions import Inquiry
from splitbrain.faults.kinds.network import Duplicate, Reorder

RECORDED = Path(__file__).parents[2] / "histories/recorded"


@pytest.mark.slow
def test_strict_mypy_accepts_correct_usage_and_finds_each_mistake(tmp_path):
    words = [sys.executable, "-m", "mypy", "--strict", Path(__file__).with_name("usage.py")]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout


def test_run_takes_every_option_of_the_command():
    options = {each.name for each in command.get_command(click.Context(command), "run").params}
    taken = {*RunKeywords.__annotations__, *inspect.signature(splitbrain.run).parameters}
    assert options - taken == {"listed", "verbose", "json_output"}  # a file of `hosts`, and how it prints
    assert {"hosts", "allow"} <= taken
    assert CHOICES.keys() <= CheckKeywords.__annotations__.keys()


def test_an_option_of_servers_reaches_the_run():
    with pytest.raises(splitbrain.UsageError, match="no choice of disk"):
        splitbrain.run("raft", disk="ext4", allow=["."])


def test_a_verdict_stays_true_but_warns_where_that_hides_a_failure():
    assert splitbrain.check(RECORDED / "register-crashed-write-seen.jsonl", "register")
    with pytest.warns(UserWarning, match=r"verdict\.valid is True") as warned:
        assert splitbrain.check(RECORDED / "register-stale-read.jsonl", "register")
    assert warned[0].filename == __file__


def test_names_of_version_0_3_still_work():
    assert (Duplicate.counter, Reorder().counter) == ("duplicated", "reordered")
    assert Inquiry(ask=None, performer=None, candidates=None, done=None, now=3, until=9).wake == 3
