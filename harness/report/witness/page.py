"""A verdict as one page for a browser: its witnesses, and a zoomable timeline of the whole history.

The page needs no network and no other file. The witnesses are text and SVG, and need no script. The history
is drawn on a canvas, only as far as it is in view, so that 100,000 operations open at once.

A witness is the few operations that show a violation, and each gets a `Section` of the page. An operation is
named by its position, the index of its invocation in the history. A spot is a place on the timeline at which
the script can open, with the operations to highlight there.

`render_page` makes the page of a history's file. The page of a run has more, and shares `common_parts` with
it. `further.py` computes what a page shows beyond the witnesses.

A history's times are nanoseconds, the script's are microseconds, and a verdict's are seconds.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.isolation.levels import in_words
from splitbrain.histories.clock import SECOND, origin_of
from splitbrain.histories.history import LAST

from ...analysis.file_context import HistoryFile
from ...store.stored_verdict import Context, StoredFault, StoredVerdict
from ..card.of_run import UNDECIDED, card_of
from ..explanation import where_the_proof_is
from ..history_data import MICROSECOND, history_data, key_text, unread_text
from ..lag_plot import draw_lags
from ..pages import for_script, render
from ..run_timeline import lanes, notes_data
from ..story.build import story_of
from ..text import clock, plural, printable
from .further import anomalies_of, lost_rows, prefix_of
from .graph import draw_graph, draw_side_notes
from .links import with_links
from .loss import draw_loss
from .orders import draw_orders, orders_graph
from .svg import draw_bars
from .view import POSITIONS, WitnessEvent, WitnessView, witness_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories import History

    from ...store.evidence import StoredViolation
    from ..card.parts import Card
    from ..history_data import FaultSpan


MAX_WITNESSES = 10
MICROSECONDS_PER_SECOND = 1e6
MIN_CHARTED_OPERATIONS = 50
MAX_CHARTED_SECONDS = 30 * 86_400
"""A history with fewer operations, or with more seconds, gets no charts of latency and throughput."""
DATA_EDGES = ("reads", "overwrites")
"""The edges that say where a value came from."""


@dataclass(frozen=True)
class OperationRow:
    """An operation in the table of a witness."""

    event: WitnessEvent
    why: str
    """Why it is part of the witness."""
    role: str
    """"stuck" if no order explains it, "cycle" if it is on the cycle of contradicting edges, or else
    "plain"."""
    unread: str = ""
    """The fields of its line in the file that no model judged."""


class Section(NamedTuple):
    """The data with which the template `violation.html` shows one violation.

    If `graph` is true, `figure` is a dependency graph of transactions, and otherwise a bar for each
    operation.
    """

    witness: WitnessView
    graph: bool
    figure: str
    orders: str
    operations: Sequence[OperationRow]
    loss: str = ""
    """The picture of a lost append, with the read that lacks it and the faults between them."""
    side_notes: str = ""
    """The picture of the transactions that the proof of a cycle only cites."""
    anomaly: str = ""
    """The name of an anomaly of transactions, with what it means."""

    @property
    def focus(self) -> int | None:
        """The position at which the timeline opens."""
        return (self.witness.blamed or self.operations[-1].event).position


def render_page(verdict: StoredVerdict, history: History, proof: Mapping[str, Any] | None = None) -> str:
    """Return the page of a verdict on a history; `proof` is the certificate of a valid one."""
    parts = common_parts(verdict, history, proof, with_charts=True)
    hint = where_the_proof_is(verdict) if verdict.valid != "unknown" else ""
    remarks = [printable(remark) for remark in dict.fromkeys(history.notes) if remark not in verdict.remarks]
    return render("witness.html", **parts, proof=hint, remarks=remarks, facts=list(_facts(verdict, history)))


def common_parts(
    verdict: StoredVerdict,
    history: History,
    proof: Mapping[str, Any] | None = None,
    more: Mapping[str, Any] | None = None,
    *,
    card: Card | None = None,
    with_charts: bool = False,
) -> dict[str, Any]:
    """Return the template variables that the pages of a run and of a history file share.

    `more` is further data for the page's script. `with_charts` adds the data for the charts of a history
    file.
    """
    file = HistoryFile(history)
    history = file.history
    violations = list(verdict.violations)
    lost_table, lost_count = lost_rows(violations, history)
    if lost_table:  # it covers the lost elements of all violations, so one witness of a loss is enough
        violations = _without_later_losses(violations)
    anomalies = anomalies_of(verdict, history)
    if anomalies is not None:
        violations += anomalies.further  # counting the anomalies has found witnesses that the verdict lacks
    of_same_loss = sum(violations[0].is_same_loss(other) for other in violations[1:])
    examples = _first_of_each_kind(violations)
    violations = [
        violation
        for index, violation in enumerate(violations)
        if index in examples or not violations[0].is_same_loss(violation)
    ]
    sections = _make_sections(violations, verdict.context, history)
    chosen = set(_choose_violations(violations))
    longest_valid_prefix = prefix_of(violations[0], verdict, history, proof) if violations else None
    timeline = _timeline_parts(verdict, file, sections, proof, more or {}, with_charts=with_charts)
    return {
        **_heading_parts(verdict, card or card_of(verdict)),
        # For `violations.html`.
        "violations": sections,
        "hidden": [printable(each.summary) for number, each in enumerate(violations) if number not in chosen],
        "charts_lead": bool(sections) and not sections[0].figure and "run" in {**(more or {}), **timeline},
        "positions": POSITIONS,
        "clock": clock,
        # For `further.html`.
        "prefix": longest_valid_prefix,
        "anomalies": anomalies,
        "examples": {section.anomaly: number for number, section in reversed(list(enumerate(sections)))},
        "of_same_loss": of_same_loss,
        "lost": lost_table,
        "lost_in_all": lost_count,
        **timeline,
    }


def _without_later_losses(violations: Sequence[StoredViolation]) -> list[StoredViolation]:
    """Keep only the first of the violations that report lost elements, and all other violations."""
    losses = [violation for violation in violations if violation.evidence.lost is not None]
    later_losses = losses[1:]
    return [violation for violation in violations if not any(violation is loss for loss in later_losses)]


def _make_sections(
    violations: Sequence[StoredViolation], context: Context, history: History
) -> list[Section]:
    """Make a section for each violation that the page has room for."""
    sections = []
    for index in _choose_violations(violations):
        section = section_of(violations[index], context, f"v{index + 1}")
        rows = [_with_unread_fields(row, history) for row in section.operations]
        sections.append(section._replace(operations=rows))
    return sections


def _choose_violations(violations: Sequence[StoredViolation]) -> list[int]:
    """Return the indices of the violations to show: the first of each kind, and then the repetitions."""
    examples = _first_of_each_kind(violations)
    repetitions = [index for index in range(len(violations)) if index not in examples]
    return [*examples, *repetitions][: max(MAX_WITNESSES, len(examples))]


def _first_of_each_kind(violations: Sequence[StoredViolation]) -> list[int]:
    """Return the index of the first violation of each kind. Each anomaly of transactions is a kind."""
    first: dict[tuple[str, str | None], int] = {}
    for index, violation in enumerate(violations):
        first.setdefault((violation.kind, violation.evidence.anomaly), index)
    return list(first.values())


def _with_unread_fields(row: OperationRow, history: History) -> OperationRow:
    index = bisect_left(history.invoke, row.event.position or 0)
    return replace(row, unread=unread_text(history, index))


def _heading_parts(verdict: StoredVerdict, card: Card) -> dict[str, Any]:
    """Return what the templates need for the top of the page."""
    source = printable(str(verdict.file or verdict.run or "a history"))
    return {
        "title": f"{card.word.capitalize()}: {source}",
        "card": card,
        "real_story": story_of(verdict),
        "word": card.word,
        "source": source,
    }


def _timeline_parts(
    verdict: StoredVerdict,
    file: HistoryFile,
    sections: Sequence[Section],
    proof: Mapping[str, Any] | None,
    more: Mapping[str, Any],
    *,
    with_charts: bool,
) -> dict[str, Any]:
    """Return what the templates and the script need for the timeline and the charts."""
    with_operations = [section for section in sections if section.operations]
    spots = _named_apart([_spot(section) for section in with_operations])
    opens_at_position = with_operations[0].focus if with_operations else None
    history = file.history
    data = history_data(file, opens_at_position, proof if verdict.valid is True else None)
    charts: dict[str, Any] = {}
    if with_charts:
        data["faults"] = _rename_faults(data["faults"], verdict.context)
        charts = _charts(data, history, sections)
    has_highlighted_operations = bool(spots)
    operations_in_page = data["count"]  # of a very long history, the page holds only a part
    return {
        "marked": has_highlighted_operations,
        "embedded": operations_in_page,
        "operations": len(history),
        "notes": list(history.notes),
        "has_faults": bool(data["faults"]),
        "lag_plot": draw_lags(verdict.measurements.get("staleness"), data["faults"]),
        "origin": _describe_origin(history),
        **charts,
        "data": for_script({**data, "spots": spots, **charts, **more}),
    }


def _rename_faults(spans: Sequence[FaultSpan], context: Context) -> list[FaultSpan]:
    """Rename each fault in `spans` after the fault in `context` that began in the same microsecond, if any.

    The history's own names may say little: Jepsen may call a partition just "start".
    """
    name_by_start_us: dict[int | None, str] = {
        _to_microseconds(fault.began): fault.fault for fault in context.faults or ()
    }
    return [span._replace(name=name_by_start_us.get(span.began, span.name)) for span in spans]


def _describe_origin(history: History) -> str:
    """Return the date from which the page counts time, or "" if the history's times are no dates."""
    origin_ns = origin_of(history)
    if not origin_ns:
        return ""
    return f"{datetime.fromtimestamp(origin_ns // SECOND, UTC):%Y-%m-%d %H:%M:%S} UTC"


def _charts(data: Mapping[str, Any], history: History, sections: Sequence[Section]) -> dict[str, Any]:
    """Return the data of the charts, or nothing if the history can't have any.

    The script draws charts from the entry `run`, which `run_page.py` makes for a run. A file gets the same
    fields, but has no nodes, notes or skipped time.
    """
    has_times = data["time"] is not None
    is_unit_known = has_times and not data["ticks"]  # ticks are time stamps of an unknown unit
    if not is_unit_known or len(history) < MIN_CHARTED_OPERATIONS:
        return {}
    duration_us = _duration_in_microseconds(history)
    if duration_us > _to_microseconds(MAX_CHARTED_SECONDS):  # its clock did not begin with the test
        return {}
    violation_seconds = sections[0].witness.moment if sections else None
    run = {
        "ended": duration_us,
        "lanes": _fault_lanes(data["faults"], duration_us),
        "skips": [],
        "moment": None if violation_seconds is None else _to_microseconds(violation_seconds),
        **notes_data(notes={}, near=None),
    }
    return {"run": run}


def _duration_in_microseconds(history: History) -> int:
    """Return the time from the page's origin to the last invocation or end of an operation, at least 1."""
    ends_ns = (end for end in history.end_time if end != LAST)  # `LAST` marks one that never returned
    last_ns = max([history.time[-1], *ends_ns])
    return max(1, (last_ns - origin_of(history)) // MICROSECOND)


def _fault_lanes(spans: Sequence[FaultSpan], duration_us: int) -> list[dict[str, Any]]:
    """Return the lanes of the charts that show when each kind of fault was on."""
    faults = []
    for span in spans:
        if span.began is None:
            continue
        began_seconds = span.began / MICROSECONDS_PER_SECOND
        ended_seconds = None if span.ended is None else span.ended / MICROSECONDS_PER_SECOND
        faults.append(
            StoredFault(fault=span.name, effect=span.name, began=began_seconds, ended=ended_seconds)
        )
    verdict_with_only_faults = StoredVerdict(context=Context(faults=tuple(faults)))
    duration_ns = duration_us * MICROSECOND
    return lanes(verdict_with_only_faults, notes={}, leaders={}, ended=duration_ns)


def _to_microseconds(seconds: float) -> int:
    return round(seconds * MICROSECONDS_PER_SECOND)


def _facts(verdict: StoredVerdict, history: History) -> Iterator[tuple[str, str]]:
    if verdict.model:
        yield "model", str(verdict.model)
    yield "operations", f"{len(history):,}"
    if history.keyed:
        yield "keys", f"{len(history.keys):,}"
    method = str(verdict.method or UNDECIDED)
    yield "decided by", "no method" if method == UNDECIDED else method
    yield "time to decide", f"{float(verdict.seconds or 0.0):.3f} s"


def section_of(violation: StoredViolation, context: Context, name: str) -> Section:
    """Return what `violation.html` needs of a violation. `name` tells its picture from others on the page."""
    witness = witness_of(violation, context)
    anomaly = violation.evidence.anomaly
    labels = {operation.position: operation.label for operation in witness.operations}
    graph = bool(witness.operations) and all(operation.steps for operation in witness.operations)
    if graph and not witness.cycle:
        witness = with_links(witness, anomaly)
    cited = [operation for operation in witness.cited if operation.position is not None]
    return Section(
        witness=witness,
        graph=graph,
        figure=(draw_graph if graph else draw_bars)(witness, name) if witness.operations else "",
        orders=draw_orders(orders_graph(violation)),
        operations=[_row(operation, witness, labels) for operation in witness.operations or cited],
        loss=draw_loss(witness, f"{name}-loss") if graph else "",
        side_notes=draw_side_notes(witness, f"{name}-aside") if graph else "",
        anomaly=printable(in_words(anomaly)) if anomaly else "",
    )


def _row(operation: WitnessEvent, witness: WitnessView, labels: Mapping[int | None, str]) -> OperationRow:
    on_cycle = any(operation.position in edge[:2] for edge in witness.cycle)
    return OperationRow(
        event=operation,
        why="; ".join(dict.fromkeys(_reasons(operation, witness, labels))) or "part of the contradiction",
        role="stuck" if operation.blamed else "cycle" if on_cycle else "plain",
    )


def _reasons(
    operation: WitnessEvent, witness: WitnessView, labels: Mapping[int | None, str]
) -> Iterator[str]:
    """Say why an operation is part of the witness."""
    if operation.says:
        yield operation.says
    if operation.blamed:
        yield "no order explains this"
    for edge in witness.cycle:
        if edge.source == operation.position:
            yield f"must come before {labels.get(edge.target, edge.target)}: {edge.text}"
    for edge in witness.edges:
        if edge.source == operation.position and edge.why in DATA_EDGES and edge not in witness.cycle:
            yield edge.text
    if operation.failed and not operation.says:
        yield "it failed, so it must not have taken effect"
    if operation.complete is None and not operation.says:
        yield "its outcome is unknown: it may have taken effect at any later time, or never"


def _spot(section: Section) -> dict[str, Any]:
    """Return the data with which the page's script jumps to a violation, and highlights its operations."""
    witness, rows = section.witness, section.operations
    key = None if witness.key is None else key_text(witness.key)
    what = section.anomaly.partition(" ")[0] or witness.kind
    return {
        "name": f"{what}, {plural(len(rows), 'operation')}" if key is None else f"key {key}",
        "key": key,
        "focus": section.focus,
        "marks": [[row.event.position, row.role, row.why] for row in rows],
    }


def _named_apart(spots: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Add its number to the name of each spot that shares it, since each gets a button."""
    counts = Counter(spot["name"] for spot in spots)
    return [
        {**spot, "name": f"{spot['name']} ({number})"} if counts[spot["name"]] > 1 else spot
        for number, spot in enumerate(spots, start=1)
    ]
