"""A real run of a campaign, executed as a `splitbrain run` subprocess.

A crash or hang of that process only becomes a line in the journal.
"""

from __future__ import annotations

import dataclasses
from pathlib import Path
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..backends.capabilities import STEPS, can
from ..conclusion.suspicions import Suspicion, has_outage
from ..findings.fingerprint import fingerprints
from ..judging.rules.thresholds import WAIT_FACTOR, real_patience
from ..plugins import registry
from ..runner.prepare import RunOptions, prepare
from ..runner.unfinished import with_what_was_recorded
from ..search.real.follow_up import PLAN_FILE, PlannedRun
from ..search.real.random_cases import case_of
from ..search.real.runs import write_plan
from ..search.real.space import open_space
from ..spec.options import run_words
from ..spec.record import stored_record
from ..store.directory import RunDirectory
from ..store.run_journals import FAILED, RunResult
from ..support.server_settings import names_running_system, skip_idle_seconds
from ..support.subcommand import Subcommand
from ..verdict import Cause
from .bounds import read_bound

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .plan import Test


def deploy_one(test: Test, run: RunResult, store: Path) -> RunResult:
    """Carry out one run of a test and check it; the run is left in `store`.

    An outage is followed up at once, and the follow-up that settles it takes the place of the run. A system
    that is already running gets no faults but those that its owner has planned, so its outage stays open.
    """
    options = _options(test, run.seed, store)
    prepared = prepare(options)
    spec, system = prepared.spec, prepared.resolved.system
    run = replace(run, workload=spec.workload, faults=tuple(sorted(spec.faults)))
    longest = spec.plan.duration + spec.plan.recovery + skip_idle_seconds(spec.settings)
    verdict = with_what_was_recorded(Subcommand(run_words(options), store, longest).wait(), store)
    first = _result(test, run, verdict)
    if test.canary or first.away or first.verdict == FAILED or not has_outage(first) or spec.endpoints:
        return first
    suspicion = Suspicion(first)
    planned = PlannedRun(options, spec.plan).follow_up(verdict, system, spec.operation_timeout)
    while planned.is_worth_running:
        folder = store / f"follow-up-{planned.number}"
        seconds = longest + planned.plan.duration + WAIT_FACTOR * real_patience(system.recovery) / SECOND
        verdict = with_what_was_recorded(planned.start(folder, seconds).wait(), folder)
        suspicion.follow_ups.append(result := _result(test, run, verdict))
        if suspicion.state != "open" or result.verdict == "invalid":
            return replace(result, is_follow_up=True, measured=first.measured)
        planned = planned.follow_up(verdict, system, spec.operation_timeout)
    write_plan(Path(first.where or store, PLAN_FILE), planned.plan)
    return replace(first, settle=tuple(run_words(planned.options)))


def _result(test: Test, run: RunResult, verdict: Mapping[str, Any]) -> RunResult:
    violations = () if test.canary else verdict.get("violations")
    run = run.with_verdict(verdict, *(finding.id for finding in fingerprints(run.system, violations or ())))
    if verdict.get("error") == "usage":
        run = replace(run, causes=(Cause.SET_UP.value,))
    if run.verdict == FAILED:
        return replace(run, where=verdict.get("run"), away=verdict.get("away", {}))
    if run.verdict == "unknown" and test.hosts:
        run = replace(run, away=_lost_hosts(test, RunDirectory(Path(verdict["run"]))))
    measured = {
        bound.measurement: verdict["measurements"].get(bound.measurement)
        for bound in map(read_bound, test.bounds)
    }
    return replace(run, where=None if test.canary else verdict["run"], measured=measured)


def _lost_hosts(test: Test, directory: RunDirectory) -> dict[str, str]:
    outcome = stored_record(directory).outcome
    words = outcome.lost.split() if outcome else []
    return {host.name: "it was lost during a run" for host in test.hosts if words[1:3] == ["host", host.name]}


def _options(test: Test, seed: int, store: Path) -> RunOptions:
    """Return what to run. Servers for which the test names no faults get a case of `explore`'s generator.

    Bounds compare runs with each other, so a test that has some keeps the adapter's usual faults and load.
    """
    options = test.options(seed)
    system = registry.find("systems", test.system).value
    if (
        names_running_system(test.settings)
        or test.faults is not None
        or test.plan
        or test.bounds
        or can(system, STEPS)
    ):
        return options
    space = open_space(dataclasses.replace(options, time_limit=None, workload=prepare(options).spec.workload))
    case = case_of(space, seed, test.time_limit or float("inf"))
    return dataclasses.replace(case.options(space), plan=write_plan(store / "plan.json", case.plan(space)))
