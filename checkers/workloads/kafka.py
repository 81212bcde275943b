"""The Kafka workload of Jepsen and Maelstrom: append-only logs, sends that get offsets, and polls.

Sends and polls tell which value is at which offset. Offsets may have gaps, so only an offset that some
operation reported counts as skipped or lost. The anomalies have the names that Jepsen gives them, but some
of their rules differ:

An operation that timed out has committed if a poll returned a value that only it sent. Its other sends
must then be delivered like acknowledged ones, since a transaction is atomic.

    lost-write              No poll returned an acknowledged send, although one returned a later offset.
    unseen                  No poll returned it, although the log was polled again after
                            `:seek-to-beginning?`. Without such final polls, the verdict only counts these
                            sends.
    poll-skip, nonmonotonic-poll
                            A consumer passed over a known offset, or went back. Not checked between polls if
                            consumers `subscribe`.
    nonmonotonic-send       A send got a lower offset than one that had already completed. Jepsen compares
                            only the sends of one process.
    int-poll-skip, int-nonmonotonic-poll, int-nonmonotonic-send
                            The same within one operation.
    inconsistent-offsets, duplicate
                            One offset has two values, or one value has two offsets.
    aborted-read (G1a), unexpected-value, future-read
                            A poll returned a value whose send failed, never happened, or began later.
    precommitted-read, G1c  A transaction polled its own send, or transactions polled each other's.

If a transaction timed out and a poll returns one of its sends, it must have committed, so its other sends
must not be lost. Polls inside transactions that failed or timed out are not used. `--model log` checks each
log for linearizability instead.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from dataclasses import dataclass, field, replace
from itertools import pairwise, repeat
from typing import TYPE_CHECKING, Any, NamedTuple

from ..values import freeze, show, some_of
from .kafka_cycles import cycle_of_reads
from .report import Anomaly, Report, Subject, counted, end_of, named, unexplained

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping

    from splitbrain.histories.history import Operation


class _Entry(NamedTuple):
    """A value at an offset, as one operation reported it. `shown` is that operation's part about this log."""

    offset: int
    value: Any
    shown: Operation


@dataclass
class _Log:
    """The operations on one log."""

    name: str
    attempts: dict[Hashable, list[Operation]] = field(default_factory=lambda: defaultdict(list))
    """The operations that tried to send each value, whatever their outcome."""
    acknowledged: list[Operation] = field(default_factory=list)
    """The sends that committed, each with its value, and its offset or None as the result."""
    settled: Mapping[int, int] = field(default_factory=dict)
    """By the index of an operation, the position by which it had certainly committed."""
    polled: list[_Entry] = field(default_factory=list)
    steps: list[tuple[_Entry, _Entry]] = field(default_factory=list)
    """Pairs of entries that one consumer got one after the other, and whose offsets are not adjacent."""
    rewound: Operation | None = None
    """The last assignment of the final phase after which its consumer polled."""

    @property
    def sent(self) -> list[_Entry]:
        return [
            _Entry(each.result, each.value, each) for each in self.acknowledged if each.result is not None
        ]

    def possible_writers(self, value: Any) -> list[Operation]:
        """Return the sends of a value that may have happened."""
        return [send for send in self.attempts.get(freeze(value), ()) if send.status != "fail"]

    def placed(self) -> list[_Entry]:
        """Return the committed sends whose offset is known: from their answer, or else from a poll."""
        polled = {freeze(entry.value): entry.offset for entry in self.polled}
        entries = []
        for send in self.acknowledged:
            is_only = len(self.possible_writers(send.value)) == 1
            offset = polled.get(freeze(send.value)) if send.result is None and is_only else send.result
            entries += [] if offset is None else [_Entry(offset, send.value, send)]
        return entries

    def writer(self, value: Any) -> Operation | None:
        """Return the first send of a value that may have happened, or else a failed one."""
        return min(self.attempts.get(freeze(value), ()), key=lambda each: each.status == "fail", default=None)


class _Logs(dict[str, _Log]):
    """Logs by name. A poll has the number of a log as text, since it is the key of a map."""

    def __missing__(self, name: str) -> _Log:
        self[name] = _Log(name)
        return self[name]


def check_kafka(subject: Subject) -> Report:
    """Check a Kafka history: offsets agree, no message is lost or repeated, and polls are in order."""
    logs = _read_logs(subject)
    sources = _reads_from(logs)
    _settle(subject, logs, sources)
    anomalies: list[Anomaly] = []
    for find in (_conflicts, _unexplained_polls, _wrong_steps, _lost_writes, _sends_out_of_order):
        for log in logs.values():
            subject.budget.charge(len(log.polled) + len(log.acknowledged))
            anomalies += (
                each._replace(sentence=f"in log {show(log.name)}, {each.sentence}") for each in find(log)
            )
    if not anomalies:
        anomalies += cycle_of_reads(subject, sources)
    sends = sum(send.status == "ok" for log in logs.values() for send in log.acknowledged)
    unseen = sum(len(_unpolled(log)) for log in logs.values())
    summary = (
        f"{counted(sends, 'acknowledged send')} in {counted(len(logs), 'log')}: the polls show no lost,"
        " repeated or reordered entry."
    )
    if unseen:
        summary += f" No poll reached the last {unseen:,}, so their loss would not have been seen."
    polled = any(log.polled for log in logs.values())
    return Report(anomalies, summary, "" if polled else "no poll returned an entry, so no loss could be seen")


def _read_logs(subject: Subject) -> _Logs:
    logs = _Logs()
    # A subscriber's group may move it at any time, so nothing follows from where its last poll ended.
    subscribed = any(each.f == "subscribe" for each in subject.operations)
    positions: dict[int, dict[str, _Entry]] = defaultdict(dict)
    rewinds: dict[int, Operation] = {}
    for operation in subject.operations:
        subject.budget.spend()
        process = operation.process
        if operation.f in ("assign", "rewind") and operation.status == "ok":
            final = operation.index in subject.final
            kept = set() if final else set(map(str, operation.value))
            positions[process] = {name: last for name, last in positions[process].items() if name in kept}
            rewinds.pop(process, None)
            rewinds.update({process: operation} if final else {})
        elif operation.f in ("send", "poll", "txn"):
            _add_sends(logs, operation)
            for poll in _polls(operation):
                _add_poll(logs, operation, poll, {} if subscribed else positions[process])
                if (rewind := rewinds.pop(process, None)) is not None:
                    for log in (logs[str(name)] for name in rewind.value):
                        log.rewound = max(rewind, log.rewound or rewind, key=lambda each: each.invoke)
        if operation.status == "info" and (operation.f != "send"):
            positions[process].clear()  # the consumer may have moved on without telling us
    return logs


def _add_sends(logs: _Logs, operation: Operation) -> None:
    for action in operation.value:
        if action[0] == "send":
            shown = replace(operation, key=action[1], value=action[2], result=None)
            logs[str(action[1])].attempts[freeze(action[2])].append(shown)
    for action in operation.result or ():
        if action[0] == "send":
            is_pair = isinstance(action[2], list) and len(action[2]) == 2
            offset, value = action[2] if is_pair else (None, action[2])
            shown = replace(operation, key=action[1], value=value, result=offset)
            logs[str(action[1])].acknowledged.append(shown)


def _settle(subject: Subject, logs: _Logs, sources: Mapping[int, set[int]]) -> None:
    """Record in each log the position by which each operation had certainly committed.

    An operation that timed out has committed if a poll returned its send. Its sends then count as
    acknowledged.
    """
    settled: dict[int, int] = {}
    for answered in sorted((one for one in subject.operations if one.status == "ok"), key=end_of):
        waiting = [answered.index]
        while waiting:
            if (index := waiting.pop()) not in settled:
                settled[index] = end_of(answered)
                waiting += sources.get(index, ())
    for operation in subject.operations:
        if operation.status == "info" and operation.index in settled:
            offsets = subject.versions.get(operation.index) or repeat(None)
            for action, offset in zip(operation.value, offsets, strict=False):
                if action[0] == "send":
                    send = replace(operation, key=action[1], value=action[2], result=offset)
                    logs[str(action[1])].acknowledged.append(send)
    for log in logs.values():
        log.settled = settled
        log.acknowledged.sort(key=lambda send: send.invoke)


def _polls(operation: Operation) -> list[dict[str, Any]]:
    """Return the entries by log of each poll of an operation that succeeded.

    Some versions of Maelstrom complete final polls as `["poll"]`, without an answer. Those show nothing.
    """
    polls = (action for action in operation.result or () if action[0] == "poll")
    return [poll[1] for poll in polls if len(poll) > 1 and poll[1] is not None]


def _add_poll(logs: _Logs, operation: Operation, poll: dict[str, Any], positions: dict[str, _Entry]) -> None:
    for name, pairs in poll.items():
        if pairs:
            log = logs[str(name)]
            shown = replace(operation, key=name, value=None, result=pairs)
            entries = [_Entry(offset, value, shown) for offset, value in pairs]
            log.polled += entries
            run = [positions[log.name], *entries] if log.name in positions else entries
            log.steps += (step for step in pairwise(run) if step[1].offset != step[0].offset + 1)
            positions[log.name] = entries[-1]


def _conflicts(log: _Log) -> Iterator[Anomaly]:
    """Find offsets with two values, and values at more offsets than they were sent."""
    at_offset: dict[int, _Entry] = {}
    of_value: dict[Hashable, list[_Entry]] = defaultdict(list)
    seen = set()
    for entry in sorted([*log.sent, *log.polled], key=lambda each: each.shown.invoke):
        value = freeze(entry.value)
        if (entry.offset, value) in seen:
            continue
        seen.add((entry.offset, value))
        if (first := at_offset.setdefault(entry.offset, entry)) is not entry:
            sentence = (
                f"offset {entry.offset} has two values: {show(first.value)} for {named(first.shown)}, and"
                f" {show(entry.value)} for {named(entry.shown)}"
            )
            yield Anomaly("inconsistent-offsets", sentence, entry.shown, [first.shown, entry.shown])
        of_value[value].append(entry)
        if len(of_value[value]) > max(1, sum(each.status != "fail" for each in log.attempts.get(value, ()))):
            first = of_value[value][0]
            sentence = (
                f"the value {show(entry.value)} was stored twice: at offset {first.offset} for"
                f" {named(first.shown)}, and at offset {entry.offset} for {named(entry.shown)}"
            )
            yield Anomaly("duplicate", sentence, entry.shown, [first.shown, entry.shown])


def _unexplained_polls(log: _Log) -> Iterator[Anomaly]:
    for _, value, poll in log.polled:
        writer = log.writer(value)
        if (anomaly := unexplained(poll, value, writer, poll.result)) is not None:
            yield anomaly
        elif writer is not None and writer.index == poll.index:
            sentence = f"{named(poll)} polled {show(value)}, which it had sent itself and not yet committed"
            yield Anomaly("precommitted-read", sentence, poll)


def _wrong_steps(log: _Log) -> Iterator[Anomaly]:
    """Find consumers that went back, or that passed over an offset which is known to exist."""
    offsets = sorted({entry.offset for entry in (*log.sent, *log.polled)})
    for before, after in log.steps:
        inside = before.shown.index == after.shown.index
        step = (
            f"{named(after.shown)} went from offset {before.offset} to offset {after.offset}"
            if inside
            else f"{named(before.shown)} ended at offset {before.offset}, and {named(after.shown)} continued "
            f"at offset {after.offset}"
        )
        prefix = "int-" if inside else ""
        shown = [before.shown, after.shown]
        skipped = offsets[bisect_right(offsets, before.offset) : bisect_left(offsets, after.offset)]
        if after.offset <= before.offset:
            yield Anomaly(f"{prefix}nonmonotonic-poll", f"{step}, which does not advance", after.shown, shown)
        elif skipped:
            sentence = f"{step}, skipping offset{'s' if len(skipped) > 1 else ''} {some_of(skipped)}"
            yield Anomaly(f"{prefix}poll-skip", sentence, after.shown, shown, {"skipped": skipped})


def _unpolled(log: _Log) -> list[Operation]:
    polled = {freeze(entry.value) for entry in log.polled}
    return [send for send in log.acknowledged if freeze(send.value) not in polled]


def _lost_writes(log: _Log) -> Iterator[Anomaly]:
    """Find sends that were never polled, although polls got further or the log was read to its end."""
    furthest = max(log.polled, key=lambda entry: entry.offset, default=None)
    polled = {freeze(entry.value) for entry in log.polled}
    # A send without an offset still precedes the later ones of its operation, and those after its commit.
    last_polled = {
        send.invoke: place
        for place, send in enumerate(log.acknowledged)
        if freeze(send.value) in polled and len(log.possible_writers(send.value)) == 1
    }
    latest = max(last_polled, default=-1)
    for place, send in enumerate(log.acknowledged):
        if freeze(send.value) in polled:
            continue
        at = "" if send.result is None else f" at offset {send.result}"
        how = "was acknowledged for" if send.status == "ok" else "was polled in part, so it also committed"
        never = f"{named(send)} {how} {show(send.value)}{at}, and no poll ever returned it"
        committed = log.settled[send.index]
        if send.result is None:
            is_passed = last_polled.get(send.invoke, -1) > place or latest > committed
        else:
            is_passed = furthest is not None and send.result <= furthest.offset
        if furthest is not None and is_passed:
            sentence = f"{never}, although {named(furthest.shown)} reached offset {furthest.offset}"
            yield Anomaly("lost-write", sentence, send, [send, furthest.shown])
        elif log.rewound is not None and committed < log.rewound.invoke:
            sentence = f"{never}, although the log was read from its beginning after {named(log.rewound)}"
            yield Anomaly("unseen", sentence, send, [send, log.rewound])


def _sends_out_of_order(log: _Log) -> Iterator[Anomaly]:
    """Find sends with a lower offset than a committed send, or an earlier one in their transaction."""
    sent = log.placed()
    waiting = sorted(sent, key=lambda entry: log.settled[entry.shown.index], reverse=True)
    highest: _Entry | None = None
    for previous, entry in pairwise([None, *sent]):
        assert entry is not None
        while waiting and log.settled[waiting[-1].shown.index] < entry.shown.invoke:
            over = waiting.pop()
            highest = over if highest is None or over.offset > highest.offset else highest
        own = previous if previous is not None and previous.shown.index == entry.shown.index else None
        for name, earlier in (("nonmonotonic-send", highest), ("int-nonmonotonic-send", own)):
            if earlier is not None and entry.offset < earlier.offset:
                sentence = (
                    f"{named(entry.shown)} got offset {entry.offset} for {show(entry.value)}, after"
                    f" {named(earlier.shown)} had got offset {earlier.offset} for {show(earlier.value)}"
                )
                yield Anomaly(name, sentence, entry.shown, [earlier.shown, entry.shown])


def _reads_from(logs: _Logs) -> dict[int, set[int]]:
    """Return, by index, the operations whose sends each one polled, where a value has only one writer."""
    sources: dict[int, set[int]] = defaultdict(set)
    for log in logs.values():
        for _, value, poll in log.polled:
            if len(writers := log.possible_writers(value)) == 1:
                sources[poll.index].add(writers[0].index)
    return sources
