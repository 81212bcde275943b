"""Nothing is called lost or dead before the run has waited for it, and nothing passes without being asked."""

from dataclasses import replace

import pytest
from msgspec import structs

from splitbrain import generators as gen
from splitbrain.backends.incarnations import OWN_PROTOCOL, IncarnationRecord, NodeRecord
from splitbrain.generators import Completion
from splitbrain.generators.dry_run import simulate
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.rules.waiting import bounds_of
from splitbrain.runner.read_back import Conversations
from splitbrain.spec.ending import Unanswered
from splitbrain.workloads.queues import FifoQueue, QueueWorkload
from tests.judging.stories import asked, ending, facts, ns


@pytest.mark.parametrize("kind", [QueueWorkload, FifoQueue])
@pytest.mark.parametrize(("visible_at", "least", "most"), [(0, 3, 10), (30, 30, 40), (999, 60, 70)])
def test_the_drain_waits_only_while_a_message_is_missing(kind, visible_at, least, most):
    workload = kind()
    queue = [(ns(visible_at), "hidden")]
    enqueue = gen.Invocation("enqueue", "queue", "hidden", 0, 0)
    workload.take_completion(Completion(enqueue, "ok", "hidden", 0))

    def respond(invocation, _number):
        if invocation.f == "enqueue":
            queue.insert(0, (0, invocation.value))
            return Completion(invocation, "ok", invocation.value, invocation.time + 10)
        message = queue.pop(0)[1] if queue and queue[0][0] <= invocation.time else None
        return Completion(invocation, "ok", message, invocation.time + 10)

    drain = workload.final_generator(workload.settle({}), None)
    *_, last = simulate(drain, respond, concurrency=1, limit=10_000)
    assert ns(least) <= last.time <= ns(most)


def test_a_script_ignores_the_end_of_an_operation_that_it_did_not_send():
    def script(thread):
        if thread == 0:
            yield {"f": "read", "key": "x"}, 0

    scripts = Conversations(script, 2)
    context = gen.Context.start(2)
    for thread in range(2):
        scripts.update(context, Completion(context.only(1 << thread).invocation("write"), "info", None, 0))
    assert scripts.op(context)[0].f == "read"


def recovery_of(story):
    return [check.valid for check in judge_facts(story).checks if check.checker == "recovery"]


@pytest.mark.parametrize(
    ("field", "starved", "expected"),
    [("deaf_nodes", "", False), ("deaf_nodes", "no core", "unknown"), ("lost_locks", "", "unknown")],
)
def test_a_run_does_not_pass_if_the_examiner_has_asked_in_vain(field, starved, expected):
    story = facts(asked("n1 n2 n3", 0, 40), ending=ending(starved=starved))
    assert recovery_of(story) == []
    unanswered = structs.replace(story.ending, **{field: Unanswered(("n2",), ns(10), ns(40), "not ready")})
    assert recovery_of(replace(story, ending=unanswered)) == [expected]


@pytest.mark.parametrize(
    ("first_start", "until", "passes"), [(40, 40, True), (0, 40, False), (40, 90, False)]
)
def test_a_restart_gets_the_time_that_the_first_start_took_and_no_more(first_start, until, passes):
    lives = [
        IncarnationRecord(started=-ns(first_start + 1), up=-ns(first_start), ended=ns(5), asked="kill"),
        IncarnationRecord(started=ns(5.5), up=ns(6)),
    ]
    nodes = [
        NodeRecord(name=name, protocol=OWN_PROTOCOL, startup=30, lives=lives) for name in ("n1", "n2", "n3")
    ]
    everyone = "n1 n2 n3"
    later = [asked(everyone, until, until + 20)] if passes else []
    story = facts(asked(everyone, 0, 5), asked(everyone, 6, until, "fail"), *later, changed=nodes)
    assert recovery_of(story) == ([] if passes else [False])
    assert bounds_of(story).outage > first_start
