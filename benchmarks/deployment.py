"""The time until a run's first operation, here and in another installation, measured in turn.

    python benchmarks/deployment.py OTHER_PYTHON [--rounds 9] -- ./db.toml --hosts FILE

The words after `--` are those of `splitbrain run`. The hosts need what the other version expects of them.
A first round fills their caches and is not counted, so this is the cost of a deployment that changes nothing.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from machine import machine


def seconds_to_first_operation(python: str, words: list[str]) -> float:
    """Make a short run, and watch for the first line of its history."""
    with tempfile.TemporaryDirectory() as store, tempfile.TemporaryFile("w+") as output:
        command = [python, "-m", "splitbrain", "run", "--faults=none", "--time-limit=1", "--rate=50", *words]
        began = time.monotonic()
        with subprocess.Popen([*command, "--store", store], stdout=output, stderr=output) as run:
            while run.poll() is None:
                if any(file.stat().st_size for file in Path(store).glob("*/latest/history.jsonl")):
                    return time.monotonic() - began
                time.sleep(0.01)
        output.seek(0)
        sys.exit(f"The run of {python} sent no operation:\n{output.read()}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("other_python")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("words", nargs="+")
    asked = parser.parse_args()
    _, *rounds = (
        [seconds_to_first_operation(python, asked.words) for python in (sys.executable, asked.other_python)]
        for _ in range(1 + asked.rounds)
    )
    ours, theirs = map(median, zip(*rounds, strict=True))
    ratios = [here / there for here, there in rounds]
    print(f"{machine()}, load {os.getloadavg()[0]:.1f}")
    print(f"Until the first operation: {ours:.2f} s here, {theirs:.2f} s there.")
    print(
        f"Ratio: {median(ratios):.2f} (from {min(ratios):.2f} to {max(ratios):.2f} in {len(ratios)} rounds)"
    )


if __name__ == "__main__":
    main()
