"""Shows a trial's messages in the order of time, in columns for its operation and the competing one."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from itertools import zip_longest
from typing import TYPE_CHECKING, NamedTuple

from ...backends.base import CLIENTS
from ...faults import trials
from ...faults.trials import MESSAGE_FAULTS, MessageFault, Trial, TrialCall
from ...report.text import GAP, as_json, shorten, wrap
from ...support.typed_json import from_json
from ..trials.idle import unasked_roles
from ..trials.labels.base import ANYTHING
from ..trials.labels.sql import first_table, verb_and_table
from ..trials.log import Message, TrialRecord

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...store.stored_verdict import Context

MAX_LINES = 80
BRIEF_CHARACTERS = 60
"""A longer statement is shown as its verb and its table."""
WAITED_NS = 100_000_000
MAX_LABEL_CHARACTERS = 160
STRUCK = {
    trials.LOSE_REQUEST: "request lost",
    trials.LOSE_REPLY: "reply lost",
    trials.KILL: "killed before it got the reply",
}


class Line(NamedTuple):
    """One line in the timeline of a trial's messages. `note` says what the fault did to the message."""

    time: int
    is_rival: bool
    text: str
    note: str = ""
    brief: str = ""
    """The text with a long statement as its verb and table."""
    weight: int = 0
    """How much it matters, if not all lines can be shown."""


@dataclass(frozen=True)
class Race:
    """The events of one trial, to be shown in columns for the operation and for its competitor.

    `titles` has the heading of each column. There is only one if no competing operation ran meanwhile.
    """

    trial: Trial
    record: TrialRecord
    titles: list[str]
    lines: list[Line]
    sentence: str
    left_out: int = 0

    def abridged(self, most: int) -> Race:
        """Return a shorter version of the race, with brief texts and only the `most` important lines."""
        kept = list(range(len(self.lines)))
        if len(kept) > most:
            struck = next((place for place in kept if self.lines[place].note), 0)
            kept = [place for place in kept if self.lines[place].weight]
            kept.sort(key=lambda place: (-self.lines[place].weight, abs(place - struck)))
        lines = [self.lines[place]._replace(text=self.lines[place].brief) for place in sorted(kept[:most])]
        return replace(self, lines=lines, left_out=len(self.lines) - len(lines))


def race_of(context: Context) -> Race | None:
    """Build the timeline of messages for the trial in a verdict's context, or return None if it has none."""
    if context.trial is None:
        return None
    trial = from_json(Trial, context.trial["planned"], "The verdict's trial")
    record = from_json(TrialRecord, context.trial["recorded"], "The verdict's trial")
    struck = trial.faults[: record.struck]
    shown = [one for one in _worth_showing(record) if one.side != "later" or one.fault or not trial.then]
    lines = sorted(
        line._replace(
            brief=line.text.replace(_label(message), brief(message.label)), weight=_weight(message, shown)
        )
        for message in shown
        for line in _lines(message, record, struck[0])
    )
    first_fault = next((number for number, line in enumerate(lines) if line.note), 0)
    start = max(0, first_fault - MAX_LINES // 3)
    titles = [call_in_words(trial.operation)]
    if trial.rival is not None and struck[0].fault in trials.HOLDS:
        titles.append(f"its rival, {call_in_words(trial.rival)}")
    faults = "; then ".join(f"{fault}: {MESSAGE_FAULTS[fault.fault]}" for fault in struck)
    return Race(
        trial,
        record,
        titles,
        lines[start : start + MAX_LINES],
        f"In this trial, splitbrain injected {faults}.",
    )


def call_in_words(call: TrialCall) -> str:
    return " ".join([call.f, *(as_json(part) for part in (call.key, call.value) if part is not None)])


def brief(step: str) -> str:
    """Shorten a long SQL statement in a step's name to its verb and table, as in `SELECT … FROM orders`."""
    parts = re.fullmatch(r"(\S+ > \S+: )?(.*?)( #\d+)?", step, re.DOTALL)
    assert parts is not None
    link, statement, occurrence = parts.groups("")
    is_generated = re.search(r'"\w+"\."\w+"', statement) is not None
    found = verb_and_table(statement)
    if found is None or (len(statement) <= BRIEF_CHARACTERS and not is_generated):
        return step
    return f"{link}{found}{occurrence}"


def shorten_step(step: str, longest: int) -> str:
    """Shorten the name of a step to `longest` characters, keeping the table of an SQL statement.

    An ORM lists every column before the table, so the columns are cut instead.
    """
    table = first_table(step)
    if len(step) <= longest or table is None or step[: table.end()] in shorten(step, longest):
        return shorten(step, longest)
    rest = f"… {step[table.start() :]}"
    head = min(table.start(), max(longest // 3, longest - len(rest)))
    if head == table.start():
        return step[: longest - 1] + "…"
    kept = step[:head] + rest
    return kept if len(kept) <= longest else kept[: longest - 1] + "…"


def _worth_showing(record: TrialRecord) -> Iterator[Message]:
    """Yield the messages of a trial, except for polls and those that only inspect the result afterwards."""
    follows_a_key = any(message.names_key for message in record.messages)
    workers = unasked_roles(record.messages)
    for message in (*record.messages, *(exchange for exchange in record.others if exchange.fault)):
        if message.fault:
            yield message
        elif follows_a_key and message.asker in workers:
            if message.names_key:
                yield message
        elif message.side != "later":
            yield message


def _label(message: Message) -> str:
    return shorten_step(message.label, MAX_LABEL_CHARACTERS)


def _weight(message: Message, shown: Sequence[Message]) -> int:
    """Return how important a message is in the picture of a race.

    The request that the fault hit and the clients' calls matter most, then all that uses the same data, and
    then other writes.
    """
    struck = [exchange for exchange in shown if exchange.fault]
    if message.asker == CLIENTS or any(exchange.kind == message.kind for exchange in struck):
        return 3 + bool(message.fault)
    data = {*message.touches} - {ANYTHING}
    if any(data.intersection(exchange.touches) for exchange in struck):
        return 2
    return int(message.may_write and bool(data))


def _lines(message: Message, record: TrialRecord, first_fault: MessageFault) -> Iterator[Line]:
    is_rival = message.side == "rival"
    asked = f"{message.node} > {message.asked}: {_label(message)}"
    if message.side == "either":
        asked = f"(either of the two) {asked}"
    answered = asked
    if message.reply and message.reply != message.label:
        answered += f" -> {message.reply}"
    # A statement that waits for a lock runs when it is answered. A service starts work when it is asked.
    time = message.sent
    is_to_service = any(exchange.asker == message.asked for exchange in record.messages)
    if message.answered and not is_to_service and _has_waited(message):
        time = message.answered
    if message.released is None:
        yield Line(time, is_rival, answered, STRUCK.get(message.fault or "", ""))
        return
    held = "held"
    if first_fault.seconds:
        held += f" for {first_fault.seconds:g} s"
    if first_fault.strikes_reply:
        yield Line(time, is_rival, answered, f"reply {held}")
        yield Line(message.released, is_rival, f"that reply reaches {message.node}", "let go")
    else:
        yield Line(message.sent, is_rival, asked, held)
        yield Line(max(time, message.released), is_rival, answered, "let go")


def _has_waited(message: Message) -> bool:
    return trials.REPLY_NAMES_KEY in message.marks or (message.answered or 0) - message.sent > WAITED_NS


def _in_one_row(text: str, column: int) -> str:
    """Shorten a message's text to fit a column: drop the node names, then cut the request, not the reply."""
    request, arrow, reply = (text.partition(": ")[2] or text).partition(" -> ")
    room = max(column - len(arrow + reply), column // 2)
    return (
        (request if len(request) <= room else shorten(request.replace(" … FROM", ""), room)) + arrow + reply
    )


def render_race(race: Race, width: int, *, is_narrow: bool = False) -> list[str]:
    """Return the timeline of a trial's messages as lines of text, with a column for each operation.

    With `is_narrow`, long messages are shortened instead of wrapped.
    """
    separator = " | "
    column = (width - len(separator) * (len(race.titles) - 1)) // len(race.titles)
    rows = [race.titles, ["-" * column] * len(race.titles)]
    for line in race.lines:
        cells = [""] * len(race.titles)
        cells[line.is_rival] = line.text
        if is_narrow and len(line.text) > column:
            cells[line.is_rival] = _in_one_row(line.text, column)
        if line.note:
            cells[line.is_rival] += f" [{line.note.upper()}]"
        rows.append(cells)
    return [
        separator.join(part.ljust(column) for part in parts).rstrip()
        for row in rows
        for parts in zip_longest(*(wrap(cell, column, rest=GAP) for cell in row), fillvalue="")
    ]
