"""Repeats a real run whose outage was not proved, so that it is proved or cleared.

The follow-up has the same seed, settings and faults. A fault under which the system did not serve lasts long
enough for a proof, and the run waits for the recovery. If the machine was busy, the clients are more patient.

If the machine then excuses the outage again, a second follow-up has a *control* beside it: the same cluster
and load without any fault. If that serves throughout, the machine is no excuse. The first has none, since it
would double the load on a machine that may only have been busy with our own runs.

In a harsh case (`dense.py`) the system need not serve, so no outage can be proved. If one comes back there,
the second follow-up has the same faults with the usual settings and a calm load, under which it must serve.

An outage that came back for no such reason is not repeated until a run happens to pass. It stays open.
"""

from __future__ import annotations

import shlex
import shutil
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from msgspec import UNSET, structs

from splitbrain.systems.contract import SECOND

from ...faults.plan import Plan
from ...judging.judge import judge_and_keep
from ...judging.rules.thresholds import MIN_RISE, real_liveness_timeout
from ...judging.second_runs import SecondRun
from ...runner.longer_faults import MAX_FOLLOW_UPS, SLACK_SECONDS, lengthened
from ...spec.options import run_words
from ...store.directory import RunDirectory
from ...support.subcommand import Subcommand
from ...verdict import Cause
from .dense import CALM_CLIENTS, CALM_RATE
from .runs import write_plan

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from splitbrain.systems.system import System

    from ...runner.prepare import RunOptions
    from ...store.run_journals import RunResult

PLAN_FILE = "follow-up.json"
"""In the folder of a run with an outage, the plan that can settle it."""


@dataclass(frozen=True)
class PlannedRun:
    """What is run for a case: at first, or as its follow-up of some `number`."""

    options: RunOptions
    plan: Plan
    number: int = 0
    has_control: bool = False
    is_futile: bool = False
    """Whether an earlier follow-up has had the same outage under the same conditions."""
    draws_its_plan: bool = False

    @property
    def is_worth_running(self) -> bool:
        """Whether a search should make it by itself."""
        return self.number <= MAX_FOLLOW_UPS and not self.is_futile

    def follow_up(self, verdict: Mapping[str, Any], system: type[System], timeout: float) -> PlannedRun:
        """Return what to run after this has ended with a verdict. `timeout` is that of the usual clients."""
        context = verdict.get("context") or {}
        options = for_a_plan(self.options)
        plan = structs.replace(self.plan, recovery=max(self.plan.recovery, system.recovery))
        # An outage of single nodes gets as long as their start, which the first follow-up doesn't spend.
        patience = max(
            real_liveness_timeout(system.recovery) / SECOND, getattr(system, "startup", 0) * bool(self.number)
        )
        for faults in context.get("outage", {}).get("during", ()):
            plan = lengthened(plan, faults, system.recovery + patience + SLACK_SECONDS)
        if "busy" in context or plan.safety_only:
            options = replace(options, operation_timeout=max(timeout, system.recovery / 2))
        is_excused = Cause.BUSY_MACHINE in verdict.get("causes", ())
        return PlannedRun(
            options,
            plan,
            self.number + 1,
            has_control=is_excused and self.number > 0 and not options.hosts,
            is_futile=self.number > 0 and "outage" in context and "busy" not in context and plan == self.plan,
        )

    def calmed(self, fixed: RunOptions) -> PlannedRun:
        """Return a harsh run without what the search drew to make it so. `fixed` are the user's options."""
        drawn = self.options
        options = replace(
            drawn,
            settings=fixed.settings,
            rate=min(drawn.rate or CALM_RATE, CALM_RATE) if fixed.rate is None else fixed.rate,
            concurrency=fixed.concurrency or CALM_CLIENTS,
        )
        return PlannedRun(options, structs.replace(self.plan, safety_only=UNSET), self.number)

    @property
    def is_follow_up(self) -> bool:
        return self.number > 0

    def start(
        self,
        folder: Path,
        seconds: float,
        main: Callable[[Sequence[str]], int] | None = None,
        *,
        fail_fast: bool = False,
    ) -> Subcommand:
        """Start it in a store of its own. It is expected to take at most some seconds."""

        def words(plan: Plan, store: Path) -> Iterable[str]:
            if self.draws_its_plan:
                return run_words(self.options)
            return run_words(replace(for_a_plan(self.options), plan=write_plan(store / "plan.json", plan)))

        if not self.has_control:
            flags = ["--fail-fast"] if fail_fast else []
            return Subcommand([*words(self.plan, folder), *flags], folder, seconds, main)
        beside = folder / ".control"
        control = Subcommand(words(Plan(self.plan.seed, seconds, 0.0), beside), beside, seconds, main)
        return _ControlledRun(words(self.plan, folder), folder, seconds, main, control)


def for_a_plan(options: RunOptions) -> RunOptions:
    """Return some options without those whose place a plan takes."""
    return replace(options, faults=None, plan=None, time_limit=None, fault_interval=None)


def was_swamped(verdict: Mapping[str, Any], usual_rate: float) -> bool:
    """Return whether a whole run under heavy load was served less than even the usual load asks for.

    Our further clients then only stood in line, and their retries may be what delayed each recovery. A run
    that was cut off doesn't show that, since its outage may have been for good.
    """
    throughput = verdict.get("measurements", {}).get("throughput")
    is_whole = Cause.INTERRUPTED not in verdict.get("causes", ())
    return is_whole and throughput is not None and throughput < usual_rate


def has_served_throughout(control: Mapping[str, Any]) -> bool:
    """Return whether the verdict of a control, which was interrupted, shows that the machine could serve."""
    if "outage" in (control.get("context") or {}):
        return False
    counts = (
        sanity_check["observed"]
        for sanity_check in control.get("gates", ())
        if sanity_check["gate"] == "served-while-healthy"
    )
    return any(each["ok"] + each["aborted"] > (1 - MIN_RISE) * each["of"] for each in counts)


class _ControlledRun(Subcommand):
    """A run with a control beside it, which ends when the run does."""

    def __init__(
        self,
        words: Iterable[str],
        store: Path,
        seconds: float,
        main: Callable[[Sequence[str]], int] | None,
        control: Subcommand,
    ) -> None:
        super().__init__(words, store, seconds, main)
        self._control = control

    def stopped_verdict(self) -> dict[str, Any]:
        self._control.interrupt()
        verdict = super().stopped_verdict()
        control = self._control.stopped_verdict()
        if control["valid"] is False and verdict["valid"] is not False:
            return control
        shutil.rmtree(self._control.store, ignore_errors=True)
        has_lasted = Cause.INTERRUPTED in control.get("causes", ())
        if Cause.BUSY_MACHINE in verdict.get("causes", ()) and has_lasted and has_served_throughout(control):
            run = RunDirectory(Path(verdict["run"]))
            SecondRun(served_beside=True).keep(run)
            return judge_and_keep(run).to_json()
        return verdict


def settling_command(run: RunResult, folder: Path) -> str:
    """Return the command that settles the outage of a run, which is kept in a folder."""
    return shlex.join(["splitbrain", *run.settle, "--plan", str(folder / PLAN_FILE)])
