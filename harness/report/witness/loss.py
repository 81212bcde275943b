"""A lost append in SVG: the transactions in the order of time, under the faults that were on.

An arrow leads from the append to the read that lacks it, and another to any read that still had it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..svg import MONOSPACE_PIXELS, arrow, badge, figure, group, rect, text
from .graph import GAP, MARGIN, Box, draw_box, how_well_named, lines_of, place_boxes
from .labels import tokens_of, value_text
from .svg import FAULT_ROW_HEIGHT, MAX_FAULTS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .view import TransactionStep, WitnessEvent, WitnessView

DETOUR = 24.0
"""How far below the boxes an arrow passes, and how far from their sides it turns, in pixels."""


class _Step(NamedTuple):
    """The line of a read or an append in a transaction's box."""

    box: Box
    number: int | None

    @property
    def y(self) -> float:
        return self.box.y_of(self.number)


def draw_loss(witness: WitnessView, name: str) -> str:
    """Return the picture of a lost append, or "" if the witness has none, or its cycle shows all of that."""
    if witness.lost_append is None:
        return ""
    writer, reader = witness.lost_append
    steps = _append_and_read(writer, reader, witness.summary)
    is_on_cycle = any(reader.position in edge[:2] for edge in witness.cycle)
    if steps is None or (is_on_cycle and not witness.faults):
        return ""
    append = writer.steps[steps[0]]
    holder, holding = next(_reads_with(append, witness.operations, writer, reader), (None, None))
    events = [writer, holder, reader] if holder else [writer, reader]
    used = {(writer.position, steps[0]), (reader.position, steps[1]), (holder and holder.position, holding)}
    mentioned = tokens_of([witness.summary])
    contents = [(event, list(lines_of(event, used, mentioned))) for event in events]
    faults = sorted(witness.closest_faults[:MAX_FAULTS], key=lambda fault: fault.began)
    top = MARGIN + len(faults) * FAULT_ROW_HEIGHT
    boxes = [box._replace(top=top) for box in place_boxes(contents)]
    below = max(box.bottom for box in boxes) + DETOUR
    height = below + DETOUR
    width = boxes[-1].right + 2 * DETOUR + MARGIN

    parts = []
    for row, fault in enumerate(faults):
        left = _x_of(fault.began, boxes, is_end=False)
        right = boxes[-1].right + DETOUR if fault.ended is None else _x_of(fault.ended, boxes, is_end=True)
        y = MARGIN / 2 + row * FAULT_ROW_HEIGHT
        parts += [
            rect(left, y, right - left, height - y, "fault"),
            text(fault.dated, left + 4, y + 15, "fault-label"),
        ]
        width = max(width, left + len(fault.dated) * MONOSPACE_PIXELS + MARGIN)
    parts += [draw_box(box, used) for box in boxes]
    start = _Step(boxes[0], steps[0])
    if holder:
        parts.append(_arrow_to_neighbour(start, _Step(boxes[1], holding), name))
    missing = f"{value_text(append.value)} is missing"
    parts.append(_arrow_below(start, _Step(boxes[-1], steps[1]), below, missing, name))
    return figure(parts, width, height, name, witness.summary)


def _append_and_read(writer: WitnessEvent, reader: WitnessEvent, summary: str) -> tuple[int, int] | None:
    """Return the numbers of an append in `writer`, and of a read in `reader` that lacks its element.

    Of several, it is the one that the violation's summary tells of.
    """
    pairs = [
        (written, number)
        for written, append in enumerate(writer.steps)
        for number, read in enumerate(reader.steps)
        if not append.reads and read.reads and append.key == read.key and not _has(read, append)
    ]
    return max(pairs, key=lambda pair: how_well_named(writer.steps[pair[0]], summary), default=None)


def _has(read: TransactionStep, append: TransactionStep) -> bool:
    return isinstance(read.value, list | tuple) and append.value in read.value


def _reads_with(
    append: TransactionStep, events: Sequence[WitnessEvent], writer: WitnessEvent, reader: WitnessEvent
) -> Iterator[tuple[WitnessEvent, int]]:
    """Yield the transactions between `writer` and `reader` that read the element, each with that step."""
    for event in events:
        if (writer.position or 0) < (event.position or 0) < (reader.position or 0):
            for number, step in enumerate(event.steps):
                if step.reads and step.key == append.key and _has(step, append):
                    yield event, number


def _x_of(second: float, boxes: Sequence[Box], *, is_end: bool) -> float:
    """Return where a fault begins or ends: in the gap before the first transaction that ended after that."""
    later = (box for box in boxes if (box.operation.end_time or box.operation.time or 0.0) > second)
    box = next(later, None)
    if box is not None and (box.operation.time or 0.0) < second:  # during the transaction
        return box.left + (box.right - box.left) * (2 if is_end else 1) / 3
    if box is None:
        return boxes[-1].right + (DETOUR if is_end else DETOUR / 3)
    room = GAP if box is not boxes[0] else box.left
    return box.left - room * (0.25 if is_end else 0.75)


def _arrow_to_neighbour(source: _Step, target: _Step, name: str) -> str:
    x1 = source.box.right
    x2 = target.box.left
    x = (x1 + x2) / 2
    path = f"M{x1:.1f} {source.y:.1f} C{x:.1f} {source.y:.1f} {x:.1f} {target.y:.1f} {x2:.1f} {target.y:.1f}"
    return group([arrow(path, name, "edge along"), badge("read by", x, (source.y + target.y) / 2)])


def _arrow_below(source: _Step, target: _Step, y: float, label: str, name: str) -> str:
    x1 = source.box.left
    x2 = target.box.left
    down = f"M{x1:.1f} {source.y:.1f} h{-DETOUR:.0f} V{y:.1f}"
    path = f"{down} H{x2 - DETOUR:.1f} V{target.y:.1f} H{x2:.1f}"
    return group([arrow(path, name, "edge against"), badge(label, (x1 + x2) / 2, y)])
