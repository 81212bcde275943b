"""Carries out one run on real processes, from its beginning to its verdict.

A run has *nodes*, the processes of the system under test, and *clients* that send them operations. A
*generator* says which operations, and the *interpreter* hands them to the clients and writes each invocation
and each completion into the *history*. Meanwhile the *nemesis* injects the faults of a *plan*. A *backend*
starts the nodes and carries out what the clients and the nemesis ask for. Afterwards the *judge* reads the
run's files, and has *checkers* compare the history with a *model* of correct behaviour.

`prepare.py` has checked the options and drawn the plan. `execute` then takes these steps:

1. Make the run's folder, and write down what is about to be run (`begin_record`).
2. Start an agent on each host, which starts that host's nodes, and wait until all are up (`backend.open`).
3. Send operations, and inject the plan's faults (`RealRun.drive`, which takes the next two steps too).
4. End every fault, and wait until the system serves again.
5. Send the workload's final operations, and read each key back.
6. Stop the nodes, fetch their logs, and undo whatever a fault has left (`backend.close`).
7. Write down how the run went (`finish`).
8. Check the history, and store the verdict (`judge_and_keep`).

Step 6 is taken whatever goes wrong before it. An interrupt ends step 3 early, and the run is still judged.
A simulated run has the same parts, on a backend with virtual time (`simulation/simulate.py`).
"""

from __future__ import annotations

import contextlib
import shutil
import signal
from copy import deepcopy
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.histories import Journal

from .. import parts
from ..errors import NO_ROOM, HarnessError, UndecidedError, UsageError
from ..generators.timing import PAIR_PERIOD, with_pairs
from ..judging.judge import judge_and_keep
from ..judging.live_check import LiveCheckProcess
from ..judging.remarks.disk_faults import with_hits
from ..plugins.libraries import library_versions
from ..plugins.revisions import revision_of
from ..spec.ending import Ending
from ..spec.record import Outcome, RunRecord, finish, write_record
from ..spec.run_code import copy_code
from ..store.directory import RunDirectory, create_run, withdraw
from ..verdict import Cause
from .deployment import cluster_for, source_of_launches
from .fact_recorder import FactRecorder
from .inspection import hold
from .loop import Phases, Watcher, interpreter_for, nemesis_for, paced_operations
from .real_phases import RealRun
from .saved_folders import drop_fetched_data, keep_what_matters, write_starts
from .stalled_clients import StalledClients

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from datetime import datetime

    from ..backends.events import NodeExited
    from ..backends.process_cluster import ProcessCluster
    from ..verdict import Verdict
    from .prepare import Prepared

FAILED_START = "failed-start"


def execute(
    prepared: Prepared, store: Path, started: datetime, watch: Watcher, *, fail_fast: bool = False
) -> tuple[Verdict, RunDirectory]:
    """Carry a prepared run out in a new run directory under `store` and judge it.

    An interrupt (SIGINT, SIGTERM) ends all faults, tears down, and judges what was recorded. With `fail_fast`
    so does the first violation. Where this machine or a host refuses to begin, no run is kept.

    Raises:
        UsageError: the store can't be written, or the system can't run where it should.
        HarnessError: the cluster did not come up, or the harness failed.
    """
    directory, record = begin_record(prepared, store, started)
    try:
        with interrupts() as interrupted:
            outcome = _perform(prepared, directory, interrupted, watch, fail_fast=fail_fast)
    except (UsageError, UndecidedError) as error:
        if not directory.history.exists() or not directory.history.stat().st_size:
            directory.release()
            kept = _keep_failed_start(directory)
            withdraw(directory)
            error.args = (f"{error}\nThe nodes' logs and files are in {kept}.",) if kept else error.args
        raise
    finish(directory, record, outcome)
    verdict = judge_and_keep(directory)
    keep_what_matters(directory, verdict)
    if prepared.spec.hosts and verdict.valid is True:
        drop_fetched_data(directory)
    for check in verdict.checks:
        if check.cause == Cause.NEVER_CAME_UP and not verdict.violations:
            raise UsageError(f"{check.reason} Nothing was tested; the nodes' logs are in {directory.nodes}.")
    return verdict, directory


def _keep_failed_start(directory: RunDirectory) -> Path | None:
    """Move the nodes' folder out of a run that never began, if any was started. It replaces the last such."""
    if not any(directory.nodes.glob("*/node.log")) and not any(directory.nodes.glob("*/*/*")):
        return None
    kept = directory.path.with_name(FAILED_START)
    shutil.rmtree(kept, ignore_errors=True)
    with contextlib.suppress(OSError):  # another run of a search has just put its own there
        directory.nodes.rename(kept)
    return kept


def begin_record(prepared: Prepared, store: Path, started: datetime) -> tuple[RunDirectory, RunRecord]:
    """Make the run directory and write down what is about to be run.

    Raises:
        UsageError: the store can't be written.
    """
    system = prepared.resolved.system
    directory = create_run(store, system.name, prepared.spec.seed, started)
    code = copy_code(prepared.resolved, directory.path, prepared.programs)
    record = RunRecord(
        started=started.isoformat(timespec="seconds"),
        name=system.name,
        repeats=prepared.repeats,
        spec=prepared.spec,
        model=prepared.model,
        initial=prepared.resolved.workload.initial,
        require=prepared.require,
        code=code,
        revision=revision_of(system),
        libraries=library_versions([Path(file.original) for file in code]),
        summaries={promise.name: promise.summary for promise in prepared.resolved.promises},
    )
    write_record(directory, record)
    return directory, record


def _perform(
    prepared: Prepared,
    directory: RunDirectory,
    interrupted: Callable[[], bool],
    watch: Watcher,
    *,
    fail_fast: bool,
) -> Outcome:
    """Drive the cluster; return how it went."""
    spec, resolved = prepared.spec, prepared.resolved
    backend = cluster_for(resolved, spec, directory.nodes)
    wrong_program = source_of_launches(resolved, spec).program_check(backend)
    trials = parts.TrialDriver(prepared, backend) if spec.plan.trials else None
    history = Journal(directory.history)
    faults = Journal(directory.faults)
    stack = contextlib.ExitStack()
    live_check = cache(
        lambda: stack.enter_context(LiveCheckProcess(directory, backend.origin, backend.clocks))
    )

    def found() -> str | None:
        if not fail_fast:
            return None
        return run.crash.summary if run.crash else live_check().violation()

    try:
        _open(backend, wrong_program)
        write_starts(directory, backend.launches)
        workload = resolved.workload_for(spec)  # one for all phases: its last operations depend on the others
        recorder = FactRecorder(history, spec, resolved)

        def take_note(node: str, kind: str, fields: Mapping[str, Any]) -> None:
            workload.take_note(node, kind, fields)
            recorder.take_note(node, kind, fields, backend.now())

        backend.on_note = take_note
        stalled = StalledClients(spec, resolved, recorder.attempts)
        interpreter = interpreter_for(
            spec,
            resolved,
            stalled.with_every_kind(with_pairs(PAIR_PERIOD, paced_operations(spec, workload))),
            trials.recording(recorder) if trials else recorder,
        )
        without_faults = replace(spec, plan=replace(spec.plan, faults=()))  # until the nodes are at work
        nemesis = nemesis_for(
            without_faults,
            resolved,
            backend,
            interpreter,
            faults.append,
            served=lambda: interpreter.ok,
            probes=not spec.plan.safety_only,
            repeats_lost_probes=True,
        )
        phases = Phases(
            backend,
            interpreter,
            nemesis,
            lambda: interrupted() or found() is not None,
            stalled.watching(watch),
            fail_fast=False,
        )
        run = RealRun(phases, recorder, backend, spec, workload, violation=lambda: live_check().violation())
        if trials:
            trials.drive(phases, workload)
        ending = run.drive()
        course, stopped = phases.course(), found()
        nodes = deepcopy(tuple(backend.records.values()))  # before the tear-down ends them
        if prepared.leave_running is not None and not interrupted():
            hold(
                backend,
                spec,
                say=prepared.leave_running,
                interrupted=interrupted,
                violation=lambda: live_check().violation(),
            )
    except UsageError:
        if not (spec.plan.known_to_start and (crashed := _crashed_while_forming(backend))):
            raise
        return crashed
    except OSError as error:
        raise _aborted(directory, error) from error
    finally:
        stack.close()
        backend.close()
        history.close()
        faults.close()
    if trials:
        trials.write(directory)
    of_exits = {life.error for node in nodes for life in node.lives}  # a bad disk may excuse these
    return Outcome(
        ended=course.ended,
        interrupted=course.interrupted,
        lost=course.lost,
        stopped=stopped,
        faults=(*nemesis.status.records, *(trials.faults if trials else ())),
        nodes=nodes,
        skips=tuple(backend.skips),
        not_skipped=backend.skipper.obstacle if backend.skipper else "",
        ending=ending,
        left_behind=backend.placement.left_behind,
        inspection=backend.placement.remarks,
        crash_points=with_hits(backend.crash_points, nemesis.status.records),
        remarks=(*(remark for remark in course.remarks if remark not in of_exits), *interpreter.remarks),
        clock=backend.origin,
        hosts=tuple(backend.clocks),
        programs=tuple(backend.programs),
        wrong_program=wrong_program(),
    )


def _aborted(directory: RunDirectory, error: OSError) -> Exception:
    if error.errno in NO_ROOM:
        return UndecidedError(
            f"The run in {directory.path} was aborted: {error.strerror}. Free some space and run it "
            "again; `splitbrain check` can check what was recorded."
        )
    return HarnessError(f"The run in {directory.path} was aborted: {error}.")


def _crashed_while_forming(backend: ProcessCluster) -> Outcome | None:
    """Return the outcome of a run that never began, if that is because a server came up and then crashed.

    An exit before it listens may be a server's answer to a setting that a search has chosen.
    """
    nodes = tuple(
        node
        for node in backend.records.values()
        for life in node.lives[-1:]
        if node.is_down and node.up_when != "running" and life.up is not None and not life.error
    )
    if not nodes:
        return None
    return Outcome(
        ended=backend.now(),
        interrupted=True,
        stopped=f"{nodes[0].name} crashed while the cluster was formed",
        nodes=nodes,
        ending=Ending(),
        clock=backend.origin,
        programs=tuple(backend.programs),
    )


def _open(backend: ProcessCluster, wrong_program: Callable[[], str]) -> None:
    """Start the cluster. Raises UsageError if its nodes run other code than the user means to test."""
    backend.open()
    if why := wrong_program():
        raise UsageError(why)


def first_crash(exits: Sequence[NodeExited]) -> str | None:
    return f"{exits[0].node} exited unexpectedly" if exits else None


@contextlib.contextmanager
def interrupts() -> Iterator[Callable[[], bool]]:
    """Yield a predicate for whether SIGINT, SIGTERM or SIGHUP arrived; restore the handlers afterwards.

    The first asks a run to end in order, and the second interrupts whatever is under way.
    An ignored signal stays ignored, so that a script's background job survives Ctrl-C in the foreground.
    """
    seen: list[int] = []

    def handle(number: int, _frame: object) -> None:
        seen.append(number)
        if len(seen) > 1:
            raise KeyboardInterrupt

    ending = [getattr(signal, name) for name in ("SIGINT", "SIGTERM", "SIGHUP") if hasattr(signal, name)]
    heard = [number for number in ending if signal.getsignal(number) is not signal.SIG_IGN]
    before = {number: signal.signal(number, handle) for number in heard}
    try:
        yield lambda: bool(seen)
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
