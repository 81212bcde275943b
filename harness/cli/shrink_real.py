"""`splitbrain shrink RUN` for a run of servers: runs it again with ever smaller fault plans."""

from __future__ import annotations

import json
import shlex
import shutil
import tempfile
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from msgspec.structs import replace

from splitbrain.histories import HistoryError, read_history

from ..backends.capabilities import NETNS
from ..backends.netns.network import become_root
from ..errors import INVALID, UNKNOWN, UndecidedError, UsageError
from ..report.run_page import violation_time, with_stored_context
from ..report.text import plural
from ..runner.judge import judge_and_keep
from ..runner.prepare import prepare_again
from ..runner.record import read_record
from ..runner.run import execute
from ..search.reproduce_run import violated
from ..shrink.real import DEFAULT_TIME, PlanShrinker
from ..store.directory import RunDirectory
from ..support.typed_json import to_json
from .options import emit

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..faults.plan import Plan
    from ..runner.record import RunRecord
    from ..runner.spec import RunSpec
    from ..shrink.real import ShrunkPlan


class _Trials:
    """Runs plans in a scratch store, and remembers a failing run of each."""

    def __init__(self, spec: RunSpec, kind: str, store: Path) -> None:
        self._spec, self._kind, self._store = spec, kind, store
        self.failures: dict[str, Path] = {}
        self.interrupted = False
        self._runs = 0

    def __call__(self, plan: Plan) -> bool:
        self._runs += 1
        prepared = prepare_again(replace(self._spec, plan=plan))
        try:
            verdict, run = execute(prepared, self._store, datetime.now(UTC), lambda *_: None, fail_fast=True)
        except (UndecidedError, UsageError) as error:
            if isinstance(error, UsageError) and self._runs == 1:
                raise  # later it is bad luck, such as a slow start, which must not cost what was found
            click.echo(f"run {self._runs}: {error}", err=True)
            return False
        except KeyboardInterrupt:  # between runs, or while one is checked
            self.interrupted = True
            return False
        outcome = read_record(run).outcome
        assert outcome is not None
        self.interrupted = outcome.interrupted and not (outcome.stopped or outcome.lost)
        failed = any(each.kind == self._kind for each in verdict.violations)
        if failed:
            self.failures[repr(plan)] = run.path
        else:
            shutil.rmtree(run.path)
        click.echo(f"run {self._runs}: {_size(plan)}: {'' if failed else 'no '}{self._kind}", err=True)
        return failed


def shrink_real(directory: RunDirectory, options: Mapping[str, Any], *, json_output: bool) -> int:
    """Shrink the plan of a failing run, write it and keep a run of it; return the exit code."""
    record, kind = read_record(directory), violated(directory, options["kind"])
    spec, folder = record.spec, directory.path.resolve()
    recovery = prepare_again(spec).resolved.system.recovery
    output = options["output"] or folder / f"shrunk-{kind}.plan.json"
    _write_plan(output, spec.plan)  # now, so that a folder that can't be written costs no five minutes
    if spec.on == NETNS:
        become_root()
    seconds = options["seconds"] or (None if options["runs"] else DEFAULT_TIME)
    with tempfile.TemporaryDirectory(prefix="splitbrain-shrink-") as store:
        trials = _Trials(spec, kind, Path(store))
        shrunk = PlanShrinker(
            trials,
            suspects=_suspects(directory, record, kind),
            recovery=recovery,
            seconds=seconds,
            runs=options["runs"],
            interrupted=lambda: trials.interrupted,
        ).shrink(spec.plan)
        example = None
        if repr(shrunk.plan) in trials.failures:
            example = folder / f"shrunk-{kind}"
            shutil.rmtree(example, ignore_errors=True)
            shutil.move(trials.failures[repr(shrunk.plan)], example)
            (example / "verdict.json").unlink()  # it names the scratch store
            judge_and_keep(RunDirectory(example))
    _write_plan(output, shrunk.plan)
    repeat = f"splitbrain replay {shlex.quote(str(example or folder))}"
    if json_output:
        document = {
            "kind": kind,
            "before": {"faults": len(spec.plan.faults), "seconds": spec.plan.duration},
            "after": {"faults": len(shrunk.plan.faults), "seconds": shrunk.plan.duration},
            **{name: getattr(shrunk, name) for name in ("failed", "of", "runs", "complete")},
            "files": [str(each) for each in (output, example) if each is not None],
            "replay": repeat,
        }
        emit(json.dumps(document))
    else:
        summary = _summary(spec.plan, shrunk, kind, repeated=example is not None)
        emit(f"{summary}\n\nplan:   {output}\nrepeat: {repeat}")
    return UNKNOWN if example is None else INVALID


def _suspects(directory: RunDirectory, record: RunRecord, kind: str) -> list[str]:
    """Return the ids of a run's faults: first those that began before its violation, the latest first."""
    violations = [each for each in directory.read("verdict.json")["violations"] if each["kind"] == kind]
    try:
        history = read_history(directory.history, format="jsonl", tolerate_torn=True)
    except HistoryError as error:
        raise UsageError(str(error)) from error
    seen = violation_time(with_stored_context({"violations": violations}, history))
    if seen is None or record.outcome is None:
        return []
    began = {each.id: each.began for each in record.outcome.faults if each.began is not None}
    return sorted(began, key=lambda name: (began[name] > seen, abs(seen - began[name])))


def _write_plan(path: Path, plan: Plan) -> None:
    try:
        path.write_text(json.dumps(to_json(plan), indent=2) + "\n", encoding="utf-8")
    except OSError as error:
        raise UsageError(f"{path} can't be written: {error.strerror}.") from error


def _size(plan: Plan) -> str:
    faults = plan.faults
    if len(faults) == 1:
        return f"{faults[0].fault} for {faults[0].lasts:g} s in {plan.duration:g} s"
    return f"{plural(len(faults), 'fault') if faults else 'no faults'} in {plan.duration:g} s"


def _summary(before: Plan, shrunk: ShrunkPlan, kind: str, *, repeated: bool) -> str:
    runs = plural(shrunk.runs, "run")
    if not repeated:
        return f"{kind} did not show again in {runs}, so the plan is unchanged. Allow more with --time."
    how = "no smaller plan failed reliably" if shrunk.complete else "more --time may find a smaller plan"
    often = (
        f"It shows {kind} in {shrunk.failed} of {shrunk.of} runs"
        if shrunk.of
        else f"It showed {kind} during the search; the budget ended before it was measured"
    )
    lines = [f"{_size(before)} -> {_size(shrunk.plan)} ({runs}; {how})", f"{often}."]
    for fault in shrunk.plan.faults:
        target = fault.target if isinstance(fault.target, str) else ", ".join(fault.target or ())
        details = ", ".join(filter(None, [target, *(f"{k} {v}" for k, v in fault.parameters.items())]))
        line = f"  at {fault.instant:g} s, for {fault.lasts:g} s: {fault.fault}"
        lines.append(f"{line} ({details})" if details else line)
    return "\n".join(lines)
