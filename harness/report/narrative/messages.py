"""Defines `Sentence`, a candidate line of a simulated run's story, and makes the lines about messages.

Repetitions share one line. These are the copies of a broadcast, or a series of similar messages from one
sender (heartbeats, retries) until the next node event or the next start or end of a fault. `arrivals.py`
reports a message again when it arrives late, stale or twice.
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import pairwise
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.systems.contract import SECOND

from ..text import plural
from .phrases import Phrase, Words, conjugate, say_fields, say_message
from .values import in_full

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from .events import Message, RunEvents

CITED, INCIDENT, NOTE, RELATED, MESSAGE, OPERATION = range(6)
"""The ranks of lines: evidence, faults and node events, notes, operations on the violation's keys,
messages, other operations.
"""
MILLISECOND = 1_000_000
ROUTINE_MIN_SENDS = 12
"""A node's similar messages count as routine, like heartbeats, if it sends them more often than this."""


class Sentence(NamedTuple):
    """A line that may go into a run's story: its time, its importance (`rank`) and its text.

    `counts` says how many messages, notes or operations it covers. `order` breaks ties in time, and is -1 for
    events that are not in the trace, so that they come first. `operation` is the position of the operation
    that the line describes, or -1.
    """

    time: int
    rank: int
    text: str
    counts: Mapping[str, int]
    order: float
    operation: int = -1
    stage: str = ""


class Broadcast(NamedTuple):
    """The same message from one node to others at one time."""

    time: int
    source: str
    phrase: Phrase
    messages: list[Message]


def seconds(time: int) -> str:
    """Format nanoseconds as a story's timeline shows them, such as "1.250 s"."""
    return f"{time / SECOND:.3f} s"


def seconds_to_nearest(time: int, times: Sequence[int]) -> float:
    """Return how far a time is from the nearest of some sorted times; 0 if there are none."""
    at = bisect_right(times, time)
    return min((abs(time - each) for each in times[max(0, at - 1) : at + 1]), default=0) / SECOND


def between_nodes(events: RunEvents) -> list[Message]:
    """Return the messages that belong to no client's operation; administrators' are among them."""
    clients = {each.client for each in events.operations}
    return [
        each for each in events.messages if each.source not in clients and each.destination not in clients
    ]


def _broadcasts(messages: Iterable[Message], words: Words) -> list[Broadcast]:
    broadcasts: dict[tuple[Any, ...], Broadcast] = {}
    for message in messages:
        phrase = say_message(words, message)
        address = (message.sent, message.source, phrase.text, in_full(phrase.fields))
        if address not in broadcasts:
            broadcasts[address] = Broadcast(message.sent, message.source, phrase, [])
        broadcasts[address].messages.append(message)
    return list(broadcasts.values())


def runs_of(messages: Iterable[Message], words: Words, incidents: Sequence[int]) -> list[list[Broadcast]]:
    """Group messages into broadcasts, and those into series of repetitions, such as one node's heartbeats.

    `incidents` are the sorted times of faults and node events. A series ends at each of them.
    """
    families: dict[tuple[str, str], list[Broadcast]] = {}
    for each in _broadcasts(messages, words):
        families.setdefault((each.source, each.phrase.family), []).append(each)
    runs: list[list[Broadcast]] = []
    for family in families.values():
        times = sorted({each.time for each in family})
        gaps = [later - earlier for earlier, later in pairwise(times)]
        routine = len(times) > ROUTINE_MIN_SENDS
        longest = 4 * median(gaps) if routine else 0
        run: list[Broadcast] = []
        for each in family:
            again = run and bisect_right(incidents, each.time) == bisect_right(incidents, run[-1].time)
            if again and (
                each.time - run[-1].time <= longest
                if routine
                else each.phrase.text == run[-1].phrase.text and each.phrase.fields == run[-1].phrase.fields
            ):
                run.append(each)
            else:
                run = [each]
                runs.append(run)
    return sorted(runs, key=lambda run: run[0].time)


def message_sentences(events: RunEvents, incidents: Sequence[int]) -> list[Sentence]:
    """Return a story's lines about the messages between nodes.

    Repeated messages share a line, up to the next of `incidents`, the sorted times of faults and node events.
    So do equal messages that several nodes send to the same receivers in one millisecond.
    """
    groups: dict[tuple[Any, ...], list[list[Broadcast]]] = {}
    for run in runs_of(between_nodes(events), events.words, incidents):
        receivers = frozenset(message.destination for broadcast in run for message in broadcast.messages)
        address = (seconds(run[0].time), run[0].phrase.text, in_full(_constant(run)), receivers, len(run) > 1)
        groups.setdefault(address, []).append(run)
    return [_told(group, events.nodes) for group in groups.values()]


def _told(group: Sequence[Sequence[Broadcast]], nodes: Sequence[str]) -> Sentence:
    messages = [each for run in group for broadcast in run for each in broadcast.messages]
    first = group[0][0]
    sources = list(dict.fromkeys(each.source for each in messages))
    reached = {each.destination for each in messages}
    everyone = len(reached) > 2 and reached == set(nodes) - set(sources)
    to = ("all others" if sources[0] in nodes else "all nodes") if everyone else ", ".join(sorted(reached))
    words = conjugate(first.phrase.text, len(sources)).replace("{to}", to)
    text = f"{', '.join(sources)} {words}{say_fields(_constant(group[0]))}"
    repeated = max(len(run) for run in group) > 1
    lost = [each for each in messages if each.lost]
    remarks = []
    if repeated:
        last = max(each.sent for each in messages)
        remarks.append(f"{plural(len(messages), 'message')} until {seconds(last)}")
    if lost and len(lost) == len(messages):
        remarks.append(f"{'all ' if len(lost) > 1 else ''}lost: {_reasons(lost)}")
    elif lost and (repeated or len(sources) > 1):
        remarks.append(f"{len(lost)} lost: {_reasons(lost)}")
    elif lost:
        remarks.append(f"lost to {', '.join(each.destination for each in lost)}: {_reasons(lost)}")
    doubled = sum(1 for each in messages if len(each.arrivals) > 1)
    if doubled:
        remarks.append(f"{doubled} twice" if len(messages) > 1 else "arrives twice")
    if remarks:
        text += f" [{'; '.join(remarks)}]"
    return Sentence(first.time, MESSAGE, text, {"message": len(messages)}, first.messages[0].order)


def _constant(run: Sequence[Broadcast]) -> dict[str, Any]:
    """Return the fields that have the same value in all messages of a series of repeated broadcasts."""
    first = run[0].phrase.fields
    return {
        name: value
        for name, value in first.items()
        if all(name in each.phrase.fields and each.phrase.fields[name] == value for each in run)
    }


REASONS = {
    "down": "the node is down",
    "policy": "the link drops it",
    "cut": "the link drops it",
    "loss": "the network loses it",
    "refused": "refused",
    "struck": "a fault strikes it",
}
"""Descriptions of the reasons for message loss in the trace."""


def _reasons(lost: Iterable[Message]) -> str:
    return ", ".join(dict.fromkeys(REASONS.get(each.lost, each.lost) for each in lost))


def fused(sentences: Iterable[Sentence], whole: Callable[[Sentence], str]) -> list[Sentence]:
    """Merge consecutive lines of one operation. `whole` describes an operation in one line."""
    result: list[Sentence] = []
    for sentence in sentences:
        before = result[-1] if result else None
        if before is None or sentence.operation < 0 or sentence.operation != before.operation:
            result.append(sentence)
        elif before.stage == "answer":
            result[-1] = sentence
        elif sentence.stage == "end":
            result[-1] = before._replace(text=whole(before))
        else:
            result.append(sentence)
    return result
