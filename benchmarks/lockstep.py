"""Steps a second of a lockstep program (etcd's Raft in Go), beside those of the built-in Raft in Python.

    python benchmarks/lockstep.py [--seeds 20] [--rounds 3]

Both simulate the cases that `explore` generates for three nodes, in turn, in one process. It measures real
time, with clients, faults and the program's own work, but no checking. Needs what docs/lockstep.md names.
"""

from __future__ import annotations

import argparse
from pathlib import Path
from statistics import median
from time import perf_counter
from typing import TYPE_CHECKING

from splitbrain.search.generate.cases import draw, surveyed
from splitbrain.search.generate.space import Limits
from splitbrain.simulation.simulate import simulate

if TYPE_CHECKING:
    from splitbrain.search.generate.space import Space

SYSTEMS = {
    "etcd's Raft over lockstep": f"{Path(__file__).parents[1]}/docs/examples/etcd_raft/system.py:EtcdRaft",
    "built-in Raft": "raft",
}


def steps_a_second(space: Space, seeds: int) -> float:
    """Simulate the first seeds of a system."""
    cases = [draw(space, seed) for seed in range(seeds)]
    began = perf_counter()
    steps = sum(simulate(case, space.resolve(case)).steps for case in cases)
    return steps / (perf_counter() - began)


def main() -> None:
    """Print the median and the range of each system."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    spaces = [surveyed(each, (), Limits(nodes="3", workload="register")) for each in SYSTEMS.values()]
    rounds = [[steps_a_second(space, options.seeds) for space in spaces] for _ in range(options.rounds)]
    for name, rates in zip(SYSTEMS, zip(*rounds, strict=True), strict=True):
        print(f"{name}: {median(rates):,.0f} steps a second ({min(rates):,.0f} to {max(rates):,.0f})")


if __name__ == "__main__":
    main()
