"""How often random search finds each seeded bug, and how soon.

    python benchmarks/rates.py [SYSTEM...] [--tries 20] [--publish]

A try is a search of the kill matrix, with the same seeds and the same 60 s. But the matrix starts a command
for each, which learns the system's messages anew, and runs controls: twenty rounds of that outlast a night.
Here a system is learnt once, and the controls are left to alarms.py. What is done is kept in --results, and
the next call goes on if the code is the same. With --publish the table in docs/what-it-finds.md is replaced.
"""

from __future__ import annotations

import argparse
import resource
import sys
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

from machine import machine, peak_memory_mb
from matrix import publish
from splitbrain import registry
from splitbrain.errors import UsageError
from splitbrain.explore.explore import explore, plan_campaign
from splitbrain.explore.generate.space import Limits
from splitbrain.explore.worker_pool import cores
from splitbrain.matrix.matrix import Column, Results, searches
from splitbrain.matrix.searches import APART, Found, Search
from splitbrain.matrix.summary import summarise
from splitbrain.matrix.targets import targets
from splitbrain.report.matrix import rate_of, verdict_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

SIMULATED = [Column("sim")]


def carry_out(search: Search, kept: Results) -> Found:
    """Search until the bug is convicted or the time is up, and keep what that came to."""
    task = replace(plan_campaign(search.system, (), Limits()), bugs=search.bugs)
    done = explore(task, first=(search.number - 1) * APART, seconds=search.seconds, jobs=cores())
    if done.interrupted:
        raise KeyboardInterrupt  # half a try must not count as one that found nothing
    found = Found(search=search, runs=done.runs, seconds=done.seconds, kinds=tuple(done.by_kind()))
    kept.add(found)
    return found


def table(bugs: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the share of the tries that found their bug, and a row for each bug."""
    cells = [bug["cells"][0] for bug in bugs]
    found, tries = (sum(cell[what] for cell in cells) for what in ("found", "tries"))
    share = f"{found:,} of {tries:,} tries found their bug, {found / tries:.1%}"
    yield f"{datetime.now(UTC):%Y-%m-%d}, {machine()}: {share}.\n"
    yield "| bug | tries that found it | runs that failed | median time | convicted as |"
    yield "|---|---|---|---|---|"
    for bug, cell in zip(bugs, cells, strict=True):
        name = f"{bug['system']} {' + '.join(bug['bugs'])}"
        time = "-" if cell["median"] is None else f"{cell['median']:.1f} s"
        told = (name, f"{cell['found']} of {cell['tries']}", rate_of(cell), time, verdict_of(bug, cell))
        yield f"| {' | '.join(told)} |"


def main() -> int:
    """Do the tries that are missing, and print a table of all."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("systems", nargs="*", metavar="SYSTEM")
    parser.add_argument("--tries", type=int, default=20)
    parser.add_argument("--results", type=Path, default=Path("rates.jsonl"))
    parser.add_argument("--publish", action="store_true", help="replace the table in docs/what-it-finds.md")
    asked = parser.parse_args()
    systems = asked.systems or registry.names("systems")
    try:
        bugs, kept = targets(systems), Results(asked.results, systems)
        listed = searches(bugs, SIMULATED, tries=asked.tries, controls=())
        found = [kept.find(search) or carry_out(search, kept) for search in listed]
    except UsageError as error:
        parser.error(str(error))
    except KeyboardInterrupt:
        sys.exit(f"Interrupted; the same command goes on from {asked.results}.")
    if not found:
        parser.error("there is nothing to do: ask for a try at least, of a system that has seeded bugs.")
    text = "\n".join(table(summarise(bugs, SIMULATED, found, cut_short=False)["bugs"])) + "\n"
    print(text)
    print(
        f"peak memory of a process: {max(peak_memory_mb(), peak_memory_mb(resource.RUSAGE_CHILDREN)):.0f} MB"
    )
    if asked.publish:
        publish("rates", text)
    return 0


if __name__ == "__main__":
    sys.exit(main())
