"""Do failures of one bug come together? Each seeded bug is simulated until it has failed often enough.

    python benchmarks/findings.py collect FILE [--failures 50] [--seconds 60] [--jobs 2]
    python benchmarks/findings.py fill FILE [--failures 50] [--seconds 60] [--jobs 2]
    python benchmarks/findings.py group FILE

`collect` writes a line for each failure, and goes on where it was cut short; `--seconds` are those of a
processor that one bug may take. Rare bugs would take hours, so `fill` adds what is missing from runs near
each bug's replay file; these are more alike than drawn ones. `group` counts how many failures are in a
finding that is mostly of their own bug. Splitting everything would score
100 %, so it also gives that figure without the failure's own vote, and the findings that a bug is split into.
"""

from __future__ import annotations

import argparse
import time
from collections import Counter, defaultdict
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kept import keep, read
from machine import machine, peak_memory_mb
from splitbrain.errors import UsageError
from splitbrain.plugins import registry
from splitbrain.replay.file import read_replay
from splitbrain.replay.neighbours import near
from splitbrain.replay.replay import check_case
from splitbrain.runner.resolve import resolve
from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.search.task import Task
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate

if TYPE_CHECKING:
    from splitbrain.runner.resolve import Resolved
    from splitbrain.runner.spec import RunSpec

REPLAYS = Path(__file__).parents[1] / "tests" / "replays"
WANTED = 85
"""Per cent of all failures that are to land in a finding of their own bug."""


def bugs() -> list[tuple[str, str]]:
    """Return every seeded bug with its system."""
    systems = [(name, registry.find("systems", name).value) for name in sorted(registry.names("systems"))]
    return [(name, bug.name) for name, system in systems for bug in system.bugs]


def finding_in(case: RunSpec, resolved: Resolved) -> str:
    """Run a case and return the ID of its finding, if it fails."""
    outcome = simulate(case, resolved)
    return assess(resolved, outcome).finding(resolved.system.name)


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
        if finding := finding_in(case, resolved):
            found.append({"system": system, "bug": name, "seed": seed, "finding": finding})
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
            if finding := finding_in(varied, resolved):
                found.append({"system": case.system, "bug": case.bugs[0], "finding": finding})
    return found


def fill(path: Path, failures: int, seconds: float, jobs: int) -> None:
    """Add failures of the bugs of which the file has too few."""
    there = Counter((each["system"], each["bug"]) for each in read(path) if "finding" in each)
    work = partial(failures_near, there=there, failures=failures, seconds=seconds)
    with ProcessPoolExecutor(jobs, get_context("spawn")) as pool:
        for found in pool.map(work, sorted(REPLAYS.glob("*.json"))):
            for each in found:
                keep(path, each)


def figures(failures: list[dict[str, Any]]) -> tuple[float, str]:
    """Return the per cent of failures in a finding that is mostly of their own bug, and a row of figures."""
    findings: dict[str, Counter[str]] = defaultdict(Counter)
    for each in failures:
        findings[each["finding"]][each["bug"]] += 1
    own = 100 * sum(max(counts.values()) for counts in findings.values()) / len(failures)
    joined = sum(
        count
        for counts in findings.values()
        for bug, count in counts.items()
        if count - 1 > max((other for name, other in counts.items() if name != bug), default=0)
    )
    split = sum(map(len, findings.values())) / len({(each["system"], each["bug"]) for each in failures})
    return own, f"{own:.0f} % | {100 * joined / len(failures):.0f} % | {len(findings)} | {split:.1f}"


def group(path: Path) -> bool:
    """Print how the failures fall into findings; tell whether enough are in one of their own bug."""
    failures = [each for each in read(path) if "finding" in each]
    samples = {"all": failures, "from seeds": [each for each in failures if "seed" in each]}
    print(f"{machine()}\n")
    print(f"| failures | bugs | own bug | without itself | findings | of a bug |\n{'|---' * 6}|")
    for name, sample in samples.items():
        seen = len({(each["system"], each["bug"]) for each in sample})
        if sample:
            print(f"| {name}: {len(sample):,} | {seen} | {figures(sample)[1]} |")
    print("\n| finding | bugs, and their failures in it |\n|---|---|")
    for name in sorted({each["finding"] for each in failures}):
        counts = Counter(each["bug"] for each in failures if each["finding"] == name)
        if len(counts) > 1:
            print(f"| {name} | {', '.join(f'{bug} {count}' for bug, count in counts.most_common())} |")
    print(f"\npeak memory {peak_memory_mb():.0f} MB")
    return figures(failures)[0] >= WANTED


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
