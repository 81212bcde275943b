"""A witness as text: a row for each operation, note and fault, in the order of time.

       time  node  process  position
    1.350 s  n3          5       647  |-- write 1 --|
    1.427 s  partition (n1 cut off from n2 and n3) until 7.191 s
    2.400 s  n2         10       696                  |-- write 2 --|
    7.010 s  n1         36      3152                                  |== read 1 ==|

A bar runs from an operation's invocation to its return, in the order of events and not to scale. Labels that
don't fit into the bars stand beside them and are wrapped, never cut.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, NamedTuple

from ..text import DEFAULT_WIDTH, GAP, clock, plural, shorten, wrap

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .view import WitnessEvent, WitnessView
    from .where import FaultWindow

HEADS = ("time", "node", "process", "client", "position", "line")
MIN_LABEL_COLUMNS = 24
MAX_NAME_COLUMNS = 19
MAX_LOG_LINES = 12
MAX_FAULT_ROWS = 12
MAX_QUOTED_LINES = 10
BAR_END_CHARS = len("|--  --|") - 1


class Limits(NamedTuple):
    """The most faults, events, sentences and log lines that a shortened witness shows. None is no limit."""

    faults: int | None = None
    events: int | None = None
    story: int | None = None
    log: int | None = None


def render_witness(
    witness: WitnessView, width: int = DEFAULT_WIDTH, max_lines: int | None = None
) -> list[str]:
    """Return the lines of a witness. To fit `max_lines`, what is furthest from the violation is left out."""
    shown = witness.quoted if max_lines is None else witness.quoted[:MAX_QUOTED_LINES]
    more = [f"{GAP}(--verbose shows {len(witness.quoted) - len(shown):,} more)"] * (shown != witness.quoted)
    quoted = ["", "As the file has them:", *(GAP + line for line in shown), *more] if shown else []
    return [*_fitted(witness, width, max_lines), *quoted]


def _fitted(witness: WitnessView, width: int, max_lines: int | None) -> list[str]:
    limits = Limits()
    lines = _render(witness, width, limits, verbose=max_lines is None)
    if max_lines is not None and len(lines) > max_lines and any(each.steps for each in witness.operations):
        witness = _edges_as_rows(witness)
        lines = _render(witness, width, limits, verbose=False)
    for name, most, least in (
        ("faults", len(witness.faults), 3),
        ("log", MAX_LOG_LINES, 6),
        ("story", len(witness.story), 3),
        ("events", len(witness.operations) + len(witness.cited), 6),
        ("faults", 3, 0),
        ("story", 3, 1),
    ):
        for count in range(min(most, max_lines or 0), least - 1, -1):
            if max_lines is None or len(lines) <= max_lines:
                return lines
            limits = limits._replace(**{name: count})
            lines = _render(witness, width, limits, verbose=False)
    return lines


def _edges_as_rows(witness: WitnessView) -> WitnessView:
    """Shorten the witness of a transaction cycle, by showing one row for each edge of the cycle.

    An edge's description names the reads and writes that matter, so the whole transactions can be left out.
    """
    operations = {each.position: each for each in witness.operations}
    if not witness.cycle or any(edge.source not in operations for edge in witness.cycle):
        return witness
    rows = [operations[edge.source]._replace(label=f"{edge.why}: {edge.text}") for edge in witness.cycle]
    told = {f"{edge.text}.".lower() for edge in witness.cycle}
    story = [each for each in witness.story if each.lower() not in told]
    return witness._replace(operations=[], cited=rows, faults=[], story=story)


def _render(witness: WitnessView, width: int, limits: Limits, *, verbose: bool) -> list[str]:
    parts = [
        list(_table(witness, width, limits, verbose=verbose)),
        list(_story(witness.story, width, limits.story)),
        list(_details(witness, width, None if verbose else limits.log or MAX_LOG_LINES)),
    ]
    return [line for part in parts if part for line in ("", *part)][1:]


def _table(witness: WitnessView, width: int, limits: Limits, *, verbose: bool) -> Iterator[str]:
    every = [*witness.operations, *witness.cited]
    # What began after the wrong answer only completes the proof, so it is left out first, from its end.
    answered = (witness.blamed and witness.blamed.complete) or inf
    kept = sorted(every, key=lambda event: (event.blamed, min(0, answered - (event.position or 0))))
    kept = kept[-(limits.events or len(every)) :]
    events = [each for each in every if each in kept]
    if not events:
        return
    is_cycle = bool(witness.cycle) and not witness.operations  # see `_edges_as_rows`
    if not is_cycle and all(event.time is not None for event in events):
        events.sort(key=lambda event: event.time or 0.0)
    cells = [_cells(each, by_position=witness.by_position) for each in events]
    columns = [
        (number, max(len(head), *(len(row[number]) for row in cells)))
        for number, head in enumerate(HEADS)
        if any(row[number] for row in cells)
    ]

    def margin(row: Sequence[str]) -> str:
        return "".join(
            (row[n].ljust(size) if HEADS[n] in ("node", "client") else row[n].rjust(size)) + GAP
            for n, size in columns
        )

    operations = [each for each in events if each in witness.operations]
    # Bars show an order, so they get no room if the file records none.
    bars, labelled = _bars(operations, width - len(margin(HEADS)) if witness.has_order else 0)
    rows = []
    for event, row in zip(events, cells, strict=True):
        start = margin(row) + bars.get(event.position, "")
        lines = [start] if labelled and event in operations else wrap(_text(event), width, start)
        if event.fields and (verbose or not event.says):
            lines += wrap(event.fields, width, " " * len(start))
        if event.error:
            lines += wrap(f"error: {event.error}", width, " " * len(margin(row)))
        rows.append((event.time or 0.0, lines))
    faults = _first_and_last(witness.closest_faults[: limits.faults])
    for fault in faults:
        began = clock(fault.began).rjust(columns[0][1]) + GAP
        place = next((n for n, (time, _) in enumerate(rows) if time > fault.began), len(rows))
        rows.insert(place, (fault.began, wrap(f"** {fault.lasting}", width, began)))
    yield margin(HEADS).rstrip()
    yield from (line for _, lines in rows for line in lines)
    legend = _legend(operations, drawn=any("-" in bar or "=" in bar for bar in bars.values()))
    legend += ["in the order of the cycle"] if is_cycle else []
    hidden = {"event": len(every) - len(events), "fault": len(witness.faults) - len(faults)}
    if more := [plural(count, f"more {noun}") for noun, count in hidden.items() if count]:
        is_too_many = len(witness.faults) > MAX_FAULT_ROWS
        legend.append(f"{'left out:' if is_too_many else '--verbose shows'} {' and '.join(more)}")
    if legend and legend != ["not to scale"]:
        yield from wrap(f"({'; '.join(legend)})", width)


def _first_and_last(faults: Sequence[FaultWindow]) -> Sequence[FaultWindow]:
    """Of very many faults, keep those next to the witness's first and last operations."""
    if len(faults) <= MAX_FAULT_ROWS:
        return faults
    in_time = sorted(faults, key=lambda fault: fault.began)
    return [*in_time[: MAX_FAULT_ROWS // 2], *in_time[-MAX_FAULT_ROWS // 2 :]]


def _cells(event: WitnessEvent, *, by_position: bool) -> list[str]:
    cells = (
        event.clock,
        event.node,
        event.process if event.client is None else None,
        event.client,
        event.position if by_position else None,
        None if event.position is None else event.line,
    )
    return ["" if each is None else shorten(str(each), MAX_NAME_COLUMNS) for each in cells]


def _text(event: WitnessEvent) -> str:
    if event.position is None:
        return f"{event.label}: {event.says}" if event.says else event.label
    return f"{event.label} ({event.says})" if event.says else event.label


def _legend(operations: Sequence[WitnessEvent], *, drawn: bool) -> list[str]:
    meanings = ["not to scale"] if drawn else []
    if any(each.blamed for each in operations):
        meanings.append(f"{'the bar of =' if drawn else '>>'} marks what no order can explain")
    if any(each.complete is None for each in operations):
        meanings.append(f"{'..?' if drawn else '?'} may take effect later, or never")
    return meanings


def columns_of(operations: Sequence[WitnessEvent], *, labelled: bool = True) -> dict[int, int]:
    """Give each invocation and return (by position) a column: in order, and with room for the labels."""
    returning = {each.complete: each for each in operations if each.complete is not None}
    columns: dict[int, int] = {}
    column = -2
    for position in sorted({*returning, *(each.position or 0 for each in operations)}):
        column += 2
        if labelled and position in returning:
            operation = returning[position]
            column = max(column, columns[operation.position or 0] + len(operation.label) + BAR_END_CHARS)
        columns[position] = column
    return columns


def _bars(operations: Sequence[WitnessEvent], width: int) -> tuple[dict[int | None, str], bool]:
    """Return the bar of each operation by position, and whether the labels are inside the bars."""
    if operations:
        for labelled in (True, False):
            columns = columns_of(operations, labelled=labelled)
            texts = {each.position: f" {each.label} " if labelled else "" for each in operations}
            open_ends = [
                columns[each.position or 0] + len(texts[each.position]) + 6
                for each in operations
                if each.complete is None
            ]
            end = max([*columns.values(), *open_ends]) + 1
            if end + (0 if labelled else MIN_LABEL_COLUMNS) <= width:
                bars = {each.position: _bar(each, texts[each.position], columns, end) for each in operations}
                return (bars if labelled else {n: bar.ljust(end) + GAP for n, bar in bars.items()}), labelled
    signs = {e.position: ">> " if e.blamed else " ? " if e.complete is None else "   " for e in operations}
    return signs, False


def _bar(operation: WitnessEvent, text: str, columns: dict[int, int], end: int) -> str:
    line = "=" if operation.blamed else "-"
    begin = columns[operation.position or 0]
    if operation.complete is None:
        return f"{' ' * begin}|{line * 2}{text}".ljust(end - 1, ".") + "?"
    return f"{' ' * begin}|{text:{line}^{columns[operation.complete] - begin - 1}}|"


def _story(story: Sequence[str], width: int, limit: int | None) -> Iterator[str]:
    """Yield the numbered sentences of a violation's explanation.

    If there are more than `limit`, the last ones are kept, since they draw the conclusion.
    """
    skipped = 0 if limit is None else max(0, len(story) - limit)
    if skipped:
        yield f"(--verbose shows {plural(skipped, 'earlier step')})"
    for number, sentence in enumerate(story[skipped:], start=skipped + 1):
        yield from wrap(sentence, width, f"{number}. ")


def _details(witness: WitnessView, width: int, log_lines: int | None) -> Iterator[str]:
    for name, text in witness.details:
        lines = text.split("\n")
        if len(lines) == 1:
            yield from wrap(text, width, f"{name}: ", GAP)
            continue
        from ...agent.exits import begins_with_cause

        part = "beginning" if begins_with_cause(lines) else "end"
        count = log_lines or len(lines)
        shown = lines[:count] if part == "beginning" else lines[-count:]
        yield f"{name}:" if shown == lines else f"{part} of the {name}:"
        yield from (f"{GAP}{line}" if log_lines is None else shorten(f"{GAP}{line}", width) for line in shown)
