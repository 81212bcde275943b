"""Splits Jepsen's Kafka workload into per-log sends and polls, for the model `log`.

The model `kafka`, which is the one detected automatically, takes the operations unchanged.

    [["send", "k", 5]]    completes as    [["send", "k", [12, 5]]]             5 has the offset 12
    [["poll"]]            completes as    [["poll", {"k": [[12, 5], ...]}]]    some entries of several logs

A consumer resumes at its last offset. A poll that skips offsets is therefore prefixed with the last entry
of the previous poll, which makes the gap visible. This is not done after the consumer was reassigned or
missed a response, or if consumers subscribe: other members of the group may have read the entries.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import count
from typing import TYPE_CHECKING, Any

from .errors import Caveat, HistoryError
from .history import OK, Draft, History, Lines

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .parts import Part


OF_LOGS = frozenset({"send", "poll", "txn"})
OF_CONSUMERS = frozenset({"assign", "subscribe", "crash", "debug-topic-partitions"})
REMARK = Caveat(
    "each log was checked separately, and a poll that skips offsets together with the entry polled before "
    "it; not checked: offsets that subscribers skip, and entries after the last poll"
)


def is_kafka(draft: Draft | History) -> bool:
    """Return whether this is a Kafka workload, judging by the first operation on a log."""
    if not set(draft.functions) <= OF_LOGS | OF_CONSUMERS:
        return False
    values = (value for f, value in zip(draft.f, draft.values, strict=True) if draft.functions[f] in OF_LOGS)
    match next(values, None):
        case [["send", _, _] | ["poll", *_], *_]:
            return True
    return False


def offsets_in(asked: Any, told: Any) -> list[float | None]:
    """Return the offset of each action of a timed-out operation, or nothing if it reports none.

    Jepsen logs the offsets that sends were given before the commit timed out.
    """
    offsets: list[float | None] = []
    if type(asked) is type(told) is list:
        for pair in zip(asked, told, strict=False):
            match pair:
                case ["send", log, value], ["send", same_log, [int(offset), sent]]:
                    offsets.append(offset if (log, value) == (same_log, sent) else None)
                case _:
                    offsets.append(None)
    return offsets if offsets.count(None) < len(offsets) else []


def as_logs(history: History) -> History:
    """Split a Kafka history by log. Other histories are returned unchanged."""
    if not is_kafka(history):
        return history
    draft = Draft()
    for name in ("process", "f", "key", "status", "invoke", "complete", "time", "end_time"):
        setattr(draft, name, getattr(history, name))
    draft.values = list(history.values)
    draft.results = list(history.results)
    draft.functions = list(history.functions)
    draft.keys.table = list(history.keys)
    draft.errors = dict(history.errors)
    draft.nemesis = [dict(each) for each in history.nemesis]
    draft.lines = history.lines or Lines.of([1])
    return by_log(draft, history.source).history(history.source, (*history.notes, REMARK))


def by_log(draft: Draft, source: str) -> Draft:
    """Return the draft with an operation for each send, and for each log that a poll returned."""
    from .parts import made_of  # late, since the check of a small file must be quick

    parts: list[Part] = []
    polled: dict[int, dict[str, Any]] = defaultdict(dict)
    subscribed = "subscribe" in draft.functions
    for row, f in enumerate(draft.f):
        last = polled[draft.process[row]]
        of_logs = draft.functions[f] in OF_LOGS
        if not of_logs or draft.status[row] != OK:
            last.clear()
        if of_logs:
            parts += (_continued(part, {} if subscribed else last) for part in _parts(draft, row, source))
    return made_of(draft, parts)


def _continued(part: Part, last: dict[str, Any]) -> Part:
    """Prefix a poll that skips offsets with the last polled entry, which `last` holds for each log."""
    if part.f != "poll" or not isinstance(part.result, list) or not part.result:
        return part
    before, last[part.key] = last.get(part.key), part.result[-1]
    match before, part.result[0]:
        case [int(was), _], [int(now), _] if now > was + 1:
            return part._replace(result=[before, *part.result])
    return part


def _parts(draft: Draft, row: int, source: str) -> Iterator[Part]:
    from .parts import part_of

    known = draft.status[row] == OK
    places = count()

    def part(f: str, log: Any, value: Any, result: Any) -> Part:
        # Poll results use logs as object keys, so log numbers are strings there.
        return part_of(draft, row, next(places))._replace(f=f, key=str(log), value=value, result=result)

    actions = draft.results[row] if known else draft.values[row]
    for action in actions if isinstance(actions, list) else [actions]:
        match action:
            case ["send", log, [offset, value]] if known:
                yield part("send", log, value, offset)
            case ["send", log, value]:
                yield part("send", log, value, None)
            case ["poll", dict(logs)] if known:
                yield from (part("poll", log, None, entries) for log, entries in logs.items())
            case ["poll"] | ["poll", None | {}]:
                pass
            case _:
                expected = 'expected a list of ["send", log, value] and ["poll"]'
                raise HistoryError(source, draft.lines[draft.invoke[row]], expected)
