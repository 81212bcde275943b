"""Tells steps of a simulated run: each with its number, its cause, its changes and its lines of code."""

from __future__ import annotations

import dis
from itertools import islice
from linecache import getline
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import Received, Send, Started, TimerFired
from splitbrain.systems.shortening import beginning_of

from ...search.diagnosis.cause.state import attribute_of
from ...search.diagnosis.cause.watching import NotWatchedError, watch_lines, watch_states
from ..narrative.messages import seconds
from ..narrative.phrases import HIDDEN_FIELDS, say_fields
from ..text import plural, printable, wrap
from .changes import say_change
from .facts import Fact, Kind, facts_of, read_by_rule
from .values import values_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from types import CodeType

    from ...search.diagnosis.cause.executed import HandledEvent, Origin
    from ...search.diagnosis.cause.locate import Located
    from ...search.diagnosis.cause.state import Change
    from ..narrative.events import Message, RunEvents

HEADING = "In the nodes, up to the violation:"
MAX_LISTED = 200
"""How many steps `--lines` lists."""
MAX_SENDERS, MAX_FUNCTIONS = 3, 6
"""Messages are followed back for so many steps, while a trail names no more than so many functions."""
MAX_WRAPPED_LINES = 2
TIME_COLUMNS = 10
MARGIN = " " * (TIME_COLUMNS + 2)
INDENT = MARGIN + "  "


class Deed(NamedTuple):
    """Something that a step did, in words, with the line that did it if that is known."""

    text: str
    origin: Origin | None
    caption: str = ""
    """What the line has to do with it, if it has not itself done it."""


class ToldStep(NamedTuple):
    """A step, what set it off, and what it did."""

    number: int
    time: int
    cause: str
    deeds: Sequence[Deed]
    senders: Sequence[Origin] = ()
    """The line that made its message, then the line that made the message of that step, and so on."""
    other_changes: Sequence[str] = ()
    is_brief: bool = False


class Trail(NamedTuple):
    """The steps that lead from a violation to the code, and sentences on them."""

    steps: Sequence[ToldStep]
    remarks: Sequence[str]


def trail_of(located: Located, events: RunEvents, cited: Sequence[Fact]) -> Trail:
    """Return the steps in which a violation's evidence changed hands. `cited` are those that made it."""
    steps = _up_to_the_violation(located, events)
    cited = [fact for fact in cited if fact.step < len(steps)]
    remarks = []
    try:
        watched = watch_states(located, len(steps))
        facts = facts_of(events, steps, cited, watched)
        attributes = {fact.step: [attribute_of(fact.change.place)] for fact in facts if fact.change}
        by_line = watch_lines(located, attributes)
        if names := sorted({name for _, name in read_by_rule(events, watched)}):
            remarks.append(f"The rule reads {', '.join(names)}.")
    except NotWatchedError as error:
        watched, by_line = None, {}
        facts = facts_of(events, steps, cited, None)
        remarks += [str(error)] if values_of(events) or events.broken_rules else []
    messages = {message.number: message for message in events.messages}
    told = []
    for index in dict.fromkeys(fact.step for fact in facts):
        step = steps[index]
        own = [fact for fact in facts if fact.step == index]
        changes = watched.changes[index] if watched else []
        others = [say_change(change) for change in changes if all(change is not f.change for f in own)]
        told.append(
            ToldStep(
                number=index + 1,
                time=step.time,
                cause=_cause(step, messages.get(step.message)),
                deeds=[_deed(fact, by_line.get(index, ()), step) for fact in own],
                senders=list(islice(_senders(steps, index, messages), MAX_SENDERS)),
                other_changes=sorted(others, key=len),
                is_brief=own[0].kind is Kind.CITED,
            )
        )
    return Trail(_with_few_functions(told), remarks)


def render_trail(trail: Trail, width: int) -> list[str]:
    """Return the lines of a trail, or none if it has nothing to say."""
    lines = [line for step in trail.steps for line in _lines_of(step, width)]
    lines += [line for remark in trail.remarks for line in wrap(remark, width, "  ")]
    return [HEADING, *lines] if trail.steps else []


def last_changes(located: Located, events: RunEvents) -> tuple[list[ToldStep], int]:
    """Return the last steps before a violation that changed their node, and how many did in all.

    Raises:
        NotWatchedError: the nodes' state can't be followed.
    """
    steps = _up_to_the_violation(located, events)
    changing = [pair for pair in enumerate(watch_states(located, len(steps)).changes) if pair[1]]
    last = dict(changing[-MAX_LISTED:])
    attributes = {index: {attribute_of(change.place) for change in last[index]} for index in last}
    messages = {message.number: message for message in events.messages}
    told = []
    for index, by_line in watch_lines(located, attributes).items():
        step = steps[index]
        # The lines of a restart only rebuild the node, and what it has lost shows only beside its last life.
        changes = [_last_line(each, by_line) for each in last[index]] if _is_start(step) else by_line
        deeds = [Deed(say_change(change), change.origin) for change in changes or last[index]]
        told.append(ToldStep(index + 1, step.time, _cause(step, messages.get(step.message)), deeds))
    return told, len(changing)


def render_changes(steps: Sequence[ToldStep], in_all: int, width: int) -> list[str]:
    """Return a line for each of some steps, and one for each of its changes."""
    which = f"The last {len(steps)} of the" if len(steps) < in_all else "The"
    lines = [f"{which} {plural(in_all, 'step')} that changed a node, up to the violation:"]
    for step in steps:
        lines.append(f"{_head(step)}{step.cause}")
        for text, origin, _ in step.deeds:
            place = f"{Path(origin.code.co_filename).name}:{origin.line}" if origin else ""
            lines.append(f"{MARGIN}{place:<20} {text}")
    return [_cut(line, width) for line in lines]


def _up_to_the_violation(located: Located, events: RunEvents) -> list[HandledEvent]:
    until = max(events.cited_times, default=events.end)
    return [step for step in located.steps if step.time <= until]


def _is_start(step: HandledEvent) -> bool:
    return isinstance(step.event, Started)


def _deed(fact: Fact, by_line: Sequence[Change], step: HandledEvent) -> Deed:
    if fact.change is None:
        return Deed(fact.text, fact.origin)
    if value := fact.value:
        sign = -1 if fact.kind is Kind.DROPPED else 1
        moving = [each for each in by_line if sign * (value.count(each.after) - value.count(each.before)) > 0]
        by_line = [each for each in moving if each.place == fact.change.place] or by_line
    text = ": ".join(filter(None, [fact.text, say_change(fact.change, fact.value)]))
    origin = _last_line(fact.change, by_line).origin
    if not _is_start(step):
        return Deed(text, origin)
    # No line drops what a restart loses. The lines that ran only built the node anew.
    return Deed(text, origin, "rebuilt by ") if origin else Deed(text, step.handler, "the restart ran ")


def _last_line(change: Change, by_line: Sequence[Change]) -> Change:
    """Return the change of a step with the last line that changed its place, if any did."""
    origins = [each.origin for each in by_line if each.place == change.place]
    return change._replace(origin=origins[-1]) if origins else change


def _cause(step: HandledEvent, message: Message | None) -> str:
    match step.event:
        case Received(source, body):
            when = f", sent at {seconds(message.sent)}" if message else ""
            again = ", once more" if message and min(message.arrivals, default=step.time) < step.time else ""
            fields = say_fields({name: field for name, field in body.items() if name not in HIDDEN_FIELDS})
            return f"{step.node} gets {body.get('type')} from {source}{when}{again}{fields}"
        case Started(records):
            return f"{step.node} starts with {plural(len(records), 'record')}"
        case TimerFired(name):
            return f"{step.node} is woken by the timer {name}"
        case _:
            return f"{step.node} has synced"


def _senders(steps: Sequence[HandledEvent], index: int, messages: Mapping[int, Message]) -> Iterator[Origin]:
    """Yield the line that made a step's message, and so on backwards. It may have waited for the disk."""
    step = steps[index]
    for earlier in reversed(steps[:index]):
        message = messages.get(step.message)
        if message is None or not isinstance(step.event, Received):
            return
        if earlier.node == message.source and earlier.order <= message.order:
            wanted = step.node, step.event.body
            lines = (line for made, line in earlier.effects if isinstance(made, Send) and made[:2] == wanted)
            if origin := next(lines, None):
                yield origin
                step = earlier


def _with_few_functions(steps: Sequence[ToldStep]) -> list[ToldStep]:
    """Keep one sender of each step. The last step that has more keeps those for which there is room."""
    kept = [step._replace(senders=() if step.is_brief else step.senders[:1]) for step in steps]
    named = {origin.code for step in kept for origin in step.senders}
    named |= {code for step in kept for deed in step.deeds for code, _ in _shown_calls(deed.origin, step)}
    for index, step in reversed([*enumerate(steps)]):
        if step.senders[1:] and not step.is_brief:
            room = max(0, MAX_FUNCTIONS - len(named))
            kept[index] = step._replace(senders=step.senders[: 1 + room])
            break
    return kept


def _lines_of(step: ToldStep, width: int) -> Iterator[str]:
    def quote(caption: str, code: CodeType, line: int) -> str:
        source = getline(code.co_filename, line).strip()
        return _cut(f"{INDENT}{caption}{Path(code.co_filename).name}:{line} {code.co_name}: {source}", width)

    if step.is_brief:
        yield _cut(f"{_head(step)}{step.deeds[0].text}", width)
        yield from (quote("", *call) for call in _shown_calls(step.deeds[0].origin, step))
        return
    yield from _wrapped(step.cause, width, _head(step))
    for depth, sender in enumerate(step.senders):
        yield quote("after a message sent by " if depth else "sent by ", sender.code, sender.line)
    for text, origin, caption in step.deeds:
        yield from _wrapped(text, width, f"{'>>':>{TIME_COLUMNS + 1}} ")
        yield from (quote(caption, *call) for call in _shown_calls(origin, step))
    if step.other_changes:
        yield _cut(f"{MARGIN}also {'; '.join(step.other_changes)}", width)


def _head(step: ToldStep) -> str:
    return f"{seconds(step.time):>{TIME_COLUMNS}}  step {step.number}: "


def _shown_calls(origin: Origin | None, step: ToldStep) -> Sequence[tuple[CodeType, int]]:
    """Return the calls down to a line. One in between is left out if no branch comes before it."""
    calls = origin.calls if origin else ()
    if step.is_brief:
        return calls[-1:]
    return [call for at, call in enumerate(calls) if at in (0, len(calls) - 1) or _has_branch_before(*call)]


def _has_branch_before(code: CodeType, line: int) -> bool:
    branches = (each.positions for each in dis.get_instructions(code) if "_IF_" in each.opname)
    return any(place and place.lineno and place.lineno <= line for place in branches)


def _wrapped(text: str, width: int, head: str) -> list[str]:
    lines = wrap(text, width, head, INDENT)
    rest = " ".join(line.strip() for line in lines[MAX_WRAPPED_LINES - 1 :])
    return [*lines[: MAX_WRAPPED_LINES - 1], *([_cut(f"{INDENT}{rest}", width)] if rest else [])]


def _cut(line: str, width: int) -> str:
    return printable(line if len(line) <= width else beginning_of(line, width - 1))
