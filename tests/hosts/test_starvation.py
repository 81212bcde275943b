"""A host that is starved is named, although the controller has all the time it wants."""

from types import SimpleNamespace

import pytest

from splitbrain.agent.load import Load
from splitbrain.runner import starvation
from splitbrain.systems.contract import SECOND

IDLE = Load(1.0, 0.0, 0.0)


@pytest.mark.parametrize(
    ("load", "answered_after", "reason"),
    [
        (Load(0.1, 40.0, 40.0), 3 * SECOND, ""),
        (IDLE, 4 * SECOND, "the host db2 did not answer for 4 s"),
        (Load(0.04, 0.0, 0.0), 0, "on the host db2, a process got only 4% of a core"),
        (Load(1.0, 0.0, 41.0), 0, "on the host db2, all processes waited for a disk 41% of the time"),
    ],
)
def test_each_host_is_judged_by_its_own_samples(monkeypatch, load, answered_after, reason):
    def measure_hosts(measured):
        measured("db1", IDLE, 0)
        measured("db2", load, answered_after)

    monkeypatch.setattr(starvation, "measure_load", lambda: IDLE)
    meter = starvation.Starvation()
    meter.include_hosts(SimpleNamespace(measure_hosts=measure_hosts))
    meter.measure(0)
    assert meter.reason() == reason
