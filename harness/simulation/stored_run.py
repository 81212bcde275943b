"""`splitbrain run SYSTEM --on sim`: one simulated run, judged from the files it leaves, like a real one.

A case is the whole description of a simulated run, and its trace the list of its steps.
`execute_simulated` takes these steps:

1. It simulates the case. If that has code of the user's, another process with another hash seed does the same
   meanwhile. If their traces differ, the nodes are not deterministic.
2. It writes the history, the faults and the nodes' notes as a real run would, and judges those files.
3. If the traces agree and there is a violation, it writes a replay file, with which the run repeats exactly.
"""

from __future__ import annotations

import dataclasses
import json
from contextlib import closing
from typing import TYPE_CHECKING, Any

import orjson
from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.histories import Journal
from splitbrain.histories.gc_pause import collection_rare

from ..backends.sim.environment import EVEN, USUAL
from ..judging.controls import NEEDS_CONTROL
from ..judging.judge import judge, keep_verdict
from ..judging.live_check import LiveChecker
from ..judging.second_runs import SecondRun
from ..runner.control_run import WHY_A_CONTROL
from ..runner.prepare import Prepared, prepare_again
from ..runner.run import begin_record, first_crash
from ..runner.signals import interrupts, with_its_signal
from ..spec.reach import Reach
from ..spec.record import RunRecord, finish
from ..spec.resolve import resolve
from ..store.directory import withdraw
from ..store.recognise import REPLAY
from ..support.slow_steps import slow_step
from .control_run import case_to_repeat, simulate_control
from .determinism import HASH_SEEDS, Divergence, compare_traces, needs_repeat
from .longer_timeouts import CHECK_TIMEOUT, repeat_with_longer_timeouts
from .programs import check_simulable_programs, with_hash_seed
from .repetition import Known, recorded
from .replay_file import write_replay
from .simulate import Lines, SimulatedOutcome, simulate

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from datetime import datetime
    from pathlib import Path

    from splitbrain.systems.properties import NodeNote

    from ..backends.sim.trace import Keep
    from ..runner.loop import Watcher
    from ..spec.run_spec import RunSpec
    from ..store.directory import RunDirectory
    from ..verdict import Verdict

SECOND_RUN_LINES = 5_000
"""The other process only begins a second run, since state that outlives a run mostly shows early in the next.

A search, whose cases are short, repeats a whole one.
"""


@collection_rare()
def execute_simulated(
    prepared: Prepared, store: Path, started: datetime, watch: Watcher, *, fail_fast: bool = False
) -> tuple[Verdict, RunDirectory]:
    """Simulate a prepared run in a new run directory under `store`, and judge it.

    With `fail_fast` the first violation ends the run, and the determinism check is then skipped.

    Raises:
        UsageError: the store can't be written.
        HarnessError: a node raised before it was first ready, or the harness failed.
    """
    resolved = prepared.resolved
    case = with_hash_seed(prepared.spec, resolved.system)
    check_simulable_programs(resolved.system, case.settings)
    # EVEN, the default, has fixed latencies. Unless the case lists its operations, let them vary.
    if case.environment == EVEN and case.operations is None:
        case = replace(case, environment=USUAL)
    directory, written = begin_record(dataclasses.replace(prepared, spec=case), store, started)
    with interrupts() as interrupted:
        # `compare_traces` calls `here` once, which leaves its outcome and any early violation in these lists.
        outcomes: list[SimulatedOutcome] = []

        found: list[str] = []
        # Only a whole trace tells of lost and late messages, which the usual network doesn't have.
        keep: Keep = "lines" if case.environment == USUAL and not case.overrides else "all and lines"

        def here() -> list[str] | None:
            enough = _violation_detected(prepared, found) if fail_fast else None
            outcome = simulate(
                case, resolved, trace=True, keep=keep, interrupted=interrupted, watch=watch, enough=enough
            )
            outcomes.append(outcome)
            assert outcome.trace is not None
            outcome.trace.digest()  # which completes its lines
            return None if outcome.cut_short else outcome.trace.lines

        is_repeated = needs_repeat(resolved)
        hash_seeds = HASH_SEEDS[:1] if is_repeated else ()
        divergence = compare_traces(
            case, resolved, hash_seeds=hash_seeds, here=here, second_run_lines=SECOND_RUN_LINES
        )
    stopped = found[0] if found else first_crash(outcomes[0].exits) if fail_fast else None
    verdict, better_case = _keep(
        directory, written, outcomes[0], stopped, divergence, is_repeated=is_repeated
    )
    if better_case and verdict.valid is not False:
        withdraw(directory)
        repeat = dataclasses.replace(prepared, spec=better_case)
        return execute_simulated(repeat, store, started, watch, fail_fast=fail_fast)
    if verdict.valid is False and divergence is None:
        with slow_step("writing the replay file"):
            known = Known(outcomes[0], tuple(violation.kind for violation in verdict.violations))
            write_replay(directory.path / REPLAY, recorded(case, known=known)[0])
    return verdict, directory


def keep_case(
    case: RunSpec, store: Path, started: datetime, *, repeats: str = ""
) -> tuple[Verdict, RunDirectory]:
    """Simulate a drawn case once more, and keep it as a run directory with a replay file in it.

    `repeats` is the run or replay file that the case is from, if it is from one.

    Raises:
        UsageError: the store can't be written.
    """
    replayed, outcome = recorded(case)
    prepared = dataclasses.replace(prepare_again(replayed.case), repeats=repeats)
    directory, written = begin_record(prepared, store, started)
    write_replay(directory.path / REPLAY, replayed)
    verdict, _ = _keep(directory, written, outcome)
    return verdict, directory


def _violation_detected(prepared: Prepared, found: list[str]) -> Callable[[Lines, Mapping[str, Any]], bool]:
    """Return a callback that checks the run so far, and appends a violation's summary to `found`."""
    resolved = prepared.resolved
    examiner = LiveChecker(resolved, resolved.members(prepared.spec), timeout=CHECK_TIMEOUT)
    taken = 0

    def enough(history: Lines, notes: Mapping[str, Any]) -> bool:
        nonlocal taken
        examiner.add(history.lines[taken:])
        taken = len(history.lines)
        violation = examiner.look(lambda: notes)
        found.extend([] if violation is None else [violation])
        return violation is not None

    return enough


def write_files(directory: RunDirectory, outcome: SimulatedOutcome) -> None:
    """Write the history, faults and notes in the format of a real run."""
    for path, lines in ((directory.history, outcome.lines), (directory.faults, outcome.faults)):
        with closing(Journal(path)) as journal:
            for line in lines:
                journal.append(line)
    for node, notes in outcome.notes.items():
        folder = directory.nodes / node
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "notes.jsonl").write_bytes(b"".join(map(_line_of, notes)))
    for node, entries in outcome.logs.items():
        (directory.nodes / node).mkdir(parents=True, exist_ok=True)
        (directory.nodes / node / "node.log").write_bytes(
            "".join(f"{entry}\n" for entry in entries).encode(errors="replace")
        )


def _line_of(note: NodeNote) -> bytes:
    line = {"time": note.time, "kind": note.kind, "fields": note.fields}
    if note.again:
        line["again"] = True
    try:
        return orjson.dumps(line) + b"\n"
    except TypeError:  # a number above 64 bits, a lone surrogate, or deep nesting
        return json.dumps(line).encode() + b"\n"


def _keep(
    directory: RunDirectory,
    record: RunRecord,
    outcome: SimulatedOutcome,
    stopped: str | None = None,
    divergence: Divergence | None = None,
    *,
    is_repeated: bool = False,
) -> tuple[Verdict, RunSpec | None]:
    """Write the files of a simulated run, complete its record, and return the verdict on those files.

    The run may be repeated without faults, and with longer client timeouts. If that leads to a case which
    tells more than this one, that case is returned too.
    """
    with slow_step("storing the run"):
        write_files(directory, outcome)
    reach = tuple(
        Reach(change.time, sorted(change.silent), sorted(change.impaired), sorted(change.strained))
        for change in outcome.reach
    )
    recorded = replace(
        outcome.as_recorded(),
        stopped=stopped,
        reach=reach,
        mishaps=outcome.mishaps,
        trace=None if outcome.trace is None else outcome.trace.digest(),
        divergence=None if divergence is None else divergence.sentence(),
        unrepeated=not is_repeated or UNSET,
    )
    finish(directory, record, with_its_signal(recorded))
    verdict = judge(directory)
    resolved = resolve(record.spec)
    second_run = SecondRun()
    if NEEDS_CONTROL in (verdict.context or {}):
        with slow_step(WHY_A_CONTROL):
            second_run = simulate_control(outcome, resolved)
        second_run.keep(directory)
        verdict = judge(directory)
    # A check may have failed only because clients gave up too soon. If a repeat shows that, store it with
    # the run, and judge again.
    repeat = (
        repeat_with_longer_timeouts(outcome, resolved, verdict.checks, second_run)
        if verdict.valid is False
        else None
    )
    if repeat:
        repeat.second_run.keep(directory)
        verdict = judge(directory)
    better_case = repeat.failing_case if repeat else None
    if second_run.control and (second_run.control.has_usual_refusals or verdict.valid is not True):
        better_case = better_case or case_to_repeat(outcome, second_run)
    return keep_verdict(directory, verdict), better_case
