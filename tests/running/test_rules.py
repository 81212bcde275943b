"""A command of a running system counts only on evidence."""

import random

import pytest
from msgspec.structs import replace

from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.judging.rules.attempts import Attempt
from splitbrain.judging.rules.judgement import judge_facts
from tests.judging.stories import NODES, asked, ending, facts, fault, node, ns

ENDPOINTS = [node(name, up_when="attached") for name in NODES]
TIMES = (10, 20, 30)
CHANGED = {"before": "a", "answer": "b", "changed": True}


def command(began, name="stop", *, lasts=False, **begun):
    outcomes = {"begin": {"code": 0, "status": "", "output": "", **begun}, "end": {"code": 0, "lasts": lasts}}
    evidence = tuple({"action": "RunCommand", "step": step, "outcome": own} for step, own in outcomes.items())
    return fault(began, began + 3, name=name, took_effect=None, evidence=evidence)


def traffic(*outages, status="fail"):
    """Return attempts for 40 s. Those of n2 fail in some spans."""
    return [
        replace(attempt, status=status, error="refused")
        if attempt.node == "n2" and any(ns(start) <= attempt.invoked < ns(end) for start, end in outages)
        else attempt
        for attempt in asked("n1 n2 n3", 0, 40)
    ]


def judged(attempts, faults):
    return judge_facts(facts(attempts, faults=faults, changed=ENDPOINTS, ending=ending(healed=33)))


def without_effect(attempts, faults):
    [sanity_check] = [
        sanity_check
        for sanity_check in judged(attempts, faults).gates
        if sanity_check.gate == "faults-took-effect"
    ]
    return sorted(sanity_check.observed.get("missing", ()))


def test_failures_that_clients_saw_are_evidence():
    faults = [command(time) for time in TIMES]
    assert without_effect(traffic(*((time, time + 3) for time in TIMES)), faults) == []
    assert without_effect(traffic(), faults) == ["stop-10", "stop-20", "stop-30"]


def test_a_changed_probe_is_evidence_unless_the_command_failed():
    assert without_effect(traffic(), [command(10, **CHANGED)]) == []
    assert without_effect(traffic((10, 13)), [command(10, code=1, **CHANGED)]) == ["stop-10"]


def test_an_operation_that_hung_is_evidence():
    quick = [replace(attempt, ended=attempt.invoked + ns(0.01)) for attempt in traffic()]
    hung = Attempt(node="n2", f="read", invoked=ns(10.2), ended=ns(13), status="ok")
    assert without_effect([*quick, hung], [command(10)]) == []
    assert without_effect([*traffic(), hung], [command(10)]) == ["stop-10"]  # all are slow there


def test_a_standstill_is_compared_with_typical_latency_and_not_with_connecting():
    def distant(*stalls):
        """Return attempts of 0.05 s, of which the first also connects. None is served during a stall."""
        attempts = []
        for began in (step / 10 for step in range(400)):
            ended = (
                next((end for start, end in stalls if start <= began < end), began) + 0.05 + 0.2 * (not began)
            )
            attempts.append(Attempt(node="n1", f="read", invoked=ns(began), ended=ns(ended), status="ok"))
        return attempts

    straggler = Attempt(node="n1", f="read", invoked=ns(10.5), ended=ns(11.6), status="ok")
    assert without_effect(distant((10.5, 11.6)), [command(10)]) == []
    assert without_effect([*distant(), straggler], [command(10)]) == ["stop-10"]
    assert without_effect(distant((3, 4), (10.5, 11.6)), [command(10)]) == ["stop-10"]  # it has that habit


def test_one_or_two_operations_decide_nothing():
    def doubts(count):
        errors = [
            Attempt(node="n3", f="read", invoked=ns(n), ended=ns(n), status="info") for n in range(count)
        ]
        return [
            check.reason
            for check in judged([*asked("n1 n2", 0, 40), *errors], []).checks
            if check.valid is not True
        ]

    assert doubts(2) == []
    assert doubts(3) != []


def test_a_late_recovery_names_the_option_for_more_time():
    def is_named(*outages):
        return any("--recovery" in remark for remark in judged(traffic(*outages), [command(10)]).remarks)

    assert (is_named((10, 13)), is_named((10, 40))) == (False, True)


def test_most_occurrences_have_to_take_effect():
    faults = [command(time) for time in TIMES]
    assert without_effect(traffic((10, 13), (20, 23)), faults) == []
    assert without_effect(traffic((10, 13)), faults) == ["stop-20", "stop-30"]


def test_a_command_that_fails_once_is_not_made_up_for():
    faults = [command(10, **CHANGED), command(20, **CHANGED), command(30, code=255)]
    assert without_effect(traffic(), faults) == ["stop-30"]


def test_what_one_fault_leaves_behind_is_no_evidence_of_the_next():
    assert without_effect(traffic((10, 22)), [command(10), command(20, "nothing")]) == ["nothing-20"]


def test_the_loss_of_a_role_is_evidence():
    assert without_effect(traffic((0, 7), (10, 40)), [command(10)]) == []


def test_a_few_failures_are_evidence_where_nothing_else_fails():
    one_each = [Attempt(node=name, f="read", invoked=ns(11), ended=ns(11), status="info") for name in NODES]
    few = [attempt for attempt in traffic() if attempt.invoked < ns(14)]
    assert without_effect([*few, *one_each], [command(10)]) == []
    assert without_effect([*few, *one_each[1:]], [command(10)]) == ["stop-10"]


def test_a_recovery_is_no_evidence():
    assert without_effect(traffic((1, 20)), [command(20)]) == ["stop-20"]


def test_a_promotion_has_to_happen_only_once():
    def promotions(first, *answers):
        later = [
            command(time, lasts=True, code=1, **own) for time, own in zip(TIMES[1:], answers, strict=True)
        ]
        return [command(10, lasts=True, **first), *later]

    assert without_effect(traffic((0, 10)), promotions({}, {}, {})) == []
    assert without_effect(traffic(), promotions(CHANGED, {"answer": "b"}, {"answer": "b"})) == []
    assert without_effect(traffic(), promotions(CHANGED, {"answer": "b"}, {"answer": "c"}))  # a slow clock
    assert without_effect(traffic((10, 13)), promotions({}, {}, {}))  # a hiccup
    assert without_effect(traffic((0, 10), (15, 40)), promotions({}, {}, {}))  # it did not last


@pytest.mark.parametrize("share", [0.003, 0.01, 0.03, 0.1, 0.3])
def test_errors_that_come_by_chance_are_no_evidence(share):
    for seed in range(10):
        draw = random.Random(seed).random
        noisy = [replace(each, status="info") if draw() < share else each for each in traffic()]
        assert without_effect(noisy, [command(10), command(20)])


def test_an_endpoint_that_only_gave_errors_is_no_standby():
    def doubts(status):
        checks = judged(traffic((0, 40), status=status), []).checks
        return [check.reason for check in checks if check.valid is not True]

    assert ["other nodes served at the same time" in doubt for doubt in doubts("fail")] == [True]
    assert doubts("info") == ["No operation was ever served by n2. The commonest error: refused."]


def test_nothing_is_said_of_crashes_but_that_they_were_not_seen():
    judgement = judged(traffic(), [])
    assert "crash" not in [check.checker for check in judgement.checks]
    assert sum(remark.startswith("Not seen") for remark in judgement.remarks) == 1


@pytest.mark.parametrize(("lags", "valid"), [(True, "unknown"), (False, False)])
def test_a_replica_that_lags_convicts_no_running_system_but_two_that_diverge_do(lags, valid):
    violation = Violation("missing-elements", "Some are missing on a node.", {"lags": lags})
    checked = CheckResult("g-set", False, "anomalies", violation.summary, [violation])
    [check, *_] = judge_facts(facts(traffic(), changed=ENDPOINTS, ending=ending(healed=33)), [checked]).checks
    assert (check.valid, "A replica lags" in check.headline) == (valid, lags)


@pytest.mark.parametrize(("frozen", "missing"), [({"n2"}, []), (set(NODES), ["stop-10"])])
def test_on_a_starved_machine_a_hang_counts_only_if_other_endpoints_answered(frozen, missing):
    attempts = [
        Attempt(
            node=name, f="read", invoked=ns(began), ended=ns(13 if is_held else began + 0.01), status="ok"
        )
        for began in (step / 10 for step in range(400))
        for name in NODES
        for is_held in [name in frozen and 10.5 <= began < 13]
    ]
    starved = ending(healed=33, starved="it was busy")
    gates = judge_facts(facts(attempts, faults=[command(10)], changed=ENDPOINTS, ending=starved)).gates
    [sanity_check] = [sanity_check for sanity_check in gates if sanity_check.gate == "faults-took-effect"]
    assert sorted(sanity_check.observed.get("missing", ())) == missing
