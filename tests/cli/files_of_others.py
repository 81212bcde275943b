"""A history of registers in the forms in which people have one: as tools, spreadsheets and logs write it."""

from __future__ import annotations

import csv
import io
import json
import random
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

BEGAN = datetime(2026, 11, 27, 14, 3, 7, tzinfo=UTC)


class Operation(NamedTuple):
    """A call with its times in microseconds; `end` is None if it never returned."""

    client: int
    f: str
    key: str
    asked: Any
    answer: Any
    start: int
    end: int | None

    @property
    def value(self) -> Any:
        """What was written or read, where a file has one place for both."""
        return self.asked if self.f == "write" else self.answer


class Event(NamedTuple):
    """One end of an operation; `value` is what is known by then."""

    time: int
    ends: bool
    client: int
    f: str
    key: str
    value: Any


def recorded(seed: int, *, broken: bool, count: int = 120) -> list[Operation]:
    """Run clients against registers that answer from an earlier state if they are broken."""
    chance = random.Random(seed)
    time = 1000
    done = []
    held: dict[str, list[Any]] = {"x": [None], "y": [None]}
    idle = [1, 2, 3, 4]
    newest = 4
    running = list[list[Any]]()
    while len(done) + len(running) < count or running:
        time += chance.randint(20, 900)
        if idle and len(done) + len(running) < count and chance.random() < 0.55:
            client = idle.pop(chance.randrange(len(idle)))
            key = chance.choice("xy")
            asked = len(done) + len(running) + 1 if chance.random() < 0.5 else None
            running.append([client, "read" if asked is None else "write", key, asked, None, time])
        elif running:
            client, f, key, asked, answer, start = running.pop(chance.randrange(len(running)))
            states = held[key]
            if f == "write":
                states.append(asked)
            else:
                answer = states[-4 if broken and len(states) > 5 and chance.random() < 0.3 else -1]
            crashed = chance.random() < 0.03
            newest += crashed
            idle.append(newest if crashed else client)
            done.append(
                Operation(
                    client, f, key, asked, None if crashed else answer, start, None if crashed else time
                )
            )
    return sorted(done, key=lambda each: each.start)


FORMS: dict[str, Callable[[Sequence[Operation]], str | bytes]] = {}


def form(write: Callable[[Sequence[Operation]], str | bytes]) -> None:
    """List a form by the name of what writes it."""
    FORMS[write.__name__] = write


def _date(time: int | None, how: str) -> str:
    return "" if time is None else (BEGAN + timedelta(microseconds=time)).strftime(how)


def _table(rows: Iterable[Sequence[Any]], separator: str = ",") -> str:
    text = io.StringIO()
    csv.writer(text, delimiter=separator).writerows(rows)
    return text.getvalue()


def _rows(operations: Sequence[Operation], how: str = "") -> list[list[Any]]:
    """Return client, function, key, value, beginning and end of each; dates if `how` says which."""
    return [
        [each.client, each.f, each.key, each.value]
        + [_date(time, how) if how else time for time in (each.start, each.end)]
        for each in operations
    ]


def _drawn(rows: Iterable[Sequence[Any]], nothing: str = "") -> str:
    """Return rows between bars, as terminals and pages have them."""
    return _lines(f"| {' | '.join(nothing if cell is None else str(cell) for cell in row)} |" for row in rows)


def _lines(texts: Iterable[str]) -> str:
    return "\n".join(texts) + "\n"


def _events(operations: Sequence[Operation]) -> list[Event]:
    """Return both ends of each operation in the order of time; one without an answer has one end."""
    events = [Event(each.start, False, *each[:3], each.asked) for each in operations]
    events += [Event(each.end, True, *each[:3], each.value) for each in operations if each.end is not None]
    return sorted(events, key=lambda event: event[:2])


def _logged(event: Event, begins: str, ends: str) -> dict[str, Any]:
    what = ends if event.ends else begins
    return {"event": what, "client": event.client, "op": event.f, "key": event.key, "value": event.value}


@form
def excel_in_german(operations: Sequence[Operation]) -> str:
    names = ["Client", "Operation", "Key", "Value", "Start", "End"]
    return "\ufeff" + _table([names, *_rows(operations, "%d.%m.%Y %H:%M:%S,%f")], ";")


@form
def excel_in_english(operations: Sequence[Operation]) -> bytes:
    """Saved as Unicode text, with a title."""
    names = ["client", "op", "key", "value", "start", "end"]
    rows = _rows(operations, "%m/%d/%Y %I:%M:%S.%f %p")
    return _table([["Tuesday's run"], [], names, *rows], "\t").encode("utf-16")


@form
def psql(operations: Sequence[Operation]) -> str:
    names = ["client", "op", "key", "value", "started_at", "finished_at"]
    first, *rows = _drawn([names, *_rows(operations, "%Y-%m-%d %H:%M:%S.%f+00")]).splitlines()
    lines = [first, "|--------+----+-----+-------+------------+-------------|", *rows]
    return _lines([*(line[1:-1] for line in lines), f"({len(rows)} rows)", ""])


@form
def mysql(operations: Sequence[Operation]) -> str:
    ruler = "+--------+----+---+---+----------+--------+\n"
    names = _drawn([["client", "op", "k", "v", "start_us", "end_us"]])
    return ruler + names + ruler + _drawn(_rows(operations), "NULL") + ruler


@form
def markdown(operations: Sequence[Operation]) -> str:
    names = ["client", "op", "key", "value", "start", "end"]
    return _drawn([names, ["---", ":--", "---", "--:", "--:", "--:"], *_rows(operations)])


@form
def http_requests(operations: Sequence[Operation]) -> str:
    names = ["worker", "method", "key", "body", "response", "start_ms", "latency_ms", "status"]
    rows = []
    for client, f, key, asked, answer, start, end in operations:
        began = f"{1764252187000 + start / 1000:.3f}"
        took = ((end or 5_000_000) - start) / 1000
        status = 200 if end else 504
        method = "GET" if f == "read" else "PUT"
        rows.append([client, method, key, asked, answer, began, took, status])
    return _table([names, *rows])


@form
def go_slog(operations: Sequence[Operation]) -> str:
    return _lines(
        f'time={_date(event.time, "%Y-%m-%dT%H:%M:%S.%fZ")} level=INFO msg="an event"'
        f" type={'return' if event.ends else 'call'} client={event.client} op={event.f} key={event.key}"
        f" value={json.dumps(event.value)}"
        for event in _events(operations)
    )


@form
def python_logging(operations: Sequence[Operation]) -> str:
    lines = [
        f"{_date(event.time, '%Y-%m-%d %H:%M:%S,%f')} DEBUG {json.dumps(_logged(event, 'start', 'end'))}"
        for event in _events(operations)
    ]
    return _lines([*lines, "2026-11-27 14:05:06,001 INFO done"])


@form
def python_print(operations: Sequence[Operation]) -> str:
    names = ["client", "op", "key", "arg", "result", "t0", "t1"]
    return _lines(str(dict(zip(names, each, strict=True))) for each in operations)


@form
def containers(operations: Sequence[Operation]) -> str:
    """Which answer belongs to which request is told by a number."""
    numbers = {(each.client, each.f, each.key, each.start): place for place, each in enumerate(operations)}
    begun: dict[int, int] = {}
    lines = ["Attaching to client-1, client-2"]
    for event in _events(operations):
        if not event.ends:
            begun[event.client] = numbers[event.client, event.f, event.key, event.time]
        logged = _logged(event, "request", "response") | {"id": begun[event.client]}
        del logged["client"]
        lines.append(f"client-{event.client}  | {json.dumps(logged)}")
    return _lines(lines)


@form
def java(operations: Sequence[Operation]) -> str:
    names = ["clientId", "type", "key", "input", "output", "startedAt", "finishedAt"]
    calls = [
        dict(zip(names, [*each[:5], *row[4:]], strict=True)) | {"type": each.f.upper()}
        for each, row in zip(operations, _rows(operations, "%Y-%m-%dT%H:%M:%S.%fZ"), strict=True)
    ]
    return json.dumps({"testName": "KvTest", "tags": ["slow"], "operations": calls}, indent=2)


@form
def rust(operations: Sequence[Operation]) -> str:
    def line(each: Operation) -> dict[str, Any]:
        reads = each.f == "read"
        asked = {"Read": {"key": each.key}} if reads else {"Write": {"key": each.key, "value": each.asked}}
        answer = None if each.end is None else {"Value": each.answer} if reads else "Ok"
        start, end = (time and {"secs": 0, "nanos": time * 1000} for time in (each.start, each.end))
        return {"client": each.client, "op": asked, "ret": answer, "start": start, "end": end}

    return _lines(json.dumps(line(each)) for each in operations)


@form
def porcupine_events(operations: Sequence[Operation]) -> str:
    def value(event: Event) -> dict[str, Any]:
        return {"Value": event.value} | ({} if event.ends else {"Op": event.f, "Key": event.key})

    return json.dumps(
        [
            {"ClientId": event.client, "Kind": event.ends, "Id": 0, "Value": value(event)}
            for event in _events(operations)
        ]
    )


@form
def answers_with_revisions(operations: Sequence[Operation]) -> str:
    def line(each: Operation) -> dict[str, Any]:
        answer = {"revision": each.end} | ({"value": each.answer} if each.f == "read" else {})
        asked = {"client": each.client, "op": "get" if each.f == "read" else "put", "key": each.key}
        return asked | {"value": each.asked, "response": answer, "start": each.start, "end": each.end}

    return _lines(json.dumps(line(each)) for each in operations)


@form
def a_list_for_each_client(operations: Sequence[Operation]) -> str:
    names = ["op", "key", "value", "result", "start", "end"]
    calls: dict[str, list[Any]] = {}
    for each in operations:
        calls.setdefault(f"client-{each.client}", []).append(dict(zip(names, each[1:], strict=True)))
    return json.dumps(calls, indent=1)


@form
def jepsen(operations: Sequence[Operation]) -> str:
    return _lines(
        f"{{:type :{'ok' if event.ends else 'invoke'}, :f :{event.f}, :process {event.client},"
        f" :value [:{event.key} {'nil' if event.value is None else event.value}], :time {event.time}}}"
        for event in _events(operations)
    )
