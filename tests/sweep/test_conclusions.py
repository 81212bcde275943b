"""What a sweep concludes from runs that several experiments share, against a model with known answers."""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain import __version__
from splitbrain.errors import UsageError
from splitbrain.faults.plan import Plan
from splitbrain.search.real.progress import Progress
from splitbrain.store.findings.fingerprint import Fingerprint
from splitbrain.sweep.grid import Experiment, Grid, Result, TrialOutline, resumed
from splitbrain.sweep.steps import Observed, Steps
from splitbrain.sweep.sweep import MAX_MISSES, MAX_TRIES_FOR_ANOTHER_WORKER, Sweep
from splitbrain.sweep.verdict import verdict_of_sweep
from tests.fixtures.results import printed, stored

SPACE = SimpleNamespace(
    workloads=["w"], fixed=SimpleNamespace(nodes=None, bugs=()), system=SimpleNamespace(name="model")
)
RIGHT = {
    "harmless": Result.OK,
    "seen at once": Result.BROKEN,
    "seen at the end": Result.BROKEN,
    "strikes a timer": Result.NOT_REACHED,
    "blocks the rival": Result.OK,
    "strikes the same worker": Result.OK,
    "turns the rival away": Result.OK,
    "never comes": Result.NOT_REACHED,
    "no answer afterwards": Result.NOT_JUDGED,
    "undecided at the end": Result.NOT_JUDGED,
}
"""What the fault at a step may do, and the result that it has to get."""


class Model(Steps):
    """Each experiment's `fault` says what it does."""

    per_run = 5
    own_sanity_check = "reached"
    tiers = ("first", "second")

    def extent(self, experiments):
        return "All were struck."

    def next_baseline(self):
        return None

    def learn(self, run, verdict):
        return []

    def plan(self, experiments):
        self.effects = [experiment.fault for experiment in experiments]
        if "no answer afterwards" in self.effects:
            del self.effects[self.effects.index("no answer afterwards") + 1 :]
        return Plan(0, 0.0)

    def observe(self, experiments, run):
        return [
            Observed(
                is_reached=effect not in ("never comes", "strikes a timer"),
                has_struck=effect != "never comes",
                is_tentative=effect == "blocks the rival",
                worker="worker1" if effect == "strikes the same worker" else None,
                is_turned_away=effect == "turns the rival away",
                rival_failed=effect == "turns the rival away",
                unjudged="silence" * (effect == "no answer afterwards"),
                passed=effect not in ("seen at once", "no answer afterwards"),
                broken=frozenset({effect} & {"seen at once"}),
                is_suspect=effect in ("seen at once", "no answer afterwards"),
            )
            for effect in self.effects
        ]

    def verdict(self):
        kinds = {effect for effect in self.effects if effect.startswith("seen")}
        if self.effects.count("harmful in pairs") > 1:
            kinds.add("pair")
        return {
            "reason": "So it went.",
            "violations": [{"kind": kind} for kind in sorted(kinds)],
            "checks": [{"valid": not kinds}],
            "gates": [
                {"gate": "reached", "held": "never comes" not in self.effects},
                {"gate": "served", "held": "undecided at the end" not in self.effects},
            ],
        }


class Unsaved(Grid):
    def save(self, path):
        pass


def grid_of(effects, kind=Unsaved):
    experiments = [
        Experiment(group="f", step=str(n), fault=effect, how=TrialOutline("f"))
        for n, effect in enumerate(effects)
    ]
    return kind(digest="code", experiments=experiments, splitbrain=__version__)


def swept(grid, file=Path(), most_runs=200, kind=Model, **options):
    model = kind({})
    sweep = Sweep(SPACE, model, grid, file, 0, **options)
    for _ in range(most_runs):
        if (case := sweep.next_case(1.0)) is None:
            break
        verdict = model.verdict()
        findings = [Fingerprint(found["kind"], found["kind"], "", "") for found in verdict["violations"]]
        sweep.learn(
            SimpleNamespace(case=case, findings=findings, run=Path("run"), ended=0.0),
            stored(verdict),
            Path("run"),
        )
    return printed(verdict_of_sweep(SPACE, sweep, Progress(), Path()))


@given(st.lists(st.sampled_from(list(RIGHT)), min_size=1, max_size=12))
@pytest.mark.slow
def test_each_experiment_gets_its_own_result_whatever_shares_its_run(effects):
    grid = grid_of(effects)
    verdict = swept(grid)
    assert [experiment.result for experiment in grid.experiments] == [RIGHT[effect] for effect in effects]
    assert (verdict["valid"] is True) == (
        set(effects) <= {"harmless", "blocks the rival", "strikes the same worker", "turns the rival away"}
    )
    for violation in verdict["violations"]:
        assert (violation["cause"]["fault"], violation["cause"]["was_alone"]) == (violation["kind"], True)


@pytest.mark.parametrize(("turns", "tries"), [("aab", 3), ("aaaaaaa", MAX_TRIES_FOR_ANOTHER_WORKER)])
def test_a_write_of_a_worker_is_tried_until_it_has_struck_a_second_one(turns, tries):
    workers = iter(turns)

    class InTurn(Model):
        def observe(self, experiments, run):
            return [Observed(is_reached=True, has_struck=True, worker=next(workers))]

    grid = grid_of(["harmless"])
    assert swept(grid, kind=InTurn)["valid"] is True
    assert len(grid.experiments[0].workers) == tries


def test_a_violation_that_no_experiment_shows_alone_is_reported_without_a_cause():
    verdict = swept(grid_of(["harmful in pairs", "harmless", "harmful in pairs"]))
    assert verdict["valid"] is False
    assert [violation["cause"] for violation in verdict["violations"]] == [None]


def test_a_sweep_resumes_where_it_was_cut_short_but_not_with_other_code(tmp_path):
    file = tmp_path / "sweep.json"
    grid = grid_of(["harmless"] * 10, Grid)
    grid.baselines.append("baseline")
    (tmp_path / "baseline").mkdir()
    for name in ("run.json", "verdict.json"):
        (tmp_path / "baseline" / name).write_text('{"version": 1}')
    assert swept(grid, file, most_runs=1)["valid"] == "unknown"
    verdict = swept(resumed(file, "code"), file, most_runs=1)
    assert (verdict["valid"], verdict["trials"]["ok"]) == (True, 10)
    with pytest.raises(UsageError, match="other options or other code"):
        resumed(file, "edited code")


def test_a_step_of_recovery_that_came_by_chance_is_tried_after_another_fault():
    class Recovering(Model):
        def observe(self, experiments, run):
            return [
                Observed(is_reached=each.group != "after 0", follow_ups=second(each)) for each in experiments
            ]

    def second(first):
        if first.group != "f":
            return []
        return [Experiment(group=f"after {first.step}", step="redo", fault="harmless", how=TrialOutline("f"))]

    verdict = swept(grid_of(["harmless"] * 3), kind=Recovering)
    assert (verdict["valid"], [row["group"] for row in verdict["grid"][3:]]) == (True, ["after 1"])


@pytest.mark.parametrize(("strays", "valid"), [(MAX_MISSES - 1, True), (MAX_MISSES, "unknown")])
def test_a_fault_that_strikes_a_timer_is_aimed_again_for_a_while(strays, valid):
    effects = iter(["blocks the rival", *["strikes a timer"] * strays])

    class Straying(Model):
        def plan(self, experiments):
            self.effects = [next(effects, "harmless")]
            return Plan(0, 0.0)

    assert swept(grid_of(["harmless"]), kind=Straying)["valid"] == valid


def test_a_promising_experiment_is_tried_first_and_keeps_its_row():
    grid = grid_of([*["harmless"] * 20, "seen at once"])
    grid.experiments[-1].is_promising = True
    verdict = swept(grid, most_runs=1)
    assert (verdict["valid"], verdict["grid"][-1]["step"]) == (False, "20")


@pytest.mark.parametrize("fails_fast", [True, False])
def test_a_sweep_that_fails_fast_tries_the_most_promising_experiment_alone(fails_fast):
    grid = grid_of(["harmless", "seen at once"])
    grid.experiments[-1].is_promising = True
    swept(grid, most_runs=1, fails_fast=fails_fast)
    assert bool(list(grid.confirmed())) == fails_fast


def test_an_experiment_that_could_not_be_checked_does_not_hide_behind_another_of_its_kind():
    class SecondUnchecked(Model):
        def observe(self, experiments, run):
            first, *others = super().observe(experiments, run)
            return [first, *(Observed(is_reached=True, has_struck=True) for _ in others)]

    assert swept(grid_of(["seen at once"] * 2), kind=SecondUnchecked)["trials"]["broken"] == 2


@pytest.mark.parametrize("effect", ["blocks the rival", "turns the rival away"])
@pytest.mark.parametrize(("runs", "valid"), [(1, "unknown"), (2, True)])
def test_a_rival_that_did_not_get_through_is_tried_again(effect, runs, valid):
    assert swept(grid_of([effect]), most_runs=runs)["valid"] == valid


def test_what_the_steps_make_of_all_results_can_withhold_the_pass():
    class Doubting(Model):
        def doubts_on(self, experiments):
            return ["None got in."] * all(experiment.rival_failed for experiment in experiments)

    assert swept(grid_of(["turns the rival away"] * 2), kind=Doubting)["reason"] == "None got in."


def test_a_sweep_that_is_stopped_says_which_tiers_are_complete():
    grid = grid_of(["harmless"] * 12)
    for experiment in grid.experiments[:8]:
        experiment.tier = 2
    assert "Complete: tier 1 (first). Add --resume" in swept(grid, most_runs=1)["reason"]


def test_a_miss_that_was_still_to_be_repeated_is_shown_as_a_miss():
    (row,) = swept(grid_of(["never comes"]), most_runs=1)["grid"]
    assert row["cells"]["never comes"]["result"] == "not reached"


def test_a_sweep_of_an_earlier_release_resumes_with_its_findings_and_none_of_its_passes(tmp_path):
    how = {"type": "messages", "operation": "f"}
    found = {"kind": "TWICE", "finding": "twice", "summary": "Twice.", "run": "run", "found_after": 1.0}
    cells = [{"result": "ok"}, {"result": "broken", "found": [found], "was_alone": True}]
    experiments = [
        {"group": "f", "step": "s", "fault": "kill", "how": how, "strays": 0, **cell} for cell in cells
    ]
    (tmp_path / "sweep.json").write_text(
        json.dumps({"version": 1, "digest": "code", "experiments": experiments})
    )
    assert [one.result for one in resumed(tmp_path / "sweep.json", "code").experiments] == [Result.BROKEN]
