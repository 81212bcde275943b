"""Compares every isolation level with the oracle on very many small histories.

    python -m tests.checkers.isolation.campaign 1000000 --log FILE

compares so many histories of lists and as many of registers, and appends a line of JSON to the file for each
hundred. A run that was stopped goes on behind the last line; several may share a file if each has its own
`--only`. Whatever the file holds already is counted. Exit code 1 if the checker and the oracle disagreed.
"""

import argparse
import json
import sys
from collections import Counter
from pathlib import Path

from tests.checkers.isolation.every_level import compare

BATCH = 100


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("count", type=int)
    parser.add_argument("--only", choices=("lists", "registers"))
    parser.add_argument("--log", type=Path, required=True)
    asked = parser.parse_args()
    for on in (asked.only,) if asked.only else ("lists", "registers"):
        for first in range(_done(asked.log, on), asked.count, BATCH):
            line = _compared(on, range(first, min(first + BATCH, asked.count)))
            with asked.log.open("a") as log:
                log.write(json.dumps(line) + "\n")
    return _summary(asked.log)


def _lines(log):
    return [json.loads(line) for line in log.read_text().splitlines()] if log.exists() else []


def _done(log, on):
    return max((line["until"] for line in _lines(log) if line["on"] == on), default=0)


def _compared(on, seeds):
    """Compare a batch; where it fails, find the seeds that do."""
    try:
        told = compare(seeds, lists=on == "lists")
        complaints = []
    except AssertionError as error:
        told = Counter()
        complaints = [str(error).splitlines()[0]]
    counts = {f"{level} {'holds' if holds else 'fails'}": count for (level, holds), count in told.items()}
    return {"on": on, "until": seeds.stop, "count": len(seeds), "told": counts, "complaints": complaints}


def _summary(log):
    """Tell how many histories were compared, and how often each level held."""
    complaints = []
    for on in ("lists", "registers"):
        lines = [line for line in _lines(log) if line["on"] == on]
        told = sum((Counter(line["told"]) for line in lines), Counter())
        complaints += [each for line in lines for each in line["complaints"]]
        sys.stdout.write(f"{on}: {sum(line['count'] for line in lines):,} histories\n")
        sys.stdout.writelines(f"  {name}: {count:,}\n" for name, count in sorted(told.items()))
    sys.stdout.write("\n".join([f"{len(complaints)} disagreements", *complaints, ""]))
    return 1 if complaints else 0


if __name__ == "__main__":
    raise SystemExit(main())
