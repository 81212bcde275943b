"""Whole searches of modelled clusters (`model.py`), on a virtual clock: the oracle of searches.

The loop, its cases, its follow-ups, the judge and the conclusion are the real ones. Only the process that
would carry a run out is replaced.
"""

import json
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from msgspec import structs

from splitbrain.judging.outage_context import outage_context
from splitbrain.judging.rules.judgement import judge_facts
from splitbrain.judging.second_runs import SecondRun, second_run_of
from splitbrain.runner.prepare import RunOptions
from splitbrain.search.real import follow_up, search
from splitbrain.search.real.budget import Budget
from splitbrain.search.real.space import open_space
from splitbrain.search.real.verdict import verdict_of
from splitbrain.support.child import Child
from splitbrain.systems.contract import SECOND
from splitbrain.verdict import SanityCheck, conclude
from tests.fixtures.results import printed, stored
from tests.judging.model import NEEDED, RECOVERY, STARTUP, TICK, Cluster, Defect, Modelled, Run

FAULTS = ("kill", "pause")
TWO_MINUTES = Budget(120, jobs=1)
ADAPTER = f"""
from splitbrain.servers import Servers

class Modelled(Servers):
    port, recovery, startup, tolerates, workloads = 7000, {RECOVERY}, {STARTUP}, {FAULTS}, ("read-write",)

    def start(self, node): return ["true"]
    def connect(self, node, timeout): pass
    def read(self, db, key): pass
    def write(self, db, key, value): pass
"""


@dataclass(frozen=True)
class World:
    """A system, the machine on which it is searched, and the search's budget."""

    symptom: str | None = None
    """None for the correct twin."""
    trigger: str = "kill"
    """The kind of fault after which, or under which, the symptom shows."""
    gateways: int = 3
    layout: str = "equals"
    is_busy: bool = False
    """Whether the machine is measured to be starved, although clusters can serve on it."""
    overload: tuple[int, int] = (0, 0)
    """The seconds of the search between which it is so starved that all operations time out."""
    budget: Budget = TWO_MINUTES
    seed: int = 0


class WithSpare(Modelled):
    spares = ("api2",)


class CutOffError(Exception):
    pass


class TimedRun(Run):
    """The run of a plan, which `began` some seconds into a search. Its faults come one after another."""

    def __init__(self, world, plan, began, seconds=float("inf")):
        faults = tuple(
            (each["fault"], "api1", max(1, round(each["for"] * SECOND / TICK))) for each in plan["faults"]
        )
        kinds = [kind for kind, *_ in faults]
        defect = None
        if world.symptom and world.trigger in kinds:
            defect = Defect("api1", world.symptom, after=kinds.index(world.trigger))
        super().__init__(
            Cluster(world.gateways, world.layout, faults=faults, defect=defect, seed=plan["seed"])
        )
        self.world = world
        self.plan = plan
        self.began = began
        self.seconds = seconds
        self.is_injecting = False
        self.is_cut_off = True
        self.silent_ticks = 0
        self.record(starved="no core" if world.is_busy else "")
        with suppress(CutOffError):
            while not faults:
                self.tick()
            self.take_steps()
            self.is_cut_off = False

    def facts(self, **how):
        facts = super().facts(**how)
        return replace(facts, system=WithSpare) if self.world.layout == "standby" else facts

    def is_overloaded(self):
        start, end = self.world.overload
        if is_overloaded := start <= self.began + self.now / SECOND < end:
            self.record(starved="no core")
        return is_overloaded

    def tick(self, **how):
        if self.now > self.seconds * SECOND and not self.is_injecting:  # an interrupted run ends its faults
            raise CutOffError
        self.silent_ticks += self.has_shown and not self.is_injecting
        super().tick(**how)

    def inject(self, number, *fault):
        self.is_injecting = True
        super().inject(number, *fault)
        self.faults[-1] = structs.replace(self.faults[-1], id=self.plan["faults"][number]["id"])
        self.is_injecting = False

    @property
    def had_outage(self):
        """Whether the defect has kept clients waiting for longer than the system claims."""
        has_lasted = self.world.symptom in NEEDED or self.silent_ticks * TICK > (RECOVERY + 1) * SECOND
        return self.has_shown and has_lasted

    def judged(self, folder, *, has_served_beside=False):
        facts = replace(self.facts(), second_run=SecondRun(served_beside=has_served_beside))
        judgement = judge_facts(facts, interrupted=self.is_cut_off)
        return conclude(
            judgement.checks,
            gates=[*judgement.gates, SanityCheck("ran-to-its-end", not self.is_cut_off)],
            context=outage_context(judgement, interrupted=self.is_cut_off),
            run=str(folder),
        )


class Machine:
    """Has the clock, and stands in for the methods of `Child`."""

    def __init__(self, world):
        self.world = world
        self.now = 0.0
        self.runs = {}
        self.interrupted = set()

    def sleep(self, _seconds):
        self.now += 0.5

    def start(self, process, _function, store, *_):
        plan = json.loads((store / "plan.json").read_text())
        process.store = store
        # A control lasts until it is interrupted.
        process.run = TimedRun(self.world, plan, self.now, float("inf") if plan["faults"] else 0)

    def has_ended(self, run):
        return not run.is_cut_off and self.now >= run.began + run.now / SECOND

    def is_over(self, process):
        return process in self.interrupted or self.has_ended(process.run)

    def verdict(self, process):
        run = process.run
        folder = process.store / "modelled" / "run"
        if not self.has_ended(run):
            run = TimedRun(self.world, run.plan, run.began, self.now - run.began)
        folder.mkdir(parents=True)
        (folder / "run.json").write_text("{}")  # or a store would take it for somebody else's folder
        self.runs[folder] = run
        return stored(run.judged(folder).to_json())

    def judge_again(self, directory):
        has_served_beside = second_run_of(directory).served_beside
        verdict = self.runs[directory.path].judged(directory.path, has_served_beside=has_served_beside)
        directory.write("verdict.json", verdict.to_json())

    def install(self, patch):
        patch.setattr(search, "monotonic", lambda: self.now)
        patch.setattr(search, "sleep", self.sleep)
        # Runs come in turn, so that they repeat, but this machine has room for a control.
        patch.setattr(search.RealSearch, "_may_have_control", True)
        patch.setattr(follow_up, "judge_and_keep", self.judge_again)
        methods = {
            "__init__": lambda process, *arguments, **_: self.start(process, *arguments),
            "interrupt": lambda process: self.interrupted.add(process),  # noqa: PLW0108  to be bound
            "poll": lambda process: process.wait() if self.is_over(process) else None,
            "wait": lambda process: process.stop(),
            "stop": lambda process: self.verdict(process),  # noqa: PLW0108  to be bound
        }
        for name, method in methods.items():
            patch.setattr(Child, name, method)


def modelled_space(folder):
    (folder / "modelled.py").write_text(ADAPTER)
    return open_space(RunOptions(f"{folder}/modelled.py:Modelled", "local", faults=FAULTS))


def searched(space, world, *, keep_going=False):
    """Return the verdict of a search, its progress, and whether the defect caused an outage in any run."""
    machine = Machine(world)
    with TemporaryDirectory() as store, pytest.MonkeyPatch.context() as patch:
        machine.install(patch)
        real = search.RealSearch(space, Path(store), world.budget, world.seed, fails_fast=not keep_going)
        progress = real.run(lambda now: bool(now.findings) and not keep_going)
    return (
        printed(verdict_of(space, progress, world.seed)),
        progress,
        any(run.had_outage for run in machine.runs.values()),
    )
