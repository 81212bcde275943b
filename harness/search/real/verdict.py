"""The verdict of a search on real processes, as `explore --json` prints it.

Without a finding a search is valid if its runs pass (`conclusion/doubts.py`), and each fault was in a valid
run, where it was seen to take effect. So must each of the `essentials.py`.
"""

from __future__ import annotations

from collections import Counter
from itertools import combinations
from math import ceil
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed

from ...conclusion.summary import Summary, about_known, about_longest_outage, conclude_runs
from ...conclusion.tally import by_reason
from ...faults.base import not_promised
from ...findings.titles import best_title
from ...judging.rules.objections import Doubt
from ...spec.members import read_members
from ...store.run_journals import share_under_faults
from ...verdict import Cause
from .coverage import ERROR, LOG_LINE, assertions_in
from .essentials import lacking_essentials, remarks_on_variations
from .follow_up import settling_command

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from splitbrain.systems.contract import Member

    from ...conclusion.suspicions import Suspicion
    from .progress import CaseRun, Progress
    from .space import RealSpace

USEFUL_RUNS = 30
"""The number of runs that is recommended for a search of a server.

By then the search has had each kind of case several times.
"""


def verdict_of(
    space: RealSpace, progress: Progress, seed: int, is_known: Callable[[str], bool] = lambda _: False
) -> dict[str, Any]:
    """Return the verdict of a search. The findings for which `is_known` holds come last."""
    undecided = progress.undecided
    kept = {case_run.case.seed: case_run.run for case_run in progress.case_runs}

    def run_of(seed: int) -> str | None:
        return str(kept[seed]) if kept[seed] else None

    known = sum(
        bool(run.findings) and all(is_known(found.id) for found in run.findings) for run in progress.case_runs
    )
    remark = f"{about_known(known)} {not_promised(space.system, space.faults)}".strip()
    summary = _conclude(space, progress, is_known)
    outage = about_longest_outage(run.result for run in progress.case_runs) if summary.valid is True else ""
    return {
        **summary.to_json(remark),
        "system": space.fixed.system,
        "on": space.fixed.on,
        "bugs": list(space.fixed.bugs),
        "first_seed": seed,
        "seconds": round(progress.seconds, 1),
        "jobs": progress.most_at_once,
        "cut_off": progress.cut_off,
        "valid_run": next((str(case_run.run) for case_run in _valid(progress) if case_run.run), None),
        "violations": [
            {**_violation(name, progress.findings[name]), "known": is_known(name)}
            for name in sorted(progress.findings, key=is_known)
        ],
        "suspicions": [_suspicion(suspicion, progress) for suspicion in progress.tally.suspicions.values()],
        "remarks": [
            *_first_alarm(progress),
            *filter(None, [progress.stuck, outage]),
            *(remarks_on_variations(space) if summary.valid is True else ()),
            *progress.optional.remarks,
        ],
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


def _conclude(space: RealSpace, progress: Progress, is_known: Callable[[str], bool]) -> Summary:
    tally = progress.tally
    tally.mark_known_outages(is_known)
    doubts = []
    runs = f"{tally.runs:,} run{'' if tally.runs == 1 else 's'}"
    counts = _fault_counts(space, _valid(progress))
    impossible = set(progress.left_out)
    untested = [
        name for name in map(space.title, space.faults) if not counts[name] and name not in impossible
    ]
    lacking = [f"the fault {listed(untested, 'or')}"] if untested else []
    lacking += lacking_essentials(space, [case_run.case for case_run in _valid(progress)], impossible)
    if lacking:
        found = "No other violation" if tally.findings else "No violation"
        advice = "Give the search more time with --time-limit."
        doubts.append(
            Doubt(
                Cause.TESTED_TOO_LITTLE,
                f"{found} in {runs}, but no run that passed had {', nor '.join(lacking)}. {advice}",
            )
        )
    unknown = f", {len(tally.undecided)} of them inconclusive" if tally.undecided else ""
    return conclude_runs(
        tally,
        passed=f"No violation in {runs} of {space.system.name}{unknown}.{_if_short(progress)}",
        violated=f"{len(tally.findings)} of {runs} of {space.system.name} had a violation.",
        bugs=space.fixed.bugs,
        doubts=doubts,
    )


def _first_alarm(progress: Progress) -> list[str]:
    """Return the warning (`alarm`) of the first run that had one, since that run may have passed."""
    runs = [case_run for case_run in progress.case_runs if case_run.result.alarm]
    return [f"In the run with seed {run.case.seed}: {run.result.alarm}" for run in runs[:1]]


def _if_short(progress: Progress) -> str:
    """Return advice on how long a useful search takes, if this one had only a few runs, or else ""."""
    passed = len(_valid(progress))
    if not 0 < passed < USEFUL_RUNS / 2 or not progress.seconds:
        return ""
    minutes = ceil(USEFUL_RUNS * progress.seconds / passed / 60)
    return (
        f" That is a short search. For {USEFUL_RUNS} runs on this machine, pass --time-limit {60 * minutes}."
    )


def _suspicion(suspicion: Suspicion, progress: Progress) -> dict[str, Any]:
    latest = suspicion.latest
    folder = next(case_run.run for case_run in progress.case_runs if case_run.result is latest)
    return {
        "seed": latest.seed,
        "state": suspicion.state,
        "reason": latest.reason,
        "follow_ups": len(suspicion.follow_ups),
        "run": str(folder) if folder else None,
        "settle": settling_command(latest, folder) if folder and suspicion.state == "open" else None,
    }


def _violation(name: str, case_runs: list[CaseRun]) -> dict[str, Any]:
    # The best example is a kept run whose verdict opens with this finding.
    first = min(case_runs, key=lambda case_run: (case_run.run is None, case_run.findings[0].id != name))
    finding = next(finding for finding in first.findings if finding.id == name)
    return {
        "kind": finding.kind,
        "finding": finding.id,
        "title": best_title(
            found.ranked_title for run in case_runs for found in run.findings if found.id == name
        ).text,
        "summary": finding.sentence,
        "runs": len(case_runs),
        "seeds": [failed.case.seed for failed in case_runs],
        "found_after": round(case_runs[0].ended, 1),
        "workload": first.case.workload,
        "settings": dict(first.case.settings),
        "run": str(first.run),
    }


def _valid(progress: Progress) -> list[CaseRun]:
    return [case_run for case_run in progress.case_runs if case_run.result.verdict == "valid"]


def _tested(case_run: CaseRun) -> list[tuple[list[str], float]]:
    """Return which faults were on together in a valid run, as groups of names with a duration in seconds.

    The groups are those of the plan, and the duration is that of a group's first fault. A plan whose faults
    overlap freely has no groups. Then each overlapping pair of faults that took effect is returned.
    """
    if not case_run.case.is_dense:
        return [
            ([fault.fault for fault in episode.faults], episode.faults[0].lasts)
            for episode in case_run.case.episodes
        ]
    seen = [
        occurrence
        for occurrence in case_run.occurrences
        if occurrence.get("took_effect", True) and occurrence["ended"]
    ]
    return [
        ([later["fault"], earlier["fault"]], later["ended"] - later["began"])
        for later in seen
        for earlier in seen
        if earlier["began"] <= later["began"] < earlier["ended"]
    ]


def _without_effect(case_run: CaseRun) -> set[str]:
    """Return the kinds of fault that a run began, but never with an effect, as on a node that had stopped."""
    begun = {occurrence["fault"] for occurrence in case_run.occurrences}
    return begun.difference(case_run.result.tested or begun)


def _fault_counts(space: RealSpace, case_runs: Sequence[CaseRun]) -> dict[str, int]:
    counts: Counter[str] = Counter()
    for case_run in case_runs:
        if case_run.case.is_dense:
            counts.update(
                occurrence["fault"]
                for occurrence in case_run.occurrences
                if occurrence.get("took_effect", True)
            )
        else:
            planned = (fault.fault for episode in case_run.case.episodes for fault in episode.faults)
            counts.update(name for name in planned if name not in _without_effect(case_run))
    optional = filter(counts.get, (*space.weather, *space.final))
    return {space.title(name): counts[name] for name in (*space.faults, *optional)}


def _not_tested(valid: Sequence[CaseRun]) -> dict[str, Any]:
    """Return the faults, roles and values that no valid run tested, in the form of a run's `not_tested`."""
    hit = {(fault, role) for case_run in valid for fault, roles in case_run.hit.items() for role in roles}
    lists = [case_run.not_tested for case_run in valid if case_run.not_tested]
    spared = {
        (fault, role) for of_run in lists for fault, roles in of_run["roles"].items() for role in roles
    } - hit
    unused = Counter(name for of_run in lists for name in of_run["faults"])
    return {
        "faults": [name for name, runs in unused.items() if runs == len(lists)],
        "roles": {
            fault: sorted(role for name, role in spared if name == fault) for fault, _ in sorted(spared)
        },
        "checks": sorted({clause for of_run in lists for clause in of_run.get("checks", ())}),
        "values": list(dict.fromkeys(kind for of_run in lists for kind in of_run["values"])),
        "can_add_values": all(of_run.get("can_add_values", True) for of_run in lists),
    }


def _members(space: RealSpace, nodes: str | None) -> Sequence[Member]:
    return (
        space.rooms[nodes][0].cluster.members
        if nodes in space.rooms
        else read_members(space.system, nodes or "")
    )


def _coverage(space: RealSpace, progress: Progress) -> dict[str, Any]:
    """Return the coverage of a search as JSON.

    The workloads, faults and pairs of faults that were tried are counted only in valid runs. Observations,
    such as kinds of log line, are counted in all runs.
    """
    valid = _valid(progress)
    groups = [group for case_run in valid for group in _tested(case_run)]
    lengths = [seconds for _, seconds in groups]
    pairs = {frozenset(pair) for names, _ in groups for pair in combinations(names, 2)}
    sorts = Counter(feature.sort for feature in progress.seen)
    return {
        "workloads": dict(Counter(case_run.case.workload for case_run in valid)),
        "nodes": dict(Counter(str(len(_members(space, case_run.case.nodes))) for case_run in valid)),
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
        "not_tested": _not_tested(valid),
        "left_out": progress.left_out,
        "last_new_run": progress.last_new,
    }
