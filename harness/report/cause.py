"""Renders the result of `explain --cause` as text: the moments at which a failure became inevitable.

The run is repeated up to some step, and then continued with new random seeds. For each way to continue it,
such as without further faults, a bar chart shows the share of those reruns that fail.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ..verdict import kind_in_words
from .cause_events import Decision, decisions
from .text import DEFAULT_WIDTH, plural, printable, wrap

if TYPE_CHECKING:
    from ..search.diagnosis.cause.curves import Curve
    from ..search.diagnosis.cause.futures import Continuation
    from ..search.diagnosis.cause.search import Cause

CONTINUATIONS: dict[Continuation, str] = {
    "same": "faults continue",
    "good": "no more faults",
    "silence": "no more messages",
}
"""The label for each way in which a rerun can continue after it has diverged from the run."""
CONDITIONS: dict[Continuation, str] = {
    "same": "if faults and requests continue with new timing",
    "good": "even without further faults",
    "silence": "even if the nodes exchange no more messages",
}
BARS = "▁▂▃▄▅▆▇█"


def render_cause(cause: Cause, *, width: int = DEFAULT_WIDTH) -> str:
    """Return the cause analysis, at most `width` columns wide."""
    found = decisions(cause)
    summary = next(each.summary for each in cause.assessment.violations if each.kind == cause.kind)
    lines = [
        *wrap(f"{kind_in_words(cause.kind, summary)}: {summary}", width),
        "",
        *wrap(f"When did it become inevitable? {opening(cause)}", width),
        "",
    ]
    margin = max(map(len, CONTINUATIONS.values())) + 4
    room = width - margin - 8
    end = cause.times[-1]
    for continuation, curve in cause.curves.items():
        lines.append(f"  {CONTINUATIONS[continuation]:<{margin - 2}}{_bars(curve, cause.times, room)}")
    lines += [
        " " * margin + _marks(found, end, room),
        f"{' ' * margin}0 s{f'{end / SECOND:.3f} s':>{room - 3}}",
        "",
    ]
    if not found:
        return "\n".join([*lines, *wrap(undecided(cause), width)]) + "\n"
    lines.append("What decided it:")
    for number, each in enumerate(found, start=1):
        lines += wrap(f"{each.text}.", width, f"{number:>3}. {each.time / SECOND:.3f} s  ")
        lines += wrap(failure_rates(each), width, " " * 14)
        if each.handler:
            lines.append(f"{'':14}Handler: {printable(each.handler)}")
    return "\n".join(lines) + "\n"


def cause_to_json(cause: Cause) -> dict[str, Any]:
    """Return the result of `explain --cause` as the data that `--json` prints. Times are seconds."""
    return {
        "kind": cause.kind,
        "futures": cause.futures,
        "seconds": round(cause.seconds, 3),
        "decided": [
            {"luck" if name == "continuation" else name: value for name, value in point._asdict().items()}
            | {"time": point.time / SECOND, "until": point.until / SECOND}
            for point in decisions(cause)
        ],
        "curves": {
            continuation: [
                [cause.times[each.step] / SECOND, each.failed, each.tried] for each in curve.shares()
            ]
            for continuation, curve in cause.curves.items()
        },
    }


def opening(cause: Cause) -> str:
    """Return the sentences that introduce the chart of a cause analysis, and explain its reruns."""
    return (
        f"Each of {plural(cause.futures, 'rerun')} repeats the run up to some point, and continues with a "
        "new random seed. The higher the bar, the more reruns from there fail."
    )


def failure_rates(decision: Decision) -> str:
    """Describe the share of reruns that failed before and after a moment that decided the failure."""
    start = (
        "this point" if decision.until - decision.time < SECOND // 10 else f"{decision.until / SECOND:.3f} s"
    )
    return (
        f"From {start} on, {decision.after:.0%} of the reruns fail {CONDITIONS[decision.continuation]}; "
        f"just before it, {decision.before:.0%} do."
    )


def undecided(cause: Cause) -> str:
    """Return a sentence on why no moment was found at which a run's failure became inevitable."""
    first = [curve.shares()[0].value for curve in cause.curves.values() if curve.shares()]
    if first and min(first) > 0.5:
        return "No single event caused the failure: the run fails from the start, with most random seeds."
    return (
        "No moment was found at which the failure became inevitable. Allow more reruns with a longer "
        "--time-limit."
    )


def _bars(curve: Curve, times: list[int], room: int) -> str:
    """Return a one-line bar chart, `room` characters wide, of the share of failing reruns over time.

    Each bar shows the last measurement before the end of its period.
    """
    shares = curve.shares()
    measured = [times[each.step] for each in shares]
    bars = []
    for column in range(room):
        at = bisect_right(measured, times[-1] * (column + 1) // room) - 1
        bars.append(BARS[round(shares[max(at, 0)].value * (len(BARS) - 1))] if shares else " ")
    return "".join(bars)


def _marks(found: list[Decision], end: int, room: int) -> str:
    marks = [" "] * room
    for number, each in enumerate(found, start=1):
        place = min(room - 1, each.time * room // max(end, 1))
        while marks[place] != " " and place > 0:
            place -= 1
        marks[place] = str(number)
    return "".join(marks)
