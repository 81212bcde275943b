"""Does `bisect` name the commit that brought a failure, however rarely it shows, and how soon?

    python benchmarks/bisecting.py chance [--tries 1000]
    python benchmarks/bisecting.py runs [--tries 20] [--every 12]

`chance` searches lines of 200 commits with runs that fail by lot: the decisions alone. `runs` makes
repositories of 200 commits with a store whose answers don't wait for the disk from one of them on (one
write in `--every`), and bisects the first failure that is drawn.
To be reached: 19 of 20 right, in 10 minutes on two cores.
"""

from __future__ import annotations

import argparse
import resource
import sys
import tempfile
from itertools import count
from pathlib import Path
from random import Random
from statistics import median
from time import monotonic

from machine import machine, peak_memory_mb
from splitbrain.diagnosis.bisect.search import DEFAULT_TIME, find_commit
from splitbrain.diagnosis.bisect.tree import commits_between, other_revisions
from splitbrain.diagnosis.bisect.trials import Trials
from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate

sys.path.append(str(Path(__file__).parents[1] / "tests" / "simulation"))
from planted import REFERENCE, noisy_search, plant

COMMITS = 200
WANTED = 0.95


def by_chance(tries: int) -> bool:
    """Search with runs that fail by lot, for several rates."""
    print("| fails in | right | runs (median) | runs (most) |\n|---|---|---|---|", flush=True)
    worst = 1.0
    for rate in (0.5, 0.1, 0.01):
        these, right, runs = Random(1), 0, []
        for _ in range(tries):
            bug = these.randint(1, COMMITS)
            place, made = noisy_search(COMMITS, bug, rate, these)
            right += place == bug
            runs.append(made)
        print(f"| {rate:.0%} | {right} of {tries} | {median(runs):,.0f} | {max(runs):,} |", flush=True)
        worst = min(worst, right / tries)
    return worst >= WANTED


def with_runs(tries: int, every: int) -> bool:
    """Bisect repositories."""
    print("| commit | named | fails in | runs | seconds |\n|---|---|---|---|---|", flush=True)
    right = 0
    for number in range(tries):
        with tempfile.TemporaryDirectory(prefix="splitbrain-planted-") as folder:
            bug = Random(number).randrange(1, COMMITS)
            planted = plant(Path(folder) / "shop", commits=COMMITS, bug=bug, every=every, seed=number)
            space = surveyed(str(planted.path / REFERENCE), (), Limits(workload="register"))
            for seed in count():
                case = draw(space, seed)
                assessment = assess(space.resolve(case), simulate(case, space.resolve(case)))
                if "LIN" in assessment.kinds:
                    break
            began = monotonic()
            with other_revisions(case) as (tree, moved):
                answer = find_commit(
                    Trials(tree, moved),
                    commits_between(tree.top, planted.commits[0], "HEAD"),
                    assessment.kinds,
                    seconds=DEFAULT_TIME,
                )
            right += answer.commit == planted.commits[bug]
            named = planted.commits.index(answer.commit) if answer.commit else "none"
            runs = sum(each.runs for each in answer.tested)
            print(
                f"| {bug} | {named} | {answer.rate:.1%} | {runs:,} | {monotonic() - began:.0f} |", flush=True
            )
    print(f"\n{right} of {tries} right.")
    return right >= WANTED * tries


def main() -> int:
    """Run what was asked for, and tell whether the figure was reached."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("what", choices=["chance", "runs"])
    parser.add_argument("--tries", type=int, default=20)
    parser.add_argument("--every", type=int, default=12)
    asked = parser.parse_args()
    print(f"{machine()}\n", flush=True)
    reached = by_chance(asked.tries) if asked.what == "chance" else with_runs(asked.tries, asked.every)
    print(f"{peak_memory_mb():.0f} MB, and {peak_memory_mb(resource.RUSAGE_CHILDREN):.0f} MB a worker")
    return 0 if reached else 1


if __name__ == "__main__":
    sys.exit(main())
