"""Whether a system without a seeded bug is ever accused.

    python benchmarks/alarms.py [SYSTEM...] [--seeds 10000] [--runs 10] [--results FILE]

A row for each system, all registered ones when none is named: `--seeds` simulated runs, and `--runs`
on local processes under the faults that it tolerates. That takes hours, so the systems take turns, what is
done is kept in --results, and the next call goes on. The goal is no alarm in 10,000 seeds and ten runs each.
"""

from __future__ import annotations

import argparse
import json
import resource
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from machine import machine, peak_memory_mb
from one_core import search, side_by_side
from saved_results import keep, read
from splitbrain.plugins import registry
from splitbrain.support.resources import cores

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

COMMAND = str(Path(sys.executable).with_name("splitbrain"))
FIRST = 500_000_000
"""The first seed: no other search has run it."""
BATCH = 500
"""Runs of a system's turn, which is one search."""


def simulated(system: str, first: int, end: int) -> dict[str, Any]:
    """Search a batch of seeds, but none from `end` on."""
    found = search(system, (), first, min(BATCH, end - first))
    alarms = {each.seed: "; ".join(each.broken.values()) for each in found.findings}
    alarms |= dict.fromkeys(found.unrepeated, "a violation that did not come back")
    return {"runs": found.runs, "alarms": alarms, "undecided": found.undecided}


def on_processes(system: str, seed: int) -> dict[str, Any]:
    """Run a system as a user does who gives no options."""
    with tempfile.TemporaryDirectory() as store:
        command = [COMMAND, "run", system, "--seed", str(seed), "--store", store, "--json"]
        verdict = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)
    told = {seed: verdict["reason"]}
    return {
        "runs": 1,
        "alarms": told if verdict["valid"] is False else {},
        "undecided": {} if isinstance(verdict["valid"], bool) else told,
    }


def take(turn: tuple[str, str, int], end: int) -> dict[str, Any]:
    """Take a system's turn: a batch of seeds, or a run on processes."""
    system, on, seed = turn
    result = simulated(system, seed, end) if on == "sim" else on_processes(system, seed)
    return {"system": system, "on": on, "seed": seed, **result}


def table(found: Sequence[dict[str, Any]], systems: Sequence[str]) -> Iterator[str]:
    """Yield a row for each system, and a line for each alarm."""
    yield "| system | seeds | alarms | undecided | runs on processes | alarms | undecided |"
    yield "|---" * 7 + "|"
    for system in systems:
        cells = []
        for on in ("sim", "local"):
            turns = [each for each in found if (each["system"], each["on"]) == (system, on)]
            cells.append(sum(each["runs"] for each in turns))
            cells += [sum(len(each[what]) for each in turns) for what in ("alarms", "undecided")]
        yield f"| {system} | {' | '.join(f'{cell:,}' for cell in cells)} |"
    shares = {
        system: sum(len(each["undecided"]) for each in turns) / sum(each["runs"] for each in turns)
        for system in systems
        if (turns := [each for each in found if (each["system"], each["on"]) == (system, "sim")])
    }
    if shares:
        worst = max(shares, key=shares.__getitem__)
        yield f"\nlargest share of undecided seeds: {shares[worst]:.1%} ({worst}); to be reached: at most 3%"
    for each in found:
        for seed, sentence in each["alarms"].items():
            yield f"{each['system']}, {each['on']}, seed {seed}: {sentence}"


def main() -> int:
    """Do what is missing, and print a table of all; exit 1 if there was an alarm."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("systems", nargs="*", metavar="SYSTEM")
    parser.add_argument("--seeds", type=int, default=10_000)
    parser.add_argument("--runs", type=int, default=10)
    parser.add_argument("--jobs", type=int, default=cores())
    parser.add_argument("--results", type=Path, default=Path("alarms.jsonl"))
    asked = parser.parse_args()
    systems = asked.systems or registry.names("systems")
    done = {(each["system"], each["on"], each["seed"]) for each in read(asked.results)}
    seeds = {"local": range(1, asked.runs + 1), "sim": range(FIRST, FIRST + asked.seeds, BATCH)}
    turns = [(system, on, seed) for on in seeds for seed in seeds[on] for system in systems]
    try:
        for taken in side_by_side(
            partial(take, end=FIRST + asked.seeds), [turn for turn in turns if turn not in done], asked.jobs
        ):
            keep(asked.results, taken)
    except KeyboardInterrupt:
        sys.exit(f"Interrupted; the same command goes on from {asked.results}.")
    found = [each for each in read(asked.results) if each["system"] in systems]
    peak = f"peak memory of a process: {peak_memory_mb(resource.RUSAGE_CHILDREN):.0f} MB"
    print("\n".join([f"{machine()}; {peak}", "", *table(found, systems)]))
    return any(each["alarms"] for each in found)


if __name__ == "__main__":
    sys.exit(main())
