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


@pytest.mark.parametrize(
    ("worked", "waited", "stall", "reason"),
    [
        (5, 5, 3, ""),
        (0, 1, 0, ""),
        (2, 8, 0, "splitbrain waited for a core for 80% of its working time"),
        (2, 8, 4, "splitbrain itself did not run for 4 s"),
    ],
)
def test_what_held_up_the_controller_is_named(monkeypatch, worked, waited, stall, reason):
    readings = iter([(SECOND, SECOND), ((1 + worked) * SECOND, (1 + waited) * SECOND)])
    monkeypatch.setattr(starvation, "_scheduled", lambda: next(readings))
    holdups = starvation.Holdups()
    holdups.add_stall(stall * SECOND)
    holdups.add_stall(0)
    assert holdups.reason() == reason


@pytest.mark.parametrize(("waited", "is_starved"), [(7, False), (9, True)])
def test_long_waits_for_a_core_are_starvation_although_the_samples_got_one(monkeypatch, waited, is_starved):
    readings = iter([(0, 0), ((10 - waited) * SECOND, waited * SECOND)])
    monkeypatch.setattr(starvation, "_scheduled", lambda: next(readings))
    monkeypatch.setattr(starvation, "measure_load", lambda: IDLE)
    meter = starvation.Starvation()
    meter.measure(0)
    assert bool(meter.reason()) is is_starved
