"""Access lists in a whole cluster."""

import pytest

from splitbrain.faults.plan import Plan
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.run_spec import RunSpec, places
from splitbrain.systems.lock_service import LockService


@pytest.mark.costly
def test_every_client_is_served_by_the_one_worker_that_may_lock_a_file():
    case = RunSpec(
        system="lock-service",
        members=places(LockService.members()),
        workload="register",
        workload_options={"keys": 2},
        settings={"access": {"k0": ["worker2"]}},
        plan=Plan(seed=1, duration=3.0, recovery=0.0),
        seed=1,
        concurrency=3,
        rate=20.0,
        operation_timeout=2.0,
    )
    resolved = open_space("lock-service", (), Limits()).resolve(case)
    outcome = simulate(case, resolved)
    assert assess(resolved, outcome).valid is True
    held = [note for notes in outcome.notes.values() for note in notes if note.kind == "holds"]
    assert {note.node for note in held if note.fields["lock"] == "k0"} == {"worker2"}
    assert len({note.node for note in held if note.fields["lock"] == "k1"}) == 3
    served = {line["process"] for line in outcome.lines if line["type"] == "ok" and line["key"] == "k0"}
    assert served == {0, 1, 2}
