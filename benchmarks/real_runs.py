"""What a real run costs here and in another installation, measured in turn.

    python benchmarks/real_runs.py OTHER_PYTHON [--rounds 3] -- etcd --faults none --time-limit 10

The words after `--` are those of `splitbrain run`. Each ratio is this version's median over the other's.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

import splitbrain


def processor_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


def measure(python: str, words: list[str]) -> dict[str, float]:
    """Make one run, which has to be valid: another may have ended early."""
    with tempfile.TemporaryDirectory() as store:
        began = time.monotonic()
        computed = processor_seconds()
        command = [python, "-m", "splitbrain", "run", *words, "--store", store, "--json"]
        verdict = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout)
        costs = {"seconds": time.monotonic() - began, "processor seconds": processor_seconds() - computed}
        if verdict["valid"] is not True:
            sys.exit(f"The run of {python} was not valid: {verdict['reason']}")
        history = splitbrain.read_history(Path(verdict["run"], "history.jsonl"))
    latency = median(call.end_time - call.time for call in history if call.status == "ok")
    return {**costs, "milliseconds an operation": latency / 1e6}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other_python")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("words", nargs="+")
    options = parser.parse_args()
    ours = []
    others = []
    for seed in range(options.rounds):
        words = [*options.words, f"--seed={seed}"]
        others.append(measure(options.other_python, words))
        ours.append(measure(sys.executable, words))
    for name in ours[0]:
        here, there = (median(run[name] for run in runs) for runs in (ours, others))
        print(f"{name}: {here:.2f} against {there:.2f}, ratio {here / there:.2f}")


if __name__ == "__main__":
    main()
