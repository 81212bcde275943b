"""A run that is repeated without the faults of a known bug is judged like any other."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim.environment import USUAL
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.search.known_runs import _control

STORES = Path(__file__).parents[1] / "programs/stores"


@pytest.mark.costly
@pytest.mark.parametrize(("name", "failures"), [("Shards", 0), ("LosesAShard", 1)])
def test_a_second_bug_is_found_behind_refusals_that_are_by_design(name, failures, tmp_path):
    run = prepare(RunOptions(f"{STORES}/refusing.py:{name}", "sim", seed=1, time_limit=10, rate=30))
    assert _control(replace(run.spec, environment=USUAL), tmp_path) == ""
    assert len({file.resolve() for file in tmp_path.glob("*/*/replay.json")}) == failures
