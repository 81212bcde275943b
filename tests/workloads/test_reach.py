"""With its default options, each workload convicts small broken stores and passes their correct twins.

The stores are in `reach/`. A broken one names its anomaly, or the kind of operation that shows it.
"""

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim.environment import USUAL
from splitbrain.plugins import registry
from splitbrain.runner.prepare import prepare
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.options import RunOptions
from tests.workloads.reach.cases import BROKEN, CORRECT

SECONDS = 5
SEEDS = range(1, 5)


def name_of(case):
    return f"{case.workload}-{case.system.__name__}"


def assessed(case, seed):
    with registry.lending({("systems", "store"): case.system}):
        run = prepare(RunOptions("store", on="sim", time_limit=SECONDS, seed=seed))
    return assess(run.resolved, simulate(replace(run.spec, environment=USUAL), run.resolved))


@pytest.mark.parametrize("name", registry.names("workloads"))
def test_each_workload_has_a_correct_and_a_broken_store_and_says_what_it_cannot_show(name):
    assert name in {case.workload for case in CORRECT} & {case.workload for case in BROKEN}
    assert registry.find("workloads", name).value.cannot_show


@pytest.mark.slow
@pytest.mark.parametrize("case", CORRECT, ids=name_of)
def test_a_correct_store_passes(case):
    assert [(each.valid, each.reason) for each in assessed(case, 1).checks if each.valid is not True] == []


@pytest.mark.slow
@pytest.mark.parametrize("case", BROKEN, ids=name_of)
def test_a_broken_store_is_convicted(case):
    found = next(filter(None, (assessed(case, seed).kinds for seed in SEEDS)), ())
    assert found
    assert not {"CRASH", "LIVE"} & set(found), "the store has a mistake besides its bug"
