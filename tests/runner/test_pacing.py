"""When the faults of a plan are handed to the nemesis."""

from types import SimpleNamespace

from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.judging.rules.attempts import Attempts
from splitbrain.runner.pacing import Pacer
from splitbrain.systems.contract import SECOND

ROLES = {"db": "db", "web1": "web"}


def pacer_of(*faults, past=(), **more):
    handed = []
    entries = [
        PlannedFault(f"f{number}", fault, 1.0, 1.0 + 2 * number, target=target)
        for number, (fault, target) in enumerate(faults)
    ]
    nemesis = SimpleNamespace(
        deliver=lambda order, _now: handed.append(order.entry),
        status=SimpleNamespace(past=past, is_done=False, is_idle=False),
    )
    return Pacer(Plan(1, 9.0, faults=tuple(entries), **more), nemesis, ROLES, Attempts()), handed


def test_a_plan_keeps_its_times_unless_the_nodes_are_late_for_its_first_fault():
    for warm, times, end in ((0, [1, 3], 9), (72, [73, 75], 81)):
        pacer, handed = pacer_of(("kill", None), ("kill", None))
        pacer.begin_group(warm * SECOND)
        assert ([fault.at for fault in handed], pacer.end) == (times, end * SECOND)


def test_past_its_limit_a_paced_plan_goes_on_only_for_a_new_kind_or_role():
    faults = ("kill", "one of db"), ("kill", ("db",)), ("kill", ("web1",)), ("pause", "db")
    pacer, handed = pacer_of(*faults, paced=True, limit=9.0)
    pacer.begin_group(0)
    assert pacer.kinds_left_out == ("pause",)
    while pacer.begin_group(20 * SECOND):
        pass
    assert ([fault.id for fault in handed], pacer.kinds_left_out) == (["f0", "f2", "f3"], ())


def test_past_its_limit_a_paced_plan_goes_on_until_a_kind_has_had_an_effect():
    past = []
    pacer, handed = pacer_of(*[("slow", None)] * 3, past=past, paced=True, limit=9.0)
    for now, took_effect in ((0, False), (20, True)):
        assert pacer.begin_group(now * SECOND)
        assert not pacer.is_group_over(now * SECOND)
        past.append(SimpleNamespace(entry=handed[-1], took_effect=took_effect))
    assert not pacer.begin_group(20 * SECOND)


def test_a_group_may_end_a_little_past_the_limit_and_one_that_is_left_out_leaves_no_gap():
    times = (1.0, 1.0), (3.0, 20.0), (24.0, 4.0), (29.0, 4.0)
    entries = tuple(PlannedFault(f"f{at:g}", "kill", lasts, at) for at, lasts in times)
    handed = []
    nemesis = SimpleNamespace(
        deliver=lambda order, _now: handed.append((order.entry.id, order.entry.at)),
        status=SimpleNamespace(past=()),
    )
    pacer = Pacer(Plan(1, 33.0, faults=entries, paced=True, limit=33.0), nemesis, ROLES, Attempts())
    assert [pacer.begin_group(now * SECOND) for now in (0, 30, 35)] == [True, True, False]
    assert handed == [("f1", 1), ("f24", 31)]
