"""A stored run whose model got converted values keeps its verdict, and a new run converts nothing."""

from pathlib import Path

import pytest
from msgspec.structs import replace

import splitbrain
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.record import stored_record
from splitbrain.spec.resolve import resolve
from splitbrain.store.directory import RunDirectory

SYSTEM = f"{Path(__file__).with_name('paired_cas.py')}:Cells"


@pytest.mark.costly
def test_only_a_case_of_an_earlier_release_gives_its_model_a_pair(tmp_path):
    new = splitbrain.run(SYSTEM, on="sim", time_limit=2, rate=50, seed=1, store=tmp_path)
    assert new.valid is False
    old = replace(stored_record(RunDirectory(Path(new.run))).spec, converts_values=True)
    resolved = resolve(old)
    assert assess(resolved, simulate(old, resolved)).valid is True
