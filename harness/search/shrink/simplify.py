"""Shrinker passes that simplify the remaining parts of a case and shorten its run."""

from __future__ import annotations

from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...faults.base import not_promised
from ...simulation.edits import moments, moved_up, plain_values, with_item, with_operations
from ...spec.run_spec import with_faults
from .delta_debugging import Steps, descend, first_failing

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...faults.plan import PlannedFault
    from ...spec.run_spec import RunSpec, ScriptedOperation
    from .remove import Facts

MILLISECOND = 1_000_000
ROUND = (SECOND, SECOND // 2, SECOND // 10, SECOND // 100, MILLISECOND)
"""Times are rounded to the coarsest of these that keeps the failure."""
SHORTEST_GAP = 50 * MILLISECOND
"""Gaps between operations and faults that are shorter than this are left alone."""


def settings(case: RunSpec, facts: Facts) -> Steps:
    """Try resetting the case's settings to their defaults, all at once or one by one.

    Only values from the system's `variations` are reset, and only under faults that the system tolerates. Any
    other setting may be what lets the system survive, and without it the same kind of violation would not be
    a bug.
    """
    system = facts.outcome.system
    varied = {} if not_promised(system, case.faults) else system.variations
    spare = [
        name
        for name, value in case.settings.items()
        if value in varied.get(name, ()) or (name, value) in system.settings.items()
    ]
    for names in ([spare] if len(spare) > 1 else []) + [[name] for name in spare]:
        fewer = {name: value for name, value in case.settings.items() if name not in names}
        if fewer != case.settings and (yield [replace(case, settings=fewer)]) is not None:
            case = replace(case, settings=fewer)


def numbers(case: RunSpec, _facts: Facts) -> Steps:
    """Reset the workload options, rate and timeout to plain values."""
    changes: list[dict[str, Any]] = [{"workload_options": {}}] if case.workload_options else []
    if case.operations is not None and case.rate != 0:
        changes.append({"rate": 0.0})
    if case.operation_timeout != 1.0:
        changes.append({"operation_timeout": 1.0})
    for change in changes:
        case = yield from first_failing(case, [replace(case, **change)])


def gaps(case: RunSpec, _facts: Facts) -> Steps:
    """Close the gaps between operations and faults, the longest first."""
    yield from descend(case, _closer)


def _closer(case: RunSpec) -> Iterator[RunSpec]:
    pauses = ((later - earlier, later) for earlier, later in pairwise([0, *moments(case)]))
    for gap, start in sorted(pauses, reverse=True):
        if gap > SHORTEST_GAP:
            yield from (
                moved_up(case, start, by) for by in (gap - MILLISECOND, gap * 3 // 4, gap // 2, gap // 4)
            )


def plain_faults(case: RunSpec, _facts: Facts) -> Steps:
    """Make each fault shorter, its trigger simpler, and its parameters fewer."""
    for number in range(len(case.plan.faults)):
        case = yield from descend(case, partial(_with_plainer_fault, number))


def _with_plainer_fault(number: int, case: RunSpec) -> list[RunSpec]:
    fault = case.plan.faults[number]
    return [_with_fault(case, number, plainer) for plainer in _plainer(fault) if plainer != fault]


def _with_fault(case: RunSpec, number: int, fault: PlannedFault) -> RunSpec:
    faults = [*case.plan.faults]
    faults[number] = fault
    # The order of the plan is that of the instants, which none of these changes.
    return replace(case, plan=replace(case.plan, faults=tuple(faults)))


def _plainer(fault: PlannedFault) -> Iterator[PlannedFault]:
    for name in fault.parameters:
        fewer = {parameter: value for parameter, value in fault.parameters.items() if parameter != name}
        yield replace(fault, parameters=fewer)
    when = fault.when
    if when is not None:
        if when.skip:
            for skip in (0, when.skip // 2, when.skip - 1):
                yield replace(fault, when=replace(when, skip=skip))
        for name in when.where:
            where = {field: value for field, value in when.where.items() if field != name}
            yield replace(fault, when=replace(when, where=where))
    for lasts in (0.1, fault.lasts / 4, fault.lasts / 2, fault.lasts * 3 / 4):
        shorter = round(lasts, 1) if lasts >= 0.1 else round(lasts, 3)
        if 0 < shorter < fault.lasts:
            yield replace(fault, lasts=shorter)


def plain_crash_points(case: RunSpec, _facts: Facts) -> Steps:
    """Make crash points earlier and shorter, and replace power cuts by kills."""
    for number in range(len(case.crash_points)):
        case = yield from descend(case, partial(_with_plainer_point, number))


def _with_plainer_point(number: int, case: RunSpec) -> list[RunSpec]:
    point = case.crash_points[number]
    points = [replace(point, power=False, seed=0)] if point.power else []
    points += [replace(point, seed=seed) for seed in range(min(4, point.seed))]
    ordinals = (0, point.ordinal // 2, point.ordinal - 1)
    points += [replace(point, ordinal=ordinal) for ordinal in ordinals if 0 <= ordinal < point.ordinal]
    points += [
        replace(point, lasts=lasts) for lasts in (SECOND // 10, point.lasts // 2) if lasts < point.lasts
    ]
    return [with_item(case, "crash_points", number, plainer) for plainer in points]


def counted(case: RunSpec, _facts: Facts) -> Steps:
    """Try removing an operation while also aiming a fault or delay at the previous occurrence of its event.

    Without an earlier operation, the third disk write becomes the second, so both must change together.
    """

    def fewer(case: RunSpec) -> list[RunSpec]:
        numbers = range(len(case.operations or ()))
        return [
            with_item(lower, "operations", number) for lower in _counting_less(case) for number in numbers
        ]

    yield from descend(case, fewer)


def _counting_less(case: RunSpec) -> Iterator[RunSpec]:
    """Yield copies of the case in which one fault or delay aims at the previous occurrence of its event."""
    for number, fault in enumerate(case.plan.faults):
        if fault.when is not None and fault.when.skip:
            yield _with_fault(
                case, number, replace(fault, when=replace(fault.when, skip=fault.when.skip - 1))
            )
    for number, point in enumerate(case.crash_points):
        if point.ordinal:
            yield with_item(case, "crash_points", number, replace(point, ordinal=point.ordinal - 1))
    for number, override in enumerate(case.overrides):
        if override.message.ordinal:
            fewer = override.message._replace(ordinal=override.message.ordinal - 1)
            yield with_item(case, "overrides", number, replace(override, message=fewer))


def plain_operations(case: RunSpec, _facts: Facts) -> Steps:
    """Renumber keys and values, and replace `cas` operations by writes."""
    plain = plain_values(case)
    if plain != case and (yield [plain]) is not None:
        case = plain
    for number, operation in enumerate(case.operations or ()):
        if operation.f == "cas" and isinstance(operation.value, list) and len(operation.value) == 2:
            write = replace(operation, f="write", value=operation.value[1])
            case = yield from first_failing(case, [with_item(case, "operations", number, write)])


def round_times(case: RunSpec, _facts: Facts) -> Steps:
    """Round the times of operations and faults, all at once or one by one."""
    operations = case.operations or ()
    together = [
        with_operations(_rounded_faults(case, unit), [_rounded(operation, unit) for operation in operations])
        for unit in ROUND
    ]
    if (yield [candidate for candidate in together if candidate != case]) is not None:
        return
    for number, operation in enumerate(operations):
        rounded = [_rounded(operation, unit) for unit in ROUND if operation.at % unit]
        case = yield from first_failing(case, [with_item(case, "operations", number, one) for one in rounded])


def _rounded(operation: ScriptedOperation, unit: int) -> ScriptedOperation:
    return replace(operation, at=round(operation.at / unit) * unit)


def _rounded_faults(case: RunSpec, unit: int) -> RunSpec:
    """Return the case with the times of its faults rounded; the main phase stays long enough for them."""

    def rounded(seconds: float) -> float:
        return round(round(seconds * SECOND / unit) * unit / SECOND, 6)

    faults = [
        replace(fault, at=rounded(fault.at))
        if fault.at is not None
        else replace(fault, when=replace(fault.when, after=rounded(fault.when.after)))
        if fault.when is not None
        else fault
        for fault in case.plan.faults
    ]
    latest = max((fault.instant for fault in faults), default=0.0)
    duration = max(rounded(case.plan.duration), case.plan.duration if latest >= case.plan.duration else 0.0)
    return with_faults(replace(case, plan=replace(case.plan, duration=max(duration, 0.001))), faults)
