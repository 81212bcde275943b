"""Shares of failures are compared with those before the faults. `Store` claims to recover within 4 s."""

from math import comb

import pytest
from msgspec.structs import replace

from splitbrain.judging.rules import waiting
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.rates import remarks_on_allowed_failures
from splitbrain.judging.rules.shares import Share, chance_of_rise
from splitbrain.judging.rules.waiting import Next
from tests.judging.excused import judge_rates
from tests.judging.stories import Store, asked, ending, facts, fault, incarnation, node, ns, outcome

ALL = "n1 n2 n3"


def busy(nodes, start, end, every=0, **more):
    """Return ten attempts a second for each node and function, of which one in `every` fails."""
    attempts = []
    for shift in range(5):
        for number, attempt in enumerate(asked(nodes, start, end, **more)):
            invoked = attempt.invoked + ns(shift / 10)
            place = (
                number // len(nodes.split()) // len(more.get("functions", "read write").split()) * 5 + shift
            )
            fails = {"status": "fail", "error": "500"} if every and not place % every else {}
            attempts.append(replace(attempt, invoked=invoked, ended=invoked + ns(0.01), **fails))
    return attempts


def judged(*attempts, **more):
    return outcome(judge_rates(facts(*attempts, **more)))


def degraded(end, every=3, nodes="n2", **more):
    healthy = " ".join(name for name in ALL.split() if name not in nodes)
    return busy(ALL, 0, 5), busy(nodes, 6, end, every, **more), busy(healthy, 6, end) if healthy else []


def test_the_chance_of_a_rise_is_that_of_fishers_exact_test():
    assert chance_of_rise(Share(0, 4), Share(4, 4)) == pytest.approx(1 / comb(8, 4))
    assert chance_of_rise(Share(1, 4), Share(3, 4)) == pytest.approx(17 / 70)  # the lady tasting tea
    assert chance_of_rise(Share(0, 0), Share(5, 9)) == pytest.approx(1)


@pytest.mark.parametrize(
    ("nodes", "end", "found"),
    [("n2", 14, "did-not-serve?"), ("n2", 39, "did-not-serve?"), ("n2", 41, "LIVE"), (ALL, 25, "LIVE")],
)
def test_a_lasting_rise_is_a_doubt_until_it_has_outlasted_the_liveness_timeout(nodes, end, found):
    assert judged(*degraded(end, nodes=nodes)) == found


def test_the_violation_names_the_node_and_both_shares():
    (violation,) = judge_rates(facts(*degraded(41)))
    assert violation.summary == (
        "n2 did not recover fully: 206 of 620 operations through n2 failed in 30.9 s without a fault. Before "
        "the faults, 0 of 100 operations failed."
    )
    assert violation.evidence["nodes"] == ["n2"]


def test_one_kind_of_operation_is_enough():
    reads = busy(ALL, 0, 41, functions="read")
    writes = busy(ALL, 0, 5, functions="write"), busy(ALL, 6, 41, 4, functions="write")
    (violation,) = judge_rates(facts(reads, *writes))
    assert violation.evidence["refused"] == ["write"]


def test_failures_that_were_as_common_before_or_are_rare_are_no_rise():
    assert judged(busy(ALL, 0, 5, 3), busy(ALL, 6, 60, 3)) == ""
    assert judged(*degraded(60, every=25)) == ""


def test_failures_within_the_time_to_recover_and_one_later_burst_are_no_rise():
    assert judged(busy(ALL, 0, 5), busy(ALL, 6, 10, 2), busy(ALL, 10, 20)) == ""
    assert judged(busy(ALL, 0, 11), busy(ALL, 11, 14, 1), busy(ALL, 14, 20)) == ""


def test_a_rise_may_begin_late():
    assert judged(busy(ALL, 0, 50), busy(ALL, 50, 60, 3)) == "did-not-serve?"


def test_a_node_that_has_not_come_back_yet_is_left_to_the_rule_on_outages():
    assert judged(*degraded(30, every=1)) == ""


def test_followers_may_refuse_but_the_leader_may_not():
    def led(every):
        before = busy("n2", 0, 5), busy("n1 n3", 0, 5, 1)
        return judged(*before, busy("n1", 6, 30, every), busy("n2 n3", 6, 30, 1))

    assert (led(0), led(4)) == ("", "LIVE")


def test_a_baseline_that_is_too_small_excuses_nothing():
    assert judged(asked("n1", 0, 1), busy("n1", 6, 30, 5)) == "did-not-serve"


def test_a_system_that_has_only_become_slow_is_not_convicted():
    before, after, _ = degraded(30, nodes=ALL)
    slow = [replace(each, ended=each.invoked + ns(0.7 if each.served else 1)) for each in after]
    (doubt,) = judge_rates(facts(before, slow))
    assert "may only have become slow" in doubt.sentence


def test_an_operation_that_may_rightly_be_refused_is_not_convicted():
    attempts = busy(ALL, 0, 5, functions="buy"), busy(ALL, 6, 30, 2, functions="buy")
    assert judged(*attempts, functions=("buy",)) == "did-not-serve"


def test_a_restart_by_the_nodes_own_policy_gives_the_system_new_time_to_recover():
    recycled = node(
        "n3", *(incarnation(at, at + 3, restarts=True) for at in range(0, 30, 3)), incarnation(30)
    )
    assert judged(busy(ALL, 0, 5), busy(ALL, 6, 30, 5), changed=[recycled]) == ""


def without_failover(**more):
    """n2 is held from 5 to 10.5 s. The others serve for as long as its lease lasts."""
    attempts = busy(ALL, 0, 5.5), busy("n1 n3", 5.5, 10.5, 1), busy(ALL, 10.5, 16)
    return facts(*attempts, **{"faults": [fault(cleared=10.5)], "ending": ending(healed=10.5)} | more)


def test_a_system_must_serve_under_a_fault_once_the_time_to_recover_is_over():
    (doubt,) = judge_rates(without_failover())
    assert doubt.sentence.startswith(
        "The system was not available, as it claims to be, during kill-5: 60 of 60"
    )
    gates = {sanity_check.gate: sanity_check.held for sanity_check in judge_facts(without_failover()).gates}
    assert not gates["served-during-faults"]


def test_but_not_under_one_that_the_system_does_not_claim_to_serve_under():
    modest = type("Modest", (Store,), {"serves": staticmethod(lambda up: up.n.all)})
    assert judge_rates(without_failover(system=modest)) == []
    assert judge_rates(without_failover(faults=[fault(cleared=10.5, name="pause")])) == []


def test_a_run_waits_for_a_rise_to_end_or_to_be_proved():
    def step(*attempts):
        return waiting.after_faults(facts(*attempts), ns(6), stay_up=0)

    assert step(*degraded(8)) is Next.WAIT
    assert step(*degraded(8), busy(ALL, 8, 12)) is Next.GO_ON
    assert step(*degraded(41)) is Next.STOP


def test_a_pass_says_which_failures_it_excused():
    late = asked("n2", 6, 12, "fail"), busy("n2", 12, 41), busy("n1 n3", 6, 41)
    hiccup = asked("n1", 20.05, 20.5, "fail", "read")
    assert remarks_on_allowed_failures(facts(busy(ALL, 0, 5), *late, hiccup)) == [
        (
            "Some operations failed when the system should have been available, but that is no violation: "
            "8 went to a node that was slow to come back; 1 came at no higher rate than before the faults."
        )
    ]
    assert remarks_on_allowed_failures(facts(busy(ALL, 0, 5), busy(ALL, 6, 41))) == []
