"""The verdict of a search on real processes, as `explore --json` prints it.

Without a finding a search is valid if its runs pass (`conclusion/doubts.py`), and each fault was in a valid
run, where it was seen to take effect. So must all that `required.py` lists.
"""

from __future__ import annotations

from collections import Counter
from itertools import combinations
from math import ceil
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ... import steps
from ...faults.base import not_promised
from ...judging.conclusion.summary import Summary, about_known, about_longest_outage, conclude_runs
from ...judging.conclusion.tally import by_reason
from ...judging.remarks.message_order import about_inherited_order
from ...judging.rules.objections import Doubt
from ...spec.members import read_members
from ...store.findings.titles import best_title
from ...store.run_journals import share_under_faults
from ...verdict import Cause
from .coverage import ERROR, LOG_LINE, assertions_in
from .follow_up import settling_command
from .required import lacking_required, remarks_on_variations
from .results import (
    NeverTested,
    RealCoverage,
    RealFinding,
    RealVerdict,
    SuspectedOutage,
    UndecidedRealGroup,
    UndecidedRealRuns,
    UndecidedRun,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from splitbrain.systems.contract import Member

    from ...judging.conclusion.suspicions import Suspicion
    from .progress import CaseRun, Progress
    from .space import RealSpace

USEFUL_RUNS = 30
"""The number of runs that is recommended for a search of a server.

By then the search has had each kind of case several times.
"""


def verdict_of(
    space: RealSpace, progress: Progress, seed: int, is_known: Callable[[str], bool] = lambda _: False
) -> RealVerdict:
    """Return the verdict of a search. The findings for which `is_known` holds come last."""
    known = sum(
        bool(run.findings) and all(is_known(found.id) for found in run.findings) for run in progress.case_runs
    )
    remark = f"{about_known(known)} {not_promised(space.system, space.faults)}".strip()
    summary = _conclude(space, progress, is_known)
    outage = about_longest_outage(run.result for run in progress.case_runs) if summary.valid is True else ""
    failed = (run.result for run in progress.case_runs if run.findings)
    order = about_inherited_order(space.system, {fault for result in failed for fault in result.faults})
    return summary.stated(
        RealVerdict,
        remark,
        system=space.fixed.system,
        on=space.fixed.on,
        bugs=space.fixed.bugs,
        first_seed=seed,
        seconds=round(progress.seconds, 1),
        jobs=progress.most_at_once,
        cut_off=progress.cut_off,
        valid_run=next((str(case_run.run) for case_run in _valid(progress) if case_run.run), None),
        violations=tuple(
            _finding(name, progress.findings[name], is_known=is_known(name))
            for name in sorted(progress.findings, key=is_known)
        ),
        suspicions=tuple(_suspicion(suspicion, progress) for suspicion in progress.tally.suspicions.values()),
        remarks=(
            *_first_alarm(progress),
            *filter(None, [progress.stuck, outage, order]),
            *(remarks_on_variations(space) if summary.valid is True else ()),
            *progress.optional.remarks,
        ),
        longest_outage=outage,
        undecided=_undecided(progress),
        coverage=_coverage(space, progress),
        next_seed=max((case_run.case.seed + 1 for case_run in progress.case_runs), default=None),
    )


def passes(space: RealSpace, progress: Progress) -> bool:
    """Return whether a search would be VALID if it ended now, and no finding were known."""
    return _conclude(space, progress, lambda _: False).valid is True


def _undecided(progress: Progress) -> UndecidedRealRuns:
    undecided = progress.undecided
    kept = {
        case_run.case.seed: str(case_run.run) if case_run.run else None for case_run in progress.case_runs
    }
    return UndecidedRealRuns(
        runs=len(undecided),
        seeds=tuple(
            UndecidedRun(seed=seed, reason=why.reason, run=kept[seed]) for seed, why in undecided.items()
        ),
        reasons=tuple(
            UndecidedRealGroup(
                **undecided[seeds[0]]._asdict(),
                runs=len(seeds),
                seeds=tuple(seeds),
                explained=not undecided[seeds[0]].suspicious,
                run=kept[seeds[0]],
            )
            for seeds in by_reason(undecided)
        ),
    )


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
    lacking += lacking_required(space, [case_run.result for case_run in _valid(progress)], impossible)
    if lacking:
        found = "No other violation" if tally.findings else "No violation"
        doubts.append(
            Doubt(
                Cause.TESTED_TOO_LITTLE,
                f"{found} in {runs}, but no run that passed had {', nor '.join(lacking)}.",
                steps.MORE_TIME,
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


def _suspicion(suspicion: Suspicion, progress: Progress) -> SuspectedOutage:
    latest = suspicion.latest
    folder = next(case_run.run for case_run in progress.case_runs if case_run.result is latest)
    return SuspectedOutage(
        seed=latest.seed,
        state=suspicion.state,
        reason=latest.reason,
        follow_ups=len(suspicion.follow_ups),
        run=str(folder) if folder else None,
        settle=settling_command(latest, folder) if folder and suspicion.state == "open" else None,
    )


def _finding(name: str, case_runs: list[CaseRun], *, is_known: bool) -> RealFinding:
    # The best example is a kept run whose verdict opens with this finding.
    first = min(case_runs, key=lambda case_run: (case_run.run is None, case_run.findings[0].id != name))
    finding = next(finding for finding in first.findings if finding.id == name)
    return RealFinding(
        kind=finding.kind,
        finding=finding.id,
        title=best_title(
            found.ranked_title for run in case_runs for found in run.findings if found.id == name
        ).text,
        summary=finding.sentence,
        runs=len(case_runs),
        seeds=tuple(failed.case.seed for failed in case_runs),
        found_after=round(case_runs[0].ended, 1),
        workload=first.case.workload,
        settings=dict(first.case.settings),
        run=str(first.run),
        known=is_known,
    )


def _valid(progress: Progress) -> list[CaseRun]:
    return [case_run for case_run in progress.case_runs if case_run.result.verdict == "valid"]


def _tested(case_run: CaseRun) -> list[tuple[list[str], float]]:
    """Return which faults were on together in a valid run, as groups of names with a duration in seconds.

    The groups are those of the plan, and the duration is that of a group's first fault. A plan whose faults
    overlap freely has no groups. Then each overlapping pair of faults that took effect is returned.
    """
    if not case_run.case.is_dense:
        return [
            ([fault.fault for fault in scene.faults], scene.faults[0].lasts) for scene in case_run.case.scenes
        ]
    seen = [
        (each.fault, each.began, each.ended)
        for each in case_run.occurrences
        if each.took_effect and each.ended
    ]
    return [
        ([later, earlier], ended - began)
        for later, began, ended in seen
        for earlier, since, until in seen
        if since <= began < until
    ]


def _without_effect(case_run: CaseRun) -> set[str]:
    """Return the kinds of fault that a run began, but never with an effect, as on a node that had stopped."""
    begun = {occurrence.fault for occurrence in case_run.occurrences}
    return begun.difference(case_run.result.tested or begun)


def _fault_counts(space: RealSpace, case_runs: Sequence[CaseRun]) -> dict[str, int]:
    counts: Counter[str] = Counter()
    for case_run in case_runs:
        if case_run.case.is_dense:
            counts.update(occurrence.fault for occurrence in case_run.occurrences if occurrence.took_effect)
        else:
            planned = (fault.fault for scene in case_run.case.scenes for fault in scene.faults)
            counts.update(name for name in planned if name not in _without_effect(case_run))
    optional = filter(counts.get, (*space.weather, *space.final))
    return {space.title(name): counts[name] for name in (*space.faults, *optional)}


def _not_tested(valid: Sequence[CaseRun]) -> NeverTested:
    """Return the faults, roles and values that no valid run tested."""
    hit = {(fault, role) for case_run in valid for fault, roles in case_run.hit.items() for role in roles}
    lists = [case_run.not_tested for case_run in valid]
    spared = {
        (fault, role) for of_run in lists for fault, roles in of_run.roles.items() for role in roles
    } - hit
    unused = Counter(name for of_run in lists for name in of_run.faults)
    return NeverTested(
        faults=tuple(name for name, runs in unused.items() if runs == len(lists)),
        roles={
            fault: tuple(sorted(role for name, role in spared if name == fault))
            for fault, _ in sorted(spared)
        },
        checks=tuple(sorted({clause for of_run in lists for clause in of_run.checks})),
        values=tuple(dict.fromkeys(kind for of_run in lists for kind in of_run.values)),
        can_add_values=all(of_run.can_add_values for of_run in lists),
    )


def _members(space: RealSpace, nodes: str | None) -> Sequence[Member]:
    return (
        space.rooms[nodes][0].cluster.members
        if nodes in space.rooms
        else read_members(space.system, nodes or "")
    )


def _coverage(space: RealSpace, progress: Progress) -> RealCoverage:
    """Return the coverage of a search.

    The workloads, faults and pairs of faults that were tried are counted only in valid runs. Observations,
    such as kinds of log line, are counted in all runs.
    """
    valid = _valid(progress)
    groups = [group for case_run in valid for group in _tested(case_run)]
    lengths = [seconds for _, seconds in groups]
    pairs = {frozenset(pair) for names, _ in groups for pair in combinations(names, 2)}
    sorts = Counter(feature.sort for feature in progress.seen)
    return RealCoverage(
        workloads=dict(Counter(case_run.case.workload for case_run in valid)),
        nodes=dict(Counter(str(len(_members(space, case_run.case.nodes))) for case_run in valid)),
        settings=dict(Counter(name for case_run in valid for name in case_run.case.settings)),
        heavy_load=sum(case_run.case.is_heavy for case_run in valid),
        faults=_fault_counts(space, valid),
        fault_seconds=(min(lengths), max(lengths)) if lengths else (),
        under_faults=share_under_faults(case_run.result for case_run in progress.case_runs),
        occurrences=sum(len(case_run.occurrences) for case_run in progress.case_runs),
        pairs=len(space.pairs),
        pairs_not_reached=tuple(
            tuple(sorted(map(space.title, pair))) for pair in space.pairs if pair not in pairs
        ),
        workloads_not_reached=tuple(
            name for name in space.workloads if all(t.case.workload != name for t in valid)
        ),
        log_line_kinds=sorts[LOG_LINE],
        error_kinds=sorts[ERROR],
        crash_points=len(progress.points),
        crash_points_hit=sum(point.hit > 0 for point in progress.points.values()),
        leader_changes=sum(case_run.leader_changes for case_run in progress.case_runs),
        assertions=assertions_in(progress.seen),
        not_tested=_not_tested(valid),
        left_out=progress.left_out,
        last_new_run=progress.last_new,
    )
