"""Random histories, written in each format after changes that must not change their verdict.

python -m tests.histories.rewritten 100000     so many for each format
"""

import csv
import io
import json
import sys
import tempfile
from functools import cache
from pathlib import Path
from random import Random
from typing import NamedTuple

import splitbrain

WORDS = [
    "failed",
    "done",
    "ok",
    "timeout",
    "Done",
    "error",
    "one ",
    " one",
    "a, b",
    "x" * 70 + "1",
    "x" * 70 + "2",
]
NAMES = [*WORDS, "1.1", "1.10", 1, "1", 0, 7, "setup", "worker-7"]
SCALES = [(1, 0), (1, -3), (1, -1000), (1000, 10**15), (0.001, 0.5), (1e-12, 0), (10**19, 0)]
NEVER = [None, 2**63 - 1, 1e30, 1.7976931348623157e308]


class Op(NamedTuple):
    client: object
    f: str
    key: object
    value: object
    start: float
    end: float | None


def draw(random):
    """Return a few clients' operations on a coarse clock. A write and a read of one key complete."""
    operations = []
    written = {0: [None], 1: [None]}
    for client in range(random.randint(2, 3)):
        time = random.randint(0, 2)
        for place in range(random.randint(1, 3)):
            key = int(random.random() < 0.3)
            end = time + random.choice([0, 1, 1, 2]) + (place == 0)
            first = place == 0 and client < 2
            key = 0 if first else key
            writes = client == 0 if first else random.random() < 0.5
            crashed = writes and not first and random.random() < 0.15
            value = len(operations) + 100 if writes else None
            written[key] += [value] if writes else []
            operations.append(
                Op(client, "write" if writes else "read", key, value, time, None if crashed else end)
            )
            time = end + random.choice([0, 0, 1]) + (end == time)
    return [
        each._replace(value=random.choice(written[each.key][-2:])) if each.f == "read" else each
        for each in operations
    ]


def is_linearizable(operations):
    """Try every order that respects real time and each client's own order."""

    def precedes(one, other):
        a, b = operations[one], operations[other]
        return a.end is not None and (a.end < b.start or (a.client == b.client and one < other))

    @cache
    def search(left, state):
        if all(operations[each].end is None for each in left):
            return True
        for each in left:
            _, f, key, value, *_ = operations[each]
            if not any(precedes(other, each) for other in left) and (f == "write" or state[key] == value):
                after = (*state[:key], value, *state[key + 1 :])
                if search(left - {each}, after):
                    return True
        return False

    return search(frozenset(range(len(operations))), (None, None, None))


def changed(operations, random):
    """Add an unrelated write at an instant in use, rename everything one to one, and move all times."""
    if random.random() < 0.5:
        instant = random.choice(operations).start
        operations = [*operations, Op(9, "write", 2, 99, instant, instant + random.randint(0, 2))]
    for field in ("client", "key", "value"):
        old = list(
            dict.fromkeys(getattr(each, field) for each in operations if getattr(each, field) is not None)
        )
        new = dict(zip(old, random.sample(NAMES, len(old)), strict=True))
        operations = [each._replace(**{field: new.get(getattr(each, field))}) for each in operations]
    scale, shift = random.choice(SCALES)
    is_spread = len({each.start for each in operations}) > 1
    never = random.choice(NEVER if scale < 10**6 and is_spread else [None])
    return [
        each._replace(
            start=each.start * scale + shift, end=never if each.end is None else each.end * scale + shift
        )
        for each in operations
    ], never


def cell(value):
    """Return a cell as people type it: quotes only where they are needed."""
    if isinstance(value, str) and (value == "1" or value != value.strip() or "," in value):
        return f'"{value}"'
    return "" if value is None else str(value)


def table(operations, _):
    return "\n".join(["client,op,key,value,start,end", *(",".join(map(cell, each)) for each in operations)])


def table_with_results(operations, _):
    rows = [
        (*each[:3], *((None, each.value) if each.f == "read" else (each.value, None)), *each[4:])
        for each in operations
    ]
    return "\n".join(["client;op;key;value;result;start;end", *(";".join(map(cell, each)) for each in rows)])


def spreadsheet(operations, _):
    """Every cell is quoted, so a string that looks like a number is written as JSON."""
    text = io.StringIO()
    rows = [[json.dumps(value) if value == "1" else value for value in each] for each in operations]
    csv.writer(text, quoting=csv.QUOTE_ALL).writerows(
        [["Client", "Op", "Key", "Value", "Start", "End"], *rows]
    )
    return text.getvalue()


def porcupine(operations, _):
    return json.dumps(
        [
            {
                "ClientId": client,
                "Input": {"Op": f, "Key": key, "Value": None if f == "read" else value},
                "Call": start,
                "Output": {"Value": value if f == "read" else None},
                "Return": end,
            }
            for client, f, key, value, start, end in operations
        ]
    )


def pairs(operations, _):
    def text(value):
        return "<nil>" if value is None else json.dumps(value) if isinstance(value, str) else value

    return "\n".join(
        f"INFO client={text(client)} op={f} key={text(key)} value={text(value)} start={start}"
        f" end={'' if end is None else end} err=<nil>"
        for client, f, key, value, start, end in operations
    )


def log(operations, _):
    lines = [
        json.dumps(dict(zip(("client", "op", "key", "value", "start", "end"), each, strict=True)))
        for each in operations
    ]
    return "\n".join(['INFO config {"nodes": 3}', *(f"DEBUG {line}" for line in lines)])


def events(operations, never):
    """Return invocations and completions, in one of the orders that their times allow."""
    found = []
    for number, (client, f, key, value, start, end) in enumerate(operations):
        common = {"process": client, "f": f, "key": key}
        crashed = end is None or end == never
        found.append((start, number, {**common, "type": "invoke", "value": None if f == "read" else value}))
        found.append(
            (
                start if crashed else end,
                number,
                {**common, "type": "info" if crashed else "ok", "value": value},
            )
        )
    return [(time, entry) for time, _, entry in sorted(found, key=lambda each: each[:2])]


def json_lines(operations, never):
    return "\n".join(json.dumps(entry) for _, entry in events(operations, never))


def edn(operations, never):
    numbers = {}
    return "\n".join(
        f"{{:process {numbers.setdefault(repr(each['process']), len(numbers))}"
        f" :type :{each['type']} :f :{each['f']}"
        f" :key {json.dumps(each['key'])} :value {json.dumps(each['value']).replace('null', 'nil')}}}"
        for _, each in events(operations, never)
    )


def table_of_events(operations, never):
    names = ("process", "type", "f", "key", "value")
    rows = (",".join(cell(each[name]) for name in names) for _, each in events(operations, never))
    return "\n".join([",".join(names), *rows])


BY_TIME = [table, table_with_results, spreadsheet, porcupine, pairs, log]
BY_LINES = [json_lines, edn, table_of_events]
FORMATS = {each.__name__: each for each in (*BY_TIME, *BY_LINES)}


def by_lines(operations):
    """Return the operations with the positions of their events for times."""
    numbered = [each._replace(client=number) for number, each in enumerate(operations)]
    places = {
        (each["process"], each["type"]): place for place, (_, each) in enumerate(events(numbered, None))
    }
    return [
        each._replace(start=places[number, "invoke"], end=places.get((number, "ok")))
        for number, each in enumerate(operations)
    ]


def disagreement(name, seed, folder):
    """Return the file and both verdicts if they differ."""
    random = Random(seed)
    write = FORMATS[name]
    operations = draw(random)
    expected = is_linearizable(operations if write in BY_TIME else by_lines(operations))
    operations, never = changed(operations, random)
    if write in BY_TIME:
        random.shuffle(operations)
    file = folder / "history"
    file.write_text(text := write(operations, never) + "\n")
    try:
        # No other interpretation is tried of what the caller states.
        verdict = splitbrain.check(file, "register", initial=None, numbers="exact")
    except splitbrain.HistoryError as error:
        return f"seed {seed}: {error}\n{text}"
    excused = not expected and verdict.valid == "unknown" and "The history is valid if" in verdict.reason
    if verdict.valid is expected or (excused and "equal time stamps" not in verdict.reason):
        return None
    return f"seed {seed}: expected {expected}, got {verdict.valid}: {verdict.reason}\n{text}"


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        for format_name in FORMATS:
            wrong = list(
                filter(None, (disagreement(format_name, n, Path(scratch)) for n in range(int(sys.argv[1]))))
            )
            print(f"{format_name}: {len(wrong)} disagreements", *wrong[:2], sep="\n", flush=True)  # noqa: T201
