"""Which crash points become trials, in which order, and how long each is awaited."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from splitbrain.backends.events import DiskPoint
from splitbrain.backends.incarnations import IncarnationRecord
from splitbrain.faults.kinds.process import Kill, PowerCut
from splitbrain.sweep import crash_points
from splitbrain.sweep.grid import Found
from splitbrain.systems.contract import SECOND
from tests.fixtures.results import stored

POINTS = (
    DiskPoint("rename schema", "fsync", seen=1, serving=1),
    DiskPoint("rename LOG.old.*", "write", seen=1, recovering=1),
    DiskPoint("rename CURRENT", "fsync", seen=1, recovering=1),
    DiskPoint("write *", "write", seen=500, serving=500, watched=500),
    DiskPoint("write *.log", "write", seen=500, serving=500, watched=500),
    DiskPoint("unlink *.sst", "", seen=1, serving=1, watched=1),
)


@pytest.fixture
def learned(monkeypatch):
    lives = [IncarnationRecord(started=0, up=0), IncarnationRecord(started=6 * SECOND, up=10 * SECOND)]
    outcome = SimpleNamespace(crash_points=POINTS, nodes=[SimpleNamespace(lives=lives)])
    monkeypatch.setattr(crash_points, "read_record", lambda _: SimpleNamespace(outcome=outcome))
    faults = {"kill": Kill(), "power-cut": PowerCut()}
    steps = crash_points.DiskSteps(
        SimpleNamespace(faults=faults, tasks=(), system=SimpleNamespace(recovery=1))
    )
    return steps, steps.learn(SimpleNamespace(path=Path()), stored({"valid": True}))


def in_tier(experiments, tier):
    return {
        (one.step.partition(" (")[0], one.fault) for one in experiments if one.tier == tier and one.how.when
    }


def test_calls_of_the_set_up_are_no_steps_and_text_logs_come_last(learned):
    _, experiments = learned
    assert not any("schema" in one.step for one in experiments)
    assert in_tier(experiments, 1) == {
        ("after rename CURRENT", "power-cut"),
        ("after unlink *.sst", "power-cut"),
    }
    assert {step for step, _ in in_tier(experiments, 4)} == {
        "before rename LOG.old.*",
        "after rename LOG.old.*",
    }


def test_a_fault_whose_control_fails_gives_way_to_the_next(learned):
    steps, experiments = learned
    control = next(one for one in experiments if one.fault == "power-cut")
    control.found = [Found("LIN", "lost", "A write was lost.", "run", 1.0)]
    steps.arrange(experiments)
    assert in_tier(experiments, 1) == {("after rename CURRENT", "kill"), ("after unlink *.sst", "kill")}


@pytest.mark.parametrize(("step", "least", "most"), [("CURRENT", 8, 10), ("*.sst", 5, 7), ("*.log", 1, 2)])
def test_a_point_is_awaited_for_as_long_as_the_server_needs_to_get_there(learned, step, least, most):
    steps, experiments = learned
    [fault] = steps.plan([next(one for one in experiments if step in one.step)]).faults
    assert least < fault.when.until < most


def test_a_strike_at_a_narrower_point_does_not_count_for_a_wider_one(learned):
    wide = next(one for one in learned[1] if one.step.startswith("before write * "))
    assert wide.how.when.where["besides"] == ["*.log"]
