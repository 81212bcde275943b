"""Hypothesis draws a test's own operations and settings with the faults, shrinks them, and remembers them."""

import dataclasses
import runpy
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, given, seed, settings
from hypothesis import strategies as st
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.errors import Unsatisfiable
from msgspec.structs import replace

from splitbrain.backends.sim.environment import EVEN
from splitbrain.errors import UsageError
from splitbrain.simulation.edits import incidents
from splitbrain.systems import TEMPORARILY_UNAVAILABLE, KeyValueMachine, Node, Role, System
from splitbrain.testing import Case, Inconclusive, ViolationFound, cases, replay, simulate_case

READS = st.just({"f": "read", "key": "x"})
WRITES = st.fixed_dictionaries({"f": st.just("write"), "key": st.just("x"), "value": st.integers(1, 999)})


class Store(Node):
    """Forgets in a crash the values above its `limit`."""

    def setup(self):
        self.machine = KeyValueMachine()

    def serve_any(self, request, operation):
        if operation.get("value", 0) > self.settings["limit"]:
            self.wrote_operation(request, operation)
        else:
            self.persist("operation", request=request, operation=operation)

    def wrote_operation(self, request, operation):
        self.reply(request, self.machine.apply(operation))


class Limited(System):
    name = summary = "limited"
    roles = {"store": Role(Store)}
    settings = {"limit": 10**9}
    tolerates = ("kill",)
    recovery = 0.5


def run_test(strategy, tmp_path, fixed_seed=None, **options):
    """Run a property test; return the cases that it tried, and its failure if any."""
    tried = []

    def test(case):
        tried.append(case)
        simulate_case(case, directory=tmp_path)

    # `seed` switches the database off, so the settings have to come after it.
    seeded = test if fixed_seed is None else seed(fixed_seed)(test)
    try:
        given(strategy)(settings(**{"max_examples": 30, **options})(seeded))()
    except ViolationFound as failure:
        return tried, failure
    return tried, None


@pytest.mark.slow
def test_a_correct_system_passes_with_the_tests_own_operations_under_faults(tmp_path):
    tried, failure = run_test(cases(Limited, operations=READS | WRITES), tmp_path, max_examples=15)
    assert failure is None
    assert any(len(case.operations) > 10 and case.spec.plan.faults for case in tried)


@pytest.mark.slow
def test_settings_operations_and_faults_shrink_together_and_are_remembered(tmp_path):
    limits = st.fixed_dictionaries({"limit": st.integers(300, 2_000)})
    strategy = cases(Limited, operations=READS | WRITES, settings=limits)
    # A database needs `derandomize` off, so the seed is fixed by itself.
    remembering = {
        "database": InMemoryExampleDatabase(),
        "derandomize": False,
        "max_examples": 500,
        "fixed_seed": 0,
    }
    tried, failure = run_test(strategy, tmp_path, **remembering)
    smallest = tried[-1]
    assert smallest.settings == {"limit": 300}
    # A crash at the node's nth effect needs the reads before it, so their number depends on the draw.
    assert [each["value"] for each in smallest.operations if each["f"] == "write"] == [301]
    assert smallest.operations[-1]["f"] == "read"
    assert len(incidents(smallest.spec)) == 1
    if smallest.spec.environment != EVEN:
        # Hypothesis changes one thing at a time. It can't even out the network if the read needs its delay.
        with suppress(Inconclusive):
            simulate_case(
                dataclasses.replace(smallest, spec=replace(smallest.spec, environment=EVEN, overrides=()))
            )
    printed = "".join(failure.__notes__)
    assert "settings={'limit': 300}" in printed
    assert "RunSpec" not in printed
    with pytest.raises(ViolationFound):
        replay(failure.path)
    with pytest.raises(ViolationFound):
        simulate_case(Case.from_replay(failure.path, Limited), directory=tmp_path)
    again, failure = run_test(strategy, tmp_path, **remembering, phases=[Phase.reuse])
    assert (failure.kinds, again[0].spec) == (("LIN",), smallest.spec)


def drawn(strategy, examples):
    found = []

    @given(strategy)
    @settings(max_examples=examples, database=None, deadline=None, suppress_health_check=list(HealthCheck))
    def collect(case):
        found.append(case)

    collect()
    return found


@pytest.mark.costly
def test_nearly_all_examples_are_different_runs():
    assert len({repr(case.spec) for case in drawn(cases(Limited), 100)}) >= 90


@pytest.mark.costly
def test_a_printed_case_can_be_pasted(tmp_path):
    case = drawn(cases(Limited, operations=READS | WRITES), 5)[-1]
    pasted = eval(repr(case), {"Case": Case, "Limited": Limited})
    assert repr(pasted) == repr(case)
    assert simulate_case(pasted, directory=tmp_path) == simulate_case(case, directory=tmp_path)
    with pytest.raises(UsageError, match="damaged"):
        Case.decode(Limited, "eNqL")


@pytest.mark.slow
def test_cases_that_prove_nothing_are_no_pass(tmp_path):
    class Refusing(Node):
        def serve_any(self, request, operation):
            self.refuse(request, TEMPORARILY_UNAVAILABLE, "never")

    class Closed(Limited):
        roles = {"store": Role(Refusing)}
        serves = staticmethod(lambda up: False)

    strategy = cases(Closed, operations=READS, max_operations=1)
    with pytest.raises(Unsatisfiable):
        run_test(strategy, tmp_path, max_examples=1, suppress_health_check=list(HealthCheck))


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ({"operations": st.lists(READS)}, "has to draw one dict"),
        ({"operations": st.just({"f": "raed"})}, "of the workload register: read"),
        ({"settings": {"limt": 1}}, "did you mean limit"),
    ],
)
@pytest.mark.slow
def test_a_mistake_in_the_arguments_is_named(arguments, said, tmp_path):
    with pytest.raises(UsageError, match=said):
        run_test(cases(Limited, **arguments), tmp_path)


@pytest.mark.slow
def test_the_example_of_the_manual_finds_its_seeded_bug(tmp_path):
    example = runpy.run_path(str(Path(__file__).parents[2] / "docs/examples/test_quorums.py"))
    operations = example["reads"] | example["writes"]
    strategy = cases("quorum-kv", operations=operations, settings=example["retries"], bugs=["small-quorum"])
    _, failure = run_test(strategy, tmp_path, max_examples=100, phases=[Phase.generate])
    assert failure.kinds == ("LIN",)
