"""When the faults of a plan are handed to the nemesis."""

from types import SimpleNamespace

from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.runner.pacing import Pacer
from splitbrain.systems.contract import SECOND

AS_PLANNED = SimpleNamespace(take=lambda entry: entry)


def pacer_of(*faults, **more):
    handed = []
    entries = [
        PlannedFault(f"f{number}", fault, 1.0, 1.0 + 2 * number, basic=basic)
        for number, (fault, basic) in enumerate(faults)
    ]
    nemesis = SimpleNamespace(
        deliver=lambda order, _now: handed.append(order.entry),
        status=SimpleNamespace(is_done=False, is_idle=False),
    )
    return Pacer(Plan(1, 9.0, faults=tuple(entries), **more), nemesis, AS_PLANNED), handed


def test_a_plan_keeps_its_times_unless_the_nodes_are_late_for_its_first_fault():
    for warm, times, end in ((0, [1, 3], 9), (72, [73, 75], 81)):
        pacer, handed = pacer_of(("kill", False), ("kill", False))
        pacer.begin_group(warm * SECOND)
        assert ([fault.at for fault in handed], pacer.end) == (times, end * SECOND)


def test_past_its_limit_a_paced_plan_goes_on_only_for_a_basic_or_a_new_kind():
    faults = ("kill", True), ("kill", False), ("kill", True), ("pause", False)
    pacer, handed = pacer_of(*faults, paced=True, limit=9.0)
    pacer.begin_group(0)
    assert pacer.kinds_left_out == ("pause",)
    while pacer.begin_group(20 * SECOND):
        pass
    assert ([fault.id for fault in handed], pacer.kinds_left_out) == (["f0", "f2", "f3"], ())


def test_a_basic_without_an_effect_gets_one_more_chance_even_past_the_limit():
    pacer, handed = pacer_of(("slow", True), ("kill", True), ("slow", False), paced=True, limit=9.0)
    now = 0
    while pacer.begin_group(now * SECOND):
        pacer.repeat_if_in_vain(lambda: ["f0"])
        now += 20
    assert [(fault.id, fault.at) for fault in handed] == [("f0", 1), ("f0-again", 21), ("f1", 41)]


def test_a_group_that_would_end_past_the_limit_is_left_out_and_leaves_no_gap():
    times = (1.0, 1.0), (3.0, 20.0), (24.0, 4.0), (29.0, 4.0)
    entries = tuple(PlannedFault(f"f{at:g}", "kill", lasts, at) for at, lasts in times)
    handed = []
    nemesis = SimpleNamespace(deliver=lambda order, _now: handed.append((order.entry.id, order.entry.at)))
    pacer = Pacer(Plan(1, 33.0, faults=entries, paced=True, limit=33.0), nemesis, AS_PLANNED)
    assert [pacer.begin_group(now * SECOND) for now in (0, 25, 31)] == [True, True, False]
    assert handed == [("f1", 1), ("f24", 26)]
