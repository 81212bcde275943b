"""Records the files of `tests/replays` anew with today's simulator: `make replays`.

A file whose run still shows its bug keeps its case. Otherwise a run near it that does is shrunk, and takes
its place. For a seeded bug that has no file yet, run it with `--on sim`, shrink that run, and put the result
here.
"""

import sys
from pathlib import Path

from splitbrain.plugins import registry
from splitbrain.search.replay.regression import retest
from splitbrain.search.shrink.shrinker import shrink
from splitbrain.simulation.repetition import record, repeat
from splitbrain.simulation.replay_file import read_replay, write_replay

FILES = sorted(Path(__file__).parents[1].glob("replays/*.json"))


def accepted_kinds(case):
    """Return the kinds of violation by which the seeded bugs of a case are meant to show."""
    bugs = registry.find("systems", case.system).value.bugs
    return {kind for bug in bugs if bug.name in case.bugs for kind in bug.verdicts}


def failing_case(replayed):
    """Return a case that shows the bug of a replay file today, or None."""
    accepted = accepted_kinds(replayed.case)
    if accepted.intersection(repeat(replayed).assessment.kinds):
        return replayed.case
    shown = retest(replayed).shown
    kind = next((kind for kind in shown.assessment.kinds if kind in accepted), None)
    return kind and shrink(shown.case, kind).case


def main():
    lost = []
    for file in FILES:
        if case := failing_case(read_replay(file)):
            write_replay(file, record(case))
        else:
            lost.append(file.name)
    return f"These files no longer show their bug, and were left: {', '.join(lost)}." if lost else None


if __name__ == "__main__":
    sys.exit(main())
