"""Remarks on the errors that clients got. They explain most unknown runs, and may point to a bug.

Each function looks for one pattern in the history: many errors, no success at all, no success after some
time, or one kind of operation that seldom succeeds. It quotes the commonest error. `hints.py` chooses among
them.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from splitbrain.histories.history import STATUSES
from splitbrain.systems.contract import SECOND
from splitbrain.systems.shortening import beginning_of

from ...verdict import Aside
from ..rules.attempts import commonest_errors, was_served

if TYPE_CHECKING:
    from splitbrain.histories import History
    from splitbrain.histories.history import Operation

MANY_ERRORS = 20
"""A run with fewer errors than this gets no remark on them."""
MANY_SHARE = 0.05
"""A run gets no remark on its errors if they are a smaller share of all operations than this."""
RARE_ERRORS = 2
"""How many of the rarest errors are quoted."""
MAX_ERROR_CHARACTERS = 160


def many_errors(history: History) -> list[str]:
    """Return a remark if many operations ended with an error, quoting the commonest and the rarest.

    Rare errors are quoted because they more often point to a bug.
    """
    if len(history.errors) < MANY_ERRORS:
        return []
    failed = [op for op in _with_errors(history) if not was_served(op.status, op.error)]
    if len(failed) < max(MANY_ERRORS, MANY_SHARE * len(history)) or len(failed) == len(history):
        return []
    commonest, *rarer = commonest_errors((op.error for op in failed), limit=None)
    kinds = "; ".join(
        f"{count:,} time{'s' * (count > 1)} {_short(error)}"
        for error, count in (commonest, *rarer[-RARE_ERRORS:])
    )
    remark = f"{len(failed):,} of {len(history):,} operations ended with an error: {kinds}."
    # Faults cause errors. Only if most operations end so is there something to look into.
    return [remark if 2 * len(failed) > len(history) else Aside(remark)]


def _with_errors(history: History) -> list[Operation]:
    return [history[index] for index in sorted(history.errors) if history.errors[index] is not None]


def _short(error: str) -> str:
    return beginning_of(error, MAX_ERROR_CHARACTERS)


def nothing_succeeded(history: History) -> list[str]:
    """Return a remark with the commonest error, if no operation succeeded."""
    if not history.errors or any(op.status == "ok" for op in history):
        return []
    error, count = commonest_errors(op.error for op in history)[0]
    return [f"No operation succeeded. The most frequent error, {count:,} times: {error}."]


def stopped_serving(history: History) -> list[str]:
    """Return a remark on when the last operation succeeded, if service never resumed."""
    last = max((op.end_time or 0 for op in history if op.status == "ok"), default=None)
    if last is None:
        return []
    later = [op for op in history if (op.time or 0) > last]
    if not later or (later[-1].time or 0) - last < SECOND:
        return []
    error = next((error for error, _ in commonest_errors(op.error for op in later)), "none")
    after = f"None of the {len(later):,} later operations succeeded; the most frequent error: {error}."
    return [f"The system stopped serving at {last / SECOND:.1f} s. {after}"]


def seldom_succeeded(history: History) -> list[str]:
    """Explain why one kind of operation never or seldom succeeded, although others did."""
    failed: dict[str, list[Operation]] = defaultdict(list)
    by_code = Counter(zip(history.f, history.status, strict=True))
    counts = Counter(
        {(history.functions[f], STATUSES[status]): count for (f, status), count in by_code.items()}
    )
    for op in _with_errors(history):
        if op.status != "ok":
            failed[op.f].append(op)
    if not any(status == "ok" for _, status in counts):
        return []
    remarks = []
    for f, operations in sorted(failed.items()):
        if not counts[f, "ok"]:
            problem = f"No {f} succeeded"
        elif counts[f, "info"] > counts[f, "ok"]:
            problem = f"More {f} calls had an unknown outcome than succeeded"
        else:
            continue
        for error, count in commonest_errors(op.error for op in operations)[:1]:
            remarks.append(f"{problem}. The most frequent error, {count:,} times: {error}.")
    return remarks
