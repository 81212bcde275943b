"""On what a release stored, its commands exit as they did, with the same JSON fields and violations."""

import json
import sys

import pytest
import usage
from records import RELEASES, recorded, unpacked

SPLITBRAIN = [sys.executable, "-m", "splitbrain"]
SEARCHES = ("mutate kv", "explore kv")
"""These are long and read nothing that a release stored, so CI runs each for one release only."""


def answers():
    seen = set()
    for release in reversed(RELEASES):
        for command, then in recorded(release, "answers").items():
            marks = pytest.mark.nightly if command.startswith(SEARCHES) and command in seen else ()
            seen.add(command)
            yield pytest.param(release, command, then, id=f"{release} {command}", marks=marks)


@pytest.mark.slow
@pytest.mark.parametrize(("release", "command", "then"), list(answers()))
def test_a_command_answers_as_it_did(release, command, then, tmp_path, conclusive):
    samples = unpacked(release, tmp_path / "samples")
    is_real = command.startswith("run ") and usage.LOCAL in command
    if is_real and "adapters/" in command:
        command += " --rate 200"  # at its recorded rate, one pair of operations overlaps, or none
    done = conclusive(
        lambda: usage.carry_out(SPLITBRAIN, command, samples),
        lambda done: json.loads(done.stdout) if is_real else {},
    )
    now = usage.answer(done)
    assert now["exit"] == then["exit"], done.stdout + done.stderr
    # The names of milestones are a system's own data.
    assert [each for each in then["fields"] if each not in now["fields"] and "milestones." not in each] == []
    assert sorted(set(then["kinds"]) - set(now["kinds"])) == []
