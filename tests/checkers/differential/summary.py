"""The logs of campaigns as a table.

python -m tests.checkers.differential.summary FILE...
"""

import json
import sys
from pathlib import Path

from tests.checkers.differential.campaign import Tally
from tests.checkers.differential.every_algorithm import MODELS, algorithms_of
from tests.checkers.differential.sequential_types import TYPES

ALGORITHMS = ("zones", "kernel", "priced")
TITLES = ("data type", "different", "valid", "crashed", "own algorithm", *ALGORITHMS, "whole checker")


def tallies_of(files):
    """Return the tally of each data type."""
    tallies = {}
    for line in (line for file in files for line in Path(file).read_text().splitlines()):
        told = json.loads(line)
        model = TYPES[told.pop("name")].model
        tallies[model] = tallies.get(model, Tally()) + Tally(**told)
    return tallies


def row_of(model, tally):
    """Return the row of a data type; an algorithm that decides fewer than one history in a thousand is left
    out."""
    own = set(algorithms_of(MODELS[model]())) - set(algorithms_of(MODELS["register"]()))
    decided = {
        algorithm: sum(tally.algorithms.get(algorithm, (0, 0))[:2]) for algorithm in (*own, *ALGORITHMS)
    }
    shares = (f"{100 * part / tally.different:.0f} %" for part in (tally.valid, tally.crashed))
    algorithms = (
        decided[algorithm] if decided[algorithm] > tally.different // 1000 else None
        for algorithm in (*own, *ALGORITHMS)
    )
    counts = [*([] if own else [""]), *("" if count is None else f"{count:,}" for count in algorithms)]
    return (model, f"{tally.different:,}", *shares, *counts, f"{tally.proved:,}")


def main():
    tallies = tallies_of(sys.argv[1:])
    rows = [TITLES, ["---"] * len(TITLES)]
    rows += [row_of(model, tallies[model]) for model in MODELS if model in tallies]
    for row in rows:
        sys.stdout.write(f"| {' | '.join(row)} |\n")
    complaints = [text for tally in tallies.values() for text in tally.complaints]
    total = sum(tally.different for tally in tallies.values())
    sys.stdout.write(
        "\n".join(["", f"{total:,} histories, {len(complaints)} disagreements", *complaints]) + "\n"
    )


if __name__ == "__main__":
    main()
