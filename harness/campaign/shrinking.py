"""Shrinks the findings of a campaign, as far as its time allows."""

from __future__ import annotations

import shlex
from datetime import UTC, datetime
from functools import partial
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory
from time import monotonic, process_time
from typing import TYPE_CHECKING

from ..commands.shrink import ShrinkOptions, case_to_shrink, shrink
from ..errors import CommandError, UndecidedError, UsageError
from ..plugins.allowed_code import guard_of_stored_run
from ..plugins.loaded_code import one_version
from ..report.campaign_summary import Undone
from ..report.simulated_failure import keep_other_bugs, write_failure
from ..search.real.budget import START_SECONDS
from ..search.real.shrink_run import MAX_REAL_SHRINKS, is_worth_shrinking
from ..search.shrink.shrinker import shrink as make_small
from ..spec.record import stored_record
from ..store.directory import RunDirectory
from ..store.findings.catalog import SMALLEST, findings_of_store
from ..store.findings.lookup import look_up
from ..store.findings.states import OPEN_STATES
from ..support.child import Child
from ..support.outputs import REPLAY_FILE, refuse_foreign
from .waiting import await_outcome

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..store.findings.catalog import Finding
    from .execute import Campaign

REAL_SHRINK_FACTOR = 4
"""A real finding is shrunk this many times longer than a simulated one, since its runs are slow."""
LEAST_SIMULATED_SECONDS = 1.0
LEAST_REAL_RUNS = 2
"""Shrinking is left to the next night if there is no time to make the failed run this often."""


def shrink_findings(
    campaign: Campaign,
    runs: Mapping[str, str | None],
    deadline: float,
    tell: Callable[[str], object],
) -> list[Undone]:
    """Shrink findings until the monotonic time `deadline`, and return those that are left to the next night.

    `runs` has the IDs of the findings, each with a run that shows it, or None for its usual one. If
    shrinking meets another bug, what is left is the replay of that new finding.
    """
    store = campaign.store
    seconds = campaign.plan.shrink
    plans = 0
    undone: list[Undone] = []
    if not (seconds and runs):
        return undone
    before = {finding.id for finding in findings_of_store(store)}
    for name, given in runs.items():
        try:
            finding = look_up(store, name, datetime.now(UTC))
            run = RunDirectory(Path(given or finding.replay))
            left = deadline - monotonic()
            if finding.is_simulated and left >= LEAST_SIMULATED_SECONDS:
                tell(f"Looking for the smallest run that shows {name}")
                shrink_finding(store, finding, seconds, tell, deadline)
                continue
            if finding.is_simulated:
                is_due = finding.replay.parent != store / SMALLEST
            else:
                is_due = finding.state in OPEN_STATES and is_worth_shrinking(run, name, finding.kind)
                has_time = is_due and left >= LEAST_REAL_RUNS * _seconds_of(run)
                if has_time and plans < MAX_REAL_SHRINKS:
                    plans += 1
                    _shrink_plan(finding, run, min(REAL_SHRINK_FACTOR * seconds, left), deadline, tell)
                    continue
            if is_due:
                undone.append(Undone(what="shrink", name=name, told=f"shrinking {name}"))
        except (UsageError, UndecidedError) as error:  # the finding is reported regardless
            tell(f"{name}: {error}")
    new = sorted({each.id for each in findings_of_store(store) if each.state in OPEN_STATES} - before)
    return [*undone, *(Undone(what="replay", name=name, told=f"the replay of {name}") for name in new)]


def _seconds_of(run: RunDirectory) -> float:
    return stored_record(run).spec.plan.duration + START_SECONDS


def _shrink_plan(
    finding: Finding, run: RunDirectory, seconds: float, deadline: float, tell: Callable[[str], object]
) -> None:
    """Shrink a real run in a process of its own, which may have to become root. Raises UsageError."""
    doing = f"Looking for the faults that {finding.id} needs"
    tell(doing)
    options = ShrinkOptions(kind=finding.kind, seconds=max(seconds, 1))
    with TemporaryDirectory(prefix="splitbrain-") as store:
        child = Child(partial(_shrink_as_child, run.path, options), Path(store), 2 * seconds)
        outcome = await_outcome(child, doing, tell, deadline)
    if isinstance(outcome, CommandError):
        raise UsageError(str(outcome))


def _shrink_as_child(run: Path, options: ShrinkOptions) -> object:
    with guard_of_stored_run(), one_version():
        return shrink(run, options)


def shrink_finding(
    store: Path, finding: Finding, seconds: float, tell: Callable[[str], object], deadline: float = inf
) -> Path:
    """Shrink the replay of a finding that was seen in simulation, and return the new replay file's path.

    `seconds` are processor time, so that a busy machine gets as far as an idle one. The monotonic time
    `deadline` ends it in any case.

    Raises:
        UsageError: it doesn't show the finding any more.
    """
    output = store / SMALLEST / f"{finding.id}.json"
    refuse_foreign(output, REPLAY_FILE)
    case = case_to_shrink(finding.replay)

    def clock() -> float:
        return process_time() + (seconds if monotonic() > deadline else 0.0)

    shrunk = make_small(case, finding.kind, alike=True, seconds=seconds, clock=clock)
    write_failure(shrunk.case, output)
    seen = {name for each in findings_of_store(store) for name in (each.id, *each.also)}
    others = {symptom: other for symptom, other in shrunk.others.items() if symptom not in seen}
    for run in keep_other_bugs(others, store / finding.system).values():
        tell(f"A smaller case showed another violation, and is kept in {run}.")
    if not shrunk.complete:
        again = shlex.join(["splitbrain", "findings", "shrink", finding.id, "--store", str(store)])
        tell(f"The time for shrinking ran out; `{again}` continues.")
    return output
