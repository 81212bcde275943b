"""The simulated runs that the last releases stored take exactly the same steps today."""

import pytest

from splitbrain.simulation.simulate import simulate
from splitbrain.spec.record import stored_record
from splitbrain.spec.resolve import resolve
from splitbrain.store.directory import RunDirectory
from tests.releases.records import last_releases, unpacked


@pytest.mark.slow
@pytest.mark.every_push
@pytest.mark.parametrize("release", last_releases(3))
def test_a_stored_run_repeats_its_trace(release, tmp_path):
    runs = sorted(unpacked(release, tmp_path).glob("store/*/2*/run.json"))
    stored = {}
    repeated = {}
    for run in runs:
        record = stored_record(RunDirectory(run.parent))
        is_built_in = not any(":" in name for name in record.spec.references)
        if is_built_in and record.outcome and record.outcome.trace:
            stored[run.parent.name] = record.outcome.trace
            repeated[run.parent.name] = simulate(record.spec, resolve(record.spec), trace=True).trace.digest()
    assert len(stored) >= 5
    assert repeated == stored
