"""Logs with a known verdict in each form, and the ways in which they are cut, packed and damaged.

    python -m tests.histories.saved_logs FIRST_SEED COUNT

counts what becomes of so many logs. It needs only the public interface, so it also runs on other releases.
"""

import bz2
import csv
import gzip
import io
import json
import lzma
import sys
import tempfile
from collections import Counter
from pathlib import Path
from random import Random
from typing import NamedTuple

import splitbrain
from splitbrain.histories.reading import read_files

VALUES = (
    lambda number: number + 1,
    lambda number: f"v{number}",
    lambda number: f"order {number} paid",
    lambda number: f"café{number}",
    lambda number: [number, "a b"],
    lambda number: {f"user{number}": number},
    lambda number: (True, False, 1, 0)[number] if number < 4 else number,
)
KEYS = (("x", "y"), ("lobby", "#news"), ("total", "sum"), (1, 2))
UNRELATED = ("connected to n1", "the leader is now n2, after 3 rounds", "seed=7")
FUNCTIONS = ("read", "write", "get", "put")
LONG = 5100
"""So many operations are more than any batch."""
PACKERS = {
    "gzip": gzip.compress,
    "bzip2": bz2.compress,
    "xz": lzma.compress,
    "padded xz": lambda data: lzma.compress(data) + bytes(4),
}


class Sample(NamedTuple):
    form: str
    header: list[str]
    lines: list[str]
    valid: bool
    has_times: bool

    def content(self, lines=None):
        return "".join(
            f"{line}\n" for line in [*self.header, *(self.lines if lines is None else lines)]
        ).encode()


def _operations(random, count, *, is_broken, values, keys):
    """Yield puts and gets that don't overlap. A broken store answers one get with the value before."""
    stale = random.randrange(count // 4) if is_broken else None
    for number in range(count // 4):
        key = keys[number % 2]
        old, new = values(2 * number), values(2 * number + 1)
        yield from (("put", key, old), ("get", key, old), ("put", key, new))
        yield "get", key, old if number == stale else new


def _records(operations, *, are_events, clock):
    for number, (function, key, value) in enumerate(operations):
        start, end = clock(10 * number + 10), clock(10 * number + 15)
        if not are_events:
            yield {
                "client": number % 3,
                "op": function,
                "key": key,
                "value": value,
                "start": start,
                "end": end,
            }
            continue
        f = {"put": "write", "get": "read"}[function]
        for kind, time in (("invoke", start), ("ok", end)):
            told = None if (f, kind) == ("read", "invoke") else value
            yield {"process": number % 3, "type": kind, "f": f, "key": key, "value": told, "time": time}


def _cell(value):
    return value if type(value) is str else "" if value is None else json.dumps(value)


def _row(cells, separator):
    text = io.StringIO()
    csv.writer(text, delimiter=separator, lineterminator="").writerow(map(_cell, cells))
    return text.getvalue()


def _pairs(record):
    def text(name, value):
        is_bare = type(value) is str and (" " not in value or name in ("start", "end", "time"))
        return value if is_bare else json.dumps(value, ensure_ascii=False)

    return " ".join(f"{name}={text(name, value)}" for name, value in record.items())


def _edn(value):
    if type(value) is dict:
        return f"{{{', '.join(f':{name} {_edn(each)}' for name, each in value.items())}}}"
    if value in ("invoke", "ok", "read", "write"):
        return f":{value}"
    return "nil" if value is None else json.dumps(value, ensure_ascii=False)


def _jepsen(record):
    return "INFO  jepsen.util - " + "\t".join(
        _edn(record[name]) for name in ("process", "type", "f", "value")
    )


LINES = {
    "jsonl": lambda record: json.dumps(record, ensure_ascii=False),
    "JSON in a log": lambda record: f"INFO {json.dumps(record, ensure_ascii=False)}",
    "dicts in a log": lambda record: f"[main] {record!r}",
    "pairs": _pairs,
    "pairs in a log": lambda record: f"2026-03-02 09:00:00 INFO {_pairs(record)}",
    "csv": lambda record: _row(record.values(), ","),
    "tsv": lambda record: _row(record.values(), "\t"),
    "edn": _edn,
    "EDN in a log": lambda record: f"INFO {_edn(record)}",
    "Jepsen's log": _jepsen,
}


def _date(seconds):
    return f"2026-03-02 {seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}"


def sample(seed, count=None):
    random = Random(f"log {seed}")
    form = random.choice(list(LINES))
    is_broken = random.random() < 0.5
    is_jepsens = form == "Jepsen's log"
    values = random.choice(VALUES[:4] if is_jepsens else VALUES)
    keys = ("x", "x") if is_jepsens else random.choice(KEYS)
    operations = _operations(
        random, count or random.choice([4, 8, 12]), is_broken=is_broken, values=values, keys=keys
    )
    are_events = is_jepsens or form == "edn" or random.random() < 0.4
    clock = _date if not are_events and random.random() < 0.3 else int
    records = list(_records(operations, are_events=are_events, clock=clock))
    lines = list(map(LINES[form], records))
    if form.endswith("log"):
        lines.insert(random.randrange(1, len(lines)), random.choice(UNRELATED))
    header = [LINES[form]({name: name for name in records[0]})] if form in ("csv", "tsv") else []
    return Sample(form, header, lines, not is_broken, has_times=not is_jepsens)


def damaged(log, random):
    """Return the kind of a damage to one line, and the content with it.

    Each leaves some trace. No reader could notice another digit, or a last value that is merely shorter.
    """
    lines = list(log.lines)
    place = random.randrange(len(lines))
    line = lines[place]
    cut = random.randrange(1, len(line))
    kind = random.choice(["lost start"] * 3 + ["lost end", "split", "joined", "marked", "zeros", "byte"])
    if kind == "lost start":
        lines[place] = line[cut:]
    elif kind == "lost end":
        last_cell = max(map(line.rfind, "=,\t"))
        lines[place] = line[: min(cut, last_cell) if last_cell > 0 else cut]
    elif kind == "split":
        has_long_strings = log.header or log.form == "edn"  # they may have several lines
        cut = 1 if has_long_strings and '"' in line[:cut] else cut
        lines[place : place + 1] = [line[:cut], line[cut:]]
    elif kind == "joined":
        lines[place : place + 2] = ["".join(lines[place : place + 2])]
    elif kind == "marked":
        lines[place] = random.choice(["#", "# ", "// ", ";; ", "-- "]) + line
    elif kind == "zeros":
        lines[place] = "\0" * len(line)
    else:
        lines[place] = line.replace("é", "\x01", 1)
    return kind, log.content(lines).replace(b"\x01", b"\xe9")


def in_files(log, random):
    """Return the contents of two or three files. No operation is in two, and each file has one."""
    ends = [
        at + 1 for at, line in enumerate(log.lines[:-1]) if "invoke" not in line and line not in UNRELATED
    ]
    ends = [at for at in ends if log.lines[at] not in UNRELATED]
    cuts = sorted(random.sample(ends, min(len(ends), random.choice([1, 2]))))
    return [log.content(log.lines[start:end]) for start, end in zip([0, *cuts], [*cuts, None], strict=True)]


def packed(log, random):
    """Return the content as two streams, which meet at any byte."""
    content = log.content()
    cut = random.randrange(1, len(content))
    pack = random.choice(list(PACKERS.values()))
    return pack(content[:cut]) + pack(content[cut:])


def verdict_of(folder, *contents):
    """Return True, False, or None for a question or a refusal. Several contents are one history."""
    folder = Path(tempfile.mkdtemp(dir=folder))
    files = [folder / f"client-{number}.log" for number in range(len(contents))]
    for file, content in zip(files, contents, strict=True):
        file.write_bytes(content)
    try:
        valid = splitbrain.check(read_files(files, data_types=[FUNCTIONS]) if files[1:] else files[0]).valid
    except (splitbrain.HistoryError, splitbrain.UsageError):
        return None
    return None if valid == "unknown" else valid


def fates(seed, folder, count=None):
    """Yield each way in which a log is saved, with what becomes of it: right, asked or wrong."""
    log = sample(seed, count)
    random = Random(f"saved {seed}")
    kind, with_damage = damaged(log, random)
    ways = {"clean": [log.content()], "packed": [packed(log, random)], f"damaged: {kind}": [with_damage]}
    if log.has_times:
        ways["in files"] = in_files(log, random)
    for way, contents in ways.items():
        valid = verdict_of(folder, *contents)
        yield way, "asked" if valid is None else "right" if valid == log.valid else f"wrong {valid}"


def main(first, count):
    counts = Counter()
    for seed in range(first, first + count):
        with tempfile.TemporaryDirectory() as folder:
            try:
                found = list(fates(seed, folder, LONG if seed % 500 == 499 else None))
            except Exception as error:  # noqa: BLE001 - it is counted
                found = [("any", f"traceback {type(error).__name__}")]
        for way, fate in found:
            counts[way.partition(":")[0], fate] += 1
            if fate != "right" and not (fate == "asked" and way.startswith("damaged")):
                sys.stderr.write(f"{seed} {sample(seed).form} {way} {fate}\n")
    for (way, fate), amount in sorted(counts.items()):
        sys.stdout.write(f"{way:10} {fate:14} {amount:,}\n")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
