"""`splitbrain shrink RUN` for a run of servers: runs it again with ever smaller fault plans."""

from __future__ import annotations

import json
import shlex
import shutil
import tempfile
from contextlib import closing, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from msgspec.structs import replace

from splitbrain.histories import HistoryError, read_history

from ..backends.capabilities import BUILDS, can
from ..backends.netns.network import become_root
from ..errors import INVALID, UNKNOWN, UndecidedError, UsageError
from ..faults.crash_points import at_one_point
from ..faults.kinds.process import PowerCut
from ..findings.fingerprint import SIGNATURE, blamed_in, fingerprint
from ..report.real_search import render_shrunk, size_in_words
from ..runner.judge import judge_and_keep
from ..runner.lost_replies import Strike, aimed_strikes, suspect_strikes
from ..runner.prepare import prepare_again
from ..runner.record import read_record
from ..runner.resolve import resolve
from ..runner.run import execute
from ..runner.signatures import HEADLINE, SHRUNK, read_shrunk
from ..runner.strikes import point_of, suspects
from ..search.real.runs import write_plan
from ..search.reproduce_run import violated
from ..servers.disk_model import DISK
from ..shrink.real import DEFAULT_TIME, PlanShrinker, ShrunkPlan
from ..store.directory import RunDirectory
from ..store.index import INDEX, Index
from ..support.typed_json import to_json
from .options import emit

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..faults.occurrence import FaultRecord
    from ..faults.plan import Plan, PlannedFault
    from ..runner.spec import RunSpec

MAX_POINTS_TRIED = 6
EXT4_RUNS = 3


class _Trials:
    """Runs plans in a scratch store, and remembers a failing run of each.

    `anomalies` are those of the original run, the one in its headline first.
    """

    def __init__(self, spec: RunSpec, kind: str, anomalies: Sequence[str], store: Path) -> None:
        self.spec, self._kind, self._anomalies, self._store = spec, kind, anomalies, store
        # Another anomaly of the same kind may be easier to show, and would lead away from this one.
        cause = str if kind == "CRASH" else blamed_in
        self._wanted = {anomaly for anomaly in anomalies if cause(anomaly) == cause(anomalies[0])}
        self.failures: dict[str, Path] = {}
        self.interrupted = False
        self._runs = 0

    def on_disk(self, disk: str) -> _Trials:
        """Return trials of the same failure on another disk."""
        spec = replace(self.spec, settings={**self.spec.settings, DISK: disk})
        return _Trials(spec, self._kind, self._anomalies, self._store)

    def __call__(self, plan: Plan) -> bool:
        self._runs += 1
        prepared = prepare_again(replace(self.spec, plan=plan))
        alone = self._wanted.issuperset(self._anomalies)  # or else another one might end every run too soon
        try:
            verdict, run = execute(prepared, self._store, datetime.now(UTC), lambda *_: None, fail_fast=alone)
        except (UndecidedError, UsageError) as error:
            if isinstance(error, UsageError) and self._runs == 1:
                raise  # a later error is transient, such as a slow start, and must not lose the result
            click.echo(f"run {self._runs}: {error}", err=True)
            return False
        except KeyboardInterrupt:  # between runs, or while one is checked
            self.interrupted = True
            return False
        outcome = read_record(run).outcome
        assert outcome is not None
        self.interrupted = outcome.interrupted and not (outcome.stopped or outcome.lost)
        found = [_anomaly(each) for each in verdict.to_json()["violations"] if each["kind"] == self._kind]
        shown = [anomaly for anomaly in found if "" in self._wanted or anomaly in self._wanted]
        if failed := bool(shown):
            self.failures[repr(plan)] = run.path
            if shown[0] != found[0]:
                run.write(HEADLINE, {"version": 1, "shape": shown[0]})
        else:
            shutil.rmtree(run.path)
        size = size_in_words(size_of(plan), to_json(plan)["faults"])
        disk = f" on {self.spec.settings[DISK]}" if DISK in self.spec.settings else ""
        click.echo(f"run {self._runs}: {size}{disk}: {'' if failed else 'no '}{self._kind}", err=True)
        return failed


def shrink_real(directory: RunDirectory, options: Mapping[str, Any], *, json_output: bool) -> int:
    """Shrink the plan of a failing run and print the result; return the exit code."""
    seconds = options["seconds"] or (None if options["runs"] else DEFAULT_TIME)
    kind = violated(directory, options["kind"])
    result = shrink_run(directory, kind, seconds=seconds, runs=options["runs"], output=options["output"])
    paths = f"plan:   {result['files'][0]}\nrepeat: {result['replay']}"
    emit(json.dumps(result) if json_output else f"{render_shrunk(result)}\n\n{paths}")
    return INVALID if result["repeated"] else UNKNOWN


def shrink_run(
    directory: RunDirectory,
    kind: str,
    *,
    seconds: float | None,
    runs: int | None = None,
    output: Path | None = None,
) -> dict[str, Any]:
    """Shrink the plan of a run with a violation of a kind. Write the plan, and keep a failing run of it."""
    spec, folder = read_record(directory).spec, directory.path.resolve()
    if spec.plan.trials:
        raise UsageError(
            f"{directory.path} is a run of trials, which has no load or timing to shrink. The run that "
            "`explore --sweep` names for a finding has just one trial with faults."
        )
    system = prepare_again(spec).resolved.system
    output = output or folder / f"shrunk-{kind}.plan.json"
    write_plan(output, spec.plan)  # fail now if the folder can't be written
    become_root(spec.on)
    violations = [each for each in directory.read("verdict.json")["violations"] if each["kind"] == kind]
    records, strikes = _suspects(directory, violations)
    with tempfile.TemporaryDirectory(prefix="splitbrain-shrink-") as store:
        trials = _Trials(spec, kind, [*map(_anomaly, violations)], Path(store))
        shrunk = PlanShrinker(
            trials,
            suspects=list(dict.fromkeys(each.series or each.id for each in records)),
            points=[*_points(spec.plan, records), *aimed_strikes(spec.plan, strikes)],
            recovery=system.recovery,
            seconds=seconds,
            runs=runs,
            interrupted=lambda: trials.interrupted,
        ).shrink(spec.plan)
        on_ext4 = _on_ext4(trials, shrunk) if can(system, BUILDS) else None
        example = None
        if repr(shrunk.plan) in trials.failures:
            example = folder / f"shrunk-{kind}"
            shutil.rmtree(example, ignore_errors=True)
            shutil.move(trials.failures[repr(shrunk.plan)], example)
    write_plan(output, shrunk.plan)
    result = {
        "kind": kind,
        "before": size_of(spec.plan),
        "after": size_of(shrunk.plan),
        **{name: getattr(shrunk, name) for name in ("failed", "of", "runs", "complete", "original")},
        "reduced": shrunk.plan != spec.plan,
        "on_ext4": on_ext4,
        "repeated": example is not None,
        "interrupted": trials.interrupted,
        "faults": to_json(shrunk.plan)["faults"],
        "files": [str(each) for each in (output, example) if each is not None],
        "replay": f"splitbrain replay {shlex.quote(str(example or folder))}",
    }
    if shrunk.is_minimal:
        result["needs"] = sorted({fault.fault.rpartition(":")[2] for fault in shrunk.plan.faults})
    result["finding"] = _remember(RunDirectory(folder), result, example)
    return result


def _on_ext4(trials: _Trials, shrunk: ShrunkPlan) -> tuple[int, int] | None:
    """Return in how many of how many runs a plan with power cuts fails on the milder disk."""
    faults = resolve(replace(trials.spec, plan=shrunk.plan)).faults.values()
    has_cuts = any(isinstance(fault, PowerCut) for fault in faults)
    if not (has_cuts and shrunk.failed) or trials.spec.settings.get(DISK) == "ext4" or trials.interrupted:
        return None
    milder, failed, runs = trials.on_disk("ext4"), 0, 0
    while runs < EXT4_RUNS and not failed and not milder.interrupted:
        failed, runs = milder(shrunk.plan), runs + 1
    return None if milder.interrupted else (int(failed), runs)


def _remember(directory: RunDirectory, result: Mapping[str, Any], example: Path | None) -> str:
    """Keep what was found with the run, and return its finding, which the faults that it needs may change."""
    kept = {name: value for name, value in result.items() if name not in ("files", "replay")}
    verdict = directory.read("verdict.json")
    with suppress(OSError):  # with --output, the run itself need not be writable
        for run in (*([RunDirectory(example)] if example else []), directory):
            run.write(SHRUNK, {"version": 1, "kinds": {**read_shrunk(run), result["kind"]: kept}})
            verdict = judge_and_keep(run).to_json()
    store, name = directory.path.parents[1], directory.path.parent.name
    if (store / INDEX).exists():
        with closing(Index(store)) as index:
            index.read_again(f"{name}/{directory.path.name}")
    return fingerprint(name, verdict["violations"]).id if verdict["violations"] else ""


def _suspects(
    directory: RunDirectory, violations: Sequence[Mapping[str, Any]]
) -> tuple[list[FaultRecord], list[Strike]]:
    """Return a run's faults and its struck messages, the likeliest cause of its violation first."""
    outcome = read_record(directory).outcome
    try:
        history = read_history(directory.history, format="jsonl", tolerate_torn=True)
    except HistoryError as error:
        raise UsageError(str(error)) from error
    if outcome is None or not violations:
        return [], []
    evidence = [violation.get("evidence") or {} for violation in violations]
    return suspects(outcome.faults, evidence[0], history), suspect_strikes(outcome.faults, evidence, history)


def _points(plan: Plan, records: Sequence[FaultRecord]) -> list[PlannedFault]:
    """Return a series for each of the first few crash points at which these faults struck."""
    entries = {each.id: each for each in plan.faults}
    found = [
        at_one_point(entries[each.series], by) for each in records if each.series and (by := point_of(each))
    ]
    distinct = {repr((each.fault, each.when and (each.when.effect, each.when.where))): each for each in found}
    return list(distinct.values())[:MAX_POINTS_TRIED]


def _anomaly(violation: Mapping[str, Any]) -> str:
    """Return what tells a violation from others of its kind. A stall's errors depend on the faults."""
    evidence = violation.get("evidence", {})
    is_signed = violation["kind"] != "LIVE" and SIGNATURE in evidence
    return str(evidence.get("anomaly") or (evidence[SIGNATURE]["shape"] if is_signed else ""))


def size_of(plan: Plan) -> dict[str, float]:
    """Return how many faults a plan has, and how long it lasts."""
    return {"faults": len(plan.faults), "seconds": plan.duration}
