"""Renders the result of `explain --cause`, when a failure became inevitable, as HTML without scripts."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from .cause import CONTINUATIONS, failure_rates, opening, undecided
from .cause_events import Decision, decisions
from .pages import render
from .svg import badge, element, figure, group, line, text

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..search.diagnosis.cause.curves import Curve
    from ..search.diagnosis.cause.search import Cause

WIDTH, HEIGHT = 900.0, 96.0
"""Pixels of one curve."""
MARGIN, GAP, TOP = 14.0, 34.0, 30.0
TICK_COUNT = 5


def render_cause_page(cause: Cause, file: str) -> str:
    """Return the HTML page for `explain --cause`. `file` is the replay file or run that was analysed."""
    found = decisions(cause)
    return render(
        "cause.html",
        kind=cause.kind,
        summary=next(each.summary for each in cause.assessment.violations if each.kind == cause.kind),
        opening=opening(cause),
        picture=draw_cause(cause, found),
        decisions=[(f"{point.time / SECOND:.3f} s", point, failure_rates(point)) for point in found],
        undecided=undecided(cause),
        replay=f"splitbrain explain {shlex.quote(str(file))} --lines",
    )


def draw_cause(cause: Cause, found: Sequence[Decision]) -> str:
    """Return a chart of the share of reruns that fail, by the time at which they diverge from the run.

    Each way to continue the run, such as without further faults, has its own row. Vertical lines mark the
    moments that decided the failure.
    """
    end = max(cause.times[-1], 1)

    def across(time: int) -> float:
        return MARGIN + time / end * WIDTH

    parts: list[str] = []
    bottom = TOP + len(cause.curves) * (HEIGHT + GAP) - GAP
    for number, each in enumerate(found, start=1):
        x = across(each.time)
        mark = [line(x, TOP, x, bottom, class_="turn"), badge(str(number), x, TOP - 14)]
        parts.append(group(mark, title=f"{each.time / SECOND:.3f} s: {each.text}"))
    for place, (continuation, curve) in enumerate(cause.curves.items()):
        top = TOP + place * (HEIGHT + GAP)
        parts += [
            line(MARGIN, top + HEIGHT, MARGIN + WIDTH, top + HEIGHT, class_="axis"),
            text(f"reruns that fail: {CONTINUATIONS[continuation]}", MARGIN + 4, top + 12, "row"),
            _draw(curve, [across(time) for time in cause.times], top),
        ]
    for tick in range(TICK_COUNT + 1):
        anchor = "start" if tick == 0 else "end" if tick == TICK_COUNT else "middle"
        at = end * tick // TICK_COUNT
        parts.append(text(f"{at / SECOND:.3f} s", across(at), bottom + 18, "row", text_anchor=anchor))
    title = "The share of reruns that fail, by the time at which they diverge"
    return figure(parts, WIDTH + 2 * MARGIN, bottom + 28, "cause", title)


def _draw(curve: Curve, across: Sequence[float], top: float) -> str:
    """Draw the share of failing reruns as stairs: each value holds until the next measured step."""
    shares = curve.shares()
    if not shares:
        return ""
    path = [f"M{across[0]:.1f} {top + HEIGHT:.1f}"]
    path += [f"H{across[each.step]:.1f} V{top + (1 - each.value) * HEIGHT:.1f}" for each in shares]
    path.append(f"H{across[-1]:.1f} V{top + HEIGHT:.1f} Z")
    return element("path", d=" ".join(path), class_="share")
