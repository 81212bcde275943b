"""The simulated runs that releases stored take exactly the same steps today."""

import pytest

from splitbrain.simulation.simulate import simulate
from splitbrain.spec.record import stored_record
from splitbrain.spec.resolve import resolve
from splitbrain.store.directory import RunDirectory
from tests.releases.samples import RELEASES, unpacked

OLDEST = "9fb834e"
"""The first release whose runs still take the same steps. Older ones open, but may take others."""


@pytest.mark.slow
@pytest.mark.every_push
def test_a_stored_run_repeats_its_trace(tmp_path):
    folders = [unpacked(release, tmp_path / release) for release in RELEASES[RELEASES.index(OLDEST) :]]
    runs = sorted(run for folder in folders for run in folder.glob("store/*/2*/run.json"))
    stored = {}
    repeated = {}
    for run in runs:
        record = stored_record(RunDirectory(run.parent))
        is_built_in = not any(":" in name for name in record.spec.references)
        if is_built_in and record.outcome and record.outcome.trace:
            stored[run.parent.name] = record.outcome.trace
            repeated[run.parent.name] = simulate(record.spec, resolve(record.spec), trace=True).trace.digest()
    assert len(stored) >= 8
    assert repeated == stored
