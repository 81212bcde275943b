"""A plot of how far reads lagged over time, with the bound that was claimed and the faults."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.values import show_duration
from splitbrain.histories.clock import SECOND

from ..support.documents import Document
from ..support.typed_json import from_json
from .svg import MONOSPACE_PIXELS, element, figure, line, rect, text

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .history_data import FaultSpan

# Sizes in pixels.
WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 720.0, 230.0, 96.0, 16.0, 26.0, 28.0
MICROSECONDS = 1e6


class Staleness(Document, frozen=True, kw_only=True):
    """The measurement `staleness` of a verdict, in seconds (`checkers/staleness/conclusions.py`)."""

    lags: tuple[tuple[float, float], ...] = ()
    max_staleness: float | None = None


def draw_lags(measurement: object, faults: Sequence[FaultSpan]) -> str:
    """Return the plot as SVG, or "" if no lag was measured."""
    staleness = from_json(Staleness, measurement or {}, "The stored result")
    if not staleness.lags:
        return ""
    bound = staleness.max_staleness or 0.0
    worst = max(lag for _, lag in staleness.lags)
    highest = max(worst, bound) or 0.001
    first = min(0.0, staleness.lags[0][0])
    last = max(staleness.lags[-1][0], 0.001)

    def x(time: float) -> float:
        return LEFT + (min(max(time, first), last) - first) / (last - first) * (WIDTH - LEFT - RIGHT)

    def y(lag: float) -> float:
        return HEIGHT - BOTTOM - lag / highest * (HEIGHT - TOP - BOTTOM)

    spans = [
        (
            each.name,
            x(each.began / MICROSECONDS),
            x(last if each.ended is None else each.ended / MICROSECONDS),
        )
        for each in faults
        if each.began is not None
    ]
    parts = [*_bands(spans)]
    for lag in (0.0, highest / 2, highest):
        parts += [line(LEFT, y(lag), WIDTH - RIGHT, y(lag), class_="grid")]
        parts += [text(_in_words(lag), LEFT - 6, y(lag) + 4, "row", text_anchor="end")]
    for time, anchor in ((first, "start"), ((first + last) / 2, "middle"), (last, "end")):
        parts += [text(f"{time:.3g} s", x(time), HEIGHT - 8, "row", text_anchor=anchor)]
    if bound:
        parts += [line(LEFT, y(bound), WIDTH - RIGHT, y(bound), class_="edge against", title="the bound")]
    for time, lag in staleness.lags:
        class_ = "point" + " bad" * (lag > bound) + " worst" * (lag == worst)
        told = f"{_in_words(lag)} at {time:.3f} s"
        parts += [element("circle", cx=x(time), cy=y(lag), r=2.2, class_=class_, title=told)]
    return figure(parts, WIDTH, HEIGHT, "lags", f"The lag of reads over time, at most {_in_words(worst)}")


def _bands(spans: Sequence[tuple[str, float, float]]) -> Iterator[str]:
    """Yield a band for each fault, with its name where that has room."""
    free = 0.0
    for name, left, right in sorted(spans, key=lambda span: span[1]):
        yield rect(left, TOP, max(1.5, right - left), HEIGHT - TOP - BOTTOM, "fault", title=name)
        end = left + MONOSPACE_PIXELS * (len(name) + 1)
        if free <= left and end <= WIDTH:
            yield text(name, left, TOP - 8, "fault-label")
            free = end


def _in_words(seconds: float) -> str:
    return show_duration(round(float(f"{seconds:.3g}") * SECOND))
