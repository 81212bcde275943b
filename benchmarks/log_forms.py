"""One history in each form that users bring: processor time and peak memory, beside our own JSON lines.

    python benchmarks/log_forms.py [--operations 100000 1000000] [--porcupine COMMAND] [--only WORD]
                                   [--rounds 3] [--directory DIR] [--write PAGE]

The history is that of a correct key-value store with five clients. The commands run in turn, and each figure
is the least of the rounds. A row of Python gives the time of the call, as a ratio to the same call with a
file. `--porcupine` is the program of `porcupine/`. Exit code 1 if a check does not pass.
"""

from __future__ import annotations

import argparse
import json
import re
import shlex
import subprocess
import sys
import tempfile
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from compare import OURS, Used, package, run
from machine import machine
from made_up_histories import key_value, list_append

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    Line = dict[str, Any]

START = datetime(2026, 3, 2, 9, tzinfo=UTC)
MARK = "<!-- benchmarks/log_forms.py -->"
OUT = "converted.edn"


def date(nanoseconds: int) -> str:
    moment = START + timedelta(microseconds=nanoseconds // 1000)
    return moment.isoformat(timespec="microseconds").replace("+00:00", "Z")


def whole(operations: int) -> Iterator[Line]:
    """Yield each operation when it ends."""
    begun = {}
    for line in key_value(operations):
        if line["type"] == "invoke":
            begun[line["process"]] = line
        else:
            asked = begun.pop(line["process"])
            request = {
                "op": "set" if line["f"] == "write" else "get",
                "key": line["key"],
                "value": asked["value"],
            }
            result = None if line["f"] == "write" else line["value"]
            yield {
                **request,
                "client": line["process"],
                "start": asked["time"],
                "end": line["time"],
                "result": result,
            }


def table(operations: int) -> Iterator[str]:
    yield "client,start,end,op,key,value"
    for each in whole(operations):
        value = each["value"] or each["result"] or ""
        yield f"{each['client']},{date(each['start'])},{date(each['end'])},{each['op']},{each['key']},{value}"


def porcupine(operations: int) -> Iterator[str]:
    for number, each in enumerate(whole(operations)):
        asked = {
            "ClientId": each["client"],
            "Input": {"Op": each["op"], "Key": each["key"], "Value": each["value"]},
        }
        rest = {"Call": each["start"], "Output": {"Value": each["result"]}, "Return": each["end"]}
        yield "[" * (number == 0) + json.dumps(asked | rest) + ("," if number < operations - 1 else "]")


def nested(operations: int) -> Iterator[str]:
    for each in whole(operations):
        frame = {"client": each["client"], "start": date(each["start"]), "end": date(each["end"])}
        request = {name: each[name] for name in ("op", "key", "value")}
        yield json.dumps(frame | {"request": request, "response": {"status": "ok", "value": each["result"]}})


def pairs(operations: int) -> Iterator[str]:
    for line in key_value(operations):
        frame = f"time={date(line['time'])} level=info client={line['process']} type={line['type']}"
        yield f"{frame} op={line['f']} key={line['key']} value={line['value'] or 'null'}"


FILES: dict[str, Callable[[int], Iterator[str]]] = {
    "native.jsonl": lambda operations: map(json.dumps, key_value(operations)),
    "transactions.jsonl": lambda operations: map(json.dumps, list_append(operations)),
    "table.csv": table,
    "porcupine.json": porcupine,
    "nested.jsonl": nested,
    "pairs.log": pairs,
}
CHECKS = {
    "our JSON lines": "native.jsonl",
    "a table with dates": "table.csv",
    "Porcupine's JSON": "porcupine.json",
    "nested JSON lines with dates": "nested.jsonl",
    "`name=value` pairs with dates": "pairs.log",
}
CALLS = {
    "Python: a list": ("native.jsonl", "list"),
    "Python: an iterator": ("native.jsonl", "iterator"),
    "Python: a list of transactions": ("transactions.jsonl", "list"),
}
MAX_OPERATIONS_IN_PYTHON = 100_000
"""A longer list of transactions takes gigabytes before it is checked."""


def call(file: Path, form: str, rounds: int) -> None:
    """Print the seconds of `splitbrain.check` with a file's entries, and with the file."""
    import splitbrain

    def seconds(history: Any) -> float:
        began = time.process_time()
        if splitbrain.check(history).valid is not True:
            sys.exit(1)
        return time.process_time() - began

    seconds(file)  # it loads the modules
    entries = list(map(json.loads, file.read_text(encoding="utf-8").splitlines()))
    both = [(seconds(entries if form == "list" else iter(entries)), seconds(file)) for _ in range(rounds)]
    print(*map(min, zip(*both, strict=True)))


def made(name: str, operations: int, directory: Path) -> str:
    file = directory / f"{operations}-{name}"
    if not file.exists():
        with file.open("w", encoding="utf-8") as lines:
            lines.writelines(f"{line}\n" for line in FILES[name](operations))
    return str(file)


def rows(operations: int, asked: argparse.Namespace, directory: Path) -> Iterator[str]:
    """Yield the table's rows for one length of the history."""
    commands = {form: ([OURS, "check"], name) for form, name in CHECKS.items()}
    if asked.porcupine:
        commands["Porcupine itself, on its JSON"] = (shlex.split(asked.porcupine), "porcupine.json")
    commands["`convert` of our JSON lines to EDN"] = ([OURS, "convert"], "native.jsonl")
    ours = next(iter(commands))
    used: dict[str, list[Used]] = {
        form: [] for form in commands if form == ours or re.search(asked.only, form)
    }
    for form in [*used] * asked.rounds:
        command, name = commands[form]
        (directory / OUT).unlink(missing_ok=True)
        used[form].append(
            run([*command, made(name, operations, directory), *[OUT] * ("convert" in command)], directory)
        )
        if used[form][-1].code:
            sys.exit(f"The row of {form} ended with the exit code {used[form][-1].code}.")
    base = min(used[ours])
    for form, rounds in used.items():
        seconds, megabytes, _ = min(rounds)
        memory = f"{megabytes:,.0f} | {megabytes / base.megabytes:.1f}"
        yield f"| {form} | {operations:,} | {seconds:.2f} | {seconds / base.seconds:.1f} | {memory} |"
    for form, (name, kind) in CALLS.items():
        if re.search(asked.only, form) and operations <= MAX_OPERATIONS_IN_PYTHON:
            arguments = ["--call", made(name, operations, directory), kind, "--rounds", str(asked.rounds)]
            seconds, of_file = map(
                float, subprocess.check_output([sys.executable, __file__, *arguments]).split()
            )
            yield f"| {form} | {operations:,} | {seconds:.2f} | {seconds / of_file:.1f} | | |"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--operations", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--porcupine", metavar="COMMAND")
    parser.add_argument("--only", default="", help="a pattern for the forms")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--directory", type=Path, help="where the logs are kept for the next time")
    parser.add_argument("--write", type=Path, metavar="PAGE", help="renew the table of this page")
    parser.add_argument("--call", nargs=2, help=argparse.SUPPRESS)
    asked = parser.parse_args()
    if asked.call:
        call(Path(asked.call[0]), asked.call[1], asked.rounds)
        return
    subprocess.run([sys.executable, "-m", "compileall", "-qq", package()], check=False)  # as pip does
    lines = ["| form | operations | time (s) | ratio | memory (MB) | ratio |", "|---|---|---|---|---|---|"]
    print(machine(), "", *lines, sep="\n")
    with tempfile.TemporaryDirectory() as temporary:
        directory = (asked.directory or Path(temporary)).resolve()
        directory.mkdir(parents=True, exist_ok=True)
        for row in (row for operations in asked.operations for row in rows(operations, asked, directory)):
            print(row, flush=True)
            lines.append(row)
    if asked.write:
        before, _, after = asked.write.read_text(encoding="utf-8").split(MARK)
        asked.write.write_text("\n".join([before + MARK, *lines, MARK + after]), encoding="utf-8")


if __name__ == "__main__":
    main()
