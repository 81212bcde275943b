"""Crash points and planned faults that hit the same node: each lets the other have its way."""

from splitbrain.backends.sim.overrides import CrashPoint
from splitbrain.faults.plan import Plan, PlannedFault, Trigger
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from tests.simulation.failing_cases import spec

MILLISECOND = 1_000_000
SECOND = 1_000 * MILLISECOND


def run(*faults, crash=()):
    plan = Plan(1, 3.0, 1.0, tuple(faults))
    case = spec("kv", 1, "kv", 1, plan, rate=50.0, crash_points=crash)
    return simulate(case, resolve(case))


def incarnations(outcome):
    return [note.time / SECOND for note in outcome.notes["n1"] if note.kind == "started"]


def test_a_node_that_crashed_as_a_fault_brought_it_back_can_be_hit_again():
    kill = PlannedFault("kill-1", "kill", 0.3, at=0.5)
    before = sum(note.kind == "applied" and note.time < SECOND // 2 for note in run(kill).notes["n1"])
    outcome = run(
        kill,
        PlannedFault(
            "power-cut-1", "power-cut", 0.2, when=Trigger("persist operation", after=1.0), target="triggered"
        ),
        # The first thing that it does in its second life.
        crash=(CrashPoint("n1", "persist operation", before, power=False, lasts=10 * MILLISECOND),),
    )
    begin, killed_again, back, after_power_cut = incarnations(outcome)
    assert begin == 0.0
    assert 0.8 <= killed_again < back < 1.0
    assert after_power_cut > 1.2
    assert any(note.kind == "applied" and note.time > 2 * SECOND for note in outcome.notes["n1"])


def test_a_fault_that_takes_hold_of_a_crashed_node_keeps_it_down():
    outcome = run(
        PlannedFault("kill-1", "kill", 1.0, at=1.0),
        crash=(CrashPoint("n1", "persist operation", 0, power=False, lasts=SECOND),),
    )
    _, back = incarnations(outcome)
    assert back >= 2.0
