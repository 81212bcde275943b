"""How a system of one's own is simulated from pytest."""

import pytest

from splitbrain.systems.primary_backup import PrimaryBackup
from splitbrain.testing import ViolationFound, replay, simulate


def test_the_pair_keeps_its_properties():
    """Thirty runs, each with faults, latencies and operations of its own."""
    result = simulate(PrimaryBackup, seeds=30)
    assert result.outcomes["ok"] > 500


def test_a_primary_that_waits_for_nobody_loses_what_it_answered(tmp_path):
    """The replay file that a violation leaves fails on the same code, and passes on the fixed one."""
    with pytest.raises(ViolationFound, match="LIN") as failure:
        simulate(PrimaryBackup, bugs=["ack-before-backup"], seeds=200, shrink_seconds=2, directory=tmp_path)
    kept = failure.value.path
    with pytest.raises(ViolationFound, match="LIN"):
        replay(kept)
    assert not replay(kept, bugs=()).same
