"""How many planted bugs one plain `splitbrain run` finds, beside a schedule in the manner of Jepsen's.

    python benchmarks/run_power.py [FOLDER | FILE | FILE:CLASS ...] [--seeds 3] [--independent]
    python benchmarks/run_power.py [FOLDER | FILE | FILE:CLASS ...] --minute [--splitbrain PATH]
    python benchmarks/run_power.py textbook blind [--correct] [--side-by-side 2] [--splitbrain PATH]

The first form simulates a default run for each seed and bug, by default those of
`planted_bugs/`. With `--independent`, the run has the same kinds of fault, but each family of them is
switched on and off by a clock of its own, every ten seconds on average, and hits any number of nodes. To
measure another release, run this script with its Python.

The second form gives each bug a minute of `explore`, and a minute of simulated runs on each of two cores.

The third form makes one default run of each of those stores on real processes.
"""

import argparse
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from random import Random
from time import monotonic, sleep

from msgspec.structs import replace

from splitbrain.backends.sim.environment import USUAL
from splitbrain.faults.plan import Plan, PlannedFault
from splitbrain.plugins.allowed_code import allow
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.run_spec import RunSpec

HERE = Path(__file__).parent
STORES = ("textbook", "blind")
MINUTE, MEAN_INTERVAL = 60, 10.0
INVALID = 1
OF_PROCESSES = ("kill", "pause", "power-cut", "blackout")
SHAPES = ("one-node", "halves", "bridge", "majorities-ring")


def independent_plan(spec: RunSpec, *, has_leader: bool) -> Plan:
    """Return a plan with the kinds of fault that a run has to have, each family on a clock of its own."""
    random = Random(f"independent/{spec.seed}")
    plan = spec.plan
    added = set(plan.unclaimed or ())
    examples = {fault.fault: fault for fault in reversed(plan.faults) if fault.when is None}
    kinds = sorted(examples.keys() - added)
    families = [[kind] for kind in kinds if kind not in OF_PROCESSES]
    families.append([kind for kind in kinds if kind in OF_PROCESSES])
    faults: list[PlannedFault] = []
    for family in filter(None, families):
        on: dict[str, int] = {}
        now = 1.0
        while now < plan.duration - 0.2:
            kind = random.choice(family)
            if kind in on:
                place = on.pop(kind)
                faults[place] = replace(faults[place], lasts=round(now - faults[place].instant, 3))
            else:
                on[kind] = len(faults)
                lasts = round(plan.duration - now, 3)
                fault = PlannedFault(f"{kind}-{len(faults) + 1}", kind, lasts, round(now, 3))
                faults.append(_aimed(fault, examples[kind], spec.names, random, has_leader=has_leader))
            now += max(0.05, random.expovariate(1 / MEAN_INTERVAL))
    return Plan(spec.seed, plan.duration, plan.recovery, tuple(faults), dense=True)


def _aimed(
    fault: PlannedFault, example: PlannedFault, nodes: tuple[str, ...], random: Random, *, has_leader: bool
) -> PlannedFault:
    if fault.fault == "partition":
        shapes = [*SHAPES[: len(nodes)], *["leader-alone"] * has_leader]
        return replace(fault, parameters={"shape": random.choice(shapes)})
    if fault.fault not in OF_PROCESSES:
        return replace(fault, target=example.target, parameters=example.parameters)
    if has_leader and random.random() < 1 / 6:
        return replace(fault, target=example.target if fault.fault == "blackout" else "leader")
    sizes = (1, max(1, (len(nodes) - 1) // 2), len(nodes) // 2 + 1, len(nodes), random.randint(1, len(nodes)))
    return replace(fault, target=tuple(random.sample(nodes, random.choice(sizes))))


def is_found(bug: str, seed: int, *, independent: bool) -> bool:
    """Simulate one default run, and return whether it has a violation."""
    run = prepare(RunOptions(bug, on="sim", seed=seed))
    spec = replace(run.spec, environment=USUAL)
    if independent:
        spec = replace(spec, plan=independent_plan(spec, has_leader="leader" in run.resolved.system.leaders))
    return bool(assess(run.resolved, simulate(spec, run.resolved)).kinds)


def seconds_to_find(commands: list[list[str]]) -> float | None:
    """Run commands side by side for a minute at most, and return when the first was INVALID, if any was."""
    with tempfile.TemporaryDirectory() as folder:
        began = monotonic()
        running = [
            subprocess.Popen(
                [*command, "--store", folder],
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                start_new_session=True,
            )
            for command in commands
        ]
        codes: list[int | None] = [None]
        while None in codes and INVALID not in codes and monotonic() - began < MINUTE:
            sleep(0.1)
            codes = [process.poll() for process in running]
        seconds = monotonic() - began
        for process in running:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    return seconds if INVALID in codes else None


def compare_in_a_minute(bugs: list[str], splitbrain: str) -> None:
    """Print how soon `explore` and `run` find each bug, and how many they find."""
    found = Counter[str]()
    for bug in bugs:
        runs = [splitbrain, "run", bug, "--on", "sim", "--runs", "100", "--seed"]
        cells = []
        for name, commands in {
            "explore": [[splitbrain, "explore", bug, "--time-limit", str(MINUTE)]],
            "run": [[*runs, "1"], [*runs, "101"]],
        }.items():
            seconds = seconds_to_find(commands)
            found[name] += seconds is not None
            cells.append(f"{name} {'-' if seconds is None else f'{seconds:.0f} s':5}")
        print(f"{bug.rpartition('/')[2]:60} {'   '.join(cells)}", flush=True)
    print(f"Of {len(bugs)} bugs, `explore` finds {found['explore']}, and `run` {found['run']}.")


def bugs_in(place: str) -> Iterator[str]:
    """Yield the reference of each system that a folder or a file has as its last class."""
    if ":" in place:
        allow(Path(place.rpartition(":")[0]).absolute())
        yield place
        return
    allow(Path(place).absolute())
    for file in sorted(Path(place).rglob("*.py")) or [Path(place)]:
        *_, last = re.findall(r"^class (\w+)", file.read_text(encoding="utf-8"), re.MULTILINE)
        yield f"{file.absolute()}:{last}"


def run_store(store: str, arguments: argparse.Namespace) -> str:
    """Make one default run of a store on real processes, print how it ended, and return its verdict."""
    setting = () if arguments.correct else ("--setting", "bug=true")
    began = monotonic()
    with tempfile.TemporaryDirectory() as folder:
        command = [arguments.splitbrain, "run", store, *setting, "--seed", "1", "--store", folder, "--json"]
        verdict = json.loads(subprocess.run(command, capture_output=True, text=True, check=False).stdout)
    word = {True: "VALID", False: "INVALID"}.get(verdict["valid"], "UNKNOWN")
    why = verdict["reason"][:200] if word == "UNKNOWN" else ""
    print(f"{store.rpartition(':')[2]:32} {word:8} {monotonic() - began:4.0f} s  {why}", flush=True)
    return word


def main() -> None:
    """Measure, and print a line for each bug."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("bugs", nargs="*", default=[str(HERE / "planted_bugs")])
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--independent", action="store_true")
    parser.add_argument("--minute", action="store_true")
    parser.add_argument("--correct", action="store_true")
    parser.add_argument("--side-by-side", type=int, default=1)
    parser.add_argument("--splitbrain", default=str(Path(sys.executable).with_name("splitbrain")))
    arguments = parser.parse_args()
    if set(arguments.bugs) <= set(STORES):
        stores = [
            f"{HERE / folder}/stores.py:{name}"
            for folder in arguments.bugs
            for name in tomllib.loads((HERE / folder / "stores.toml").read_text(encoding="utf-8"))
        ]
        with ThreadPoolExecutor(arguments.side_by_side) as pool:
            verdicts = list(pool.map(lambda store: run_store(store, arguments), stores))
        invalid, unknown = map(verdicts.count, ("INVALID", "UNKNOWN"))
        print(f"{invalid} of {len(stores)} are INVALID, and {unknown} UNKNOWN.")
        return
    bugs = [bug for place in arguments.bugs for bug in bugs_in(place)]
    if arguments.minute:
        compare_in_a_minute(bugs, arguments.splitbrain)
        return
    finds = []
    for bug in bugs:
        seeds = range(1, arguments.seeds + 1)
        finds.append(sum(is_found(bug, seed, independent=arguments.independent) for seed in seeds))
        print(f"{bug.rpartition('/')[2]:80} {finds[-1]}", flush=True)
    runs = len(finds) * arguments.seeds
    print(
        f"{sum(finds)} of {runs} runs are INVALID; {sum(map(bool, finds))} of {len(finds)} bugs were found."
    )


if __name__ == "__main__":
    main()
