"""What clients do once a node has hung for as long as a recovery may take."""

from types import SimpleNamespace

import pytest

from splitbrain import generators as gen
from splitbrain.judging.rules.attempts import Attempt, Attempts
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.runner.stalled_clients import StalledClients
from splitbrain.systems.contract import SECOND


@pytest.mark.parametrize(
    ("seconds_each", "has_faults", "sent", "is_patient"),
    [(0.25, False, "write", True), (0.25, True, "write", False), (0.001, False, "read", False)],
    ids=["timeouts", "timeouts under a fault", "refusals"],
)
def test_a_node_that_hangs_on_reads_gets_writes_and_more_time(seconds_each, has_faults, sent, is_patient):
    run = prepare(RunOptions("kv", "local", faults=(), operation_timeout=0.25))
    attempts = Attempts(
        Attempt(
            node="n1",
            f="read",
            invoked=at,
            ended=at + round(seconds_each * SECOND),
            status="info" if at else "ok",
        )
        for at in range(0, 10 * SECOND, SECOND // 4)
    )
    clients = StalledClients(run.spec, run.resolved, attempts)
    interpreter = SimpleNamespace()
    clients.look(10 * SECOND, interpreter, has_faults=has_faults)
    mostly_reads = clients.with_writes(gen.delay(0.1, [*[{"f": "read"}] * 50, {"f": "write", "value": 1}]))
    assert mostly_reads.op(gen.Context.start(1))[0].f == sent
    assert (interpreter.timeout > SECOND // 4) is is_patient


@pytest.mark.parametrize("on", ["local", "sim"])
def test_a_client_that_is_answered_goes_on_reading_while_another_node_hangs(on):
    run = prepare(RunOptions("raft", on, faults=(), operation_timeout=0.25))
    attempts = Attempts(
        Attempt(node="n1", f="read", invoked=at, ended=at + SECOND // 4, status="info" if at else "ok")
        for at in range(0, 20 * SECOND, SECOND // 4)
    )
    clients = StalledClients(run.spec, run.resolved, attempts)
    clients.look(20 * SECOND, SimpleNamespace(), has_faults=True)
    operations = clients.with_writes(gen.delay(0.1, [{"f": "read"}, {"f": "write", "value": 1}]))
    context = gen.Context.start(2)
    for thread, outcome in enumerate(["info", "ok"]):
        read = context.only(1 << thread).invocation("read")
        operations = operations.update(context, gen.Completion(read, outcome, None, 0))
    assert [operations.op(context.only(1 << thread))[0].f for thread in range(2)] == ["write", "read"]
