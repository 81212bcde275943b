"""Says how stale a history's reads were, and withholds a pass that a lost write could hide behind."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.histories.clock import SECOND, origin_of
from splitbrain.histories.history import OK

from ..budget import BudgetExceeded
from ..models.base import ModelMismatch
from ..models.variants import history_for, to_decide
from ..values import show_duration
from .earlier_reads import Reads
from .lags import NEVER_SEEN, OVERWRITTEN, SEEN, Lag, worst_by_fate
from .least_bound import MILLISECOND, Measurer

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories.history import History

    from ..budget import Budget
    from ..models.base import Model
    from ..result import CheckResult

UNTESTED = "tested-too-little"
"""The cause of an unknown result: the history ended too soon to tell."""
SUSPICIOUS_FACTOR = 1.5
"""A lag that was never seen to end may be a loss if it is this much longer than any that ended.

Below that it is usual: every history of a lagging store ends with a few writes that have yet to arrive.
"""
SUSPICIOUS_SHARE = 0.25
"""It may also be a loss if it lasts for this share of the history, however long the other lags are."""
PLOTTED_POINTS = 300
NOT_MEASURED = "To learn whether the reads were only stale, and by how much, check again with --verbose."
REGISTER_SECONDS_PER_OPERATION, BISECTION_SECONDS_PER_OPERATION = 5e-6, 2e-5
"""The least that finding the bound takes for registers, and by ten checks for any other model.

It isn't begun if there is less time than that, or than `BISECTION_CHECKS` times that of the proof.
"""
BISECTION_CHECKS = 2


def with_lags(
    result: CheckResult, history: History, model: Model, seconds: float, *, budget: Budget, **options: Any
) -> CheckResult:
    """Add the worst lag to a pass under a bound of `seconds`, or make it unknown if it proves too little.

    The options are those of the check.
    """
    bound = round(seconds * SECOND)
    model = to_decide(model)
    reads = Reads(history_for(model, history), model)
    if not _tests(reads, bound):
        return _unknown(
            result,
            f"A bound of {show_duration(bound)} can't be tested, since no read began that long after a write "
            "to its key had ended. Record a longer history, or check a shorter bound.",
        )
    measurer = Measurer(reads, model, options, budget)
    try:
        lags = measurer.certain_lags()
        if lags is None:
            kept = measurer.least_bound(0, bound)
            assert kept is not None
            lags = measurer.lags_under(kept)
    except BudgetExceeded:
        why = "but there was no time to see whether every write arrived in the end."
        return _unknown(result, f"{result.reason.removesuffix('.')}, {why}", cause="not-decided")
    worst = worst_by_fate(reads, lags)
    lag = max((each.lag for each in worst.values()), default=0)
    result = replace(result, staleness=_measured(reads, lags, max_staleness=bound, worst_lag=lag))
    if _may_be_lost(reads, worst, NEVER_SEEN):
        return _unknown(
            result,
            f"A write may be lost: {_missing(reads, worst[NEVER_SEEN])}, and no later read found it. The "
            f"history ends before the bound of {show_duration(bound)} can tell that from a lag, so read the "
            "key again after that time.",
        )
    told = f"The worst lag was {_rounded(lag)}." if lag else "No read was seen to lag."
    if _may_be_lost(reads, worst, OVERWRITTEN):
        told = (
            f"It is not known whether all writes arrived: {_missing(reads, worst[OVERWRITTEN])}, which was "
            "overwritten before any later read found it."
        )
    return replace(result, reason=f"{result.reason} {told}")


def with_least_bound(
    result: CheckResult,
    history: History,
    model: Model,
    seconds: float | None,
    *,
    budget: Budget,
    **options: Any,
) -> tuple[CheckResult, list[str]]:
    """Return a violation with the lags of its reads, and a remark on them, if it has only stale reads.

    Any other violation is returned as it is. `seconds` is the bound that it broke, if any.
    """
    bound = round(seconds * SECOND) if seconds else None
    model = to_decide(model)
    try:
        reads = Reads(history_for(model, history), model)
        positions = {reads.history.invoke[index] for index in reads.indices}
        witnesses = (violation.evidence.get("operations", ()) for violation in result.violations)
        if all(any(each["position"] in positions for each in witness) for witness in witnesses):
            return _as_staleness(result, reads, Measurer(reads, model, options, budget), bound)
    except BudgetExceeded:
        return result, [NOT_MEASURED] if budget.is_brief else []
    except ModelMismatch:
        pass
    return result, []


def _as_staleness(
    result: CheckResult, reads: Reads, measurer: Measurer, bound: int | None
) -> tuple[CheckResult, list[str]]:
    measurer.require_seconds(REGISTER_SECONDS_PER_OPERATION * len(reads.history))
    lags = measurer.certain_lags()
    kept = None
    if lags is None:
        measurer.require_seconds(BISECTION_SECONDS_PER_OPERATION * len(reads.history), BISECTION_CHECKS)
        if kept := measurer.least_bound(bound or 0):
            lags = measurer.lags_under(kept)
    if lags is None:
        return result, []
    worst = worst_by_fate(reads, lags)
    for fate in (NEVER_SEEN, OVERWRITTEN):
        if _may_be_lost(reads, worst, fate):
            lost = f"A write may be lost: {_missing(reads, worst[fate])}, and no later read found it."
            return result, [] if bound is None else [lost]  # without a bound, nobody has spoken of lag
    kept = kept or measurer.least_bound(max((each.lag for each in worst.values()), default=0))
    if kept is None or not kept.bound:
        return result, []
    reads.require_order(kept.bound)
    least = show_duration(kept.bound)
    claim = " If your system claims no more than such a bound, state it with --max-staleness."
    remark = f"Only stale reads are wrong, and they lag by up to {least}.{claim * (bound is None)}"
    measured = _measured(reads, lags, max_staleness=bound, least_bound=kept.bound)
    return replace(result, staleness=measured), [remark]


def _tests(reads: Reads, bound: int) -> bool:
    """Return whether some read began more than `bound` after a write to its key had ended."""
    history = reads.history
    last_read = {history.key[index]: history.time[index] for index in reads.indices}
    is_read = set(reads.indices)
    return any(
        status == OK and index not in is_read and end + bound < last_read.get(key, end)
        for index, (key, status, end) in enumerate(
            zip(history.key, history.status, history.end_time, strict=True)
        )
    )


def _may_be_lost(reads: Reads, worst: Mapping[str, Lag], fate: str) -> bool:
    """Return whether the stalest read of a class missed a write for longer than lag explains."""
    if fate not in worst:
        return False
    ended = (SEEN, OVERWRITTEN) if fate == NEVER_SEEN else (SEEN,)
    usual = max((worst[each].lag for each in ended if each in worst), default=0)
    span = reads.clock[-1] - reads.history.time[0]
    return worst[fate].lag > min(SUSPICIOUS_FACTOR * usual, SUSPICIOUS_SHARE * span)


def _missing(reads: Reads, stale: Lag) -> str:
    read = reads.history[stale.read]
    return f"the {read.f} of {read.by} ({read.place}) missed a write from {_rounded(stale.lag)} before it"


def _rounded(lag: int) -> str:
    return show_duration(-(-lag // MILLISECOND) * MILLISECOND)


def _unknown(result: CheckResult, reason: str, cause: str = UNTESTED) -> CheckResult:
    return replace(result, valid="unknown", reason=reason, certificate=None, cause=cause)


def _measured(reads: Reads, lags: Sequence[Sequence[Lag]], **durations: int | None) -> dict[str, Any]:
    """Return a verdict's `staleness`, in seconds. Its `lags` pair a time with the worst lag around it."""
    history = reads.history
    origin = origin_of(history)
    width = 1 + (reads.clock[-1] - history.time[0]) // PLOTTED_POINTS
    worst: dict[int, tuple[int, int]] = {}
    for of_key in lags:
        for lag, read, _ in of_key:
            time = history.time[read]
            if lag > worst.get(time // width, (0, -1))[1]:
                worst[time // width] = time, lag
    points = [
        [round((time - origin) / SECOND, 6), round(lag / SECOND, 6)] for time, lag in sorted(worst.values())
    ]
    return {name: each / SECOND for name, each in durations.items() if each is not None} | {"lags": points}
