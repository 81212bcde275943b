"""One table: no defect of the runs passes in any command that makes many runs.

Each command is given the same made-up results, at the place where it would make a run.
"""

import datetime as dt
from contextlib import closing
from dataclasses import dataclass, field
from itertools import cycle
from pathlib import Path
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from splitbrain.campaign import summary as campaign_summary
from splitbrain.campaign.execute import open_campaign
from splitbrain.campaign.journal import CampaignJournal
from splitbrain.campaign.matrix import searches as matrix_searches
from splitbrain.campaign.matrix import summary as matrix_summary
from splitbrain.campaign.matrix.matrix import Column, searches
from splitbrain.campaign.matrix.targets import targets
from splitbrain.judging.conclusion.tally import Tally
from splitbrain.runner.prepare import RunOptions
from splitbrain.search.crash_points import CrashSearch, scenario
from splitbrain.search.diagnosis.bisect import search as bisect_search
from splitbrain.search.diagnosis.bisect.revision_runs import Shown
from splitbrain.search.diagnosis.bisect.suspects import Commit, Suspects
from splitbrain.search.explore import explore
from splitbrain.search.extent import LEAST_RUNS
from splitbrain.search.generate.space import Limits, open_space
from splitbrain.search.mutate import search as mutate_search
from splitbrain.search.real import space as real_space
from splitbrain.search.real.cases import RealCase
from splitbrain.search.real.progress import CaseRun, Progress
from splitbrain.search.real.verdict import verdict_of as verdict_of_real
from splitbrain.search.replay.regression import Regression
from splitbrain.search.results import ViolatedKind
from splitbrain.search.task import Task
from splitbrain.search.verdict import verdict_of, verdict_of_crashes
from splitbrain.simulation.repetition import repeat
from splitbrain.simulation.replay_file import read_replay
from splitbrain.store.run_journals import RunResult
from splitbrain.sweep.grid import Crash, Experiment, Grid, Result
from splitbrain.sweep.verdict import verdict_of_sweep
from tests.campaign.tin import let_short_nights_pass

TESTS = Path(__file__).parents[1]
NOW = dt.datetime(2026, 11, 21, tzinfo=dt.UTC)
BUG = "ack-before-sync"
SERVED = {"read": (50, 50), "write": (50, 50)}


@dataclass(frozen=True)
class Defect:
    """The fields of each run, and the circumstances of the command."""

    fields: dict = field(default_factory=dict)
    is_interrupted: bool = False
    bugs: tuple = ()
    only_seed: int | None = None

    def run(self, seed):
        fields = self.fields if self.only_seed in (None, seed) else {}
        return RunResult(
            system="kv", started="", seed=seed, **{"verdict": "valid", "functions": SERVED, **fields}
        )

    @property
    def runs(self):
        return [self.run(seed) for seed in range(LEAST_RUNS)]

    @property
    def tally(self):
        return Tally.of(self.runs, interrupted=self.is_interrupted)


DEFECTS = {
    "never succeeds": Defect({"functions": {**SERVED, "read": (50, 0)}}),
    "always undecided": Defect({"verdict": "unknown", "reason": "Out of time.", "causes": ("not-decided",)}),
    "one outage": Defect(
        {"verdict": "unknown", "reason": "Silent.", "causes": ("busy-machine",)}, only_seed=1
    ),
    "interrupted": Defect(is_interrupted=True),
    "missed bug": Defect(bugs=(BUG,)),
    "a property raises": Defect({"verdict": "unknown", "reason": "It raised.", "causes": ("set-up",)}),
}


def searched(defect, monkeypatch):
    def run(seed):
        if seed == LEAST_RUNS:
            raise KeyboardInterrupt
        return defect.run(seed)

    monkeypatch.setattr(Task, "prepare", lambda _: run)
    task = Task("kv", defect.bugs, Limits(faults=("kill",)))
    return explore(task, seeds=LEAST_RUNS + defect.is_interrupted)


def simulated_search(defect, monkeypatch, _folder):
    return verdict_of(searched(defect, monkeypatch), {}).valid is True


def every_crash(defect, _monkeypatch, _folder):
    case = scenario(open_space("kv", defect.bugs, Limits()))
    return verdict_of_crashes(CrashSearch(case, LEAST_RUNS, defect.tally, (), 1.0), {}).valid is True


def real_runs(defect):
    space = real_space.open_space(RunOptions("kv", on="local", faults=(), bugs=defect.bugs))
    runs = [replace(run, workload=name) for run, name in zip(defect.runs, cycle(space.workloads))]
    size = next(iter(space.rooms))
    case_runs = [CaseRun(RealCase(run.seed, run.workload, size, {}, False), None, run, 1.0) for run in runs]
    return space, Progress(case_runs, interrupted=defect.is_interrupted)


def real_search(defect, _monkeypatch, _folder):
    return verdict_of_real(*real_runs(defect), 0).valid is True


def sweep(defect, _monkeypatch, _folder):
    """Each run is a trial. One in which a read keeps failing afterwards is not judged."""
    space, progress = real_runs(defect)
    result = Result.NOT_JUDGED if defect.fields else Result.OK
    trials = [
        Experiment(group="f", step=str(n), fault="kill", how=Crash("kill", None), result=result)
        for n in range(3)
    ]
    steps = SimpleNamespace(doubts=[], remarks=[], learned_from=[], faults={}, tiers=())
    steps.extent = steps.caveats = steps.doubts_on = steps.messages = lambda _: ""
    swept = SimpleNamespace(grid=Grid(digest="", experiments=trials), steps=steps, is_learning=False)
    return verdict_of_sweep(space, swept, progress, Path()).valid is True


def campaign(defect, monkeypatch, folder):
    let_short_nights_pass(monkeypatch)
    bug = f'bug = "{BUG}"\n' if defect.bugs else ""
    (folder / "night.toml").write_text(f'runs = 9\n[[tests]]\nsystem = "kv"\nfaults = "kill"\n{bug}')
    opened = open_campaign(folder / "night.toml", folder / "store", NOW)
    with CampaignJournal(opened.folder) as journal:
        journal.append(RunResult(number=1, system="kv", started="", verdict="invalid"))  # the canary
        for run in defect.runs:
            journal.append(replace(run, number=2 * run.seed))
    return campaign_summary.summarise(opened, NOW.date(), interrupted=defect.is_interrupted).valid is True


def bug_matrix(defect, monkeypatch, folder):
    """The defect is the control's, and a missed bug is that of the search for it."""
    control = verdict_of(searched(Defect(defect.fields, defect.is_interrupted), monkeypatch), {})
    violation = ViolatedKind(
        kind="LIN", summary="A write was lost.", runs=1, seeds=(0,), file=None, replay=None
    )
    hit = control if defect.bugs else replace(control, valid=False, runs=1, violations=(violation,))

    def child(call, *_):
        options, _store = call.args
        return SimpleNamespace(wait=lambda: hit if options.bugs else control)

    monkeypatch.setattr(matrix_searches, "Child", child)
    chosen = targets(["kv"], [BUG])
    columns = [Column("sim")]
    found = [matrix_searches.carry_out(search, folder, 1) for search in searches(chosen, columns)]
    return matrix_summary.summarise(chosen, columns, found, cut_short=False).valid is True


def mutate(defect, monkeypatch, _folder):
    """A mutant survives if its search passes."""
    search = searched(defect, monkeypatch)
    monkeypatch.setattr(mutate_search, "explore", lambda *_, **__: search)
    mutants = mutate_search.select("kv", Limits(), sample=1)
    return mutate_search._Job(search.task, mutants, LEAST_RUNS, 60).prepare()(0).outcome == "survived"


def replay(defect, _monkeypatch, _folder):
    shown = repeat(read_replay(TESTS / "replays" / f"kv-{BUG}.json"), bugs=())
    return Regression("gone", shown, LEAST_RUNS, seeded=defect.bugs, tally=defect.tally).verdict.valid is True


def bisect(defect, monkeypatch, _folder):
    """The second of two commits fails. Naming it clears the first one, whose runs have the defect."""
    checked_out = []

    def results(numbers):
        for number in numbers:
            run = defect.run(number)
            fails = checked_out[-1] == "2"
            yield number, Shown("lost", ("LIN",)) if fails else Shown(objection=run.reason, run=run)

    monkeypatch.setattr(bisect_search.Bisection, "_results", lambda *given: closing(results(given[-1])))
    trials = SimpleNamespace(tree=SimpleNamespace(check_out=checked_out.append))
    suspects = Suspects("0", [Commit("1", ("0",)), Commit("2", ("1",))])
    bisection = bisect_search.Bisection(
        trials, suspects, set(), 60, lambda: defect.is_interrupted, lambda *_: None
    )
    return bisection.find().commit == "2"


COMMANDS = (simulated_search, every_crash, real_search, sweep, campaign, bug_matrix, mutate, replay, bisect)
NOT_APPLICABLE = {(bisect, "missed bug"), (bisect, "one outage")}
"""A bisection looks for the revisions that lack the bug, and takes no evidence from an undecided run."""


@pytest.mark.parametrize("command", COMMANDS)
def test_runs_without_a_defect_pass(command, monkeypatch, tmp_path):
    assert command(Defect(), monkeypatch, tmp_path)


@pytest.mark.parametrize(
    ("command", "defect"),
    [(command, name) for command in COMMANDS for name in DEFECTS if (command, name) not in NOT_APPLICABLE],
)
def test_runs_with_a_defect_do_not_pass(command, defect, monkeypatch, tmp_path):
    assert not command(DEFECTS[defect], monkeypatch, tmp_path)
