"""A witness in SVG: a bar for each operation, under the faults that were on.

The layout is that of the text. Arrows are the edges of the cycle, numbered as in the list beside the picture.
Those that agree with time run left of the bars and the others right of them, so no arrow crosses a label.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..svg import MONOSPACE_PIXELS, arrow, element, figure, group, rect, text
from .text import columns_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from .view import Edge, WitnessEvent, WitnessView

# Sizes in pixels.
MARGIN, ROW_HEIGHT, BAR_HEIGHT, FAULT_ROW_HEIGHT = 14.0, 36.0, 24.0, 22.0
EVENT_GAP, TAIL_WIDTH, BADGE_RADIUS = 20.0, 40.0, 8.5
MAX_FAULTS = 4


class _Bar(NamedTuple):
    operation: WitnessEvent
    left: float
    right: float
    top: float

    @property
    def middle(self) -> float:
        return self.top + BAR_HEIGHT / 2

    @property
    def end(self) -> float:
        """The right end, with the tail of an operation that never returned."""
        return self.right + (TAIL_WIDTH + 14 if self.operation.complete is None else 0)


def draw_bars(witness: WitnessView, name: str) -> str:
    """Return the picture of a witness's operations; `name` makes its ids unique in a page."""
    operations = witness.operations
    faults = witness.closest_faults[:MAX_FAULTS]
    captions = [each.caption for each in operations]
    left = 3 * MARGIN + max(map(len, captions)) * MONOSPACE_PIXELS
    columns = columns_of(operations)
    x = {each: left + columns[each] * MONOSPACE_PIXELS + n * EVENT_GAP for n, each in enumerate(columns)}
    bars: dict[int | None, _Bar] = {}
    for row, each in enumerate(operations):
        begin = x[each.position or 0]
        end = begin + (len(each.label) + 4) * MONOSPACE_PIXELS if each.complete is None else x[each.complete]
        bars[each.position] = _Bar(
            each, begin, end, MARGIN + len(faults) * FAULT_ROW_HEIGHT + row * ROW_HEIGHT
        )
    right = max(each.end for each in bars.values()) + (len(witness.cycle) + 1) * EVENT_GAP
    height = MARGIN * 2 + len(faults) * FAULT_ROW_HEIGHT + (len(bars) - 1) * ROW_HEIGHT + BAR_HEIGHT
    parts = []
    width = right
    for row, fault in enumerate(sorted(faults, key=lambda each: each.began)):
        begin = _x_of(fault.began, operations, x, right)
        end = right if fault.ended is None else _x_of(fault.ended, operations, x, right)
        top = MARGIN / 2 + row * FAULT_ROW_HEIGHT
        label = fault.dated
        start = max(MARGIN, min(begin + 4, right - len(label) * MONOSPACE_PIXELS))
        parts += [
            rect(begin - 6, top, end - begin + 12, height - top, "fault"),
            text(label, start, top + 15, "fault-label"),
        ]
        width = max(width, start + len(label) * MONOSPACE_PIXELS)
    graph = witness.graph()
    for caption, bar in zip(captions, bars.values(), strict=True):
        role = graph.nodes[bar.operation.position or 0]["role"]
        parts += [
            text(caption, MARGIN, bar.middle + 4, "row"),
            _draw(bar, "unserved" if role != "stuck" and witness.is_wrong(bar.operation) else role),
        ]
    parts += _arrows(graph.graph["cycle"], bars, name)
    return figure(parts, width + MARGIN, height, name, "The operations that contradict each other")


def _x_of(time: float, operations: Sequence[WitnessEvent], x: Mapping[int, float], right: float) -> float:
    """Return the x coordinate for a time: just left of the first invocation or completion after it."""
    later = [
        x[position]
        for each in operations
        for position, when in ((each.position, each.time), (each.complete, each.end_time))
        if position is not None and when is not None and when > time
    ]
    return min(later) - EVENT_GAP / 2 if later else right


def _draw(bar: _Bar, kind: str) -> str:
    operation = bar.operation
    width = bar.right - bar.left
    parts = [
        rect(bar.left, bar.top, width, BAR_HEIGHT, f"bar {kind}", rx=5),
        text(operation.label, bar.left + width / 2, bar.middle + 4, "label", text_anchor="middle"),
    ]
    if operation.complete is None:
        parts.append(element("path", d=f"M{bar.right:.1f} {bar.middle:.1f} h{TAIL_WIDTH:.0f}", class_="tail"))
        parts.append(text("?", bar.right + TAIL_WIDTH + 4, bar.middle + 4, "label"))
    return group(parts, title=operation.place, class_=f"operation {kind}")


def _arrows(cycle: Mapping[int, Edge], bars: Mapping[int | None, _Bar], name: str) -> Iterator[str]:
    for number, edge in cycle.items():
        source, target = bars[edge.source], bars[edge.target]
        if source.top < target.top:
            corner = source.left + EVENT_GAP / 2
            kind = "along"
            path = f"M{corner:.1f} {source.top + BAR_HEIGHT:.1f} V{target.middle:.1f} H{target.left:.1f}"
        else:
            passed = [each.end for each in bars.values() if target.top <= each.top <= source.top]
            corner = max(passed) + number * EVENT_GAP
            kind = "against"
            path = (
                f"M{source.end:.1f} {source.middle:.1f} H{corner:.1f} V{target.middle:.1f} H{target.end:.1f}"
            )
        yield group([arrow(path, name, f"edge {kind}")], title=edge.text)
