"""A space-time diagram (Lamport 1978) of a simulated run, as one SVG file that needs nothing else.

Time runs downwards, a line for each node and each client. Arrows are messages, bars are operations, dots
are notes; hovering shows what is in them. It has its own background, in a light and a dark theme.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..narrative.events import RunEvents, read_events
from ..narrative.operations import client_in_words
from ..svg import MIN_SCALE, SMALL_FONT_PIXELS, element, group, line, picture, rect, text
from ..text import plural, wrap
from .marks import (
    CLIENT_COLOUR,
    CLIENT_WIDTH,
    Sheet,
    draw_arrows,
    draw_bands,
    draw_node_events,
    draw_notes,
    draw_operations,
    room_for_labels,
)
from .scale import Places, Scale
from .select import Choice, choose

if TYPE_CHECKING:
    from ...judging.assessment import Assessment
    from ...simulation.simulate import SimulatedOutcome
    from ...spec.run_spec import RunSpec

STYLE = """
svg { color-scheme: light dark; font: 11px ui-monospace, Menlo, Consolas, monospace; }
.behind { fill-opacity: 0.85; }
.ground { fill: #ffffff; } .ink, text { fill: #1d2733; } .small { font-size: 10px; }
.faint { fill: #6b7785; } .fault { fill: #b0620f; } .title { font-size: 13px; font-weight: 600; }
.halo { paint-order: stroke; stroke: #ffffff; stroke-width: 3px; stroke-linejoin: round; }
.line { stroke: #8793a1; } .grid { stroke: #8793a1; stroke-opacity: 0.25; }
.head { fill: #e8edf3; stroke: #8793a1; } .bad { fill: #c4202f; } .bad-line { stroke: #c4202f; }
.band { fill: #d9822b; fill-opacity: 0.10; } .apart { fill: #d9822b; fill-opacity: 0.16; }
.pause { fill: #7a5cd6; fill-opacity: 0.35; } .dot { fill: #1d2733; }
.ok { fill: #2a9d5c; } .fail { fill: #8793a1; } .info, .open { fill: #d9a321; }
.cited { stroke: #c4202f; stroke-width: 2.5px; } .strong { font-weight: 700; }
@media (prefers-color-scheme: dark) {
  .ground { fill: #14191f; } .ink, text { fill: #e3e9f0; } .faint { fill: #93a0af; }
  .halo { stroke: #14191f; } .head { fill: #232b35; } .dot { fill: #e3e9f0; }
  .bad { fill: #ff7a80; } .bad-line, .cited { stroke: #ff7a80; }
}
"""
PALETTE = ("#2f7ed8", "#b0408f", "#16a085", "#d9691e", "#7a5cd6", "#9a7d0a", "#c8443f", "#3c8d3f")
"""Colours that suit both themes, one for each type of message between nodes, the commonest first."""

GUTTER, MARGIN = 84.0, 16.0
NODES_WIDTH, MIN_SPACING, MAX_SPACING = 900.0, 170.0, 280.0
"""The nodes share this many pixels, within these bounds for each."""
HEADING_LINE_PIXELS = 15.0
FEW_ARROWS, FEW_CLIENTS = 120, 4
"""A diagram with no more than these needs no close-up."""
ARROW_LEGEND = (
    ("to or from a client", CLIENT_COLOUR, None),
    ("lost (ends in a cross), repeated or still under way", CLIENT_COLOUR, "4 2"),
)
"""The label, colour and dashes of the arrows that the types of messages don't explain."""


def render_lamport(case: RunSpec, outcome: SimulatedOutcome, assessment: Assessment) -> str:
    """Return the diagram of a run that was made with `trace=True`, as an SVG document.

    Raises:
        ValueError: the run was made without a trace.
    """
    return _draw(case, assessment, read_events(case, outcome, assessment), close=False)


def render_close_up(case: RunSpec, outcome: SimulatedOutcome, assessment: Assessment, summary: str) -> str:
    """Return an SVG diagram of only the messages near the violation whose text is `summary`.

    Return "" if the diagram of the whole run is small enough to need no close-up.
    """
    events = read_events(case, outcome, assessment)
    whole = choose(events)
    clients = {operation.client for operation in whole.operations}
    if len(whole.arrows) <= FEW_ARROWS and len(clients) <= FEW_CLIENTS:
        return ""
    alone = [
        replace(check, violations=(violation,))
        for check in assessment.checks
        for violation in check.violations
        if violation.summary == summary
    ]
    assessment = replace(assessment, checks=alone[:1] or assessment.checks)
    return _draw(case, assessment, read_events(case, outcome, assessment), close=True)


def _draw(case: RunSpec, assessment: Assessment, events: RunEvents, *, close: bool) -> str:
    choice = choose(events, close=close)
    clients = [each for each in events.clients if any(one.client == each for one in choice.operations)]
    asking = {end for arrow in choice.arrows for end in (arrow.message.source, arrow.message.destination)}
    clients += sorted(asking - set(clients) - set(events.nodes))
    spacing = MIN_SPACING if close else min(max(NODES_WIDTH / len(events.nodes), MIN_SPACING), MAX_SPACING)
    columns = {name: GUTTER + 40 + spacing * number for number, name in enumerate(events.nodes)}
    start = GUTTER + 40 + spacing * len(events.nodes)
    columns |= {name: start + CLIENT_WIDTH * number for number, name in enumerate(clients)}
    width = max(start + CLIENT_WIDTH * len(clients), 760.0) + MARGIN
    colours = _colours(choice, set(events.nodes))
    heading, top = _heading(case, assessment, colours, width)
    scale = Scale(choice.times(), top + 44, room_for_labels(choice, spacing))
    sheet = Sheet(columns, events.nodes, spacing, scale, colours, Places())
    height = scale.bottom + 90
    # Labels take their places in the order of their importance, which is not that of drawing.
    node_events = draw_node_events(sheet, choice.node_events, choice.end)
    bands = draw_bands(sheet, choice.spans, choice.end)
    notes = draw_notes(sheet, sorted(choice.notes, key=lambda each: not each[0].cited))
    operations = draw_operations(sheet, choice.operations, choice.end)
    parts = [
        element("style", STYLE),
        rect(0, 0, width, height, "ground"),
        *heading,
        *bands,
        *_axis(sheet, width),
        *draw_arrows(sheet, choice.arrows),
        *node_events,
        *operations,
        *notes,
        *_heads(sheet, top),
        *_foot(choice, height - 24),
    ]
    style = f"max-width: 100%; min-width: {width * MIN_SCALE:.0f}px; height: auto" if close else None
    return picture((f"{part}\n" for part in parts), width, height, role="img", style=style)


def _colours(choice: Choice, nodes: set[str]) -> dict[str, str]:
    """Assign a colour to each type of message between nodes. Other messages get the default colour."""
    types = Counter(
        arrow.message.type
        for arrow in choice.arrows
        if arrow.message.source in nodes and arrow.message.destination in nodes
    )
    return {kind: PALETTE[at % len(PALETTE)] for at, (kind, _) in enumerate(types.most_common())}


def _heading(
    case: RunSpec, assessment: Assessment, colours: dict[str, str], width: float
) -> tuple[list[str], float]:
    """Return the title, violations and legend above the diagram, and their height."""
    bugs = f" with the seeded bug {', '.join(case.bugs)}" if case.bugs else ""
    name = f"{case.system.rpartition('/')[2]}{bugs}, {plural(len(case.members), 'node')}, seed {case.seed}"
    parts = [text(name, MARGIN, 24, "title")]
    y = 42.0
    characters = int((width - 2 * MARGIN) / (SMALL_FONT_PIXELS + 0.6))
    for violation in assessment.violations[:2]:
        for row in wrap(f"{violation.kind}: {violation.summary}", characters):
            parts.append(text(row, MARGIN, y, "bad"))
            y += HEADING_LINE_PIXELS
    x = MARGIN
    for kind, colour, dashes in [*((kind, colour, None) for kind, colour in colours.items()), *ARROW_LEGEND]:
        wide = SMALL_FONT_PIXELS * len(kind) + 40
        if x + wide > width:
            x = MARGIN
            y = y + HEADING_LINE_PIXELS
        parts.append(line(x, y - 4, x + 18, y - 4, stroke=colour, stroke_width=2, stroke_dasharray=dashes))
        parts.append(text(kind, x + 23, y))
        x += wide
    return parts, y + 10


def _axis(sheet: Sheet, width: float) -> list[str]:
    parts = []
    for time, y in sheet.scale.ticks(46):
        parts.append(line(GUTTER - 12, y, width - MARGIN, y, class_="grid"))
        parts.append(text(f"{time / SECOND:.4f} s", GUTTER - 16, y + 3.5, "small faint", text_anchor="end"))
    for top, bottom, nanoseconds in sheet.scale.breaks():
        zigzag = f"M {GUTTER - 11:.0f} {(top + bottom) / 2 - 6:.1f} l 6 4 l -12 4 l 6 4"
        title = f"{nanoseconds / SECOND:.3f} s without a drawn event"
        parts.append(element("path", d=zigzag, fill="none", class_="line", title=title))
    return parts


def _heads(sheet: Sheet, top: float) -> list[str]:
    """Draw the name of each node and client above its line, and repeat it down a tall diagram."""
    parts = []
    for column, x in sheet.columns.items():
        name = column if column in sheet.nodes else client_in_words(column)
        wide = max(34.0, SMALL_FONT_PIXELS * len(name) + 16)
        box = rect(x - wide / 2, top + 4, wide, 20, "head", rx=4 if name in sheet.nodes else 10)
        parts.append(group([box, text(name, x, top + 18, "strong", text_anchor="middle")]))
        y = top + 700
        while y < sheet.scale.bottom - 100:
            parts.append(sheet.label([name], x - 8 - SMALL_FONT_PIXELS * len(name), y, "faint"))
            y += 700
    return parts


def _foot(choice: Choice, y: float) -> list[str]:
    left_out = ", ".join(plural(count, noun) for noun, count in choice.left_out.items() if count)
    about = "Time runs downwards; quiet periods are compressed (zigzag). Hover for contents."
    rest = [f"Not drawn: {left_out}."] if left_out else []
    return [
        text(each, MARGIN, y + row * HEADING_LINE_PIXELS, "small faint")
        for row, each in enumerate([about, *rest])
    ]
