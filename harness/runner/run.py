"""One run from beginning to verdict: deploy, drive, tear down, judge."""

from __future__ import annotations

import contextlib
import random
import shutil
import signal
from typing import TYPE_CHECKING, Any

from splitbrain.histories import Journal
from splitbrain.systems.contract import SECOND

from ..errors import NO_ROOM, HarnessError, UndecidedError, UsageError
from ..faults.nemesis import Nemesis
from ..generators import stagger
from ..plugins.revisions import revision_of
from ..store.directory import RunDirectory, create_run, withdraw
from .deployment import cluster_for
from .interpreter import Interpreter
from .judge import judge_and_keep
from .live_check import LiveCheckProcess
from .loop import Phases
from .pacing import first_slot
from .real_phases import RealRun
from .record import Outcome, RunRecord, finish, write_record
from .run_code import copy_code
from .saved_folders import keep_what_matters, write_starts
from .service import Service
from .strikes import with_hits

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from datetime import datetime
    from pathlib import Path

    from ..verdict import Verdict
    from ..workloads.base import Workload
    from .loop import Course, Watcher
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
    record = RunRecord(
        started=started.isoformat(timespec="seconds"),
        spec=prepared.spec,
        model=prepared.model,
        initial=prepared.resolved.workload.initial,
        require=prepared.require,
        code=copy_code(prepared.resolved, directory.path, prepared.programs),
        revision=revision_of(system),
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
    history = Journal(directory.history)
    faults = Journal(directory.faults)
    stack = contextlib.ExitStack()
    found: Callable[[], str | None] = _nothing
    try:
        backend.open()
        write_starts(directory, backend.launches)
        if fail_fast:
            found = stack.enter_context(LiveCheckProcess(directory, backend.origin, backend.clocks)).violation
        workload = resolved.workload()  # one for both phases: its last operations may depend on the others
        backend.on_note = workload.take_note
        service = Service(history, workload.functions)
        interpreter = _interpreter(prepared, workload, service)
        nemesis = Nemesis(
            first_slot(spec.plan),
            resolved.faults,
            backend,
            cluster=resolved.cluster(spec),
            leaders=resolved.system.leaders,
            journal=faults.append,
            record=interpreter.record_nemesis,
            clock_bound=resolved.system.clock_bound,
            served=lambda: interpreter.ok,
        )
        phases = Phases(
            backend,
            interpreter,
            nemesis,
            lambda: interrupted() or found() is not None,
            watch,
            fail_fast=fail_fast,
        )
        ending = RealRun(phases, service, spec, resolved.system, workload).drive()
        course = phases.course()
    except OSError as error:
        if error.errno in NO_ROOM:
            raise UndecidedError(
                f"The run in {directory.path} was aborted: {error.strerror}. Free some space and run it "
                "again; `splitbrain check` can check what was recorded."
            ) from error
        raise HarnessError(f"The run in {directory.path} was aborted: {error}.") from error
    finally:
        stack.close()
        backend.close()
        history.close()
        faults.close()
    return Outcome(
        ended=course.ended,
        interrupted=course.interrupted,
        lost=course.lost,
        stopped=found() or _first_crash(course, fail_fast=fail_fast),
        faults=tuple(nemesis.records),
        exits=tuple(course.exits),
        ending=ending,
        excused=tuple(backend.gave_up),
        crash_points=with_hits(backend.crash_points, nemesis.records),
        remarks=(*course.remarks, *interpreter.remarks),
        clock=backend.origin,
        hosts=tuple(backend.clocks),
        programs=tuple(backend.programs),
    )


def _nothing() -> None:
    """Stand in for the live check when it is off."""


def _first_crash(course: Course, *, fail_fast: bool) -> str | None:
    return f"{course.exits[0].node} exited unexpectedly" if fail_fast and course.exits else None


def _interpreter(prepared: Prepared, workload: Workload, journal: Service) -> Interpreter:
    spec, system = prepared.spec, prepared.resolved.system
    members = prepared.resolved.members(spec)
    served, settings = system.served_by(members), {**system.settings, **spec.settings}
    stream = random.Random(f"{spec.seed}/workload")
    operations = workload.generator(workload.settle(spec.workload_options), stream)
    return Interpreter(
        stagger(1 / spec.rate, operations, stream) if spec.rate else operations,
        concurrency=spec.concurrency,
        nodes=served,
        client=lambda name, preferred: system.client(name, served, preferred, settings),
        journal=journal,
        timeout=round(spec.operation_timeout * SECOND),
        seed=spec.seed,
    )


class _Interrupts:
    """Counts SIGINT and SIGTERM: the first ends the run in order, the second at once."""

    def __init__(self) -> None:
        self.seen = 0

    def __call__(self) -> bool:
        """Return whether the run was asked to end."""
        return self.seen > 0

    def handle(self, _signal: int, _frame: Any) -> None:
        """Count a signal; the second one interrupts whatever is under way."""
        self.seen += 1
        if self.seen > 1:
            raise KeyboardInterrupt


@contextlib.contextmanager
def interrupts() -> Iterator[Callable[[], bool]]:
    """Yield a predicate for whether SIGINT or SIGTERM arrived; restore the handlers afterwards.

    An ignored signal stays ignored, so that a script's background job survives Ctrl-C in the foreground.
    """
    seen = _Interrupts()
    heard = [
        number for number in (signal.SIGINT, signal.SIGTERM) if signal.getsignal(number) is not signal.SIG_IGN
    ]
    before = {number: signal.signal(number, seen.handle) for number in heard}
    try:
        yield seen
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
