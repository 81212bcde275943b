"""Each node is asked for each kind of operation around each fault, and when that kind fails anywhere."""

from dataclasses import replace
from itertools import pairwise
from random import Random
from types import SimpleNamespace

import pytest

from splitbrain import generators as gen
from splitbrain.plugins import registry
from splitbrain.runner.examiner.load import Examiner
from splitbrain.runner.fact_recorder import FactRecorder
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.simulation.simulate import simulate
from splitbrain.systems.contract import SECOND
from splitbrain.workloads.keyed import keyed_operations
from splitbrain.workloads.mix import VARIED, Leaning, Mix
from splitbrain.workloads.register import VOCABULARY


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


def examined(operations, kinds=("read", "write"), nodes=1, last_change=0, *, is_calm=False, status=None):
    run = prepare(RunOptions("raft", "sim", concurrency=nodes, faults=("kill",)))
    workload = type("Kinds", (run.resolved.workload,), {"functions": kinds})
    resolved = replace(run.resolved, workload=workload)
    status = status or SimpleNamespace(last_change=last_change, settled=is_calm)
    return Examiner(operations, run.spec, resolved, FactRecorder([], run.spec, resolved), lambda: status)


def reads_unless_asked(**more):
    return examined(lambda context: {"f": context.wanted or "read"}, **more)


def writes(invocations):
    return [
        (invocation.process, invocation.time / SECOND)
        for invocation in invocations
        if invocation.f == "write"
    ]


def test_a_lacking_kind_is_asked_for_once_and_not_before_the_faults_or_right_after_one():
    assert writes(sent(reads_unless_asked())) == [(0, 0.4)]
    assert writes(sent(reads_unless_asked(last_change=None))) == []


def test_a_volley_of_short_faults_does_not_put_it_off():
    status = SimpleNamespace(last_change=0, settled=False)

    def read_and_strike(context):
        status.last_change = context.time
        return {"f": context.wanted or "read"}

    assert writes(sent(examined(read_and_strike, status=status), seconds=1))[0] == (0, 0.4)


def test_the_clients_of_each_node_send_it():
    assert [process for process, _ in writes(sent(reads_unless_asked(nodes=2)))] == [0, 1]


def test_a_kind_that_fails_is_tried_again_only_while_others_succeed():
    assert (
        len(writes(sent(reads_unless_asked(), lambda invocation: "ok" if invocation.f == "read" else "fail")))
        == 7
    )
    assert len(writes(sent(reads_unless_asked(), lambda _invocation: "fail"))) == 1


def test_a_node_that_hangs_on_reads_is_asked_for_writes_again_once_the_faults_are_over():
    assert len(writes(sent(reads_unless_asked(is_calm=True), lambda _invocation: "info"))) > 3


def test_a_kind_that_fails_at_one_node_is_asked_of_the_other_until_that_serves():
    operations = examined(
        lambda context: {"f": context.wanted or ("read" if context.time else "write")},
        nodes=2,
        last_change=None,
    )
    invocations = sent(
        operations, lambda one: "ok" if one.f == "read" or one.process == 1 else "fail", seconds=1
    )
    assert [process for process, _ in writes(invocations)] == [0, 1, 0]


@pytest.mark.usefixtures("hardly_any_write")
@pytest.mark.parametrize("name", ["register", "kv", "objects", "sessions", "bank", "queue"])
def test_a_workload_sends_what_is_wanted_whatever_its_mix(name):
    workload = registry.find("workloads", name).value()
    workload.run_mix = Mix(VARIED)
    for seed in range(10):
        operations = workload.generator(workload.settle({}), Random(seed))
        invocations = sent(examined(operations, workload.functions), seconds=5)
        assert {invocation.f for invocation in invocations} >= set(workload.functions)


@pytest.mark.parametrize("seed", range(5))
def test_a_wanted_cas_gets_a_key_with_a_value(seed):
    operations = keyed_operations(VOCABULARY, keys=50, operations_per_key=300, revisit=0, random=Random(seed))
    context = gen.Context.start(1, draw=0)._replace(wanted="cas")
    write, operations = operations.op(context)
    operations = operations.update(context, gen.Completion(write, "ok", write.value, 1))
    cas, _ = operations.op(context)
    assert (write.f, cas.f, cas.key, cas.value[0]) == ("write", "cas", write.key, write.value)


@pytest.mark.costly
@pytest.mark.usefixtures("hardly_any_write")
def test_each_kind_succeeds_between_any_two_scenes_of_a_run():
    run = prepare(RunOptions("kv", "sim", faults=("kill",), time_limit=60, rate=20, seed=1))
    outcome = simulate(run.spec, run.resolved)
    scenes = {fault.id: fault.scene for fault in run.spec.plan.faults}
    records = sorted(
        (each for each in outcome.records if each.began is not None), key=lambda each: each.began
    )
    served = [
        {
            line["f"]
            for line in outcome.lines
            if line["type"] == "ok" and last.cleared < line["time"] < following.began
        }
        for last, following in pairwise(records)
        if scenes[last.id] != scenes[following.id]
    ]
    assert len(served) > 5
    assert all(kinds == set(run.resolved.workload.functions) for kinds in served)
