"""The story of a failure on real servers: its faults, leaders, witness and rare log lines, on one clock.

It begins shortly before the witness, or with the last fault around it, and ends when the violation shows.
Log lines get the rows that the rest leaves. A kind of line that the logs have more than `ROUTINE_PER_SECOND`
times is left out, unless the blamed node wrote it while it gave the wrong answer. No node repeats a kind
until all other kinds have a row. Within that, lines written during the wrong answer come first, then
complaints, and then the rarest.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import Counter
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from splitbrain.checkers.protocols.notes import load_notes
from splitbrain.systems.contract import SECOND

from ..agent.log_times import POLL_SECONDS
from ..findings.titles import title_of
from ..support.log_lines import COMPLAINT, MAX_LINE_CHARACTERS
from .logs import BYTES_BEFORE, LogLine, NodeLog, last_lines
from .text import clock, plural, printable, shorten
from .witness.view import WitnessView, clearest_first, witness_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..spec.record import Outcome

ROWS, MIN_LOG_ROWS = 30, 14
MAX_EVENTS, MAX_FAULTS, MAX_LEADER_ROWS, MAX_UNTIMED_LINES = 5, 3, 4, 3
ROUTINE_PER_SECOND = 2
LEAD_SECONDS, LEAD_SECONDS_WITHOUT_OPERATIONS = 0.5, 3.0
LAG_SECONDS = 3 * POLL_SECONDS
"""A line may be seen this long after the answer that it belongs to."""
LINES_AROUND_A_ROW = 25
WORDS_OF_A_KIND = 12
MARKS = {"fault": "**", "leader": "==", "witness": ">>", "log": "  "}
_WORD = re.compile(r"\b[^\W\d]+\b")
"""Unlike the words of `log_lines.kind_of`, on which the IDs of findings rest, it may be `election_won`."""
_TIME = attrgetter("time")


class Row(NamedTuple):
    """Something that happened at a second of the run."""

    time: float
    node: str
    text: str
    source: Literal["fault", "leader", "witness", "log"] = "log"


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
        text = shorten(row.text.expandtabs(), MAX_LINE_CHARACTERS)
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
    violation, context = violation or clearest_first(verdict["violations"])[0], verdict.get("context") or {}
    if not verdict.get("run"):
        if "logs" not in context:
            return None
        logs = [NodeLog(node, Path(path), context["wall_clock"]) for node, path in context["logs"]]
        return tell(violation, context, logs)
    run = Path(verdict["run"])
    if (outcome := _real_outcome(run)) is None:
        return None
    logs = [
        NodeLog(log.parent.name, log, outcome.wall_clock, outcome.origins.get(log.parent.name, outcome.clock))
        for log in sorted(run.glob("nodes/*/node.log"))
        if log.resolve().is_relative_to(run.resolve())
    ]
    leaders = sorted(_leaders(run, outcome)) if outcome.programs else []
    return tell(violation, context, logs, leaders)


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
            term = f" in term {note.fields['term']}" if note.fields.get("term") else ""
            text = f"says that it leads{term}" if note.fields.get("leads") else follows
            if text != last:
                yield Row(note.time / SECOND, node, text, "leader")
            last = text


def tell(
    violation: Mapping[str, Any],
    context: Mapping[str, Any],
    logs: Sequence[NodeLog],
    leaders: Sequence[Row] = (),
) -> RealStory | None:
    """Merge a violation with the logs and the changes of leader. None: its time is not known."""
    witness, title = witness_of(violation, context), printable(title_of(violation))
    if witness.moment is None:
        return None
    rows = list(_evidence(witness)) or [Row(witness.moment, "", title, "witness")]
    first = min(rows).time - (LEAD_SECONDS if witness.operations else LEAD_SECONDS_WITHOUT_OPERATIONS)
    last = witness.moment + LAG_SECONDS
    if faults := witness.closest_faults[:MAX_FAULTS]:
        first = min(first, max(fault.began for fault in faults))
    for fault in faults:
        rows.append(Row(fault.began, "", f"{fault.text} begins", "fault"))
        if fault.ended is not None and fault.ended <= last:
            rows.append(Row(fault.ended, "", f"{fault.text} ends", "fault"))
    rows += [row for row in leaders if row.time <= last][-MAX_LEADER_ROWS:]
    by_log = {log: log.lines_around(witness.moment) for log in logs}
    logged = sorted((line for lines in by_log.values() for line in lines), key=_TIME)
    during = [line for line in logged if first <= line.time <= last]
    chosen = _most_telling(during, logged, witness, max(MIN_LOG_ROWS, ROWS - len(rows)))
    remarks = list(_gaps(by_log, witness))
    if len(chosen) < len(during):
        remarks.insert(0, f"This shows {len(chosen)} of the {plural(len(during), 'log line')} of that time.")
    if unshown := len(witness.faults) - len(faults):
        remarks.append(f"It leaves out {plural(unshown, 'other fault')} of that time.")
    return RealStory(title, sorted([*rows, *(Row(*line) for line in chosen)], key=_TIME), logged, remarks)


def _evidence(witness: WitnessView) -> Iterator[Row]:
    events = sorted([*reversed(witness.operations), *witness.cited], key=lambda event: not event.blamed)
    for event in events[:MAX_EVENTS]:
        if event.time is None:
            continue
        if event.position is None:
            yield Row(event.time, event.node, f"{event.label} {event.fields}", "witness")
            continue
        key = "" if witness.key is None or event in witness.cited else f" on key {witness.key}"
        yield Row(event.time, event.node, f"{event.by} sends {event.label.split()[0]}{key}", "witness")
        remark = "no order explains this" if event.blamed else event.says
        outcome = f"{event.by}: {event.label}" + f" ({remark})" * bool(remark)
        yield Row(event.end_time or event.time, event.node, outcome, "witness")


def _kind(line: LogLine) -> str:
    return " ".join(_WORD.findall(line.text[:MAX_LINE_CHARACTERS])[:WORDS_OF_A_KIND])


def _most_telling(
    during: Sequence[LogLine], logged: Sequence[LogLine], witness: WitnessView, most: int
) -> list[LogLine]:
    """Choose among the lines `during` the story by the rule of this module's heading, in their order."""
    if len(during) <= most:
        return list(during)
    counts, repeats, ranks = Counter(map(_kind, logged)), Counter[tuple[str, str]](), {}
    routine = ROUTINE_PER_SECOND * max(logged[-1].time - logged[0].time, LEAD_SECONDS_WITHOUT_OPERATIONS)
    blamed = witness.blamed
    for number, line in reversed(list(enumerate(during))):
        kind = _kind(line)
        is_answering = blamed is not None and line.node == blamed.node and line.time >= (blamed.time or 0.0)
        repeated = repeats[line.node, kind]
        if counts[kind] <= routine or (is_answering and not repeated):
            ranks[number] = (repeated, not is_answering, not COMPLAINT.search(line.text), counts[kind])
            repeats[line.node, kind] += 1
    return [during[number] for number in sorted(sorted(ranks, key=ranks.__getitem__)[:most])]


def _gaps(by_log: Mapping[NodeLog, Sequence[LogLine]], witness: WitnessView) -> Iterator[str]:
    """Say which logs were read only in part, and quote the end of those that have no times."""
    for log, lines in by_log.items():
        name = printable(f"{log.path.parent.name}/{log.path.name}")
        if lines and log.path.stat().st_size > BYTES_BEFORE:
            yield f"{name} is long, and was read only around the failure."
        elif not lines and (ending := last_lines(log.path)[-MAX_UNTIMED_LINES:]):
            is_quoted = witness.blamed is None or witness.blamed.node in (log.node, "")
            yield f"The lines of {name} can't be placed in time." + " It ends with:" * is_quoted
            yield from (f"  {shorten(line, MAX_LINE_CHARACTERS)}" for line in ending if is_quoted)
