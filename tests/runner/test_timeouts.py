"""What clients do once a node has hung for as long as a recovery may take."""

from types import SimpleNamespace

import pytest

from splitbrain.judging.rules.attempts import Attempt, Attempts
from splitbrain.runner.examiner.timeouts import Timeouts
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.systems.contract import SECOND


@pytest.mark.parametrize(
    ("seconds_each", "has_faults", "is_patient"),
    [(0.25, False, True), (0.25, True, False), (0.001, False, False)],
    ids=["timeouts", "timeouts under a fault", "refusals"],
)
def test_a_node_that_hangs_gets_more_time(seconds_each, has_faults, is_patient):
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
    clients = Timeouts(run.spec, run.resolved, attempts)
    interpreter = SimpleNamespace()
    clients.look(10 * SECOND, interpreter, has_faults=has_faults)
    assert (interpreter.timeout > SECOND // 4) is is_patient
