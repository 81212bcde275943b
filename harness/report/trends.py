"""Small charts of runs and findings by night, and of measurements by run. Each mark links to its page."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..store.findings.nights import FAILING
from .runs import NOT_PASSED, verdict_of
from .svg import element, group, line, picture, rect, text

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

MEASUREMENTS = {
    "throughput": ("ok per second", "{:,.0f}"),
    "p99": ("99th percentile, ms", "{:,.1f}"),
    "longest_outage": ("longest outage, s", "{:,.2f}"),
    "availability": ("operations ok", "{:.1%}"),
}
WIDTH, HEIGHT = 420.0, 130.0
LEFT, RIGHT, TOP, BOTTOM = 64.0, 12.0, 26.0, 12.0
POINT_RADIUS = 3.5
MAX_BAR_STEP = 36.0


def draw_nights(nights: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return charts of the runs and of the failing findings of some nights; the oldest comes first."""
    failing = [sum(night["changes"][change] for change in FAILING) for night in nights]
    return [
        _bars("runs", nights, [night["runs"] for night in nights], "point"),
        _bars("findings that failed", nights, failing, "point bad"),
    ]


def _bars(title: str, nights: Sequence[Mapping[str, Any]], counts: Sequence[int], style: str) -> str:
    most = max(*counts, 1)
    floor = HEIGHT - BOTTOM
    step = min(MAX_BAR_STEP, (WIDTH - LEFT - RIGHT) / len(nights))
    parts = [text(title, 8, 15, "row")]
    for count, y in ((0, floor), (most, TOP)):
        parts += [
            line(LEFT, y, WIDTH - RIGHT, y, class_="grid"),
            text(f"{count:,}", LEFT - 8, y + 4, "row", text_anchor="end"),
        ]
    for at, (night, count) in enumerate(zip(nights, counts, strict=True)):
        height = max(1.0, (floor - TOP) * count / most)
        bar = rect(LEFT + (at + 0.15) * step, floor - height, 0.7 * step, height, style if count else "point")
        parts.append(element("a", group([bar], title=f"{night['when']}: {count:,}"), href=night["link"]))
    return picture(parts, WIDTH, HEIGHT, class_="figure", role="group", aria_label=title)


def draw_trends(runs: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return a chart for each measurement that at least two runs have; the oldest run comes first."""
    charts = []
    for name, (title, form) in MEASUREMENTS.items():
        measured = [(run, float(run[name])) for run in runs if run[name] is not None]
        if len(measured) > 1:
            charts.append(_chart(title, form, measured))
    return charts


def _chart(title: str, form: str, measured: Sequence[tuple[Mapping[str, Any], float]]) -> str:
    figures = [figure for _, figure in measured]
    low = min(figures)
    high = max(figures)
    room = (high - low) or max(abs(high), 1.0)
    step = (WIDTH - LEFT - RIGHT) / (len(measured) - 1)

    def y(figure: float) -> float:
        return HEIGHT - BOTTOM - (figure - low) / room * (HEIGHT - TOP - BOTTOM)

    marks = [
        line(LEFT, y(figure), WIDTH - RIGHT, y(figure), class_="grid")
        + text(form.format(figure), LEFT - 8, y(figure) + 4, "row", text_anchor="end")
        for figure in dict.fromkeys((low, high))
    ]
    path = " ".join(
        f"{'L' if at else 'M'}{LEFT + at * step:.1f} {y(figure):.1f}" for at, figure in enumerate(figures)
    )
    points = [
        _point(run, form.format(figure), LEFT + at * step, y(figure))
        for at, (run, figure) in enumerate(measured)
    ]
    parts = [text(title, 8, 15, "row"), *marks, element("path", d=path, class_="trend"), *points]
    return picture(parts, WIDTH, HEIGHT, class_="figure", role="group", aria_label=title)


def _point(run: Mapping[str, Any], figure: str, x: float, y: float) -> str:
    """Return a run's point. A failing run is a square, so that it does not depend on colour."""
    if run["verdict"] in NOT_PASSED:
        size = POINT_RADIUS * 2.4
        mark = rect(x - size / 2, y - size / 2, size, size, "point bad")
    else:
        mark = element("circle", cx=x, cy=y, r=POINT_RADIUS, class_="point")
    named = group([mark], title=f"{run['path']}: {figure}, {verdict_of(run)}")
    return element("a", named, href=run["link"]) if run["link"] else named
