"""A replay file that is given as a plan is told so."""

from pathlib import Path

import pytest

from splitbrain.errors import UsageError
from splitbrain.faults.plan import read_plan


def test_a_replay_file_is_no_plan():
    with pytest.raises(UsageError, match=r"is a replay file.*`splitbrain replay`"):
        read_plan(Path(__file__).parents[1] / "replays/raft-unconfirmed-read.json")
