"""The verdict of a search on real processes, as `explore --json` prints it.

Without a finding a search is valid if its runs pass (`conclusion/doubts.py`), and each fault was in a valid
run, where it was seen to take effect.
"""

from __future__ import annotations

from collections import Counter
from itertools import combinations
from typing import TYPE_CHECKING, Any

from ...conclusion.doubts import Doubt
from ...conclusion.summary import Summary, conclude
from ...conclusion.tally import by_reason
from ...faults.base import not_promised
from ...store.run_journals import share_under_faults
from .coverage import ERROR, LOG_LINE, assertions_in

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .search import CaseRun, Progress
    from .space import Space


def verdict_of(space: Space, progress: Progress, seed: int) -> dict[str, Any]:
    """Return the verdict of a search."""
    undecided, kept = (
        progress.undecided,
        {case_run.case.seed: case_run.run for case_run in progress.case_runs},
    )

    def run_of(seed: int) -> str | None:
        return str(kept[seed]) if kept[seed] else None

    return {
        **_conclude(space, progress).to_json(not_promised(space.system, space.faults)),
        "system": space.fixed.system,
        "on": space.fixed.on,
        "bugs": list(space.fixed.bugs),
        "first_seed": seed,
        "seconds": round(progress.seconds, 1),
        "jobs": progress.most_at_once,
        "cut_off": progress.cut_off,
        "valid_run": next((str(each.run) for each in _valid(progress) if each.run), None),
        "violations": [_violation(name, case_runs) for name, case_runs in progress.findings.items()],
        "undecided": {
            "runs": len(undecided),
            "seeds": [
                {"seed": seed, "reason": why.reason, "run": run_of(seed)} for seed, why in undecided.items()
            ],
            "reasons": [
                {
                    **undecided[seeds[0]]._asdict(),
                    "runs": len(seeds),
                    "seeds": seeds,
                    "explained": not undecided[seeds[0]].suspicious,
                    "run": run_of(seeds[0]),
                }
                for seeds in by_reason(undecided)
            ],
        },
        "coverage": _coverage(space, progress),
    }


def _conclude(space: Space, progress: Progress) -> Summary:
    tally, doubts = progress.tally, []
    runs = f"{tally.runs:,} run{'' if tally.runs == 1 else 's'}"
    if untested := [name for name, times in _fault_counts(space, _valid(progress)).items() if not times]:
        faults = ", ".join(untested)
        doubts.append(Doubt(f"No violation in {runs}, but no valid run had {faults}; allow more --time."))
    unknown = f", {len(tally.undecided)} of them inconclusive" if tally.undecided else ""
    return conclude(
        tally,
        passed=f"No violation in {runs} of {space.system.name}{unknown}.",
        violated=f"{len(tally.findings)} of {runs} of {space.system.name} had a violation.",
        bugs=space.fixed.bugs,
        doubts=doubts,
    )


def _violation(name: str, case_runs: list[CaseRun]) -> dict[str, Any]:
    # A kept run that has it in its headline shows it best.
    first = min(case_runs, key=lambda case_run: (case_run.run is None, case_run.findings[0].id != name))
    finding = next(finding for finding in first.findings if finding.id == name)
    return {
        "kind": finding.kind,
        "finding": finding.id,
        "summary": finding.sentence,
        "runs": len(case_runs),
        "seeds": [each.case.seed for each in case_runs],
        "found_after": round(case_runs[0].ended, 1),
        "workload": first.case.workload,
        "settings": dict(first.case.settings),
        "run": str(first.run),
    }


def _valid(progress: Progress) -> list[CaseRun]:
    return [case_run for case_run in progress.case_runs if case_run.result.verdict == "valid"]


def _fault_counts(space: Space, case_runs: Sequence[CaseRun]) -> dict[str, int]:
    episodes = (episode for case_run in case_runs for episode in case_run.case.episodes)
    counts = Counter(fault.fault for episode in episodes for fault in episode.faults)
    return {space.title(name): counts[name] for name in space.faults}


def _coverage(space: Space, progress: Progress) -> dict[str, Any]:
    """Count what the valid runs tried, and what all runs showed."""
    valid = _valid(progress)
    episodes = [episode for case_run in valid for episode in case_run.case.episodes]
    lengths = [episode.faults[0].lasts for episode in episodes]
    pairs = {frozenset(pair) for episode in episodes for pair in combinations(episode.names, 2)}
    sorts = Counter(feature.sort for feature in progress.seen)
    return {
        "workloads": dict(Counter(case_run.case.workload for case_run in valid)),
        "nodes": dict(
            Counter(str(len(space.rooms[case_run.case.nodes][0].cluster.members)) for case_run in valid)
        ),
        "settings": dict(Counter(name for case_run in valid for name in case_run.case.settings)),
        "heavy_load": sum(case_run.case.is_heavy for case_run in valid),
        "faults": _fault_counts(space, valid),
        "fault_seconds": [min(lengths), max(lengths)] if lengths else [],
        "under_faults": share_under_faults(case_run.result for case_run in progress.case_runs),
        "occurrences": sum(len(case_run.occurrences) for case_run in progress.case_runs),
        "pairs": len(space.pairs),
        "pairs_not_reached": [sorted(map(space.title, pair)) for pair in space.pairs if pair not in pairs],
        "workloads_not_reached": [
            name for name in space.workloads if all(t.case.workload != name for t in valid)
        ],
        "log_line_kinds": sorts[LOG_LINE],
        "error_kinds": sorts[ERROR],
        "crash_points": len(progress.points),
        "crash_points_hit": sum(point.hit > 0 for point in progress.points.values()),
        "leader_changes": sum(case_run.leader_changes for case_run in progress.case_runs),
        "assertions": assertions_in(progress.seen),
        "last_new_run": progress.last_new,
    }
