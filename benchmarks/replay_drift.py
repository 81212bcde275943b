"""Whether the shipped replay files still find their bugs after harmless changes of the code.

    python benchmarks/replay_drift.py [CHANGE ...] [--only PATTERN] [--folder DIR]

Each file is replayed with its bug after each change: one more random draw in every node, one more note, and a
timer default that is a fifth longer. "fixed" is no change, but the system without the bug.
Times are those of the processor.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections import Counter
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import patch

from machine import machine
from splitbrain.plugins import registry
from splitbrain.search.replay.regression import retest
from splitbrain.simulation.replay_file import read_replay
from splitbrain.systems import Node
from splitbrain.systems.client import ATTEMPT_TIMEOUT

CHANGES = ("draw", "note", "timer", "fixed")
TIMERS = ("election", "patience", "vote_timeout", "interval", "retry", "attempt_timeout")
"""The first of these that a system has is changed; every system's clients have the last."""
LONGER = 1.2


def changed(change: str, system: Any) -> AbstractContextManager[object]:
    """Return the context in which the code has that change."""
    if change == "timer":
        defaults = {"attempt_timeout": ATTEMPT_TIMEOUT, **system.settings}
        name = next(each for each in TIMERS if each in defaults)
        value = defaults[name]
        longer = [each * LONGER for each in value] if isinstance(value, list) else value * LONGER
        return patch.object(system, "settings", {**system.settings, name: longer})
    replay_log = Node._replay  # noqa: SLF001  the first thing that any node does once it has its seed

    def begin(node: Node, records: Any) -> None:
        if change == "draw":
            node.random.random()
        else:
            node.note("harmless", after=None)
        replay_log(node, records)

    return nullcontext() if change == "fixed" else patch.object(Node, "_replay", begin)


def measure(change: str, files: list[Path]) -> Counter[str]:
    """Replay all files after a change; print those that end otherwise than they should, and the sum."""
    results: Counter[str] = Counter()
    searched = 0
    slowest = 0.0
    for file in files:
        replayed = read_replay(file)
        system = registry.find("systems", replayed.case.system).value
        if change == "fixed" and not any(
            each.changes for each in system.bugs if each.name in replayed.case.bugs
        ):
            continue  # the faithful protocol under faults that it doesn't tolerate: there is nothing to fix
        began = time.process_time()
        with changed(change, system):
            found = retest(replayed, bugs=() if change == "fixed" else None)
        slowest = max(slowest, time.process_time() - began)
        results[found.result] += 1
        searched += found.runs > 1
        if found.result != ("gone" if change == "fixed" else "reproduced"):
            print(f"  {file.stem}: {found.sentence} {' '.join(found.shown.assessment.kinds)}")
    print(
        f"{change}: {dict(results)}; {searched} needed a search; at most {slowest:.1f} s each",
        flush=True,
    )
    return results


def main() -> int:
    """Measure; exit with 1 if a bug passed for gone, or a correct system failed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("changes", nargs="*", default=CHANGES)
    parser.add_argument("--only", default="*")
    parser.add_argument("--folder", type=Path, default=Path(__file__).parent.parent / "tests/replays")
    options = parser.parse_args()
    print(machine())
    files = sorted(options.folder.glob(f"{options.only}.json"))
    wrong = [measure(each, files)["reproduced" if each == "fixed" else "gone"] for each in options.changes]
    return int(any(wrong))


if __name__ == "__main__":
    sys.exit(main())
