"""What two readings of a node's clocks are taken for, if someone stood still in the middle of one."""

from types import SimpleNamespace

import pytest

from splitbrain.agent.clock import readings as clock_readings
from splitbrain.agent.clock.readings import ClockReadings
from splitbrain.systems.contract import SECOND

STALL = SECOND // 100


def told(monkeypatch, rate, offset, stalled=None):
    """Return the outcome for clocks that were set to the rate 2 and the offset 5, and show these."""
    now = 0
    outcomes = []

    def wall_of_the_agent():
        nonlocal now
        wall, now = now, now + STALL * (stalled == "agent")
        return wall

    time = SimpleNamespace(time_ns=wall_of_the_agent, monotonic_ns=lambda: now)
    monkeypatch.setattr(clock_readings, "time", time)
    readings = ClockReadings(SimpleNamespace(after=lambda *_: None), lambda _, each: outcomes.append(each))
    incarnation = SimpleNamespace(stopped=False)
    devices = SimpleNamespace(clock=None)
    readings.confirm(
        1, SimpleNamespace(incarnation=incarnation, devices=devices, tell=lambda _: True), 2.0, 5.0
    )
    for which in ("first", "second"):
        steady = rate * now
        after = now + STALL * (stalled == which)
        readings.heard(1, {"before": now, "steady": steady, "wall": steady + offset * SECOND, "after": after})
        now = after + 2 * STALL
    return outcomes


@pytest.mark.parametrize("stalled", [None, "first", "second", "agent"])
def test_a_stall_within_a_reading_does_not_refute_a_setting(monkeypatch, stalled):
    assert told(monkeypatch, 2, 5, stalled) == [{"rate": 2.0, "offset": 5.0}]


def test_clocks_that_are_not_as_set_are_reported_as_they_are(monkeypatch):
    assert told(monkeypatch, 1, 0) == [{"rate": 1.0, "offset": 0.0}]
