"""A verdict as one page for a browser: its witnesses, and a zoomable timeline of the whole history.

The page needs no network and no other file. The witnesses are text and SVG, and need no script. The history
is drawn on a canvas, only as far as it is in view, so that 100,000 operations open at once.

A *witness* is the few operations that show a violation, and each gets a `Section` of the page. An operation
is named by its *position*, the index of its invocation in the history. A *spot* is a place on the timeline at
which the script can open, with the operations to highlight there.

`render_page` makes the page of a history's file. The page of a run has more, and shares `common_parts` with
it.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.history import LAST

from ...verdict import BEFORE_ANY_FAULT
from ..documents import Json, typed
from ..documents.verdict import Context, StoredFault, StoredVerdict
from ..explanation import paragraph, where_the_proof_is
from ..history_data import MICROSECOND, SECOND, history_data, key_text, origin_of, unread_text
from ..pages import for_script, render
from ..run_timeline import lanes, notes_data
from ..story.build import story_of
from ..text import clock, plural, printable
from ..verdict import UNDECIDED, WORDS
from .further import anomalies_of, lost_rows, prefix_of
from .graph import draw_graph
from .orders import draw_orders, orders_graph
from .svg import draw_bars
from .view import POSITIONS, WitnessEvent, WitnessView, witness_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories import History

    from ..documents.evidence import StoredViolation


MAX_WITNESSES = 10
MIN_CHARTED, MAX_CHARTED_SECONDS = 50, 30 * 86_400
"""A history with fewer operations, or with more seconds, gets no charts of latency and throughput."""
DATA_EDGES = ("reads", "overwrites")
"""The edges that say where a value came from."""


@dataclass
class OperationRow:
    """An operation in the table of a witness, with the fields of its line that no model judged."""

    event: WitnessEvent
    why: str
    """Why it is part of the witness."""
    role: str
    """"stuck" if no order explains it, "cycle" if it is on the cycle of contradicting edges, or else
    "plain"."""
    unread: str = ""


class Section(NamedTuple):
    """What `violation.html` shows of a violation. With `graph`, its figure is a graph of transactions."""

    witness: WitnessView
    graph: bool
    figure: str
    orders: str
    operations: Sequence[OperationRow]

    @property
    def focus(self) -> int | None:
        """The position at which the timeline opens."""
        return (self.witness.blamed or self.operations[-1].event).position


def render_page(
    verdict: StoredVerdict | Json, history: History, proof: Mapping[str, Any] | None = None
) -> str:
    """Return the page of a verdict on a history; `proof` is the certificate of a valid one."""
    verdict = typed(StoredVerdict, verdict)
    parts = common_parts(verdict, history, proof, with_charts=True)
    hint = where_the_proof_is(verdict) if verdict.valid != "unknown" else ""
    remarks = [printable(remark) for remark in dict.fromkeys([*history.notes, *verdict.remarks])]
    return render("witness.html", **parts, proof=hint, remarks=remarks, facts=list(_facts(verdict, history)))


def common_parts(
    verdict: StoredVerdict,
    history: History,
    proof: Mapping[str, Any] | None = None,
    more: Mapping[str, Any] | None = None,
    *,
    with_charts: bool = False,
) -> dict[str, Any]:
    """Return what the templates need of any verdict; `more` is further data for the script.

    `with_charts` adds the data for the charts of a history that is no run.
    """
    violations = list(verdict.violations)
    lost, lost_in_all = lost_rows(violations, history)
    losses = [violation for violation in violations if violation.evidence.lost is not None]
    if lost:  # the table of lost elements covers all losses, so only the first keeps its section
        violations = [
            violation for violation in violations if not any(violation is loss for loss in losses[1:])
        ]
    anomalies = anomalies_of(verdict, history)
    violations += anomalies.further if anomalies else ()
    kinds = [violation.kind for violation in violations]
    firsts = {kinds.index(kind) for kind in set(kinds)}
    # The first violation of each kind comes first, so that the limit leaves out repetitions before kinds.
    chosen = sorted(range(len(kinds)), key=lambda number: number not in firsts)[:MAX_WITNESSES]
    sections = [section_of(violations[number], verdict.context, f"v{number + 1}") for number in chosen]
    for row in (row for section in sections for row in section.operations):
        row.unread = unread_text(history, bisect_left(history.invoke, row.event.position or 0))
    with_operations = [section for section in sections if section.operations]
    spots = [_spot(section) for section in with_operations]
    near = with_operations[0].focus if with_operations else None
    data = history_data(history, near, proof if verdict.valid is True else None)
    context = verdict.context
    if with_charts:
        # Jepsen may call a partition just "start", so take the context's name for the fault that began in
        # the same microsecond. `begin` and `end` are positions, and `began` and `ended` are times.
        names = {round(fault.began * 1e6): fault.fault for fault in context.faults or ()}
        data["faults"] = [
            (names.get(began, name), begin, end, began, ended)
            for name, begin, end, began, ended in data["faults"]
        ]
    charts = _charts(data, history, sections) if with_charts else {}
    origin = origin_of(history)
    word = WORDS[verdict.valid]
    source = printable(str(verdict.file or verdict.run or "a history"))
    is_of_a_test = verdict.run is not None or context.logs is not None
    first = sections[0].witness if sections else None
    return {
        "title": f"{word.capitalize()}: {source}",
        "heading": printable(verdict.title) if is_of_a_test else "",
        "real_story": story_of(verdict),
        "word": word,
        "source": source,
        "paragraph": _lead(verdict, first),
        "where": first.where if first else "",
        "marked": bool(spots),
        "violations": sections,
        "hidden": len(violations) - len(sections),
        "embedded": data["count"],
        "operations": len(history),
        "notes": list(history.notes),
        "positions": POSITIONS,
        "clock": clock,
        "prefix": prefix_of(violations[chosen[0]], verdict, history, proof) if violations else None,
        "anomalies": anomalies,
        "lost": lost,
        "lost_in_all": lost_in_all,
        "has_faults": bool(data["faults"]),
        "origin": origin and f"{datetime.fromtimestamp(origin // SECOND, UTC):%Y-%m-%d %H:%M:%S} UTC",
        **charts,
        "data": for_script({**data, "spots": spots, **charts, **(more or {})}),
    }


def _lead(verdict: StoredVerdict, first: WitnessView | None) -> str:
    """Return the page's first paragraph: the summary of the first violation, or else of the verdict.

    If the reason says that another violation came before any fault, that sentence is kept. A reader must not
    blame the faults if the system fails without them.
    """
    if first is None:
        return printable(paragraph(verdict, with_proof=False))
    _, words, earlier = verdict.reason.partition(f" {BEFORE_ANY_FAULT}")
    return first.summary + printable(words + earlier)


def _charts(data: Mapping[str, Any], history: History, sections: Sequence[Section]) -> dict[str, Any]:
    """Return the data of the charts as a run has them, if the history has times in a known unit."""
    if data["time"] is None or data["ticks"] or len(history) < MIN_CHARTED:
        return {}
    last = max(history.time[-1], *(end for end in history.end_time if end != LAST))
    ended = max(1, (last - origin_of(history)) // MICROSECOND)
    if ended > MAX_CHARTED_SECONDS * 10**6:  # its clock did not begin with the test
        return {}
    faults = [
        StoredFault(fault=name, effect=name, began=began / 1e6, ended=None if end is None else end / 1e6)
        for name, _, _, began, end in data["faults"]
        if began is not None
    ]
    moment = sections[0].witness.moment if sections else None
    run = {
        "ended": ended,
        "lanes": lanes(StoredVerdict(context=Context(faults=tuple(faults))), {}, {}, ended * MICROSECOND),
        "skips": [],
        "moment": None if moment is None else round(moment * 1e6),
        **notes_data({}, None),
    }
    return {"run": run}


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
    labels = {operation.position: operation.label for operation in witness.operations}
    graph = bool(witness.operations) and all(operation.steps for operation in witness.operations)
    cited = [operation for operation in witness.cited if operation.position is not None]
    return Section(
        witness=witness,
        graph=graph,
        figure=(draw_graph if graph else draw_bars)(witness, name) if witness.operations else "",
        orders=draw_orders(orders_graph(violation)),
        operations=[_row(operation, witness, labels) for operation in witness.operations or cited],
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
    """Return where the script opens, and what it marks there."""
    witness, rows = section.witness, section.operations
    key = None if witness.key is None else key_text(witness.key)
    return {
        "name": f"{witness.kind}, {plural(len(rows), 'operation')}" if key is None else f"key {key}",
        "key": key,
        "focus": section.focus,
        "marks": [[row.event.position, row.role, row.why] for row in rows],
    }
