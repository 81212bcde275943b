"""Answers whether a failure on real processes is gone.

A real run repeats its faults but not its timing, so one pass proves little. The run is repeated until it
fails, or until so many repetitions have passed that luck is an unlikely reason (`passes_needed`).

    reproduced      the recorded failure showed again                                        exit 1
    other-failure   a repetition failed in another way                                       exit 1
    gone            enough repetitions passed, and the system has changed since the failure  exit 0
    unchanged       they passed, but with the code and the programs that had failed          exit 2
    undecided       too few passed, since time ran out or the others had no verdict          exit 2

A run on SSH hosts that is repeated on this machine is never called gone, since the hosts may have had other
programs or another timing. Its passes leave it undecided.

If the plan aims at a call on the disk, the repetitions also aim at those that a fix has put in its place
(`moved_calls.py`). Each aim (`Aim`) names one such call, and whether the fault comes before or after it. A
repetition without an aim uses the recorded plan. While the server still makes the recorded call, only passes
of that plan count towards `passes_needed`. If the call was removed, passes at the new aims count instead.
Either way, each new aim needs some passes of its own.
"""

from __future__ import annotations

import math
import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Literal, NamedTuple

from splitbrain.checkers.values import listed

from ...errors import UsageError
from ...judging.signatures import read_shrunk
from ...runner.signals import noticing_interrupts
from ...spec.record import stored_record
from ...steps import Step, Then
from ...store.directory import RunDirectory
from ...store.findings.fingerprint import nearest, title_of_run
from ...store.findings.shapes import SIGNATURE, blamed_in, grouped_shape
from ...store.stored_verdict import Rate, Repetitions
from ...verdict import Cause
from .code_versions import HOW_TO_NAME_FILES, is_change_in_sight, may_differ
from .moved_calls import Aim, Aims

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from splitbrain.checkers.result import Violation

    from ...faults.plan import Plan
    from ...verdict import Verdict

    Violations = Sequence[Violation]

Result = Literal["reproduced", "other-failure", "gone", "unchanged", "undecided"]
MAX_CHANCE_OF_LUCK = 0.01
MIN_PASSES = 8
MAX_UNDECIDED = 3
"""The replay gives up when the repetitions without a verdict outnumber the passes by this many."""
NOT_ON_ITS_HOSTS = (
    "But it was seen on SSH hosts, so passes on this machine don't show that it is gone. To try a fix here, "
    "replay a run that has failed here."
)
STEPS = {
    "unchanged": Step("fix the bug, and replay it again"),
    "undecided": Step("replay it for longer", Then.LONGER),
}


class Answer(NamedTuple):
    """The result of repeating a failed real run several times.

    `verdict` is that of the last repetition, reworded to describe all of them.
    """

    repetitions: Repetitions
    verdict: Verdict


def recorded_violations(directory: RunDirectory) -> Violations:
    """Return the violations of a stored run. One that was never judged has none."""
    return directory.read_verdict().found if (directory.path / "verdict.json").is_file() else ()


def passes_needed(before: Rate) -> int:
    """Return how many passes in a row a bug that is still there would give only once in a hundred times.

    The chance of each further pass follows Laplace's rule of succession, which allows for how little a few
    runs say about a rate: (passes so far + 1) / (runs so far + 2), with the earlier runs included. After one
    run that failed, that gives 1/3 * 2/4 * 3/5 and so on, which takes 13 passes.
    """
    passes = 0
    chance = 1.0
    while chance > MAX_CHANCE_OF_LUCK:
        chance *= (before.runs - before.failed + passes + 1) / (before.runs + passes + 2)
        passes += 1
    return max(passes, MIN_PASSES)


def repeat_failure(
    directory: RunDirectory,
    run_again: Callable[[], tuple[Verdict, RunDirectory]],
    say: Callable[[str], object],
    seconds: float | None = None,
    *,
    run_plan: Callable[[Plan], tuple[Verdict, RunDirectory]] | None = None,
    system: type | None = None,
) -> Answer:
    """Repeat a failed real run until it fails again or has passed often enough, and return the result.

    No repetition begins after `seconds`. `run_again` repeats the run, and `run_plan` repeats it with another
    plan. `system` is the class that the repetitions test.
    """
    record = stored_record(directory)
    repetitions = _Repetitions(directory, say, may_aim=run_plan is not None)
    deadline = time.monotonic() + (seconds or math.inf)
    if system is not None and not is_change_in_sight(record, system):
        say(
            "No change shows in the files that the run has recorded, and passes can't prove that unchanged "
            f"code is fixed. {HOW_TO_NAME_FILES}"
        )
    if seconds is None and record.spec.endpoints:
        deadline = -math.inf  # others may use that system, so only its owner can ask for more faults
        say("A running system gets one run. To repeat it until there is an answer, give a --time-limit.")
    else:
        needed = repetitions.needed
        say(f"The run is repeated until it fails, or has passed {needed} times. --once makes a single run.")
    is_interrupted = noticing_interrupts()
    while True:
        aim = repetitions.aims.next_aim()
        verdict, made = run_plan(repetitions.aims.plan_for(aim)) if aim and run_plan else run_again()
        result = repetitions.add(verdict, made, aim)
        if result or is_interrupted() or Cause.INTERRUPTED in verdict.causes or time.monotonic() >= deadline:
            return repetitions.answer(result or "undecided", verdict, aim)


class _Repetitions:
    """Counts how the repetitions of a failed real run end, and decides when there is an answer."""

    def __init__(self, directory: RunDirectory, say: Callable[[str], object], *, may_aim: bool) -> None:
        self._record = record = stored_record(directory)
        self._recorded = recorded_violations(directory)
        self._before = rate_before(directory)
        self._say = say
        self._may_aim = may_aim
        self.needed = passes_needed(self._before)
        self.aims = Aims(record.spec.plan, record.outcome.crash_points if record.outcome else ())
        self._undecided = 0
        self._has_moved = False
        self._passed = 0
        self._passed_elsewhere = 0
        """Passes with the fault at another disk call, while the server still makes the recorded one.

        They don't count towards `needed`.
        """

    def add(self, verdict: Verdict, made: RunDirectory, aim: Aim | None) -> Result | None:
        """Count a repetition, whose directory is `made`, and return the result if there now is one."""
        if verdict.valid is False:
            has_recurred = _recurs(self._recorded, verdict.violations)
            return "reproduced" if has_recurred else "other-failure"
        self._has_moved = stored_record(made).spec.on != self._record.spec.on
        have_triggers_fired = all(
            sanity_check.held for sanity_check in verdict.gates if sanity_check.gate == "triggers-fired"
        )
        has_code_changed = may_differ(self._record, stored_record(made))
        # A run that only tested too little, as when its trigger never fired, still shows the server's calls.
        shows_disk_calls = verdict.valid is True or set(verdict.causes) == {Cause.TESTED_TOO_LITTLE}
        if self._may_aim and has_code_changed and shows_disk_calls:
            self._learn_aims(made, have_triggers_fired=have_triggers_fired)
        if verdict.valid is True:
            self._count_pass(aim)
            if self._passed >= self.needed and self.aims.are_covered:
                if self._has_moved:
                    return "undecided"
                return "gone" if has_code_changed else "unchanged"
        else:
            self._count_undecided(verdict, aim, was_call_missed=shows_disk_calls and not have_triggers_fired)
        return "undecided" if self._is_hopeless() else None

    def _learn_aims(self, made: RunDirectory, *, have_triggers_fired: bool) -> None:
        """Look for disk calls that a fix has added or removed, and tell the user of any."""
        outcome = stored_record(made).outcome
        if outcome and self.aims.look(outcome.crash_points, has_fired=have_triggers_fired):
            self._say(self._describe_aims())

    def _count_undecided(self, verdict: Verdict, aim: Aim | None, *, was_call_missed: bool) -> None:
        """Count a repetition that has no verdict.

        It is not counted if it only shows that the server doesn't make the disk call at which its fault aims.
        """
        if aim and was_call_missed and not self.aims.passes[aim]:
            del self.aims.passes[aim]
            self._say(f"The server does not make the call `{aim.effect}` while the fault is due.")
            return
        if not aim and self.aims.removed:
            return  # the recorded plan can't strike once its call is removed
        self._undecided += 1
        self._say(f"This run does not count: {verdict.reason}")

    def _is_hopeless(self) -> bool:
        """Return whether to give up: no disk call is left to aim at, or too many runs had no verdict."""
        has_no_aim_left = bool(self.aims.removed) and not self.aims.passes
        passes = self._passed + self._passed_elsewhere
        return has_no_aim_left or self._undecided - passes >= MAX_UNDECIDED

    def _count_pass(self, aim: Aim | None) -> None:
        if aim:
            self.aims.passes[aim] += 1
        if aim and not self.aims.removed:
            self._passed_elsewhere += 1
            self._say(f"Passed with the fault {aim}.")
        else:
            self._passed += 1
            counted = f"{self._passed} of {self.needed}" if self._passed <= self.needed else self._passed
            with_aim = f", with the fault {aim}" if aim else ""
            self._say(f"Passed: {counted}{with_aim}.")

    def _describe_aims(self) -> str:
        calls = listed(sorted({f"`{aim.effect}`" for aim in self.aims.passes})) if self.aims.passes else ""
        if not self.aims.removed:
            return (
                f"The server now makes disk calls that the recorded run lacked, so the fault is also tried "
                f"at {calls}."
            )
        removed = listed([f"`{effect}`" for effect in self.aims.removed])
        instead = f"so the fault strikes at {calls}" if calls else "nor any other at which it could strike"
        return f"The server no longer makes the call {removed} at which the plan aims, {instead}."

    def answer(self, result: Result, verdict: Verdict, aim: Aim | None) -> Answer:
        """Return the result of all repetitions, given the last one's verdict and targeted disk call."""
        has_failed = verdict.valid is False
        runs = self._passed + self._passed_elsewhere + int(has_failed)
        now = Repetitions(result=result, failed=int(result == "reproduced"), runs=runs, before=self._before)
        reason = self._explain(result, now, verdict, aim)
        if not has_failed and (self.aims.passes or self.aims.removed):
            reason += f" {self._describe_aims()}"
        valid = "unknown" if result in ("unchanged", "undecided") else verdict.valid
        return Answer(
            now, replace(verdict, valid=valid, reason=reason, steps=[*filter(None, [STEPS.get(result)])])
        )

    def _explain(self, result: Result, now: Rate, verdict: Verdict, aim: Aim | None) -> str:
        showed = f"showed in {now} runs, before in {self._before}"
        if result == "reproduced":
            fate = f"has only moved, to a fault {aim}" if aim else "is still there"
            return f"{verdict.reason} The recorded failure {fate}: it {showed}."
        if result == "other-failure":
            return (
                f"{verdict.reason} This is another failure than the recorded one "
                f"({title_of_run(self._recorded)}), which {showed}."
            )
        if result == "gone":
            return f"The recorded failure is gone: it {showed}."
        if result == "unchanged":
            return (
                f"The recorded failure {showed}. But none of the code and the programs that the run "
                f"recorded has changed, so nothing shows that it is gone. {HOW_TO_NAME_FILES}"
            )
        missing = NOT_ON_ITS_HOSTS if self._has_moved else f"It takes {self.needed} passes to call it gone."
        reason = f"The recorded failure {showed}. {missing}"
        if verdict.valid == "unknown":
            reason += f" The last run had no verdict: {verdict.reason}"
        return reason


def rate_before(directory: RunDirectory) -> Rate:
    """Return how often a stored run's failure showed before the code was changed.

    This counts the run itself, the runs of its plan that `shrink` made, and its replays with unchanged code.

    `shrink` stores that the shrunk plan failed in `failed` out `of` its runs, and the same pair for the
    `original` plan. It keeps a failing run of the shrunk plan as `shrunk-KIND`, inside the original run's
    folder. Replays lie beside the original run, and have its seed in their names.
    """
    record = stored_record(directory)
    recorded = recorded_violations(directory)
    shrunk = read_shrunk(directory).get(nearest(recorded).kind, {})
    store = directory.path.resolve().parent
    if directory.path.name.startswith("shrunk-"):
        failed = shrunk.get("failed", 0)
        runs = shrunk.get("of", 0)
        store = store.parent
    else:
        failed, runs = shrunk.get("original", (0, 0))
    if not failed:  # then the recorded run is the only failure that is known
        failed = 1
        runs += 1
    for other in map(RunDirectory, store.glob(f"*-{record.spec.seed}*")):
        with suppress(UsageError):  # it is no run, or is still going on
            other_record = stored_record(other)
            verdict = other.read_verdict()
            is_replay = bool(other_record.repeats) and other_record.repeats.endswith(directory.path.name)
            is_alike = (other_record.spec.plan, other_record.spec.on) == (record.spec.plan, record.spec.on)
            if not (is_replay and is_alike):
                continue
            if verdict.valid != "unknown" and not may_differ(record, other_record):
                failed += int(_recurs(recorded, verdict.found))
                runs += 1
    return Rate(failed=failed, runs=runs)


def _recurs(recorded: Violations, found: Violations) -> bool:
    return any(_are_alike(old, new) for old in recorded for new in found)


def _are_alike(old: Violation, new: Violation) -> bool:
    """Return whether two violations are the same failure. The faults of their runs are the same anyway.

    They must be of one kind. If both have a signature, which describes the shape of a failure, two crashes
    must have the same shape, and any other two must blame the same thing.
    """
    if old.kind != new.kind:
        return False
    have_signatures = all(SIGNATURE in violation.evidence for violation in (old, new))
    if not have_signatures:
        return True
    before = grouped_shape(old)
    after = grouped_shape(new)
    return before == after if old.kind == "CRASH" else blamed_in(before) == blamed_in(after)
