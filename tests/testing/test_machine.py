"""Hypothesis drives a cluster as a state machine, and prints a failure as steps that can be pasted."""

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

from splitbrain.testing import Cluster, ClusterMachine, ViolationFound


def run(machine, examples):
    phases = [Phase.generate, Phase.shrink]
    chosen = settings(
        max_examples=examples,
        stateful_step_count=15,
        deadline=None,
        database=None,
        derandomize=True,
        phases=phases,
    )
    run_state_machine_as_test(machine, settings=chosen)


def pasted_steps(failure):
    return [line for line in "\n".join(failure.__notes__).splitlines() if line.startswith("state")]


@pytest.mark.slow
@pytest.mark.parametrize("system", ["kv", "paxos", "raft", "two-phase-commit"])
def test_a_correct_system_passes(system):
    machines = []

    class Machine(ClusterMachine):
        def make_cluster(self):
            machines.append(self)
            return Cluster(system)

    run(Machine, 8)
    assert any(operation.outcome == "ok" for machine in machines for operation in machine.invoked)


@pytest.mark.slow
def test_a_violation_is_shrunk_to_a_few_steps_that_fail_when_pasted(tmp_path):
    class Machine(ClusterMachine):
        faults = ("power-cut",)

        def make_cluster(self):
            return Cluster("kv", workload="register", bugs=["ack-before-sync"], directory=tmp_path)

    with pytest.raises(ViolationFound, match="replay file") as raised:
        run(Machine, 200)
    steps = pasted_steps(raised.value)
    assert len(steps) <= 8
    with pytest.raises(ViolationFound):
        exec("\n".join(steps), {"Machine": Machine})


@pytest.mark.slow
def test_a_users_own_rule_and_invariant_take_part(tmp_path):
    class Machine(ClusterMachine):
        def make_cluster(self):
            return Cluster("raft", nodes=3, directory=tmp_path)

        @rule()
        def restart_the_leader(self):
            self.cluster.restart(self.cluster.leader())
            self.cluster.leader()

        @invariant()
        def there_is_only_one_election(self):
            assert len(self.cluster.notes("elected")) == 1

    with pytest.raises(AssertionError, match="The run violated no property") as raised:
        run(Machine, 20)
    assert len([step for step in pasted_steps(raised.value) if "election" not in step]) <= 4
