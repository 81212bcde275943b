"""Who cleans up on a host: what he takes for a leftover, and whom he leaves alone."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from splitbrain.agent.bootstrap import MARK, RUN
from splitbrain.agent.leftovers import clean

WAIT = "import os; os.write(1, b'.'); os.read(0, 1)"


@pytest.mark.parametrize(
    ("mode", "told"),
    [
        ("node", {"cleaned": ["other"], "going_on": []}),
        ("serve", {"cleaned": [], "going_on": ["other"]}),
        ("clean", {"cleaned": [], "going_on": []}),
        ("examine", {"cleaned": [], "going_on": []}),
    ],
)
def test_only_what_has_no_agent_any_more_is_cleaned_up(tmp_path, mode, told):
    other = tmp_path / f"{RUN}other"
    other.mkdir()
    with subprocess.Popen(
        [sys.executable, "-I", "-S", "-c", WAIT, mode],
        env={**os.environ, MARK: str(other)},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as process:
        assert process.stdout.read(1) == b"."  # it is there
        assert clean(tmp_path / "ours") == told
        assert other.exists() == (not told["cleaned"])
        process.stdin.close()
        assert (process.wait() == 0) == (not told["cleaned"])
