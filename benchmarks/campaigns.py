"""What a campaign adds to its runs, whether it survives being killed, and what a second Dask worker brings.

    python benchmarks/campaigns.py cores [--runs 1000]      # processors used, and time added to the runs
    python benchmarks/campaigns.py kills [--runs 1000]      # SIGKILL, ten times: is a run lost or repeated?
    python benchmarks/campaigns.py workers [--runs 200]     # two workers against one; needs the extra `dask`

All runs are of Raft, simulated. Each prints a row of docs/benchmarks.md, and exits with 1 if its figure was
missed.
"""

from __future__ import annotations

import argparse
import gc
import json
import resource
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from random import Random
from typing import Any

from machine import machine, peak_memory_mb
from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.search.task import summarise
from splitbrain.simulation.coverage import milestones_of

PLAN = 'runs = {runs}\nseed = 0\n[[tests]]\nsystem = "raft"\n'
KILLS = 10
BUSY, ADDED, FASTER = 1.8, 5.0, 1.6
"""Wanted: processors in use of two, per cent that a campaign adds, and how much faster two workers are."""


def command(folder: Path, runs: int, *words: str) -> subprocess.Popen[bytes]:
    """Begin a campaign in a folder, or go on with it."""
    (folder / "night.toml").write_text(PLAN.format(runs=runs))
    return subprocess.Popen(
        [sys.executable, "-m", "splitbrain", "campaign", "night.toml", *words],
        cwd=folder,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )


def processor_time() -> float:
    """Return the seconds of a processor that all ended children took."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def runs_alone(seeds: range) -> float:
    """Carry out runs with nothing around them; return the seconds of a processor that they took."""
    space = surveyed("raft", (), Limits())
    milestones = milestones_of(space.described)
    gc.disable()
    begun = time.process_time()
    for seed in seeds:
        if seed % 8 == 0:
            gc.collect()
        summarise(space, draw(space, seed), milestones)
    return time.process_time() - begun


def cores(folder: Path, runs: int) -> bool:
    """Compare the time that a campaign takes with that of its runs.

    How many runs were under way at any time is told beside the processors in use, which are fewer than they
    could be where others use the machine, too.
    """
    before, begun = processor_time(), time.monotonic()
    code = command(folder, runs, "--jobs", "2").wait()
    wall, used = time.monotonic() - begun, processor_time() - before
    under_way = sum(each["seconds"] for each in lines(folder)) / wall
    with ProcessPoolExecutor(2, get_context("spawn")) as pool:
        alone = sum(pool.map(runs_alone, [range(runs // 2), range(runs // 2, runs)]))
    added = 100 * (used / alone - 1)
    print(
        f"| a campaign of {runs:,} runs | exit {code} after {wall:.0f} s; {under_way:.2f} runs under way at "
        f"any time, {used / wall:.2f} of 2 processors in use | {BUSY} |"
    )
    print(
        f"| what it adds to them | {added:+.1f} % beyond the {alone:.0f} s of a processor that they take by "
        f"themselves | {ADDED:g} % |"
    )
    return under_way >= BUSY and added <= ADDED


def lines(folder: Path) -> list[dict[str, Any]]:
    """Return the runs that are over."""
    found = [line for path in folder.glob("store/campaigns/*/runs.jsonl") for line in path.open("rb")]
    return [json.loads(line) for line in found if line.endswith(b"\n")]


def kills(folder: Path, runs: int) -> bool:
    """Kill a campaign whenever it has done a part, and let it go on."""
    random, lost = Random(1), 0
    done: set[int] = set()
    for part in range(1, KILLS + 1):
        process = command(folder, runs, "--jobs", "2")
        while process.poll() is None and len(lines(folder)) < part * runs // (KILLS + 2):
            time.sleep(random.random() / 10)
        process.kill()
        process.wait()
        now = {each["number"] for each in lines(folder)}
        lost += len(done - now)
        done = now
    code = command(folder, runs, "--jobs", "2").wait()
    counts = Counter(each["number"] for each in lines(folder))
    lost += len(done - counts.keys())
    repeated = sum(many - 1 for many in counts.values())
    print(
        f"| the same, killed {KILLS} times with SIGKILL | exit {code}, {lost} finished runs lost, {repeated} "
        "repeated | none |"
    )
    return not lost and not repeated


def workers(folder: Path, runs: int) -> bool:
    """Carry out the same campaign with one Dask worker, and with two."""
    from distributed import LocalCluster  # noqa: PLC0415  an extra

    took = []
    for many in (1, 2):
        here = folder / str(many)
        here.mkdir()
        with LocalCluster(  # type: ignore[no-untyped-call]
            n_workers=many, threads_per_worker=1, dashboard_address=None, local_directory=here
        ) as cluster:
            # What a worker does once, to import and to learn what the nodes do, is no matter of how many.
            command(here, 8 * many, "--cluster", cluster.scheduler_address).wait()
            begun = time.monotonic()
            command(here, runs, "--cluster", cluster.scheduler_address).wait()
            took.append(time.monotonic() - begun)
    faster = took[0] / took[1]
    print(
        f"| {runs:,} runs on two Dask workers instead of one | {took[1]:.0f} s instead of {took[0]:.0f} s: "
        f"{faster:.2f} times as fast | {FASTER} |"
    )
    return faster >= FASTER


def main() -> int:
    """Measure what was asked for."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    figures = {"cores": (cores, 1000), "kills": (kills, 1000), "workers": (workers, 200)}
    parser.add_argument("what", choices=figures)
    parser.add_argument("--runs", type=int)
    asked = parser.parse_args()
    measure, usual = figures[asked.what]
    with tempfile.TemporaryDirectory() as folder:
        reached = measure(Path(folder), asked.runs or usual)
    print(f"\n{machine()}, peak memory {peak_memory_mb(resource.RUSAGE_CHILDREN):.0f} MB")
    return 0 if reached else 1


if __name__ == "__main__":
    raise SystemExit(main())
