"""Do failures of one bug come together? Each seeded bug is simulated until it has failed often enough.

    python benchmarks/findings.py collect FILE [--failures 50] [--seconds 60] [--jobs 2]
    python benchmarks/findings.py fill FILE [--failures 50] [--seconds 60] [--jobs 2]
    python benchmarks/findings.py group FILE

`collect` writes a line for each failure, and goes on where it was cut short; `--seconds` are those of a
processor that one bug may take. Rare bugs would take hours, so `fill` adds what is missing from runs near
each bug's replay file; these are more alike than drawn ones. `group` forgets which bug each failure is of,
finds its finding, and counts how many are in one that is mostly of their own bug.
"""

from __future__ import annotations

import argparse
import re
import time
from collections import Counter, defaultdict
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from typing import Any

from kept import keep, read
from machine import machine, peak_memory_mb
from splitbrain import registry
from splitbrain.errors import UsageError
from splitbrain.explore.bisect.trials import near
from splitbrain.explore.check_case import assess
from splitbrain.explore.explore import Task
from splitbrain.explore.generate.cases import draw, surveyed
from splitbrain.explore.generate.space import Limits
from splitbrain.explore.replay.file import read_replay
from splitbrain.explore.replay.replay import check_case
from splitbrain.explore.simulate import simulate
from splitbrain.findings.fingerprint import fingerprint
from splitbrain.runner.resolve import resolve

REPLAYS = Path(__file__).parents[1] / "tests" / "replays"
WANTED = 95
"""Per cent of all failures that are to land in a finding of their own bug."""


def bugs() -> list[tuple[str, str]]:
    """Return every seeded bug with its system."""
    systems = [(name, registry.find("systems", name).value) for name in sorted(registry.names("systems"))]
    return [(name, bug.name) for name, system in systems for bug in system.bugs]


def failures_of(bug: tuple[str, str], failures: int, seconds: float) -> list[dict[str, Any]]:
    """Simulate a system with a bug, seed by seed; return its failures, at least one line."""
    system, name = bug
    # What the nodes do is learnt from the sound system, once for all of its bugs.
    task = Task(system, (name,), Limits(), surveyed(system, (), Limits()).vocabulary, sample=0)
    space, begun = task.space(), time.process_time()
    found: list[dict[str, Any]] = []
    seed = 0
    while len(found) < failures and time.process_time() - begun < seconds:
        case = draw(space, seed)
        resolved = space.resolve(case)
        violations = [each.to_json() for each in assess(resolved, simulate(case, resolved)).violations]
        if violations:
            found.append({"system": system, "bug": name, "seed": seed, "violations": violations})
        seed += 1
    return [*found, {"system": system, "bug": name, "runs": seed}]


def collect(path: Path, failures: int, seconds: float, jobs: int) -> None:
    """Write down the failures of all bugs that the file doesn't have yet."""
    done = {(each["system"], each["bug"]) for each in read(path) if "runs" in each}
    left = [bug for bug in bugs() if bug not in done]
    work = partial(failures_of, failures=failures, seconds=seconds)
    with ProcessPoolExecutor(jobs, get_context("spawn")) as pool:
        for found in pool.map(work, left):
            for each in found:
                keep(path, each)
            print(found[-1], len(found) - 1, flush=True)


def failures_near(
    replay: Path, there: Counter[tuple[str, str]], failures: int, seconds: float
) -> list[dict[str, Any]]:
    """Vary a replay until its bug has failed often enough, with the failures that are there."""
    case = read_replay(replay).case
    resolved, begun, number = resolve(case), time.process_time(), 0
    found: list[dict[str, Any]] = []
    while there[case.system, case.bugs[0]] + len(found) < failures and time.process_time() - begun < seconds:
        number += 1
        with suppress(UsageError):  # a variation that the cluster can't have
            varied = near(case, number)
            check_case(varied, resolved)
            if shown := assess(resolved, simulate(varied, resolved)).violations:
                violations = [each.to_json() for each in shown]
                found.append({"system": case.system, "bug": case.bugs[0], "violations": violations})
    return found


def fill(path: Path, failures: int, seconds: float, jobs: int) -> None:
    """Add failures of the bugs of which the file has too few."""
    there = Counter((each["system"], each["bug"]) for each in read(path) if "violations" in each)
    work = partial(failures_near, there=there, failures=failures, seconds=seconds)
    with ProcessPoolExecutor(jobs, get_context("spawn")) as pool:
        for found in pool.map(work, sorted(REPLAYS.glob("*.json"))):
            for each in found:
                keep(path, each)


def wording(violations: list[dict[str, Any]]) -> frozenset[str]:
    """Return all that a verdict says but for names and values: to see what finer findings would gain."""
    return frozenset(re.sub(r'"[^"]*"|\[.*\]|\{.*\}|\S*\d\S*', "_", each["summary"]) for each in violations)


def group(path: Path) -> bool:
    """Print how the failures fall into findings; tell whether enough are in one of their own bug."""
    findings: dict[str, Counter[str]] = defaultdict(Counter)
    finest: dict[tuple[str, frozenset[str]], Counter[str]] = defaultdict(Counter)
    shapes, seen = {}, Counter[str]()
    for each in read(path):
        if "violations" in each:
            found = fingerprint(each["system"], each["violations"])
            shapes[found.id] = f"{found.kind}: {found.shape or 'no more than that'}"
            findings[found.id][each["bug"]] += 1
            seen[f"{each['system']} {each['bug']}"] += 1
            finest[found.id, wording(each["violations"])][each["bug"]] += 1
    total = seen.total()
    own = sum(counts.most_common(1)[0][1] for counts in findings.values())
    pure = sum(counts.total() for counts in findings.values() if len(counts) == 1)
    several = sum(len(counts) for counts in findings.values()) / len(seen)
    print(f"{machine()}\n")
    print(f"{total:,} failures of {len(seen)} bugs, {min(seen.values())} to {max(seen.values())} of each:")
    print(f"{len(findings)} findings, each bug in {several:.1f} of them.")
    print(f"{100 * own / total:.0f} % are in a finding that is mostly of their own bug ({WANTED} % wanted),")
    print(f"{100 * pure / total:.0f} % in one of no other.")
    best = sum(max(counts.values()) for counts in finest.values())
    print(
        f"By the wording of all violations besides: {100 * best / total:.0f} %, in {len(finest)} findings.\n"
    )
    print("| finding | witness | bugs, and their failures in it |\n|---|---|---|")
    for name, counts in sorted(findings.items()):
        if len(counts) > 1:
            told = ", ".join(f"{bug} {count}" for bug, count in counts.most_common())
            print(f"| {name} | {shapes[name]} | {told} |")
    print(f"\npeak memory {peak_memory_mb():.0f} MB")
    return 100 * own >= WANTED * total


def main() -> int:
    """Do what was asked for; exit 1 if the figure was missed."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("what", choices=["collect", "fill", "group"])
    parser.add_argument("file", type=Path)
    parser.add_argument("--failures", type=int, default=50)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--jobs", type=int, default=2)
    asked = parser.parse_args()
    if asked.what != "group":
        (collect if asked.what == "collect" else fill)(asked.file, asked.failures, asked.seconds, asked.jobs)
        return 0
    return 0 if group(asked.file) else 1


if __name__ == "__main__":
    raise SystemExit(main())
