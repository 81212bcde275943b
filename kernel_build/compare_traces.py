"""python compare_traces.py [SEEDS]: hold the compiled simulator of an installed splitbrain to its source.

Each reference system runs its first seeds twice: with the modules of `WHOLE_MODULES` compiled, and as plain
Python. The digests of the traces must be equal. Each built wheel is tested so, since a compiler, a processor
or a version of Python may change what the compiled code does.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module

from splitbrain.kernels.runtime import by_package
from splitbrain.plugins import registry
from splitbrain.search.generate.cases import draw, survey
from splitbrain.search.generate.space import Limits
from splitbrain.simulation.simulate import simulate

SEEDS = 6
CHILD = "--digests"


def digests(seeds: int, *, compiled: bool) -> dict[str, str]:
    """Return the digest of each system's run for each seed."""
    for package, modules in by_package().items():
        for module in modules:
            if ("_compiled_" in str(import_module(f"{package}.{module}").__file__)) != compiled:
                sys.exit(f"{package}.{module} is {'not ' * compiled}compiled, so nothing would be compared.")
    found = {}
    has_adversary = False
    for system in registry.names("systems"):
        space = survey(system, (), Limits())
        for seed in range(seeds):
            case = draw(space, seed)
            trace = simulate(case, space.resolve(case), trace=True).trace
            assert trace is not None
            found[f"{system} with seed {seed}"] = trace.digest()
            has_adversary |= case.environment.network.adversary is not None
    if not has_adversary:
        sys.exit("No case has an adversary, whose module is compiled too; use more seeds.")
    return found


def compare(seeds: int) -> None:
    """Exit with a sentence unless all traces are equal."""

    def in_child(uncompiled: str) -> dict[str, str]:
        command = [sys.executable, __file__, CHILD, str(seeds)]
        environment = os.environ | {"SPLITBRAIN_UNCOMPILED": uncompiled}
        return dict(json.loads(subprocess.check_output(command, env=environment)))  # noqa: S603 - this file

    with ThreadPoolExecutor() as threads:
        compiled, plain = threads.map(in_child, "01")
    if differing := [run for run in plain if compiled[run] != plain[run]]:
        sys.exit(f"The compiled simulator differs from its source in these runs: {', '.join(differing)}.")
    print(f"{len(plain)} simulated runs have the same trace, compiled and as plain Python.")  # noqa: T201


if __name__ == "__main__":
    if sys.argv[1:2] == [CHILD]:
        is_compiled = os.environ["SPLITBRAIN_UNCOMPILED"] == "0"
        json.dump(digests(int(sys.argv[2]), compiled=is_compiled), sys.stdout)
    else:
        compare(int(sys.argv[1]) if sys.argv[1:] else SEEDS)
