"""Each kind of operation goes out during and after each fault."""

from itertools import pairwise
from random import Random

import pytest

from splitbrain import generators as gen
from splitbrain.plugins import registry
from splitbrain.runner.every_kind import EveryKind
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.simulation.simulate import simulate
from splitbrain.systems.contract import SECOND
from splitbrain.workloads.mix import VARIED, Leaning, Mix


@pytest.fixture
def hardly_any_write(monkeypatch):
    monkeypatch.setattr(Leaning, "factor", lambda *_: 50.0)


def sent(generator, outcome=lambda _invocation: "ok", seconds=3):
    """Return some seconds of operations, which two threads send in turn."""
    invocations = []
    for number in range(10 * seconds):
        context = gen.Context.start(2, draw=number)._replace(time=number * SECOND // 10)
        invocation, generator = generator.op(context)
        done = gen.Completion(invocation, outcome(invocation), invocation.value or 1, context.time + 1)
        generator = generator.update(context, invocation).update(context, done)
        invocations.append(invocation)
    return invocations


def reads_unless_asked(groups=1, last_change=0):
    return EveryKind(
        lambda context: {"f": context.wanted or "read"}, ("read", "write"), groups, lambda: last_change
    )


def writes(invocations):
    return [
        (invocation.process, invocation.time / SECOND)
        for invocation in invocations
        if invocation.f == "write"
    ]


def test_a_lacking_kind_is_asked_for_once_and_not_before_the_faults_or_right_after_one():
    assert writes(sent(reads_unless_asked())) == [(0, 0.4)]
    assert writes(sent(reads_unless_asked(last_change=None))) == []


def test_the_clients_of_each_node_send_it():
    assert [process for process, _ in writes(sent(reads_unless_asked(groups=2)))] == [0, 1]


def test_a_kind_that_fails_is_tried_again_only_while_others_succeed():
    assert (
        len(writes(sent(reads_unless_asked(), lambda invocation: "ok" if invocation.f == "read" else "fail")))
        == 7
    )
    assert len(writes(sent(reads_unless_asked(), lambda _invocation: "fail"))) == 1


@pytest.mark.usefixtures("hardly_any_write")
@pytest.mark.parametrize("name", ["register", "kv", "objects", "sessions", "bank", "queue"])
def test_a_workload_sends_what_is_wanted_whatever_its_mix(name):
    workload = registry.find("workloads", name).value()
    workload.run_mix = Mix(VARIED)
    for seed in range(10):
        operations = workload.generator(workload.settle({}), Random(seed))
        invocations = sent(EveryKind(operations, workload.functions, 1, lambda: 0), seconds=5)
        assert {invocation.f for invocation in invocations} >= set(workload.functions)


@pytest.mark.costly
@pytest.mark.usefixtures("hardly_any_write")
def test_each_kind_succeeds_between_any_two_faults_of_a_run():
    run = prepare(RunOptions("kv", "sim", faults=("kill",), time_limit=60, rate=20, seed=1))
    outcome = simulate(run.spec, run.resolved)
    served = [
        {
            line["f"]
            for line in outcome.lines
            if line["type"] == "ok" and last.cleared < line["time"] < following.began
        }
        for last, following in pairwise(outcome.records)
    ]
    assert len(served) > 5
    assert all(kinds == set(run.resolved.workload.functions) for kinds in served)
