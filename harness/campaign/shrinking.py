"""Shrinks the findings of a campaign, as far as its time allows."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from time import monotonic
from typing import TYPE_CHECKING

from ..errors import UndecidedError, UsageError
from ..findings.catalog import SMALLEST, findings_of_store
from ..findings.lookup import look_up
from ..findings.states import OPEN_STATES
from ..report.documents.campaign import Undone
from ..search.real.budget import START_SECONDS
from ..search.real.shrink_run import MAX_REAL_SHRINKS, is_worth_shrinking
from ..spec.record import stored_record
from ..store.directory import RunDirectory
from ..support.subcommand import Subcommand
from .waiting import await_verdict

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..findings.catalog import Finding
    from .execute import Campaign

    Shrink = Callable[[Path, Finding, float, float], object]
    """Shrinks a simulated finding of a store, for some processor seconds and until a monotonic time."""

REAL_SHRINK_FACTOR = 4
"""A real finding is shrunk this many times longer than a simulated one, since its runs are slow."""
LEAST_SIMULATED_SECONDS = 1.0
LEAST_REAL_RUNS = 2
"""Shrinking is left to the next night if there is no time to make the failed run this often."""


def shrink_findings(
    campaign: Campaign,
    runs: Mapping[str, str | None],
    shrink: Shrink,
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
                shrink(store, finding, seconds, deadline)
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
    words = ["shrink", str(run.path), "--kind", finding.kind, "--time-limit", f"{max(seconds, 1):.0f}"]
    with TemporaryDirectory(prefix="splitbrain-") as store:
        command = Subcommand(words, Path(store), 2 * seconds, takes_store=False)
        result = await_verdict(command, doing, tell, deadline)
    if result.get("error"):
        raise UsageError(result["reason"])
