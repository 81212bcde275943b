"""A witness of transactions in SVG: a box for each, with dependency edges between single reads and writes.

The boxes stand in the order of the cycle, so most edges join two neighbours. A cycle that is too wide for one
row becomes a ring: it goes on from right to left in a second row.
"""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.checkers.values import name_of_key

from ..svg import MONOSPACE_PIXELS, arrow, badge, figure, group, rect, text
from ..text import plural
from .labels import tokens_of, value_text
from .view import DEPENDENCIES, Edge, TransactionStep, WitnessEvent, WitnessView

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence


# Sizes in pixels.
MARGIN, PADDING, LINE_HEIGHT, HEAD_HEIGHT, GAP, TURN_WIDTH = 14.0, 10.0, 20.0, 42.0, 100.0, 40.0
MAX_ROW_WIDTH = 1200.0
MAX_WHOLE_STEPS = 6
"""A longer transaction shows only the steps that the proof uses."""


class Box(NamedTuple):
    """The place of a transaction in a picture."""

    operation: WitnessEvent
    lines: list[tuple[int | None, str]]
    """The number of each step that is shown, with its text; None stands for steps that are folded."""
    left: float
    right: float
    top: float

    @property
    def bottom(self) -> float:
        return self.top + HEAD_HEIGHT + LINE_HEIGHT * len(self.lines)

    def y_of(self, step: int | None) -> float:
        """Return the y coordinate of a step's line in the box, or of the box's heading for None."""
        if step is None:
            return self.top + HEAD_HEIGHT / 2
        return self.top + HEAD_HEIGHT + LINE_HEIGHT * ([number for number, _ in self.lines].index(step) + 0.5)


def draw_graph(witness: WitnessView, name: str) -> str:
    """Return the picture of a witness's transactions; `name` makes its ids unique in a page."""
    graph = witness.graph()
    operations: dict[int, WitnessEvent] = {position: node["event"] for position, node in graph.nodes.items()}
    cycle: list[Edge] = [*graph.graph["cycle"].values()]
    ends = [joined_steps(edge, operations[edge.source], operations[edge.target]) for edge in cycle]
    used = {
        pair for edge, steps in zip(cycle, ends, strict=True) for pair in zip(edge[:2], steps, strict=True)
    }
    mentioned = tokens_of([witness.summary, *witness.story])
    contents = [
        (operations[position], [*lines_of(operations[position], used, mentioned)])
        for position in dict.fromkeys([*(edge.source for edge in cycle), *operations])
    ]
    boxes = {box.operation.position: box for box in place_boxes(contents, ring=len(cycle) == len(contents))}
    bottom = max(box.bottom for box in boxes.values())
    parts = [draw_box(box, used) for box in boxes.values()]
    parts += [_arrow(edge, steps, boxes, bottom, name) for edge, steps in zip(cycle, ends, strict=True)]
    width = max(box.right for box in boxes.values()) + TURN_WIDTH + 2 * MARGIN
    below = 2 * PADDING if cycle and all(box.top == MARGIN for box in boxes.values()) else 0
    return figure(parts, width, bottom + below + MARGIN, name, witness.summary)


def place_boxes(
    contents: Sequence[tuple[WitnessEvent, list[tuple[int | None, str]]]], *, ring: bool
) -> Iterator[Box]:
    """Yield a box for each transaction with its lines, in one row, or in two if a `ring` is too wide."""
    widths = [
        max(len(operation.caption), len(_title(operation)), *(len(line) for _, line in lines))
        * MONOSPACE_PIXELS
        + 2 * PADDING
        for operation, lines in contents
    ]
    in_two_rows = ring and len(contents) > 2 and sum(widths) + GAP * len(widths) > MAX_ROW_WIDTH
    upper = (len(contents) + 1) // 2 if in_two_rows else len(contents)
    columns = [n if n < upper else 2 * upper - 1 - n for n in range(len(contents))]
    sizes = [max(width for width, at in zip(widths, columns, strict=True) if at == n) for n in range(upper)]
    lower = MARGIN + HEAD_HEIGHT + LINE_HEIGHT * max(len(lines) for _, lines in contents[:upper]) + PADDING
    for number, ((operation, lines), column) in enumerate(zip(contents, columns, strict=True)):
        left = 2 * MARGIN + TURN_WIDTH + sum(sizes[:column]) + GAP * column
        yield Box(operation, lines, left, left + sizes[column], MARGIN if number < upper else lower)


def joined_steps(edge: Edge, source: WitnessEvent, target: WitnessEvent) -> tuple[int | None, int | None]:
    """Return the indexes of the read or write in `source` and in `target` that cause a dependency edge.

    The result is (None, None) if the edge relates whole transactions. If several pairs on one key fit the
    edge's type, the pair whose key and values appear in the edge's description is chosen.
    """
    named = tokens_of([edge.text])
    pairs = [
        (one, other)
        for one, first in enumerate(source.steps)
        for other, second in enumerate(target.steps)
        if edge.why in DEPENDENCIES
        and (first.reads, second.reads) == (edge.why[0] == "r", edge.why[1] == "r")
        and first.key == second.key
    ]

    def fit(pair: tuple[int, int]) -> tuple[bool, int]:
        steps = source.steps[pair[0]], target.steps[pair[1]]
        key = name_of_key(steps[0].key)
        on_key = any(
            f"{word} {key}{end}" in f"{edge.text} " for word in ("read", "to", "wrote") for end in " ,"
        )
        return on_key, _is_named(steps[0], named) + sum(value_text(each.value) in edge.text for each in steps)

    return max(pairs, key=fit) if pairs else (None, None)


def _is_named(step: TransactionStep, tokens: Collection[str]) -> bool:
    return all(each in tokens for each in tokens_of([name_of_key(step.key)]))


def _title(operation: WitnessEvent) -> str:
    outcome = " (failed)" if operation.failed else " (outcome unknown)" if operation.complete is None else ""
    return f"transaction {operation.position}{outcome}"


def lines_of(
    operation: WitnessEvent, used: Collection[tuple[object, int | None]], mentioned: Collection[str]
) -> Iterator[tuple[int | None, str]]:
    """Yield the lines of a box. Of a long transaction, only `used` and `mentioned` steps are shown."""

    def is_shown(number: int) -> bool:
        is_short = len(steps) <= MAX_WHOLE_STEPS
        return is_short or (operation.position, number) in used or _is_named(steps[number], mentioned)

    steps = operation.steps
    for shown, run in groupby(range(len(steps)), is_shown):
        if shown:
            yield from ((number, steps[number].text) for number in run)
        else:
            yield None, f"({plural(len([*run]), 'step')})"


def draw_box(box: Box, used: Collection[tuple[object, int | None]]) -> str:
    """Return the SVG of a box. The `used` steps, each a position and a number, are highlighted."""
    operation = box.operation
    width = box.right - box.left
    x = box.left + PADDING
    height = box.bottom - box.top
    parts = [
        rect(box.left, box.top, width, height, "box stuck" if operation.blamed else "box", rx=5),
        text(_title(operation), x, box.top + 17, "title"),
        text(operation.caption, x, box.top + 34, "row"),
    ]
    for row, (number, line) in enumerate(box.lines):
        top = box.top + HEAD_HEIGHT + row * LINE_HEIGHT
        if number is not None and (operation.position, number) in used:
            parts.append(
                rect(box.left, top, width, LINE_HEIGHT, "bar stuck" if operation.blamed else "bar cycle")
            )
        parts.append(text(line, x, top + 14, "row" if number is None else "label"))
    return group(parts, class_="transaction")


def _arrow(
    edge: Edge,
    steps: tuple[int | None, int | None],
    boxes: Mapping[int | None, Box],
    bottom: float,
    name: str,
) -> str:
    source, target = boxes[edge.source], boxes[edge.target]
    y1 = source.y_of(steps[0])
    y2 = target.y_of(steps[1])
    if source.top != target.top:  # a turn of the ring: down at its right, or up at its left
        down = source.top < target.top
        x1, x2 = (source.right, target.right) if down else (source.left, target.left)
        x = x2 + (TURN_WIDTH if down else -TURN_WIDTH) * 0.8
        y = (y1 + y2) / 2
        path = f"M{x1:.1f} {y1:.1f} H{x:.1f} V{y2:.1f} H{x2:.1f}"
    elif source.top > MARGIN or source.left < target.left:
        x1, x2 = (source.left, target.right) if source.top > MARGIN else (source.right, target.left)
        x = (x1 + x2) / 2
        y = (y1 + y2) / 2
        path = f"M{x1:.1f} {y1:.1f} C{x:.1f} {y1:.1f} {x:.1f} {y2:.1f} {x2:.1f} {y2:.1f}"
    else:  # the last edge of a single row returns below it
        x = (source.right + target.left) / 2
        y = bottom + 2 * PADDING
        around = f"h{TURN_WIDTH / 2:.0f} V{y:.1f} H{target.left - TURN_WIDTH * 0.7:.1f} V{y2:.1f}"
        path = f"M{source.right:.1f} {y1:.1f} {around} H{target.left:.1f}"
    return group([arrow(path, name, "edge along"), badge(edge.why, x, y)], title=edge.text)
