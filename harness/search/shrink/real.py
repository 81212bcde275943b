"""Shrinks the fault plan of a run that can't be simulated, by running it repeatedly.

A real run doesn't repeat exactly, so one pass proves little and one failure may be chance. The fault that the
verdict names is tried first, alone. If that passes, the original plan is run until it fails again. If it
keeps passing, a smaller plan would hardly do better, so none is tried, unless it can aim at a single crash
point or message. The search then has two phases. First it accepts any smaller plan that fails: fewer faults,
then fewer nodes hit, then shorter faults. Then it measures the result on fresh runs, and returns to a larger
plan if fewer than half of them fail. Only the fresh runs are reported, since the runs that selected a plan
are biased.

So three counts are kept apart: the `original` plan's runs before the search, the passes of each candidate,
which only decide whether it gets another try, and the fresh runs of the result.
"""

from __future__ import annotations

import dataclasses
from collections import Counter, defaultdict
from math import inf
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from msgspec import UNSET
from msgspec.structs import replace

from ...agent.disk.crash_points import ANY_POINT
from ...faults.base import CONNECTION_FAULTS
from ...faults.plan import SERVED, Plan, PlannedFault

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence


DEFAULT_TIME = 300.0
"""Seconds, enough for about thirty runs of a plan with one fault."""
MEASURED = 5
"""Number of runs that measure a plan's failure rate."""
TRIES = 2
"""Number of attempts that a plan with fewer faults gets to fail."""
ORIGINAL_TRIES = 3
RARE_TRIES = 10
"""A failure that shows in one run of three is missed in this many only once in fifty times."""
LEAD_IN, TAIL, SHORTEST = 1.0, 0.5, 0.2
"""Seconds before the first fault, after the last one, and that a fault lasts at least."""
WITHOUT_FAULTS = 5.0
"""Seconds for which the load alone is tried first."""


class Failures(NamedTuple):
    """In how many of some runs of one plan the violation showed."""

    failed: int
    runs: int


NO_RUNS = Failures(0, 0)


@dataclasses.dataclass(frozen=True)
class ShrunkPlan:
    """The smallest plan found. It failed in `failed` out of `of` measuring runs.

    `runs` counts all runs. `complete` means that every smaller plan was tried.
    """

    plan: Plan
    failed: int
    of: int
    runs: int
    complete: bool
    original: tuple[int, int] = (0, 0)
    """In how many of how many runs the original plan failed."""
    is_minimal: bool = False
    """Whether this plan failed when it was measured, and every run without one of its faults passed."""


@dataclasses.dataclass
class PlanShrinker:
    """Shrinks the fault plan of a real run, within a budget of `seconds` or `runs`.

    `fails(plan)` runs a plan and returns whether it showed the violation, or None if it could not run.
    `suspects` are the ids of the faults, in the order in which to try them. `points` are faults that
    repeatedly hit a single crash point, in the same order. They may replace a fault that hits any crash
    point. `recovery` is how long the system may need after a fault, in seconds.

    `seen_before_faults` is the second by which the violation had shown, if no fault had begun by then. The
    load alone is then tried before the original plan.
    """

    fails: Callable[[Plan], bool | None]
    suspects: Sequence[str] = ()
    points: Sequence[PlannedFault] = ()
    recovery: float = 0.0
    seconds: float | None = None
    runs: int | None = None
    interrupted: Callable[[], bool] = lambda: False
    clock: Callable[[], float] = monotonic
    seen_before_faults: float | None = None

    def __post_init__(self) -> None:
        self._began = self.clock()
        self._runs = 0
        self._passes: Counter[str] = Counter()
        self._outcomes: dict[frozenset[str], set[bool]] = defaultdict(set)
        """Whether plans with just these faults failed, whatever their timing."""
        self._took: dict[str, float] = {}

    def shrink(self, plan: Plan) -> ShrunkPlan:
        """Return the smallest plan that fails in at least half of its runs, or else the most reliable one."""
        guess = self._failing_load(plan) or self._failing_suspect(plan)
        original = NO_RUNS if guess else self._first_failure(plan)
        if original == Failures(0, ORIGINAL_TRIES) and not self.points:
            original = self._rare_failure(plan)
            if not original.failed:
                return ShrunkPlan(plan, *original, self._runs, complete=False, original=original)
        best = self._most_reliable([plan, guess] if guess else [plan])
        if best.of and not best.failed:  # it failed once by chance, which is no reduction
            best = ShrunkPlan(plan, *original, 0, complete=False)
        elif best.plan == plan:  # no run of this plan was selected, so all of them count
            best = dataclasses.replace(best, failed=best.failed + original.failed, of=best.of + original.runs)
        ids = _ids(best.plan)
        is_minimal = all(self._outcomes[ids - {left_out}] == {False} for left_out in ids)
        return dataclasses.replace(
            best, runs=self._runs, original=original, is_minimal=is_minimal and best.failed > 0
        )

    def _most_reliable(self, found: list[Plan]) -> ShrunkPlan:
        """Shrink the last of some failing plans, and go back to larger ones until one fails often enough.

        The result has only the counts of the fresh runs that have measured it.
        """
        results: list[ShrunkPlan] = []
        while found:
            complete = self._search(found)
            smallest = found.pop()
            fresh = self._measure(smallest)
            if fresh.runs or not results:
                results.append(ShrunkPlan(smallest, *fresh, 0, complete))
            if 2 * fresh.failed >= fresh.runs:
                break
            self._passes[repr(smallest)] = TRIES  # it failed by chance, so don't try it again
        return max(results, key=lambda result: min(0.5, result.failed / (result.of or 1)))

    def _failing_load(self, plan: Plan) -> Plan | None:
        """Return a short plan without faults that still shows the violation, or None.

        That is tried only if the violation came before the first fault in the original run.
        """
        if self.seen_before_faults is None or not plan.faults:
            return None
        seconds = round(2 * max(LEAD_IN, self.seen_before_faults), 3)
        for duration in (seconds, seconds + WITHOUT_FAULTS):
            load_alone = Plan(plan.seed, min(plan.duration, duration), 0.0)
            if self._has_room(load_alone) and self._run(load_alone):
                return load_alone
        return None

    def _failing_suspect(self, plan: Plan) -> Plan | None:
        """Return the plan with only the fault that the verdict names, if that shows the violation."""
        alone = suspect_alone(plan, self.suspects, self.recovery)
        is_worth_a_run = alone is not None and len(plan.faults) > 1 and not self.points
        return alone if alone and is_worth_a_run and self._has_room(alone) and self._run(alone) else None

    def _first_failure(self, plan: Plan) -> Failures:
        """Run a plan until it fails, within a third of the budget. Return the counts of failures and runs."""
        runs = 0
        while runs < ORIGINAL_TRIES and self._has_room(plan):
            spent = 3 * (self.clock() - self._began + self._cost(plan)) > (self.seconds or inf)
            if runs and (spent or 3 * (runs + 1) > (self.runs or inf)):
                break
            failed = self._run(plan)
            if failed or self.interrupted():
                return Failures(int(failed), runs + failed)
            runs += 1
        return Failures(0, runs)

    def _rare_failure(self, plan: Plan) -> Failures:
        """Go on running a plan that passed its first tries, until it fails. Return the counts of all runs."""
        runs = ORIGINAL_TRIES
        while runs < RARE_TRIES and self._has_room(plan):
            if self._run(plan):
                return Failures(1, runs + 1)
            runs += not self.interrupted()
        return Failures(0, runs)

    def _search(self, found: list[Plan]) -> bool:
        """Append ever smaller failing plans to `found`, and return whether all candidates were tried."""
        while True:
            for candidate, tries, confirmations in self._candidates(found[-1]):
                if self._passes[repr(candidate)] >= tries or candidate in found:
                    continue
                if not self._has_room(candidate, then=found[-1] if len(found) > 1 else None):
                    return False
                runs = (self._has_room(candidate) and self._run(candidate) for _ in range(confirmations))
                if all(runs):
                    found.append(candidate)
                    break
            else:
                return True

    def _measure(self, plan: Plan) -> Failures:
        """Run a plan several times, and return how many runs failed and how many were made.

        It stops early once a majority of failures is impossible.
        """
        failed = runs = 0
        while runs < MEASURED and 2 * (runs - failed) < MEASURED and self._has_room(plan):
            outcome = self._run(plan)
            if self.interrupted() and not outcome:
                break  # an interrupted run is no evidence
            failed = failed + outcome
            runs = runs + 1
        return Failures(failed, runs)

    def _candidates(self, plan: Plan) -> Iterator[tuple[Plan, int, int]]:
        """Yield smaller plans, each with how often it may pass and how often in a row it has to fail."""
        # A script seldom works without one of its entries, but it repeats itself.
        if all(fault.when and fault.when.is_of_chase for fault in plan.faults):
            yield from ((shorter, 1, 2) for shorter in _with_half_of_a_script(plan))
        for tries in range(1, TRIES + 1):
            yield from ((smaller, tries, tries) for smaller in self._fewer(plan))
        # A failure gets rarer as its fault gets shorter, so these have to fail twice.
        yield from ((milder, 1, 2) for milder in _milder(plan))

    def _fewer(self, plan: Plan) -> Iterator[Plan]:
        """Yield plans with fewer faults, and with less idle time."""
        rank = {name: number for number, name in enumerate(self.suspects)}
        faults = sorted(plan.faults, key=lambda fault: rank.get(fault.id, len(rank)))
        if not faults:
            return
        if any(_is_unaimed(fault) for fault in faults):
            for point in self.points:
                # A point of the maintenance comes only while that runs.
                beside = [fault for fault in _overlapping([point, *faults]) if fault.id != point.id]
                yield from (compact(plan, [point, *more], self.recovery) for more in ([], beside))
        choices = [faults[:1], [], _overlapping(faults), faults[:2], faults[: (len(faults) + 1) // 2]]
        choices += [[fault] for fault in faults[1:]]
        choices += [[other for other in faults if other is not fault] for fault in reversed(faults)]
        for kept in (*choices, faults):
            if kept or not self._outcomes[frozenset()]:  # the load alone is tried once
                yield compact(plan, kept, self.recovery)

    def _run(self, plan: Plan) -> bool:
        began = self.clock()
        failed = self.fails(plan)
        self._runs += 1
        self._passes[repr(plan)] += not failed
        self._took[repr(plan)] = self.clock() - began
        if failed is not None:
            self._outcomes[_ids(plan)].add(failed)
        return bool(failed)

    def _has_room(self, plan: Plan, then: Plan | None = None) -> bool:
        """Return whether the budget allows a run of `plan`, and measuring `then` afterwards."""
        if self.interrupted():
            return False
        if self.runs is not None:
            kept = 0 if then is None else min(MEASURED, self.runs // 2)
            if self._runs + kept >= self.runs:
                return False
        if self.seconds is None:
            return True
        reserve = 0.0 if then is None else min(MEASURED * self._cost(then), self.seconds / 2)
        return self.clock() - self._began + self._cost(plan) + reserve <= self.seconds

    def _cost(self, plan: Plan) -> float:
        return self._took.get(repr(plan), plan.duration + (0.0 if plan.paced else plan.recovery))


def suspect_alone(plan: Plan, suspects: Sequence[str], gap: float) -> Plan | None:
    """Return `plan` with only the first of the faults whose ids are in `suspects`, or None without one."""
    kept = [fault for fault in plan.faults if fault.id in suspects[:1]]
    return compact(plan, _with_its_script(kept[0], plan), gap) if kept else None


def _with_its_script(fault: PlannedFault, plan: Plan) -> list[PlannedFault]:
    """Return a fault, and the other entries of its script if it has one. None works without the others."""
    if fault.when is None or not fault.when.is_of_chase:
        return [fault]
    return [
        other for other in _overlapping([fault, *plan.faults])[1:] if other.when and other.when.is_of_chase
    ]


def _ids(plan: Plan) -> frozenset[str]:
    return frozenset(fault.id for fault in plan.faults)


def compact(plan: Plan, kept: Sequence[PlannedFault], gap: float) -> Plan:
    """Return `plan` with only the faults in `kept`, moved so that the first begins early.

    The idle time between two faults is cut to at most `gap` seconds.
    """
    if not kept:
        return Plan(plan.seed, min(plan.duration, WITHOUT_FAULTS), 0.0)
    if any(fault.at is None and _until(fault) is None for fault in kept):
        return replace(plan, faults=tuple(kept))  # the time at which a trigger fires is unknown
    moved: list[PlannedFault] = []
    saved = end = 0.0
    for fault in sorted(kept, key=lambda planned: planned.instant):
        saved += max(0.0, fault.instant - saved - end - (gap if moved else LEAD_IN))
        start = round(fault.instant - saved, 3)
        until = _until(fault)
        if fault.when is None or until is None:
            moved.append(replace(fault, at=start))
        else:
            moved.append(replace(fault, when=replace(fault.when, after=start, until=round(until - saved, 3))))
        end = max(end, _until(moved[-1]) or start + fault.lasts)
    return replace(plan, faults=tuple(moved), duration=min(plan.duration, round(end + TAIL, 3)))


def _is_unaimed(fault: PlannedFault) -> bool:
    """Return whether a fault strikes many times, at any crash point or at any message."""
    if fault.when is not None:
        return fault.when.effect == ANY_POINT
    return fault.fault in CONNECTION_FAULTS and "strikes" not in fault.parameters


def _overlapping(faults: Sequence[PlannedFault]) -> list[PlannedFault]:
    """Return the first fault and those that are on at the same time."""
    start, end = faults[0].instant, faults[0].planned_end
    return [fault for fault in faults if fault.instant < end and start < fault.planned_end]


def _until(fault: PlannedFault) -> float | None:
    """Return when a fault whose trigger fires repeatedly stops doing so, or None for any other fault."""
    return None if fault.when is None or fault.when.until is UNSET else fault.when.until


def _with_half_of_a_script(plan: Plan) -> Iterator[Plan]:
    """Yield plans in which all entries of one script end halfway."""
    for main in plan.faults:
        if main.when and main.when.effect == SERVED and main.planned_end - main.instant >= 2 * LEAD_IN:
            halfway = round((main.instant + main.planned_end) / 2, 3)
            script = _with_its_script(main, plan)
            faults = [
                replace(fault, when=replace(fault.when, until=halfway))
                if fault.when and fault in script
                else fault
                for fault in plan.faults
            ]
            yield compact(plan, faults, plan.duration)


def _milder(plan: Plan) -> Iterator[Plan]:
    """Yield plans in which one fault hits one node instead of several, or is shorter."""
    if not plan.faults and plan.duration > 2 * LEAD_IN:
        yield replace(plan, duration=round(plan.duration / 2, 3))
    yield from _with_half_of_a_script(plan)
    for fault in plan.faults:
        changed = []
        if isinstance(fault.target, tuple) and len(fault.target) > 1:
            changed.append(replace(fault, target=fault.target[:1]))
        elif isinstance(fault.target, str):
            quantity, of, whom = fault.target.partition(" of ")
            if quantity in ("all", "majority", "minority"):
                changed.append(replace(fault, target=f"one{of}{whom}"))
        if fault.when is not None and (until := _until(fault)) is not None:
            if not fault.when.is_of_chase and until - fault.instant >= 2 * LEAD_IN:
                halfway = round((fault.instant + until) / 2, 3)
                changed.append(replace(fault, when=replace(fault.when, until=halfway)))
        elif fault.lasts >= 2 * SHORTEST:
            # Many bugs need only the fault's start, and then one step saves all the halving.
            lengths = dict.fromkeys((SHORTEST, round(fault.lasts / 2, 3)))
            changed += [replace(fault, lasts=lasts) for lasts in lengths]
        for variant in changed:
            yield compact(
                plan, [variant if other is fault else other for other in plan.faults], plan.duration
            )
