"""The set and the queue: unique values, and final operations that wait until the cluster has recovered."""

from collections import deque
from random import Random

import pytest

from splitbrain import build_history, check
from splitbrain.generators import Completion, Invocation
from splitbrain.generators.dry_run import imperfect, simulate
from splitbrain.workloads.final import FIRST_PROBE
from splitbrain.workloads.queues import QueueWorkload
from splitbrain.workloads.sets import SetWorkload

SECOND = 1_000_000_000
MILLISECOND = SECOND // 1000


def finally_(workload, answer):
    """Return the completions of the final operations, where `answer(invocation)` is (type, value)."""

    def respond(invocation, _number):
        return Completion(invocation, *answer(invocation), invocation.time + MILLISECOND)

    events = simulate(workload.final_generator(workload.settle({}), Random(1)), respond, concurrency=3)
    return [each for each in events if isinstance(each, Completion)]


@pytest.mark.parametrize(("workload", "write"), [(SetWorkload(), "add"), (QueueWorkload(), "enqueue")])
def test_no_value_is_written_twice_in_a_run(workload, write):
    main = simulate(workload.generator(workload.settle({}), Random(1)), imperfect, limit=300)
    last = [each.invocation for each in finally_(workload, lambda _: ("ok", None))]
    values = [each.value for each in main + last if isinstance(each, Invocation) and each.f == write]
    assert len(values) > 150
    assert len(set(values)) == len(values)


def test_final_reads_begin_after_every_client_could_write_and_replicas_could_catch_up():
    def answer(invocation):
        return ("info" if invocation.process % 3 == 0 and invocation.time < 5 * SECOND else "ok"), []

    reads = [each for each in finally_(SetWorkload(), answer) if each.invocation.f == "final-read"]
    assert sorted(each.process % 3 for each in reads) == [0, 1, 2]
    assert all(each.invocation.time >= 7 * SECOND for each in reads)


def test_a_client_whose_node_never_returns_keeps_no_other_from_reading():
    ended = finally_(SetWorkload(), lambda invocation: ("fail" if invocation.process == 0 else "ok", []))
    assert {each.process for each in ended if each.invocation.f == "final-read" and each.type == "ok"} == {
        1,
        2,
    }
    assert ended[-1].time < 30 * SECOND


def test_the_drain_outlasts_errors_and_waits_for_a_message_that_is_delivered_again():
    queue = deque(range(500))
    held_back = [500]

    def answer(invocation):
        if invocation.f == "enqueue":
            queue.append(invocation.value)
            return "ok", None
        if invocation.time < 8 * SECOND:
            return "fail", None
        if invocation.time > 10 * SECOND and held_back:
            queue.append(held_back.pop())
        return "ok", queue.popleft() if queue else None

    ended = finally_(QueueWorkload(), answer)
    assert [each.value for each in ended if each.value in range(501)] == list(range(501))
    assert (ended[-1].type, ended[-1].value) == ("ok", None)
    assert len(ended) < 700


@pytest.mark.costly
def test_a_drain_that_gets_one_message_again_and_again_ends_and_the_verdict_names_it():
    ended = finally_(
        QueueWorkload(), lambda invocation: ("ok", None if invocation.f == "enqueue" else FIRST_PROBE)
    )
    assert ended[-1].time < 10 * SECOND
    lines = [
        {"process": 0, "type": kind, "f": each.invocation.f, "value": each.invocation.value or value}
        for each in ended[:100]
        for kind, value in (("invoke", None), ("ok", each.value))
    ]
    verdict = check(build_history(lines), model="drained-queue")
    assert verdict.valid == "unknown"
    assert f"element {FIRST_PROBE} came out 97 times at the end and blocks 2 others" in verdict.reason


@pytest.mark.parametrize(("lag", "rounds"), [(0, 1), (4, 3), (99, 9)])
def test_final_reads_are_repeated_until_the_replica_has_caught_up_or_its_time_has_passed(lag, rounds):
    workload = SetWorkload()
    added = []
    workload.catch_up_seconds = 8

    def answer(invocation):
        if invocation.f == "add":
            added.append(invocation.value)
        return "ok", [] if invocation.process == 0 and invocation.time < lag * SECOND else list(added)

    assert sum(each.invocation.f == "final-read" for each in finally_(workload, answer)) == 3 * rounds


def test_nodes_that_agree_on_an_old_state_are_asked_again():
    workload = SetWorkload()
    workload.catch_up_seconds = 8
    assert finally_(workload, lambda _: ("ok", []))[-1].time >= 10 * SECOND


def test_lateness_is_a_violation_only_where_linearizability_is_claimed_in_so_many_words():
    from splitbrain.checkers.models.workloads import PromptSet
    from splitbrain.servers import Servers
    from splitbrain.spec.resolve import resolve_parts

    def is_strict(**attributes):
        system = type("Store", (Servers,), attributes)
        return isinstance(resolve_parts(system, (), SetWorkload, {}).model, PromptSet)

    assert not is_strict()
    assert not is_strict(checked_properties=("serializable",))
    assert is_strict(checked_properties=("linearizable",))


def test_a_set_is_checked_for_linearizability_if_that_is_asked_for():
    from splitbrain.servers import Servers
    from splitbrain.spec.resolve import resolve_parts

    resolved = resolve_parts(type("Store", (Servers,), {}), (), SetWorkload, {}, ["linearizable"])
    assert (resolved.model.name, resolved.of_history) == ("grow-set", ("linearizable",))
