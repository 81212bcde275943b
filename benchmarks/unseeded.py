"""How many of the bugs in new_bugs/ does `splitbrain explore` find with its default options?

    python benchmarks/unseeded.py [FILE...] [--seeds 600] [--seed 0] [--command SPLITBRAIN]

Each is a mistake from a published report, written by someone who had not seen the search. Once the search
is tuned on them they measure nothing, and others have to be written. tests/systems proves each one real.
"""

from __future__ import annotations

import argparse
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from machine import machine
from splitbrain.support.workers import cores

BUGS = Path(__file__).with_name("new_bugs")
SYSTEM = re.compile(r"^class (\w+)\(\w+\):\n(?:(?: .*)?\n)*? +bugs\b.*= \(\)", re.MULTILINE)


def explore(file: Path, asked: argparse.Namespace) -> dict[str, Any]:
    """Return the verdict of a search of the system in a file."""
    (system,) = SYSTEM.findall(file.read_text(encoding="utf-8"))
    options = [f"--{name}={getattr(asked, name)}" for name in ("seeds", "seed", "jobs")]
    with tempfile.TemporaryDirectory() as store:
        command = [
            asked.command,
            "explore",
            f"{file.resolve()}:{system}",
            *options,
            "--store",
            store,
            "--json",
        ]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    if not done.stdout:
        sys.exit(f"{file}: {done.stderr.strip()}")
    return dict(json.loads(done.stdout))


def main() -> None:
    """Print a row for each bug, and how many were found."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE", default=sorted(BUGS.glob("*.py")))
    parser.add_argument("--seeds", type=int, default=600)
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--jobs", type=int, default=cores())
    parser.add_argument("--command", default=str(Path(sys.executable).with_name("splitbrain")))
    asked = parser.parse_args()
    print(f"{machine()}\n\n| bug | seeds until it was found | violation |\n|---|---|---|")
    found = 0
    for file in asked.files:
        violations = explore(file, asked)["violations"]
        seeds = [seed - asked.seed + 1 for each in violations for seed in each["seeds"]]
        kinds = ", ".join(each["kind"] for each in violations)
        print(f"| {file.stem} | {min(seeds, default='not found')} | {kinds} |", flush=True)
        found += bool(violations)
    print(f"\n{found} of {len(asked.files)} found within {asked.seeds} seeds")


if __name__ == "__main__":
    main()
