"""The marks of a space-time diagram: arrows, bars, dots, bands, and the lines of nodes with their gaps."""

from __future__ import annotations

import json
from collections import Counter
from itertools import chain, count
from math import hypot
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from ..narrative.arrivals import EPOCHS
from ..narrative.faults_and_notes import STOPS, describe_node_event, fault_in_words, notable
from ..narrative.operations import asked, by_whom, outcome_in_words
from ..narrative.operations import name as name_of_operation
from ..svg import SMALL_FONT_PIXELS, element, group, line, rect, text
from ..text import as_json, plural, shorten, wrap
from .scale import Places, Scale

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ..narrative.events import FaultSpan, Message, NodeEvent, Noted, ToldOperation
    from .select import Arrow, Choice

CLIENT_COLOUR = "#8793a1"
"""The colour of messages between clients and nodes."""
ARROWHEAD_PIXELS = 6.0
BAR_WIDTH = 9.0
BAND_WIDTH = 56.0
CLIENT_WIDTH = 216.0
"""Pixels for each client with its labels."""
MAX_BODY_CHARS = 600
MAX_LABEL_LINES = 6
LOST_AT, REFUSED_AT = 0.5, 0.95
"""How far along its way a lost message is drawn; one to a node that is down gets farther."""
NODE_EVENTS = {
    "start": "restarts",
    "kill": "killed",
    "power-cut": "power cut",
    "resume": "resumes",
    "pause": "paused",
    "stop": "held",
    "release": "released",
}
"""Labels of node events, where they differ from the kind in the trace."""
LABEL_SHIFTS = (0.0, 6.0, -6.0, 12.0, -12.0)
"""Pixels by which a label may be moved to find a free place."""


class Sheet(NamedTuple):
    """The layout that all marks share. `spacing` is the distance between two nodes' lines, in pixels."""

    columns: Mapping[str, float]
    nodes: Sequence[str]
    spacing: float
    scale: Scale
    colours: Mapping[str, str]
    places: Places

    def label(self, lines: Sequence[str], x: float, y: float, class_: str, *, must: bool = False) -> str:
        """Return the SVG for a label to the right of a point, or "" if there is no room for it.

        With `must`, the label is moved down until it fits.
        """
        tries = chain(LABEL_SHIFTS, count(18.0, 6.0)) if must else LABEL_SHIFTS
        at = self.places.place(x, y, SMALL_FONT_PIXELS * max(map(len, lines)), lines=len(lines), tries=tries)
        if at is None:
            return ""
        style = f"small {class_}".rstrip()
        return "".join(
            rect(x, top - 5, SMALL_FONT_PIXELS * len(words), 11, "ground behind")
            + text(words, x, top + 3.5, style)
            for words, top in zip(lines, count(at, Places.LINE))
        )

    def caption(self, words: str, pixels: float, x: float, y: float, *, cited: bool) -> str:
        """Return the SVG label of an operation or a note, highlighted if it is evidence (`cited`)."""
        lines = label_lines(words, pixels, cited=cited)
        return self.label(lines, x, y, "strong bad" if cited else "", must=cited)


def label_lines(words: str, pixels: float, *, cited: bool) -> list[str]:
    """Wrap a label to a width in pixels. It is cut after a few lines, unless it is evidence (`cited`)."""
    lines = wrap(words, int(pixels / SMALL_FONT_PIXELS) - 3)
    return lines if cited or len(lines) <= MAX_LABEL_LINES else [*lines[:MAX_LABEL_LINES], "…"]


def room_for_labels(choice: Choice, spacing: float) -> dict[int, float]:
    """Return the pixels that the labels of faults, nodes and notes need below their instants."""
    lines = Counter((each.time, each.node) for each in choice.node_events if each.time)
    for note, words in choice.notes:
        lines[note.time, note.node] += len(label_lines(words, spacing, cited=note.cited))
    room: dict[int, float] = {}
    for (time, _), number in lines.items():
        room[time] = max(room.get(time, 0.0), number * Places.LINE)
    for span in choice.spans:
        room[span.begin] = room.get(span.begin, 0.0) + 2 * Places.LINE
    return room


def draw_bands(sheet: Sheet, spans: Iterable[FaultSpan], end: int) -> list[str]:
    """Shade the time of each network fault, and more strongly the nodes that it isolates."""
    left = sheet.columns[sheet.nodes[0]] - BAND_WIDTH / 2
    right = sheet.columns[sheet.nodes[-1]] + sheet.spacing / 2
    parts = []
    for span in spans:
        words = fault_in_words(span, sheet.nodes)
        if not words:
            continue
        top = sheet.scale.y(span.begin)
        bottom = sheet.scale.y(min(span.end or end, end))
        tall = max(2.0, bottom - top)
        inner = [rect(left, top, right - left, tall, "band")]
        inner += [
            rect(sheet.columns[name] - BAND_WIDTH / 2, top, BAND_WIDTH, tall, "apart")
            for name in span.nodes
            if name in sheet.columns and len(span.nodes) < len(sheet.nodes)
        ]
        lines = label_lines(f"{span.fault} ({span.id}): {words}", right - left, cited=True)
        inner.append(sheet.label(lines, left + 4, top + 8, "fault", must=True))
        parts.append(group(inner, title=f"{span.id}: {words}"))
    return parts


def draw_node_events(sheet: Sheet, node_events: Sequence[NodeEvent], end: int) -> list[str]:
    """Draw the lines of nodes, with gaps where they were down, and those of clients."""
    parts = []
    top = sheet.scale.y(0)
    bottom = sheet.scale.y(end) + 8
    for name, x in sheet.columns.items():
        if name not in sheet.nodes:
            parts.append(line(x, top, x, bottom, class_="line", stroke_dasharray="1 3"))
            continue
        mine = [(each.kind, sheet.scale.y(each.time)) for each in node_events if each.node == name]
        for start, stop in _between(mine, ("start",), STOPS, bottom):
            parts.append(line(x, start, x, stop, class_="line", stroke_width=1.5))
        for start, stop in _between(mine, ("pause", "stop"), ("resume", "release", *STOPS), bottom):
            tall = max(2.0, stop - start)
            parts.append(rect(x - 5, start, 10, tall, "pause", rx=3))
    return [*parts, *(_node_event(sheet, each) for each in notable(node_events))]


def _between(
    marks: Iterable[tuple[str, float]], begins: Sequence[str], ends: Sequence[str], bottom: float
) -> list[tuple[float, float]]:
    """Return the vertical spans that run from an event of a kind in `begins` to the next one in `ends`.

    `marks` are (kind, y) pairs. A span that never ends runs to `bottom`.
    """
    spans: list[tuple[float, float]] = []
    since: float | None = None
    for kind, y in marks:
        if kind in begins and since is None:
            since = y
        elif kind in ends and since is not None:
            spans.append((since, y))
            since = None
    return spans if since is None else [*spans, (since, bottom)]


def _node_event(sheet: Sheet, node_event: NodeEvent) -> str:
    x = sheet.columns[node_event.node]
    y = sheet.scale.y(node_event.time)
    parts = []
    if node_event.kind in STOPS:
        parts.append(_cross(x, y, 6))
    elif node_event.kind == "start":
        parts.append(element("path", d=f"M {x - 6:.1f} {y:.1f} h 12 l -6 8 z", class_="ok"))
    parts.append(
        sheet.label([NODE_EVENTS.get(node_event.kind, node_event.kind)], x + 9, y, "strong", must=True)
    )
    return group(
        parts, title=f"{node_event.time / SECOND:.6f} s: {node_event.node} {describe_node_event(node_event)}"
    )


def _cross(x: float, y: float, size: float) -> str:
    left = x - size
    right = x + size
    top = y - size
    bottom = y + size
    d = f"M {left:.1f} {top:.1f} L {right:.1f} {bottom:.1f} M {right:.1f} {top:.1f} L {left:.1f} {bottom:.1f}"
    return element("path", d=d, class_="bad-line", stroke_width=2, fill="none")


def draw_arrows(sheet: Sheet, arrows: Iterable[Arrow]) -> list[str]:
    """Draw the messages; a type is written where there is room for it."""
    parts = []
    labelled: set[tuple[int, str, str]] = set()
    for arrow in arrows:
        message = arrow.message
        if message.source not in sheet.columns or message.destination not in sheet.columns:
            continue
        between = message.source in sheet.nodes and message.destination in sheet.nodes
        colour = sheet.colours.get(message.type, CLIENT_COLOUR) if between else CLIENT_COLOUR
        inner = _paths(sheet, message, colour)
        address = (message.sent, message.source, message.type)
        if between and address not in labelled and (label := _label(sheet, arrow, colour)):
            labelled.add(address)
            inner.append(label)
        parts.append(group(inner, title=_contents(arrow)))
    return parts


def _paths(sheet: Sheet, message: Message, colour: str) -> list[str]:
    x1 = sheet.columns[message.source]
    y1 = sheet.scale.y(message.sent)
    x2 = sheet.columns[message.destination]
    if x1 == x2:
        return [element("path", d=f"M {x1:.1f} {y1:.1f} q 22 4 0 10", stroke=colour, fill="none")]
    parts: list[str] = []
    for number, arrival in enumerate(message.arrivals):
        y2 = sheet.scale.y(arrival)
        parts.append(_arrow(x1, y1, x2, y2, colour, dashed=number > 0))
    if message.lost and not message.arrivals:
        y2 = max(sheet.scale.y(message.ended), y1 + 8)
        share = REFUSED_AT if message.lost in ("down", "refused") else LOST_AT
        x2 = x1 + (x2 - x1) * share
        y2 = y1 + (y2 - y1) * share
        parts.append(line(x1, y1, x2, y2, stroke=colour, stroke_width=1.2, stroke_dasharray="4 2"))
        parts.append(_cross(x2, y2, 3.5))
    elif not message.arrivals:
        parts.append(line(x1, y1, x1 + (x2 - x1) * 0.9, y1 + 12, stroke=colour, stroke_dasharray="2 3"))
    return parts


def _arrow(x1: float, y1: float, x2: float, y2: float, colour: str, *, dashed: bool) -> str:
    length = hypot(x2 - x1, y2 - y1) or 1.0
    along = (x2 - x1) / length
    down = (y2 - y1) / length
    base_x = x2 - ARROWHEAD_PIXELS * along
    base_y = y2 - ARROWHEAD_PIXELS * down
    across_x = -down * ARROWHEAD_PIXELS / 2.2
    across_y = along * ARROWHEAD_PIXELS / 2.2
    head = (
        f"{x2:.1f},{y2:.1f} {base_x + across_x:.1f},{base_y + across_y:.1f} "
        f"{base_x - across_x:.1f},{base_y - across_y:.1f}"
    )
    shaft = line(
        x1, y1, base_x, base_y, stroke=colour, stroke_width=1.2, stroke_dasharray="5 3" if dashed else None
    )
    return shaft + element("polygon", points=head, fill=colour)


def _label(sheet: Sheet, arrow: Arrow, colour: str) -> str:
    """Return the SVG label of a message's arrow, or "" if there is no room for it.

    It has the message's type, its term or ballot, and the number of repeated messages that the arrow stands
    for.
    """
    message = arrow.message
    x1, x2 = sheet.columns[message.source], sheet.columns[message.destination]
    y1 = sheet.scale.y(message.sent)
    y2 = sheet.scale.y(message.arrivals[0]) if message.arrivals else y1 + 8
    epoch = next(
        (f" {name} {as_json(message.body[name], 24)}" for name in EPOCHS if name in message.body), ""
    )
    repeats = f" \N{MULTIPLICATION SIGN}{arrow.again + 1}" if arrow.again else ""
    words = message.type + epoch.replace('"', "") + repeats
    wide = SMALL_FONT_PIXELS * len(words)
    for share in (0.5, 0.25, 0.75):
        x = max(min(x1, x2) + 4, x1 + (x2 - x1) * share - wide / 2)
        y = sheet.places.place(x, y1 + (y2 - y1) * share - 7, wide, tries=(0.0, -4.0, 13.0))
        if y is not None:
            return text(words, x, y + 3.5, "small halo", style=f"fill: {colour}")
    return ""


def _contents(arrow: Arrow) -> str:
    message = arrow.message
    times = ", ".join(f"{time / SECOND:.6f} s" for time in message.arrivals)
    fate = f"arrives at {times}" if times else f"lost: {message.lost}" if message.lost else "never received"
    body = shorten(json.dumps(message.body, ensure_ascii=False, default=str), MAX_BODY_CHARS)
    again = f"\n{plural(arrow.again, 'more message')} like it until {arrow.until / SECOND:.3f} s, not drawn"
    return (
        f"{message.source} to {message.destination}, sent at {message.sent / SECOND:.6f} s, {fate}\n{body}"
        f"{again if arrow.again else ''}"
    )


def draw_operations(sheet: Sheet, operations: Iterable[ToldOperation], end: int) -> list[str]:
    """Draw each operation as a bar on its client's line, with its request and result beside it."""
    parts = []
    for each in operations:
        x = sheet.columns[each.client]
        top = sheet.scale.y(each.begin)
        bottom = sheet.scale.y(end if each.end is None else min(each.end, end))
        style = f"{each.status}{' cited' if each.cited else ''}"
        opacity = 0.5 if each.end is None else 0.9
        bar = rect(
            x - BAR_WIDTH / 2, top, BAR_WIDTH, max(3.0, bottom - top), style, rx=2, fill_opacity=opacity
        )
        result = outcome_in_words(each) if each.end is not None else "…"
        words = f"position {each.position}, " * each.cited + f"{asked(each)}: {result}"
        label = sheet.caption(words, CLIENT_WIDTH, x + BAR_WIDTH, top + 5, cited=each.cited)
        took = "open" if each.end is None else f"{(each.end - each.begin) / SECOND * 1000:.3f} ms"
        title = f"{name_of_operation(each)} {asked(each)}: {result}{by_whom(each)}"
        title += f"\nfrom {each.begin / SECOND:.6f} s, {took}"
        parts.append(group([bar, label], title=title))
    return parts


def draw_notes(sheet: Sheet, notes: Iterable[tuple[Noted, str]]) -> list[str]:
    """Draw notes as dots on the lines of their nodes."""
    parts = []
    for note, words in notes:
        x = sheet.columns[note.node]
        y = sheet.scale.y(note.time)
        dot = element("circle", cx=x, cy=y, r=4 if note.cited else 3, class_="bad" if note.cited else "dot")
        label = sheet.caption(words, sheet.spacing, x + 7, y, cited=note.cited)
        fields = shorten(json.dumps(note.fields, ensure_ascii=False, default=str), MAX_BODY_CHARS)
        parts.append(
            group([dot, label], title=f"{note.time / SECOND:.6f} s: {note.node} notes {note.kind}\n{fields}")
        )
    return parts
