"""What does a bound on staleness cost, and what does it cost to find the least one?

    python benchmarks/staleness.py [--operations 100000] [--rounds 3]

The store's reads lag by up to half a second. Its check under a bound of one second runs in turn with the
plain check of the same store without a lag. The least bound is searched for in a fifth of the operations,
and its time includes finding the violation. Each figure is the least processor time of a whole command.
Exit code 1 if a verdict is not the expected one.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path

from compare import OURS, run
from lagging_histories import lagging
from made_up_histories import as_json_lines

LAG, BOUND = 0.5, "1s"
VALUES = {"unique": 0, "100": 100, "5": 5}
VERDICTS = {0: "VALID", 1: "INVALID", 2: "UNKNOWN"}


def measure(operations: int, values: int, rounds: int, folder: Path) -> tuple[list[float], list[int]]:
    """Return the seconds and the exit codes of the plain check, the bounded one and the failing one."""
    commands = []
    for name, count, lag, options in (
        ("fresh", operations, 0, []),
        ("lagging", operations, LAG, ["--max-staleness", BOUND]),
        ("short", operations // 5, LAG, []),
    ):
        file = folder / f"{name}.jsonl"
        file.write_text(as_json_lines(iter(lagging(count, lag, values=values))))
        commands.append([OURS, "check", *options, file.name])
    used = [[run(command, folder) for command in commands] for _ in range(rounds)]
    least = [min(of_command) for of_command in zip(*used, strict=True)]
    return [each.seconds for each in least], [each.code for each in least]


def main() -> int:
    """Print a row for each number of values; return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--operations", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    print("| values | plain check (s) | under a bound (s) | ratio | verdict | least bound (s) |")
    print("|---|---|---|---|---|---|")
    is_right = True
    with tempfile.TemporaryDirectory() as folder:
        for name, values in VALUES.items():
            (plain, bounded, failing), codes = measure(asked.operations, values, asked.rounds, Path(folder))
            is_right &= codes == [0, 0, 1]
            verdict = VERDICTS.get(codes[1], "error")
            ratio = bounded / plain
            print(f"| {name} | {plain:.2f} | {bounded:.2f} | {ratio:.1f} | {verdict} | {failing:.2f} |")
    return int(not is_right)


if __name__ == "__main__":
    sys.exit(main())
