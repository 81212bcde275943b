"""`check --follow`: a file that grows is checked while it does."""

import json
import subprocess
import sys

import pytest


def lines(*calls, process=0):
    """Return the text of calls one after the other: (f, value, result)."""
    entries = [
        {"process": process, "type": kind, "f": f, "value": value}
        for f, asked, told in calls
        for kind, value in (("invoke", asked), ("ok", told))
    ]
    return "".join(json.dumps(entry) + "\n" for entry in entries)


@pytest.mark.costly
def test_a_violation_ends_it_while_the_file_is_still_being_written(tmp_path):
    file = tmp_path / "history.jsonl"
    file.write_text(lines(("write", 1, 1)))
    command = [sys.executable, "-m", "splitbrain", "check", "--follow", "--model", "register", str(file)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as following, file.open("a") as writer:
        writer.write(lines(("read", None, 1)))
        writer.flush()
        writer.write(lines(("read", None, 2)))
        writer.flush()
        told, _ = following.communicate(timeout=60)
    assert following.returncode == 1
    assert "read 2 (process 0, position 4) observed 2, which no operation writes" in " ".join(told.split())


@pytest.mark.costly
def test_a_short_file_that_grows_no_more_is_judged_without_a_model(tmp_path):
    file = tmp_path / "history.jsonl"
    file.write_text(lines(("write", 1, 1), ("read", None, 2)))
    command = [sys.executable, "-m", "splitbrain", "check", "--follow", str(file)]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == 1
    assert "The history is not linearizable: read 2" in " ".join(ended.stdout.split())


@pytest.mark.costly
@pytest.mark.parametrize(
    ("text", "code", "words"),
    [
        (lines(("write", 1, 1), ("read", None, 1)), 0, "The history is linearizable"),
        ("", 2, "nothing was tested"),
        ('{"process": 0}\n', 64, "line 1: needs"),
        (lines(("write", 1, 1)) + "oops\n", 64, "line 3: is not JSON"),
    ],
)
def test_a_pipe_ends_it_with_a_verdict_on_what_there_was(text, code, words):
    command = [sys.executable, "-m", "splitbrain", "check", "--follow", "--model", "register", "-"]
    ended = subprocess.run(command, input=text, capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == code
    assert words in " ".join((ended.stdout + ended.stderr).split())
