"""Answers whether a failure on real processes is gone.

A real run repeats its faults but not its timing, so one pass proves little. The run is repeated until it
fails, or until so many repetitions have passed that luck is an unlikely reason (`passes_needed`).

    reproduced      the recorded failure showed again                                        exit 1
    other-failure   a repetition failed in another way                                       exit 1
    gone            enough repetitions passed, and the system has changed since the failure  exit 0
    unchanged       they passed, but with the code and the programs that had failed          exit 2
    undecided       too few passed, since time ran out or the others had no verdict          exit 2
"""

from __future__ import annotations

import math
import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from ..errors import UsageError
from ..findings.fingerprint import SIGNATURE, blamed_in, grouped_shape, nearest, title_of_run
from ..judging.signatures import read_shrunk
from ..spec.record import stored_record
from ..store.directory import RunDirectory
from ..verdict import Cause

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ..spec.record import RunRecord
    from ..verdict import Verdict

    Violations = Sequence[Mapping[str, Any]]

Result = Literal["reproduced", "other-failure", "gone", "unchanged", "undecided"]
MAX_CHANCE_OF_LUCK = 0.01
MIN_PASSES = 8
MAX_UNDECIDED = 3
"""The replay gives up when the repetitions without a verdict outnumber the passes by this many."""


class Rate(NamedTuple):
    """In how many of how many runs a failure showed."""

    failed: int
    runs: int

    def __str__(self) -> str:
        return f"{self.failed} of {self.runs}"


class Answer(NamedTuple):
    """What the repetitions showed. `verdict` is that of the last one, reworded to stand for all."""

    result: Result
    now: Rate
    before: Rate
    verdict: Verdict

    def to_json(self) -> dict[str, Any]:
        """Return what `replay --json` prints."""
        counts = {"result": self.result, **self.now._asdict(), "before": self.before._asdict()}
        return {**self.verdict.to_json(), "regression": counts}


def recorded_violations(directory: RunDirectory) -> Violations:
    """Return the violations of a stored run. One that was never judged has none."""
    return directory.read("verdict.json")["violations"] if (directory.path / "verdict.json").is_file() else ()


def passes_needed(before: Rate) -> int:
    """Return how many passes in a row a bug that is still there would give only once in a hundred times.

    The chance of each further pass follows Laplace's rule of succession, which allows for how little a few
    runs say about a rate. A failure that was seen once needs 13 passes.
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
) -> Answer:
    """Repeat a failed run until there is an answer. No repetition begins after `seconds`."""
    recorded = recorded_violations(directory)
    before = rate_before(directory)
    needed = passes_needed(before)
    deadline = time.monotonic() + (seconds or math.inf)
    if seconds is None and stored_record(directory).spec.endpoints:
        deadline = -math.inf  # others may use that system, so only its owner can ask for more faults
        say("A running system gets one run. To repeat it until there is an answer, give a --time-limit.")
    else:
        say(f"The run is repeated until it fails, or has passed {needed} times. --once makes a single run.")
    passed = undecided = 0
    result: Result | None = None
    while result is None:
        verdict, made = run_again()
        passed += verdict.valid is True
        undecided += verdict.valid == "unknown"
        is_over = Cause.INTERRUPTED in verdict.causes or time.monotonic() >= deadline
        if verdict.valid is False:
            result = "reproduced" if _recurs(recorded, verdict.to_json()["violations"]) else "other-failure"
        elif passed == needed:
            result = "gone" if may_differ(stored_record(directory), stored_record(made)) else "unchanged"
        elif is_over or undecided - passed >= MAX_UNDECIDED:
            result = "undecided"
        elif verdict.valid is True:
            say(f"Passed: {passed} of {needed}.")
        else:
            say(f"This run does not count: {verdict.reason}")
    now = Rate(int(result == "reproduced"), passed + (verdict.valid is False))
    counts = f"showed in {now} runs, before in {before}"
    reason = {
        "reproduced": f"{verdict.reason} The recorded failure is still there: it {counts}.",
        "other-failure": f"{verdict.reason} This is another failure than the recorded one "
        f"({title_of_run(recorded)}), which {counts}.",
        "gone": f"The recorded failure is gone: it {counts}.",
        "unchanged": f"The recorded failure {counts}. But none of the code and the programs that the run "
        "recorded has changed, so it can't be gone.",
        "undecided": f"The recorded failure {counts}. It takes {needed} passes to call it gone."
        + f" The last run had no verdict: {verdict.reason}" * (verdict.valid == "unknown"),
    }[result]
    valid = "unknown" if result in ("unchanged", "undecided") else verdict.valid
    return Answer(result, now, before, replace(verdict, valid=valid, reason=reason))


def rate_before(directory: RunDirectory) -> Rate:
    """Count the run itself, the runs of its plan that `shrink` made, and its replays with unchanged code."""
    record = stored_record(directory)
    recorded = recorded_violations(directory)
    shrunk = read_shrunk(directory).get(nearest(recorded)["kind"], {})
    folder = directory.path.resolve().parent
    if directory.path.name.startswith("shrunk-"):
        failed = shrunk.get("failed", 0)
        runs = shrunk.get("of", 0)
        folder = folder.parent
    else:
        failed, runs = shrunk.get("original", (0, 0))
    if not failed:
        failed = 1
        runs = runs + 1
    for other in map(RunDirectory, folder.glob(f"*-{record.spec.seed}*")):
        with suppress(UsageError):  # it is no run, or is still going on
            again = stored_record(other)
            verdict = other.read("verdict.json")
            is_replay = again.repeats.endswith(directory.path.name) and again.spec.plan == record.spec.plan
            if (
                again.repeats
                and is_replay
                and verdict["valid"] != "unknown"
                and not may_differ(record, again)
            ):
                failed = failed + _recurs(recorded, verdict["violations"])
                runs = runs + 1
    return Rate(failed, runs)


def may_differ(one: RunRecord, other: RunRecord) -> bool:
    """Return whether two runs may have tested different code.

    What a running system or a compose project consists of is not recorded, so those always may.
    """
    if one.spec.endpoints or one.spec.is_of_compose_project:
        return True
    if {file.sha256 for file in one.code} != {file.sha256 for file in other.code}:
        return True
    before = _versions(one)
    after = _versions(other)
    return any(before[name] != after[name] for name in before.keys() & after.keys())


def _versions(record: RunRecord) -> dict[tuple[str, ...], str]:
    """Return what is known of the version of each part. It is chance whether a short program is seen."""
    versions: dict[tuple[str, ...], str] = {
        ("revision",): record.revision,
        ("libraries",): " ".join(record.libraries),
    }
    if record.outcome:
        for program in record.outcome.programs:
            facts = {"version": program.version, "image": program.image, "digest": program.digest}
            for name, value in (facts | program.executed).items():
                versions[program.node, program.stage, name] = value
    return {name: value for name, value in versions.items() if value}


def _recurs(recorded: Violations, found: Violations) -> bool:
    return any(_are_alike(old, new) for old in recorded for new in found)


def _are_alike(old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    """Compare two violations as the findings of one run are compared. The faults are the same anyway."""
    if old["kind"] != new["kind"] or not all(SIGNATURE in one.get("evidence", {}) for one in (old, new)):
        return bool(old["kind"] == new["kind"])
    before = grouped_shape(old)
    after = grouped_shape(new)
    return before == after if old["kind"] == "CRASH" else blamed_in(before) == blamed_in(after)
