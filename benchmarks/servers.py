"""Whether real databases give the known results: each row of the manual's catalog, several times.

    python benchmarks/servers.py [WORD...] [--tries 5] [--results servers.jsonl]

A word chooses the rows whose command contains it. Runs go one at a time and mostly wait. What is done is
kept in --results, so the next call goes on.

To be reached: each row has its verdict in 4 of 5 runs of at most 90 s,
no valid row is ever invalid, and the first operation comes at most 20 s after the command.
"""

from __future__ import annotations

import argparse
import json
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

from machine import machine
from saved_results import keep, read

PAGE = Path(__file__).parents[1] / "docs/reference/catalog/databases.md"
ROW = re.compile(r"^\| `splitbrain run (.+?)` \| (?:valid|invalid: .*?`(.+?)`)", re.MULTILINE)
SHARE, LONGEST_RUN, LONGEST_START = 0.8, 90, 20


class Row(NamedTuple):
    """The arguments of `splitbrain run`, and the words of the expected violation; none if it is valid."""

    arguments: str
    words: str

    def came_out(self, result: dict[str, Any]) -> bool:
        """Tell whether a run had the row's verdict."""
        if not self.words:
            return result["code"] == 0
        return result["code"] == 1 and any(self.words in each for each in result["violations"])


def rows() -> list[Row]:
    """Return the rows of the page's tables."""
    return [Row(*each) for each in ROW.findall(PAGE.read_text(encoding="utf-8"))]


def attempt(row: Row, seed: int, misses: Path) -> dict[str, Any]:
    """Run a row once and return what it came to. A run with another verdict is kept in `misses`."""
    command = [
        sys.executable,
        "-m",
        "splitbrain",
        "run",
        *row.arguments.split(),
        "--seed",
        str(seed),
        "--json",
    ]
    with tempfile.TemporaryDirectory() as store:
        began = time.monotonic()
        first = None
        with (
            tempfile.TemporaryFile() as out,
            subprocess.Popen([*command, "--store", store], stdout=out) as run,
        ):
            while first is None and run.poll() is None:
                if any(each.stat().st_size for each in Path(store).glob("*/*/history.jsonl")):
                    first = time.monotonic() - began
                time.sleep(0.1)
            run.wait()
            out.seek(0)
            verdict = json.loads(out.read() or "{}")
        result = {
            "arguments": row.arguments,
            "seed": seed,
            "code": run.returncode,
            "violations": [f"{each['kind']} {each['summary']}" for each in verdict.get("violations", ())],
            "reason": verdict.get("reason"),
            "seconds": round(time.monotonic() - began, 1),
            "first_operation": round(first or time.monotonic() - began, 1),
        }
        if not row.came_out(result):
            name = re.sub(r"\W+", "-", f"{row.arguments} {seed}")
            shutil.copytree(store, misses / name, symlinks=True, dirs_exist_ok=True)
    return result


def summary(row: Row, runs: list[dict[str, Any]]) -> tuple[str, bool]:
    """Return a row's line of the table, and whether its figures were reached."""
    came_out = sum(map(row.came_out, runs))
    wrongly_invalid = 0 if row.words else sum(each["code"] == 1 for each in runs)
    longest = max(each["seconds"] for each in runs)
    starts = [each["first_operation"] for each in runs]
    others = f", {wrongly_invalid} invalid" if wrongly_invalid else ""
    line = (
        f"| `{row.arguments}` | {row.words or 'valid'} | {came_out} of {len(runs)}{others} | {longest:.0f} s "
        f"| {median(starts):.1f} s, {max(starts):.1f} s |"
    )
    in_time = longest <= LONGEST_RUN and max(starts) <= LONGEST_START
    return line, came_out >= SHARE * len(runs) and not wrongly_invalid and in_time


def main() -> int:
    """Make the runs that are missing, and print a table of all; exit 1 if a figure was missed."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("words", nargs="*", metavar="WORD")
    parser.add_argument("--tries", type=int, default=5)
    parser.add_argument("--results", type=Path, default=Path("servers.jsonl"))
    parser.add_argument("--misses", type=Path, default=Path("store/misses"), help="for runs that missed")
    asked = parser.parse_args()
    chosen = [row for row in rows() if not asked.words or any(word in row.arguments for word in asked.words)]
    for seed in range(1, asked.tries + 1):
        for row in chosen:
            if all(
                (each["arguments"], each["seed"]) != (row.arguments, seed) for each in read(asked.results)
            ):
                keep(asked.results, attempt(row, seed, asked.misses))
    print(machine(), end="\n\n")
    print("| splitbrain run | expected | came out | longest run | first operation: median, most |")
    print("|---" * 5 + "|")
    missed = 0
    for row in chosen:
        if runs := [each for each in read(asked.results) if each["arguments"] == row.arguments]:
            line, reached = summary(row, runs)
            missed += not reached
            print(line)
    print(f"\nRows that missed a figure: {missed}.")
    return bool(missed)


if __name__ == "__main__":
    sys.exit(main())
