"""A search ends whatever its system does."""

from pathlib import Path

import pytest

from splitbrain.campaign.matrix.searches import Search, carry_out
from splitbrain.support import child

FAULTY = Path(__file__).with_name("faulty_systems.py")


def searched(system, tmp_path, **more):
    search = Search(system=f"{FAULTY}:{system}", on="sim", seconds=1.0, seeds=4, **more)
    return carry_out(search, tmp_path, 1)


@pytest.mark.slow
def test_a_system_that_raises_has_a_crash(tmp_path):
    assert "CRASH" in searched("RaisingSystem", tmp_path).kinds


@pytest.mark.slow
def test_a_system_that_is_stuck_is_stopped_and_said_to_be(tmp_path, monkeypatch):
    monkeypatch.setattr(child, "GRACE_SECONDS", 5.0)
    monkeypatch.setenv("SPLITBRAIN_STEP_SECONDS", "1000")  # or the simulator would stop it first
    found = searched("StuckSystem", tmp_path)
    assert found.kinds == ()
    assert "did not end within 6 s" in found.error


@pytest.mark.slow
def test_a_system_that_can_t_be_loaded_is_an_error_with_a_sentence(tmp_path):
    assert "no class 'Missing'" in searched("Missing", tmp_path).error


@pytest.mark.slow
@pytest.mark.cluster
def test_a_run_that_finds_nothing_is_not_kept(tmp_path):
    search = Search(system="kv", on="local", seconds=1.0, faults=())
    found = carry_out(search, tmp_path, 1)
    assert (found.runs, found.kinds, found.error) == (1, (), "")
    assert not list(tmp_path.rglob("run.json"))
