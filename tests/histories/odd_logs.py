"""Writes logs in many dialects, with odd rows at random places.

The base is a twin (`twins.py`), or a log of another style that has a rule of its own in the translation. Its
operations need not be consistent: these logs test the reader.
"""

import csv
import io
import json
from copy import deepcopy
from datetime import UTC, datetime
from random import Random

from tests.histories.twins import BUGS, Dialect, draw_history

ODD_VALUES = (
    *(None, None, "", 0, 1, -1, 1.0, 2.5, True, False, "1", "1.10", "true", "True", "N/A", "NULL", "nil"),
    *("timeout", "ok", "fail", "invoke", "error", "not found", "not leader", "nemesis", "kill", "get", "put"),
    *("Ok(Some(1))", "Err(Timeout)", "never", "é", "a b", "two\nlines", 999999, 2**63 - 1, 2**64, 10**30),
    *([], [1], ["a", 1], [[1]], {}, {"a": 1}, {"Put": {"key": "a"}}, {"secs": 5, "nanos": 7}),
    *("2026-03-02T09:00:00.123456789Z", "31.01.2024 23:59:58,5", "2026-13-02T09:00:00Z", "23:59:58"),
)
ODD_NAMES = (
    *("error", "status", "ok", "found", "applied", "final", "happened", "level", "node", "table", "version"),
    *("old", "time", "url", "args", "result", "if_absent", "request_id", "init", "a.b", "Input.Key", "zuzu"),
)
ODD_RECORDS = (
    {"msg": "started", "pid": 7, "level": "INFO"},
    {"process": "nemesis", "type": "info", "f": "kill", "value": "n1", "time": 2000},
    {"client": "nemesis", "op": "slow", "start": 1500, "end": 1600},
    {"client": 9, "op": "partition", "start": 1500, "end": 1600},
)
CLOCKS = (
    lambda tick: tick,
    lambda tick: tick // 100,
    lambda tick: tick / 1000,
    lambda tick: 1_790_000_000_000_000_000 + tick,
    lambda tick: f"{_moment(tick):%Y-%m-%dT%H:%M:%S.%f}".rstrip("0").rstrip(".") + "Z",
    lambda tick: f"{_moment(tick):%Y-%m-%d %H:%M:%S.%f}{tick % 1000:03}+01:00",
    lambda tick: f"{_moment(tick):%d.%m.%Y %H:%M:%S,%f}",
    lambda tick: f"{_moment(tick):%b %d %H:%M:%S.%f}",
    lambda tick: f"{_moment(tick):%m/%d/%Y %I:%M:%S.%f %p}",
)


def _moment(tick):
    return datetime.fromtimestamp(1_790_000_000 + tick / 1000, UTC)


def _halves(style, each, random):  # noqa: C901, PLR0911 - a case for each style
    """Return the request and the answer of an operation, and the options that their fields need."""
    asked = {"op": each.f, "key": each.key, "value": each.value, "expected": each.expected}
    told = {"result": each.result, "status": {"info": "timeout"}.get(each.outcome, each.outcome)}
    number = random.randrange(4)
    is_read = each.f == "get"
    if style == "previous":
        return (
            asked,
            told | {"old": None if is_read else random.choice([None, "", "v1", 102])},
            {"previous": "old"},
        )
    if style == "total":
        asked = {
            "op": "get" if is_read else random.choice(["add", "decr"]),
            "value": None if is_read else number,
        }
        return asked, told | {"result": number}, random.choice([{"total": "result"}, {"previous": "result"}])
    if style == "version":
        asked = {"op": "get" if is_read else "put", "key": each.key, "value": each.value, "version": number}
        return asked, told | {"version": number}, {}
    if style == "if-absent":
        return asked | {"nx": number == 0}, told, {"if-absent": "nx"}
    if style == "transfer":
        asked = {"op": "read"} if is_read else {"op": "transfer", "from": number, "to": 5, "sum": 2}
        return asked, told | {"result": {"0": 1, "5": number} if is_read else None}, {"amount": "sum"}
    if style == "rust":
        printed = "Err(Timeout)" if each.outcome == "info" else f"Ok({json.dumps(each.result)})"
        return {"op": {each.f.title(): {"key": each.key, "value": each.value}}}, {"result": printed}, {}
    if style == "arguments":
        arguments = [part for part in (each.key, each.expected, each.value) if part is not None]
        return {"op": each.f, "args": arguments}, told, {}
    if style == "http":
        asked = {"method": each.f, "url": f"http://n{number}/kv/{each.key}", "body": each.value}
        return asked, {"result": each.result, "code": 504 if each.outcome == "info" else 200}, {}
    if style == "documents":
        value, result = ({"doc": {"text": part}} if part else None for part in (each.value, each.result))
        return (
            {"request": asked | {"value": value, "ttl": number}},
            {"response": told | {"result": result}},
            {},
        )
    if style == "transactions":
        actions = [["r" if is_read else "w", each.key, each.value]]
        return {"op": "txn", "value": actions}, told | {"result": actions}, {}
    return asked | {"table": f"t{number % 2}"}, told, {}


STYLES = "previous total version if-absent transfer rust arguments http documents transactions tables".split()  # noqa: SIM905
SHAPES = ("whole", "whole", "duration", "events", "bare", "joined", "native")


def _styled(random, operations):
    """Return the records of a style in the order of time, and the options that they need."""
    style = random.choice(STYLES)
    shape = random.choice(SHAPES)
    clock = random.choice(CLOCKS[3:] if shape == "duration" else CLOCKS)
    name = random.choice([int, int, "c{}".format])
    timed = []
    for each in operations:
        asked, told, fields = _halves(style, each, random)
        who = {"client": name(each.client)}
        words = ("invoke", {"info": "info"}.get(each.outcome, "ok"))
        if shape in ("whole", "duration"):
            end = {"end": clock(each.end)} if shape == "whole" else {"latency_ms": each.end - each.start}
            timed.append((each.end, who | asked | told | {"start": clock(each.start)} | end))
            continue
        named = {
            field: asked[field] for field in ("op", "method", "key") if field in asked and shape != "bare"
        }
        for tick, word, half in zip((each.start, each.end), words, (asked, named | told), strict=True):
            record = who | {"type": word} | half | {"time": clock(tick)}
            if shape == "joined" and type(record.get("op")) is str:
                record["type"] = "gave_up" if word == "info" else f"{record['op']}_{word}"
                del record["op"]
            if shape == "native":
                ours = {"client": "process", "op": "f", "result": "value"}
                record = {ours.get(field, field): value for field, value in record.items()}
            timed.append((tick, record))
    return [record for _, record in sorted(timed, key=lambda pair: pair[0])], fields


def _spoil(records, random):
    """Make one row odd, as often at either end as anywhere else."""
    place = random.choice([0, len(records) - 1, *random.choices(range(len(records)), k=3)])
    holder = records[place] = deepcopy(records[place])
    while (inner := [value for value in holder.values() if type(value) is dict]) and random.random() < 0.5:
        holder = random.choice(inner)
    name = random.choice([*holder] or ODD_NAMES)
    match random.randrange(10):
        case 0 | 1 | 2:
            holder[name] = deepcopy(random.choice(ODD_VALUES))
        case 3 | 4:
            holder[random.choice(ODD_NAMES)] = deepcopy(random.choice(ODD_VALUES))
        case 5:
            holder.pop(name, None)
        case 6:
            holder[name] = random.choice([str, json.dumps, "{}.0".format])(holder.pop(name, 1))
        case 7:
            records.insert(place, random.choice(ODD_RECORDS))
        case 8:
            del records[place]
        case _:
            records.insert(random.randrange(len(records)), records[place])


def _cell(value):
    return value if type(value) is str else "" if value is None else json.dumps(value)


def _pair(value):
    return value if type(value) is str and not set(value) & set(" \n") else json.dumps(value)


def _text(records, form, random):
    if form == "array":
        return json.dumps(records, indent=random.choice([None, 1]))
    if form == "stream":
        return "".join(f"{json.dumps(each, indent=2)}\n" for each in records)
    if form == "csv":
        text = io.StringIO()
        names = list({name: None for each in records for name in each})
        quoting = random.choice([csv.QUOTE_MINIMAL] * 4 + [csv.QUOTE_ALL])
        table = csv.writer(text, delimiter=random.choice(",,;\t"), quoting=quoting)
        table.writerows([names, *([_cell(each.get(name)) for name in names] for each in records)])
        return text.getvalue()
    if form == "pairs":
        prefix = random.choice(["", "", "INFO ", "2026-03-02 09:00:00 [main] "])
        return "".join(
            f"{prefix}{' '.join(f'{name}={_pair(value)}' for name, value in each.items())}\n"
            for each in records
        )
    if form == "prefixed":
        return "".join(
            f"2026-03-02 09:00:{at % 60:02} INFO {json.dumps(each)}\n" for at, each in enumerate(records)
        )
    return "".join(f"{json.dumps(each)}\n" for each in records)


FORMS = ("lines", "lines", "array", "stream", "csv", "csv", "pairs", "pairs", "prefixed")
ODD_LINES = (
    "",
    " ",
    "# a comment",
    "connection lost",
    "a=1 b=2",
    "total,3",
    "{",
    '{"a": 1, "a": 2}',
    "op=get op=put key=a",
)


def odd_records(seed):
    """Return the records of a log, and the fields of `--map` that it needs."""
    random = Random(f"odd {seed}")
    operations = draw_history(random, random.choice([None, None, *BUGS]))
    if random.random() < 0.4:
        dialect = Dialect(random)
        timed = [pair for each in operations for pair in dialect.records(each)]
        records = [record for _, record in sorted(timed, key=lambda pair: pair[0])]
        fields = {}
    else:
        records, fields = _styled(random, operations)
    if random.random() < 0.3:
        records = [{name: value for name, value in each.items() if value is not None} for each in records]
    for _ in range(random.choice([0, 1, 1, 1, 1, 2, 3])):
        _spoil(records, random)
    return records, fields


def odd_log(seed):
    """Return the text of that log, in any form, and those fields."""
    random = Random(f"form {seed}")
    records, fields = odd_records(seed)
    is_nested = any(type(value) is dict for value in records[1].values())
    forms = [form for form in FORMS if form != "pairs" or not is_nested]
    lines = _text(records, random.choice(forms), random).split("\n")
    if random.random() < 0.1:
        lines.insert(random.randrange(len(lines)), random.choice(ODD_LINES))
    text = "\n".join(lines)
    return text[: -random.randint(1, 20)] if random.random() < 0.03 else text, fields
