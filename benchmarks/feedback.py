"""Does the search with feedback find more than plain seeds, in the same processor time?

    python benchmarks/feedback.py [FILE...] [--seconds 120] [--release PYTHON] [--mutants SYSTEM...]

Searches each bug in held_out_bugs/ on one core: with plain seeds, and then as `--guided` does. `--release`
names the interpreter of another installation, whose plain seeds are measured instead of this one's. The pilot
runs are the same for both searches, so they are made once and not counted.

The bugs were written after the search was frozen. Once it is tuned on them, they measure nothing.
"""

from __future__ import annotations

import argparse
import json
import pickle
import subprocess
import sys
import tempfile
from contextlib import nullcontext, suppress
from importlib import import_module
from pathlib import Path
from time import process_time
from typing import Any

from machine import machine

BUGS = Path(__file__).with_name("held_out_bugs")


class OutOfTimeError(Exception):
    """Ends a search that has used its processor time."""


def search(order: dict[str, Any]) -> dict[str, Any]:
    """Make one search in this process, by the names that every release has."""
    explore = import_module("splitbrain.explore.explore")
    limits = import_module("splitbrain.explore.generate.space").Limits()
    system, pilots = order["system"], Path(order["pilots"])
    if not pilots.exists():
        pilots.write_bytes(pickle.dumps(explore.plan_campaign(system, (), limits).vocabulary))
    task = explore.Task(system, (), limits, pickle.loads(pilots.read_bytes()), sample=0)  # noqa: S301  our own
    mutated: Any = nullcontext()
    if "mutant" in order:
        mutants = import_module("splitbrain.mutate.search").select(system, limits, sample=order["sample"])
        mutated = mutants[order["mutant"]].applied()
    result: dict[str, Any] = {"runs": 0, "seconds": 0.0, "kinds": []}
    begun = process_time()

    def progress(tally: Any) -> None:
        if (seconds := process_time() - begun) > order["seconds"]:
            raise OutOfTimeError
        kinds = [kind for each in tally.findings for kind in each.kinds]
        result.update(runs=tally.runs, seconds=round(seconds, 1), kinds=["HANG"] if tally.stuck else kinds)

    with mutated, suppress(OutOfTimeError):
        explore.explore(task, first=order["seed"], progress=progress, **order["options"])
    return result


def cell(python: str, order: dict[str, Any]) -> str:
    """Make a search in a new process, and describe its result."""
    command = [python, "-W", "ignore", __file__, "--order", json.dumps(order)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        return f"failed: {done.stderr.strip().splitlines()[-1]}"
    result = json.loads(done.stdout)
    if not result["kinds"]:
        return f"not in {result['runs']} runs"
    return f"{', '.join(result['kinds'])} in run {result['runs']}, {result['seconds']} s"


def main() -> None:
    """Print a row for each bug or mutant."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE", default=sorted(BUGS.glob("*.py")))
    parser.add_argument("--seconds", type=float, default=120.0, help="of processor time for each search")
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--release", metavar="PYTHON", default=sys.executable)
    parser.add_argument(
        "--mutants", nargs="+", metavar="SYSTEM", help="search these systems' mutants instead"
    )
    parser.add_argument("--sample", type=int, default=8, help="mutants of each system")
    parser.add_argument("--order", help=argparse.SUPPRESS)
    asked = parser.parse_args()
    if asked.order:
        print(json.dumps(search(json.loads(asked.order))))
        return
    subjects: dict[str, dict[str, Any]] = {
        f"{system} {number}": {"system": system, "mutant": number, "sample": asked.sample}
        for system in asked.mutants or ()
        for number in range(asked.sample)
    } or {
        each.stem: {"system": f"{each.resolve()}:{each.stem.title().replace('_', '')}"}
        for each in asked.files
    }
    print(f"{machine()}; {asked.seconds:g} s each\n\n| bug | plain seeds | guided |\n|---|---|---|")
    with tempfile.TemporaryDirectory() as folder:
        for name, subject in subjects.items():
            order = {**subject, "seconds": asked.seconds, "seed": asked.seed}
            order["pilots"] = f"{folder}/{name.split()[0]}"
            plain = cell(asked.release, {**order, "options": {}})
            guided = cell(sys.executable, {**order, "options": {"guided": True}})
            print(f"| {name} | {plain} | {guided} |", flush=True)


if __name__ == "__main__":
    main()
