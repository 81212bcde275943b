"""How often random search finds each seeded bug, and how soon.

    python benchmarks/rates.py [SYSTEM...] [--tries 20] [--seeds 1000] [--beside COMMAND]

A try is a search of the kill matrix, with the same seeds. But it ends after --seeds and not after 60 s,
so that any machine finds the same; it has one core, so that no seed behind the first failure is counted; and
the controls are left to alarms.py. What is done is kept in --results, and the next call goes on if the
code is the same.

The last line is the median over the bugs of the seeds that a bug takes. With --beside, the `splitbrain`
command of another installation makes the same tries. A median needs few seeds: --tries 3 --seeds 25.
"""

from __future__ import annotations

import argparse
import math
import resource
import subprocess
import sys
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING

from machine import machine, peak_memory_mb
from one_core import search, side_by_side
from splitbrain.campaign.matrix.matrix import Column, Results, searches
from splitbrain.campaign.matrix.report import rate_of, verdict_of
from splitbrain.campaign.matrix.searches import SEEDS_BETWEEN_TRIES, BugSearchResult, Search
from splitbrain.campaign.matrix.summary import summarise
from splitbrain.campaign.matrix.targets import targets
from splitbrain.errors import UsageError
from splitbrain.plugins import registry
from splitbrain.support.resources import workers

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.campaign.matrix.results import BugRow

SIMULATED = [Column("sim")]


def carry_out(one: Search) -> BugSearchResult:
    """Make a try. Violations that don't convict the bug don't count."""
    assert one.seeds is not None
    done = search(one.system, one.bugs, (one.number - 1) * SEEDS_BETWEEN_TRIES, one.seeds)
    convicting = set(targets([one.system], one.bugs[:1])[0].verdicts)
    kinds = next((each.kinds for each in done.findings if convicting.intersection(each.kinds)), ())
    return BugSearchResult(search=one, runs=done.runs, seconds=done.seconds, kinds=kinds)


def table(bugs: Sequence[BugRow], seeds: int) -> Iterator[str]:
    """Yield the share of the tries that found their bug, and a row for each bug."""
    cells = [bug.cells[0] for bug in bugs]
    found, tries = (sum(getattr(cell, what) for cell in cells) for what in ("found", "tries"))
    share = f"{found:,} of {tries:,} tries found their bug within {seeds:,} seeds, {found / tries:.1%}"
    yield f"{machine()}: {share}.\n"
    yield "| bug | tries that found it | seeds | runs that failed | median time on one core | violations |"
    yield "|---|---|---|---|---|---|"
    for bug, cell in zip(bugs, cells, strict=True):
        name = f"{bug.system} {' + '.join(bug.bugs)}"
        time = "-" if cell.median is None else f"{cell.median:.2f} s"
        counts = (f"{cell.found} of {cell.tries}", f"{cell.runs:,}")
        told = (name, *counts, rate_of(cell), time, verdict_of(bug, cell))
        yield f"| {' | '.join(told)} |"


def median_seeds(found: Sequence[BugSearchResult], seeds: int) -> str:
    """Say how many seeds the median bug takes. A bug takes the median of its tries."""
    tries: dict[object, list[float]] = {}
    for each in found:
        tries.setdefault((each.search.system, each.search.bugs), []).append(
            each.runs if each.kinds else math.inf
        )
    middle = median(median(each) for each in tries.values())
    told = f"more than {seeds}" if math.isinf(middle) else f"{middle:g}"
    return f"median seeds over {len(tries)} bugs: {told}"


def beside(command: Path, asked: argparse.Namespace) -> str:
    """Return the last line of this benchmark, run by the Python of another installation's command."""
    options = {"tries": asked.tries, "seeds": asked.seeds, "jobs": asked.jobs}
    options["results"] = asked.results.with_suffix(".beside.jsonl")
    arguments = [*asked.systems, *(f"--{name}={value}" for name, value in options.items())]
    done = subprocess.run(
        [command.with_name("python"), __file__, *arguments], stdout=subprocess.PIPE, text=True, check=True
    )
    return f"{command}: {done.stdout.splitlines()[-1]}"


def main() -> int:
    """Do the tries that are missing, and print a table of all."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("systems", nargs="*", metavar="SYSTEM")
    parser.add_argument("--tries", type=int, default=20)
    parser.add_argument("--seeds", type=int, default=1000, help="that a try may take")
    parser.add_argument("--jobs", type=int, default=workers())
    parser.add_argument("--results", type=Path, default=Path("rates.jsonl"))
    parser.add_argument("--beside", type=Path, metavar="COMMAND", help="of another installation")
    asked = parser.parse_args()
    if asked.beside and not asked.beside.with_name("python").exists():
        parser.error(
            f"there is no `python` beside {asked.beside}: name the command in a virtual environment."
        )
    systems = asked.systems or registry.names("systems")
    try:
        bugs = targets(systems)
        listed = searches(bugs, SIMULATED, tries=asked.tries, seeds=asked.seeds, controls=())
        with Results(asked.results, systems) as results:
            for new in side_by_side(
                carry_out, [each for each in listed if each not in results.known], asked.jobs
            ):
                results.add(new)
        found = [results.known[each] for each in listed]
    except UsageError as error:
        parser.error(str(error))
    except KeyboardInterrupt:
        sys.exit(f"Interrupted; the same command goes on from {asked.results}.")
    if not found:
        parser.error("there is nothing to do: ask for a try at least, of a system that has seeded bugs.")
    text = "\n".join(table(summarise(bugs, SIMULATED, found, cut_short=False).bugs, asked.seeds)) + "\n"
    print(text)
    print(
        f"peak memory of a process: {max(peak_memory_mb(), peak_memory_mb(resource.RUSAGE_CHILDREN)):.0f} MB"
    )
    print(median_seeds(found, asked.seeds), flush=True)
    if asked.beside:
        print(beside(asked.beside, asked))
    return 0


if __name__ == "__main__":
    sys.exit(main())
