"""The verdict of a search on real processes, as `explore --json` prints it.

Without a finding a search is valid if it ran to its end, most of its runs were valid, and each fault was in
a valid run, where it was seen to take effect.
"""

from __future__ import annotations

from collections import Counter
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from ...faults.base import not_promised
from ...plugins.revisions import revision_of
from ...store.run_journals import Runs, record_runs
from .coverage import CRASH_POINT, ERROR, LOG_LINE, STRIKE, assertions_in

if TYPE_CHECKING:
    from pathlib import Path

    from .search import Progress, Trial
    from .space import Space

WORDS = {True: "valid", False: "invalid", "unknown": "unknown"}


def verdict_of(space: Space, progress: Progress, seed: int) -> dict[str, Any]:
    """Return the verdict of a search."""
    valid, reason = _judge(space, progress)
    unknown = [each for each in progress.trials if each.valid == "unknown"]
    return {
        "valid": valid,
        "reason": f"{reason} {not_promised(space.system, space.faults)}".rstrip(),
        "system": space.fixed.system,
        "on": space.fixed.on,
        "bugs": list(space.fixed.bugs),
        "first_seed": seed,
        "runs": len(progress.trials),
        "seconds": round(progress.seconds, 1),
        "jobs": progress.most_at_once,
        "violations": [_violation(trials) for trials in progress.findings.values()],
        "undecided": {
            "runs": len(unknown),
            "seeds": [
                {"seed": each.case.seed, "reason": each.reason, "run": each.run and str(each.run)}
                for each in unknown
            ],
        },
        "coverage": _coverage(space, progress),
        "interrupted": progress.interrupted,
    }


def _judge(space: Space, progress: Progress) -> tuple[bool | str, str]:
    outcomes = Counter(each.valid for each in progress.trials)
    runs = f"{outcomes.total():,} run{'' if outcomes.total() == 1 else 's'}"
    if outcomes[False]:
        return False, f"{outcomes[False]} of {runs} of {space.system.name} had a violation."
    untested = [name for name, count in _fault_counts(space, progress).items() if not count]
    if progress.interrupted or not progress.trials:
        doubt = f"The search ended early, after {runs}."
    elif space.fixed.bugs:
        doubt = f"The seeded bug {' and '.join(space.fixed.bugs)} was not found in {runs}; allow more --time."
    elif 2 * outcomes["unknown"] >= outcomes.total():
        doubt = f"{outcomes['unknown']} of {runs} were inconclusive."
    elif untested:
        doubt = f"No violation in {runs}, but no valid run had {', '.join(untested)}; allow more --time."
    else:
        unknown = f", {outcomes['unknown']} of them inconclusive" if outcomes["unknown"] else ""
        return True, f"No violation in {runs} of {space.system.name}{unknown}."
    return "unknown", doubt


def _violation(trials: list[Trial]) -> dict[str, Any]:
    first = trials[0]
    assert first.finding is not None
    return {
        "kind": first.finding.kind,
        "finding": first.finding.id,
        "summary": first.finding.sentence,
        "runs": len(trials),
        "seeds": [each.case.seed for each in trials],
        "found_after": round(first.ended, 1),
        "workload": first.case.workload,
        "settings": dict(first.case.settings),
        "run": str(first.run),
    }


def _fault_counts(space: Space, progress: Progress) -> dict[str, int]:
    counts = Counter(
        fault.fault for each in progress.trials if each.valid is True for fault in each.plan.faults
    )
    return {fault.name: counts[name] for name, fault in space.faults.items()}


def _coverage(space: Space, progress: Progress) -> dict[str, Any]:
    """Count what the valid runs tried, and what all runs showed."""
    valid = [each for each in progress.trials if each.valid is True]
    lengths = [episode.faults[0].lasts for each in valid for episode in each.case.episodes]
    sorts = Counter(each.sort for each in progress.seen)
    return {
        "workloads": dict(Counter(each.case.workload for each in valid)),
        "nodes": dict(Counter(str(len(space.rooms[each.case.nodes][0].cluster.members)) for each in valid)),
        "settings": dict(Counter(name for each in valid for name in each.case.settings)),
        "heavy_load": sum(each.case.is_heavy for each in valid),
        "faults": _fault_counts(space, progress),
        "fault_seconds": [min(lengths), max(lengths)] if lengths else [],
        "log_line_kinds": sorts[LOG_LINE],
        "error_kinds": sorts[ERROR],
        "crash_points": sorts[CRASH_POINT],
        "crash_points_hit": sorts[STRIKE],
        "leader_changes": sum(each.leader_changes for each in progress.trials),
        "assertions": assertions_in(progress.seen),
        "last_new_run": progress.last_new,
    }


def count_runs(space: Space, progress: Progress, store: Path) -> None:
    """Count the runs that were not kept, so that `splitbrain findings` knows how rare a finding is."""
    now, revision = datetime.now(UTC).isoformat(timespec="seconds"), revision_of(space.system)
    record_runs(
        store,
        [
            Runs(
                system=space.system.name,
                started=now,
                bugs=space.fixed.bugs,
                faults=tuple(sorted({fault.fault for fault in each.plan.faults})),
                findings=(each.finding.id,) if each.finding else (),
                revision=revision,
                verdict=WORDS[each.valid],
            )
            for each in progress.trials
            if each.run is None
        ],
    )
