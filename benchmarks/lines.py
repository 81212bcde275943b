"""Does `explain` name the method that a bug changes among its first three places?

    python benchmarks/lines.py [--time 10] [--only seeded|new] [SYSTEM ...]

Only this script knows which code is wrong; the ranking sees executions and verdicts.

planted_bugs/new/replays has the first failure of those new bugs that `splitbrain explore` found within about
a minute, after `splitbrain shrink` had 25 s or 400 runs. Several are still large.
"""

from __future__ import annotations

import argparse
from collections import Counter
from pathlib import Path
from time import process_time
from typing import TYPE_CHECKING

from machine import machine
from splitbrain.diagnosis.cause.locate import SECONDS, locate
from splitbrain.replay.file import read_replay
from splitbrain.spec.resolve import resolve
from splitbrain.systems.system import node_classes

if TYPE_CHECKING:
    from types import CodeType

    from splitbrain.spec.run_spec import RunSpec

NEW_BUGS = Path(__file__).resolve().parent / "planted_bugs/new"
SAMPLES = {"seeded": Path(__file__).parents[1] / "tests" / "replays", "new": NEW_BUGS / "replays"}
WANTED, FIRST = 0.8, 3


def seeded(case: RunSpec) -> tuple[str, ...]:
    """Return the qualified names of the methods and classes that a case's bugs put in, each with a dot."""
    resolved = resolve(case)
    correct = node_classes(resolved.system, ())
    return tuple(
        f"{value.__qualname__}."
        for role, node in resolved.classes.items()
        for base in node.__mro__
        if base not in correct[role].__mro__
        for value in (getattr(each, "fget", each) for each in vars(base).values())
        if hasattr(value, "__qualname__")
    )


def is_changed(code: CodeType, case: RunSpec) -> bool:
    """Tell whether a function is part of a case's bug. The file of a new bug holds nothing else."""
    return Path(code.co_filename).parent == NEW_BUGS or f"{code.co_qualname}.".startswith(seeded(case))


def main() -> int:
    """Print the rank for each bug, and the shares; exit 1 if the figure was missed."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--time", type=float, default=SECONDS)
    parser.add_argument("--only", choices=SAMPLES)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM")
    asked = parser.parse_args()
    tried = Counter[str]()
    named = Counter[str]()
    print(f"{machine()}\n")
    print(f"| replay | rank of the changed method | places | seconds |\n{'|---' * 4}|")
    for part in [asked.only] if asked.only else SAMPLES:
        for file in sorted(SAMPLES[part].glob("*.json")):
            case = read_replay(file).case
            if asked.systems and resolve(case).system.name not in asked.systems:
                continue
            if part == "seeded" and not seeded(case):
                continue
            began = process_time()
            located = locate(case, seconds=asked.time)
            effort = f"{len(located.places)} | {process_time() - began:.1f}"
            rank = next(
                (at for at, each in enumerate(located.places, 1) if is_changed(each.code, case)), None
            )
            print(f"| {file.stem} | {rank or 'not named'} | {effort} |", flush=True)
            tried[part] += 1
            named[part] += rank is not None and rank <= FIRST
    for part, count in tried.items():
        print(f"\n{part} bugs: among the first {FIRST} for {named[part]} of {count}")
    return 0 if named.total() >= WANTED * tried.total() else 1


if __name__ == "__main__":
    raise SystemExit(main())
