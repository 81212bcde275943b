"""The story of a failure on real servers: its faults, leaders, witness and rare log lines, on one clock.

It begins shortly before the witness, or with the last fault around it, and ends when the violation shows.
Log lines get the rows that the rest leaves (`node_logs.most_telling`). The closest to the failure are those
that name its key and one of its values, and then those that the blamed node wrote during the wrong answer.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from math import inf
from operator import attrgetter
from os import SEEK_END
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from splitbrain.checkers.protocols.notes import load_notes
from splitbrain.systems.contract import SECOND

from ..findings.titles import title_of
from ..support.log_lines import MAX_LINE_CHARACTERS, MAX_UNPACKED_BYTES, open_log
from ..support.node_logs import BYTES_BEFORE, LAG_SECONDS, LogLine, NodeLog, logs_of_run, most_telling
from .logs import last_lines
from .text import clock, plural, printable, shorten
from .witness.view import WitnessView, witness_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ..spec.record import Outcome
    from .witness.where import FaultWindow

ROWS, MIN_LOG_ROWS = 30, 14
MAX_EVENTS, MAX_FAULTS, MAX_LEADER_ROWS, MAX_UNTIMED_LINES = 5, 3, 6, 3
LEAD_SECONDS, LEAD_SECONDS_WITHOUT_OPERATIONS = 0.5, 3.0
LINES_AROUND_A_ROW = 25
NAMES_A_VALUE = 2
"""The closeness of a line with the key and a value of the witness."""
MARKS = {"fault": "**", "leader": "==", "witness": ">>", "log": "  "}
_TOKEN = re.compile(r"\w+")
_TIME = attrgetter("time")


class Row(NamedTuple):
    """Something that happened at a second of the run."""

    time: float
    node: str
    text: str
    source: Literal["fault", "leader", "witness", "log"] = "log"
    leads: bool = False


class RealStory(NamedTuple):
    """The `rows` of a story, all `logged` lines that were read for it, and `remarks` on what it lacks."""

    title: str
    rows: Sequence[Row]
    logged: Sequence[LogLine]
    remarks: Sequence[str]

    @property
    def heading(self) -> str:
        """What the rows are."""
        return f"The story of this failure ({self.title}), with ** faults, == leaders and >> the evidence:"

    def line(self, row: Row) -> str:
        """Return a row as text that is safe to print."""
        node = row.node.ljust(max(len(other.node) for other in self.rows))
        text = row.text if row.source == "fault" else shorten(row.text.expandtabs(), MAX_LINE_CHARACTERS)
        return printable(f"{clock(row.time):>10}  {node} {MARKS[row.source]} {text}")

    def lines(self) -> list[str]:
        """Return the rows and the remarks as text."""
        return [*map(self.line, self.rows), *self.remarks]

    def logs_at(self, row: Row) -> tuple[list[str], list[str]]:
        """Return the lines of all logs just before a row, and just after it."""
        end = start = bisect_left(self.logged, row.time, key=_TIME)
        if row.source == "log":
            end = self.logged.index(LogLine(row.time, row.node, row.text), start)
            start = end + 1
        before = self.logged[max(0, end - LINES_AROUND_A_ROW) : end]
        after = self.logged[start : start + LINES_AROUND_A_ROW]
        return [self.line(Row(*line)) for line in before], [self.line(Row(*line)) for line in after]


def story_of(verdict: Mapping[str, Any], violation: Mapping[str, Any] | None = None) -> RealStory | None:
    """Return the story of a violation, by default the first shown, in a real run or a Jepsen folder."""
    if not verdict.get("violations"):
        return None
    violation = violation or verdict["violations"][0]
    context = verdict.get("context") or {}
    if not verdict.get("run"):
        if "logs" not in context:
            return None
        logs = [NodeLog(node, Path(path), context["wall_clock"]) for node, path in context["logs"]]
        return tell(violation, context, logs)
    run = Path(verdict["run"])
    if (outcome := _real_outcome(run)) is None:
        return None
    leaders = sorted(_leaders(run, outcome)) if outcome.programs else []
    return tell(violation, context, logs_of_run(run, outcome), leaders)


def _real_outcome(run: Path) -> Outcome | None:
    from ..errors import UsageError
    from ..spec.record import stored_record
    from ..store.directory import RunDirectory

    try:
        outcome = stored_record(RunDirectory(run)).outcome
    except UsageError:  # such as a witness of `splitbrain sql`, which has no nodes
        return None
    return outcome if outcome and outcome.clock else None


def _leaders(run: Path, outcome: Outcome) -> Iterator[Row]:
    """Yield each change in whether a server calls itself the leader."""
    from ..servers.adapter import LEADS

    for node, notes in load_notes(run, outcome.clock, outcome.origins).items():
        last = follows = "no longer says that it leads"
        for note in (note for note in notes if note.kind == LEADS):
            term = f" in term {note.fields['term']}" if type(note.fields.get("term")) is int else ""
            text = f"says that it leads{term}" if note.fields.get("leads") else follows
            if text != last:
                yield Row(note.time / SECOND, node, text, "leader", bool(note.fields.get("leads")))
            last = text


def tell(
    violation: Mapping[str, Any],
    context: Mapping[str, Any],
    logs: Sequence[NodeLog],
    leaders: Sequence[Row] = (),
) -> RealStory | None:
    """Merge a violation with the logs and the changes of leader. None: its time is not known."""
    witness = witness_of(violation, context)
    title = printable(title_of(violation))
    if witness.moment is None:
        return None
    rows = list(_evidence(witness, witness.moment)) or [Row(witness.moment, "", title, "witness")]
    first = min(rows).time - (LEAD_SECONDS if witness.operations else LEAD_SECONDS_WITHOUT_OPERATIONS)
    last = witness.moment + LAG_SECONDS
    if faults := sorted(witness.closest_faults, key=lambda fault: _distance(fault, rows))[:MAX_FAULTS]:
        first = min(first, max(fault.began for fault in faults))
    for fault in faults:
        rows.append(Row(fault.began, "", f"{fault.text} begins", "fault"))
        if fault.ended is not None and fault.ended <= last:
            rows.append(Row(fault.ended, "", f"{fault.text} ends", "fault"))
    rows += _leaders_between(leaders, first, last)
    by_log = {log: log.lines_around(witness.moment) for log in logs}
    logged = sorted((line for lines in by_log.values() for line in lines), key=_TIME)
    during = [line for line in logged if first <= line.time <= last]
    closeness = _closeness(violation, witness)
    # A node that was only behind applies the write a moment later.
    during += [
        line for line in logged if 0 < line.time - last < LEAD_SECONDS and closeness(line) == NAMES_A_VALUE
    ]
    room = max(MIN_LOG_ROWS, ROWS - len(rows))
    events = [row.time for row in rows]
    chosen = most_telling(during, logged, room, closeness, events)
    remarks = list(_gaps(by_log, witness))
    if len(chosen) < len(during):
        remarks.insert(0, f"This shows {len(chosen)} of the {plural(len(during), 'log line')} of that time.")
    if unshown := len(witness.faults) - len(faults):
        remarks.append(f"It leaves out {plural(unshown, 'other fault')} of that time.")
    if unshown := sum(first <= row.time <= last and row not in rows for row in leaders):
        remarks.append(f"It leaves out {plural(unshown, 'change')} of who says that it leads.")
    return RealStory(title, sorted([*rows, *(Row(*line) for line in chosen)], key=_TIME), logged, remarks)


def _distance(fault: FaultWindow, evidence: Sequence[Row]) -> float:
    """Return the seconds from a fault to the nearest evidence. A write may be lost long before it is read."""
    ended = inf if fault.ended is None else fault.ended
    return min(max(0.0, fault.began - row.time, row.time - ended) for row in evidence)


def _leaders_between(leaders: Sequence[Row], first: float, last: float) -> list[Row]:
    """Return who led at the beginning, and the changes since. Of too many, the middle is left out."""
    at_first = {row.node: row for row in leaders if row.time < first}
    rows = sorted(row for row in at_first.values() if row.leads)
    rows += [row for row in leaders if first <= row.time <= last]
    half = MAX_LEADER_ROWS // 2
    return rows[:half] + rows[half:][-half:]


def _evidence(witness: WitnessView, moment: float) -> Iterator[Row]:
    began = min((event.time or 0.0 for event in witness.operations), default=-inf)
    # A write that timed out long ago would draw the story away from the failure.
    cited = [event for event in witness.cited if not event.timed_out or (event.end_time or 0.0) >= began]
    events = sorted([*reversed(witness.operations), *cited], key=lambda event: not event.blamed)
    for event in [event for event in events if event.time is not None and event.time <= moment][:MAX_EVENTS]:
        assert event.time is not None
        if event.position is None:  # a note of a node, and no operation
            yield Row(event.time, event.node, f"{event.label} {event.fields}", "witness")
            continue
        key = "" if witness.key is None or event in witness.cited else f" on key {witness.key}"
        if event.end_time is None or (event.end_time > moment and not event.blamed):
            yield Row(
                event.time, event.node, f"{event.by} sends {event.label}{key} (no answer yet)", "witness"
            )
            continue
        yield Row(event.time, event.node, f"{event.by} sends {event.label.split()[0]}{key}", "witness")
        remark = "no order explains this" if event.blamed else event.says
        answered = "" if event.complete is None else " gets ok"
        outcome = f"{event.by}{answered}: {event.label}" + f" ({remark})" * bool(remark)
        yield Row(event.end_time, event.node, outcome, "witness")


def _closeness(violation: Mapping[str, Any], witness: WitnessView) -> Callable[[LogLine], int]:
    """Return how closely a line belongs to a violation. A key that is a number would match by chance."""
    blamed = witness.blamed
    key = str(witness.key)
    operations = (violation.get("evidence") or {}).get("operations", ())
    values = [op[name] for op in operations for name in ("value", "result") if op.get(name) is not None]
    wanted = set(_TOKEN.findall(str(values)) if witness.key and not key.isdigit() else ())
    whole_key = re.compile(rf"(?<!\w){re.escape(key)}(?!\w)")

    def closeness(line: LogLine) -> int:
        named = whole_key.search(line.text) if key in line.text else None
        if named and not wanted.isdisjoint(_TOKEN.findall(line.text, named.end())):
            return NAMES_A_VALUE
        return blamed is not None and line.node == blamed.node and line.time >= (blamed.time or 0.0)

    return closeness


def _gaps(by_log: Mapping[NodeLog, Sequence[LogLine]], witness: WitnessView) -> Iterator[str]:
    """Say which logs were read only in part, and quote the end of those that have no times."""
    for log, lines in by_log.items():
        name = printable(f"{log.path.parent.name}/{log.path.name}")
        with open_log(log.path) as file:
            size = file.seek(0, SEEK_END)
        if log.path.suffix == ".gz" and size >= MAX_UNPACKED_BYTES:
            yield f"Only the first {MAX_UNPACKED_BYTES >> 20} MiB of {name} were read. Unpack it to see more."
        elif lines and size > BYTES_BEFORE:
            yield f"{name} is long, and was read only around the failure."
        elif not lines and (ending := last_lines(log.path)[-MAX_UNTIMED_LINES:]):
            is_quoted = witness.blamed is None or witness.blamed.node in (log.node, "")
            yield f"The lines of {name} can't be placed in time." + " It ends with:" * is_quoted
            yield from (f"  {shorten(line, MAX_LINE_CHARACTERS)}" for line in ending if is_quoted)
