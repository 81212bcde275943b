"""Which runs `decide` asks for, and whose verdict counts. Small simulated stores supply the runs."""

import dataclasses
from pathlib import Path

import pytest
from msgspec.structs import replace

from splitbrain.backends.sim.environment import USUAL
from splitbrain.faults.plan import PlannedFault
from splitbrain.judging.repeats.decide import decide
from splitbrain.judging.repeats.requests import OF_A_RUN, OF_A_SEARCH, OF_THIS_RUN, Purpose, carry_out
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.simulation.check_case import SimulatedRun
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from tests.simulation.test_follow_up import LESSENED, STALLING, short_case
from tests.simulation.test_stalls import with_impatient_clients

REFUSING = Path(__file__).parents[1] / "programs/stores/refusing.py"
KILL = PlannedFault("kill-1", "kill", 0.1, at=0.05)
PAUSE = PlannedFault("pause-1", "pause", 0.1, at=1.0)
EXACT, REAL = True, False


def refusing(name):
    options = RunOptions(f"{REFUSING}:{name}", "sim", seed=1, time_limit=10, rate=30)
    return replace(prepare(options).spec, environment=USUAL)


CASES = {
    "correct": lambda: short_case("quorum-kv", faults=(KILL,)),
    "standbys": lambda: refusing("Standbys"),
    "shards": lambda: refusing("Shards"),
    "loses a shard": lambda: refusing("LosesAShard"),
    "falls silent": lambda: refusing("FallsSilent"),
    "never serves": lambda: refusing("NeverServes"),
    "slow": lambda: with_impatient_clients("SlowAndBroken", "slow_until=7").spec,
    "slow and wrong": lambda: with_impatient_clients("SlowAndWrong", "slow_until=7").spec,
    "refuses a part": lambda: short_case(f"{LESSENED}:Single", "how=refuses", "share=0.3", faults=(KILL,)),
    "shaken": lambda: short_case(
        f"{STALLING}:ShakenByEarlyRestart", "lag=0.4", faults=(KILL,), duration=0.15, operation_timeout=0.25
    ),
}


def decided(case, budget, is_exact=EXACT):
    """Return the purposes of the runs that are asked for, each once, and the run that counts."""
    purposes = []

    def made(case):
        resolved = resolve(case)
        return dataclasses.replace(SimulatedRun.of(simulate(case, resolved), resolved), is_exact=is_exact)

    def make(request):
        purposes.append(request.purpose.name.lower())
        return made(request.case)

    final = carry_out(decide(made(case), budget), make)
    return " ".join(dict.fromkeys(purposes)), final


def word_for(run):
    return " ".join(run.assessment.kinds or run.assessment.doubts) or "valid"


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "budget", "is_exact", "purposes", "word"),
    [
        ("correct", OF_A_SEARCH, EXACT, "", "valid"),
        ("standbys", OF_A_SEARCH, EXACT, "control", "valid"),
        ("shards", OF_THIS_RUN, EXACT, "control", "not-checked"),
        ("shards", OF_A_RUN, EXACT, "control with_its_control", "valid"),
        ("shards", OF_A_RUN, REAL, "control with_its_control", "valid"),
        ("loses a shard", OF_THIS_RUN, EXACT, "control", "did-not-serve"),
        ("loses a shard", OF_A_RUN, EXACT, "control with_its_control longer_timeouts", "LIVE"),
        ("loses a shard", OF_A_RUN, REAL, "control with_its_control", "LIVE"),
        ("falls silent", OF_A_RUN, EXACT, "control longer_timeouts with_its_control", "LIVE"),
        ("falls silent", OF_A_RUN, REAL, "control", "LIVE"),
        ("never serves", OF_A_RUN, EXACT, "control with_its_control", "did-not-serve"),
        ("never serves", OF_A_RUN, REAL, "control", "did-not-serve"),
        ("slow", OF_A_RUN, EXACT, "longer_timeouts", "valid"),
        ("slow and wrong", OF_THIS_RUN, EXACT, "longer_timeouts", "did-not-serve"),
        ("slow and wrong", OF_A_RUN, EXACT, "longer_timeouts failing_repeat", "LIN"),
        ("refuses a part", OF_A_RUN, EXACT, "control with_its_control", "did-not-serve"),
        ("refuses a part", OF_A_SEARCH, EXACT, "control with_its_control follow_up longer_timeouts", "LIVE"),
        ("shaken", OF_A_SEARCH, EXACT, "follow_up longer_timeouts", "valid"),
    ],
)
def test_a_run_gets_the_repeats_that_its_verdict_needs(name, budget, is_exact, purposes, word):
    asked, final = decided(CASES[name](), budget, is_exact)
    assert (asked, word_for(final)) == (purposes, word)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("need", "is_known_without_it", "purposes", "without"),
    [
        (("pause",), False, "without_known_faults", ("pause",)),
        (("pause",), True, "without_known_faults", ()),
        (("kill",), False, "without_known_faults", ()),
        (("partition",), False, "", ()),
    ],
    ids=["a second bug", "a second known one", "only the known one", "not in this run"],
)
def test_a_known_finding_hides_no_other(need, is_known_without_it, purposes, without):
    late_kill = replace(KILL, at=2.0)
    case = short_case(f"{REFUSING.with_name('after_the_block.py')}:Forgets", faults=(PAUSE, late_kill))
    budget = dataclasses.replace(
        OF_A_SEARCH,
        is_known=lambda run: run.made.case.faults == case.faults or is_known_without_it,
        needs=lambda _run: [need],
    )
    asked, final = decided(case, budget)
    assert (asked, word_for(final), final.without) == (purposes, "LIN", without)


@pytest.mark.costly
def test_an_outage_without_the_faults_of_a_known_finding_is_not_dropped():
    case = short_case(f"{REFUSING.with_name('after_the_block.py')}:Forgets", faults=(replace(KILL, at=2.0),))
    budget = dataclasses.replace(OF_A_SEARCH, is_known=lambda _run: True, needs=lambda _run: [("kill",)])
    requests = decide(SimulatedRun.of(simulate(case, resolve(case)), resolve(case)), budget)
    other = refusing("NeverServes")

    def make(request):
        made = other if request.case.system == case.system else request.case
        return SimulatedRun.of(simulate(made, resolve(made)), resolve(made))

    final = carry_out(requests, make)
    assert (word_for(final), final.without) == ("did-not-serve", ("kill",))


@pytest.mark.costly
def test_a_repeat_that_passes_does_not_take_the_place_of_a_violation():
    def made(case):
        return SimulatedRun.of(simulate(case, resolve(case)), resolve(case))

    def make(request):
        return made(CASES["correct"]() if request.purpose is Purpose.WITH_ITS_CONTROL else request.case)

    assert word_for(carry_out(decide(made(CASES["falls silent"]()), OF_A_RUN), make)) == "LIVE"
