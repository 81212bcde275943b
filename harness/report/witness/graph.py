"""A witness of transactions in SVG: a box for each, with dependency edges between single reads and writes.

The boxes of a cycle stand in one column, in its order, so that all of it fits on a narrow screen too. The
arrows lead down at the right, and the last returns at the left. Transactions that the proof only cites get a
picture of their own.
"""

from __future__ import annotations

import re
from collections import Counter
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.checkers.values import name_of_key, same

from ..svg import MONOSPACE_PIXELS, arrow, badge, figure, group, rect, text
from ..text import plural
from .labels import tokens_of, value_text
from .view import DEPENDENCIES, Edge, TransactionStep, WitnessEvent, WitnessView

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence


# Sizes in pixels.
MARGIN, PADDING, LINE_HEIGHT, HEAD_HEIGHT, GAP, TURN_WIDTH = 14.0, 10.0, 20.0, 42.0, 100.0, 40.0
ROW_GAP, LANE, SIDE = 28.0, 11.0, 40.0
"""Between the boxes of a column, between the arrows beside it, and for all of those on one side."""
MAX_WHOLE_BOXES = 3
"""In a longer cycle, each transaction shows only the steps that its arrows join."""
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
    """Return the picture of a witness's cycle, or of all its transactions if it has none.

    `name` makes its ids unique in a page.
    """
    operations = {operation.position: operation for operation in witness.operations}
    cycle = _drawn_edges(witness)
    ends = [joined_steps(edge, operations[edge.source], operations[edge.target]) for edge in cycle]
    used = {
        pair for edge, steps in zip(cycle, ends, strict=True) for pair in zip(edge[:2], steps, strict=True)
    }
    members = [operations[at] for at in dict.fromkeys(at for edge in cycle for at in edge[:2])]
    boxes = _column(members or witness.operations, witness, used)
    parts = [draw_box(box, used) for box in boxes]
    parts += _arrows(cycle, ends, boxes, name)
    return figure(parts, boxes[0].right + SIDE, boxes[-1].bottom + MARGIN, name, witness.summary)


def draw_side_notes(witness: WitnessView, name: str) -> str:
    """Return the picture of the transactions that are not on a witness's cycle, or "" if there are none."""
    on_cycle = {position for edge in _drawn_edges(witness) for position in edge[:2]}
    others = [operation for operation in witness.operations if operation.position not in on_cycle]
    if not on_cycle or not others:
        return ""
    boxes = _column(others, witness, ())
    parts = [draw_box(box, ()) for box in boxes]
    return figure(parts, boxes[0].right + SIDE, boxes[-1].bottom + MARGIN, name, "Other transactions")


def _drawn_edges(witness: WitnessView) -> list[Edge]:
    shown = {operation.position for operation in witness.operations}
    return [edge for edge in witness.cycle if shown.issuperset(edge[:2])]


def _column(
    operations: Sequence[WitnessEvent], witness: WitnessView, used: Collection[tuple[object, int | None]]
) -> list[Box]:
    is_brief = bool(used) and len(operations) > MAX_WHOLE_BOXES
    mentioned = tokens_of([witness.summary, *witness.story])
    contents = [(each, [*lines_of(each, used, mentioned, is_brief=is_brief)]) for each in operations]
    right = SIDE + max(_width(*content) for content in contents)
    boxes: list[Box] = []
    for operation, lines in contents:
        boxes.append(Box(operation, lines, SIDE, right, boxes[-1].bottom + ROW_GAP if boxes else MARGIN))
    return boxes


def place_boxes(contents: Sequence[tuple[WitnessEvent, list[tuple[int | None, str]]]]) -> Iterator[Box]:
    """Yield a box for each transaction with its lines, in one row."""
    left = 2 * MARGIN + TURN_WIDTH
    for operation, lines in contents:
        yield (box := Box(operation, lines, left, left + _width(operation, lines), MARGIN))
        left = box.right + GAP


def _width(operation: WitnessEvent, lines: Sequence[tuple[int | None, str]]) -> float:
    texts = (operation.caption, _title(operation), *(line for _, line in lines))
    return max(map(len, texts)) * MONOSPACE_PIXELS + 2 * PADDING


def joined_steps(edge: Edge, source: WitnessEvent, target: WitnessEvent) -> tuple[int | None, int | None]:
    """Return the indexes of the read or write in `source` and in `target` that cause a dependency edge.

    The result is (None, None) if the edge relates whole transactions. If several pairs on one key fit the
    edge's type, the pair that the edge's description names is chosen.
    """
    pairs = [
        (one, other)
        for one, first in enumerate(source.steps)
        for other, second in enumerate(target.steps)
        if edge.why in DEPENDENCIES
        and (first.reads, second.reads) == (edge.why[0] == "r", edge.why[1] == "r")
        and first.key == second.key
    ]

    def fit(pair: tuple[int, int]) -> tuple[int, bool]:
        first, second = source.steps[pair[0]], target.steps[pair[1]]
        found = second.value if isinstance(second.value, list | tuple) else [second.value]
        is_last_seen = second.reads and any(same(first.value, last) for last in found[-1:])
        return how_well_named(first, edge.text) + how_well_named(second, edge.text), is_last_seen

    return max(pairs, key=fit) if pairs else (None, None)


def how_well_named(step: TransactionStep, sentence: str) -> int:
    """Return 2 if a sentence names a step's key, and 1 more if it names its value.

    An element of a list that the sentence quotes is not named: such a list has the appends of many.
    """
    quoted = re.findall(r"\[[^\]]*\]", sentence)
    plain = re.sub(
        r"\[[^\]]*\]|\b(?:transaction|line|position|process) \d+", "", sentence, flags=re.IGNORECASE
    )
    key = re.escape(name_of_key(step.key))
    has_key = re.search(rf"\b(?:read|to|wrote|of|from) {key}(?![\w-])", sentence) is not None
    if not isinstance(step.value, list | tuple):
        has_value = tokens_of([value_text(step.value)]) <= tokens_of([plain])
    elif step.value:
        has_value = any(
            text.endswith((f"[{value_text(step.value[-1])}]", f" {value_text(step.value[-1])}]"))
            for text in quoted
        )
    else:
        has_value = "[]" in quoted
    return 2 * has_key + has_value


def _is_named(step: TransactionStep, tokens: Collection[str]) -> bool:
    return all(each in tokens for each in tokens_of([name_of_key(step.key)]))


def _title(operation: WitnessEvent) -> str:
    outcome = " (failed)" if operation.failed else " (outcome unknown)" if operation.complete is None else ""
    return f"transaction {operation.position}{outcome}"


def lines_of(
    operation: WitnessEvent,
    used: Collection[tuple[object, int | None]],
    mentioned: Collection[str],
    *,
    is_brief: bool = False,
) -> Iterator[tuple[int | None, str]]:
    """Yield the lines of a box. Of a long transaction, only `used` and `mentioned` steps are shown.

    A box that `is_brief` has only the `used` ones.
    """

    def is_shown(number: int) -> bool:
        is_telling = len(steps) <= MAX_WHOLE_STEPS or _is_named(steps[number], mentioned)
        return (operation.position, number) in used or (is_telling and not is_brief)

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


def _arrows(
    edges: Sequence[Edge], ends: Sequence[tuple[int | None, int | None]], boxes: Sequence[Box], name: str
) -> Iterator[str]:
    """Yield each arrow, with its label in the gap beside its source."""
    by_position = {box.operation.position: box for box in boxes}
    on_side: Counter[bool] = Counter()
    in_gap: Counter[tuple[bool, float]] = Counter()
    for edge, (first, second) in zip(edges, ends, strict=True):
        source, target = by_position[edge.source], by_position[edge.target]
        is_down = source.top < target.top
        side, outward = (source.right, 1) if is_down else (source.left, -1)
        x = side + outward * LANE * (1.5 + on_side[is_down] % 2)
        on_side[is_down] += 1
        # One arrow may leave the step at which another arrives.
        y1, y2 = source.y_of(first) + outward * 4, target.y_of(second) - outward * 4
        path = f"M{side:.1f} {y1:.1f} H{x:.1f} V{y2:.1f} H{side:.1f}"
        y = source.bottom + ROW_GAP / 2 if is_down else source.top - ROW_GAP / 2
        width = len(edge.why) * MONOSPACE_PIXELS + 10
        label = badge(edge.why, x - outward * (width / 2 - 7 + in_gap[is_down, y]), y)
        in_gap[is_down, y] += round(width) + 4
        yield group([arrow(path, name, "edge along"), label], title=edge.text)
