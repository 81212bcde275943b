"""Does a known bug hide a second one? Draws pairs of seeded bugs, and runs their nights as a user would.

Each bug is built into a system of the user's, has a first night, and all its findings are marked as known.
For a pair, the second bug is added to the first, and that night should fail. A night of the first bug alone,
with new seeds, should report nothing new.

The known findings of the two bugs say how they differ. The second is `alike` if it has the same symptoms and
needs the same faults. It is `narrower` if it needs those and more, so that no run of it can be told apart.

A short night may never meet the second bug. That one has *shown* in a failing run if the run's case has the
same kind of violation with the second bug alone. No finding or mark is asked about that.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import count, islice, permutations
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from msgspec.structs import replace

from splitbrain.campaign.journal import read_runs
from splitbrain.plugins import registry
from splitbrain.simulation.check_case import assess
from splitbrain.simulation.replay_file import read_replay
from splitbrain.simulation.simulate import simulate
from splitbrain.spec.resolve import resolve
from splitbrain.store.findings.marks import Remark, read_remarks
from splitbrain.store.findings.scope import groups_of
from splitbrain.store.recognise import REPLAY
from splitbrain.systems.system import node_classes

SYSTEMS = ("kv", "paxos", "primary-backup", "quorum-kv", "two-phase-commit")
SOURCE = """
from dataclasses import replace

from {module} import {name} as Correct
from splitbrain.systems.system import node_classes


class Mine(Correct):
    name, bugs = "mine", ()
    roles = {{
        role: replace(Correct.roles[role], node=node) for role, node in node_classes(Correct, {bugs}).items()
    }}
"""


class Pair(NamedTuple):
    """What became of a night with two bugs, of which the first is known."""

    system: str
    known: str
    added: str
    relation: str
    exit_code: int
    shown: int
    """In how many runs of that night the second bug showed."""
    is_new_alone: bool
    """Whether a night of the known bug alone reported a new finding."""


class Nights:
    """Runs campaigns in a folder. The store of each night is set aside there."""

    def __init__(self, folder: Path, runs: int) -> None:
        self._folder = folder
        self._store = folder / "store"
        self._runs = runs
        self._numbers = count(1)

    def marks(self, system: str, bug: str) -> dict[str, Remark]:
        """Return the known findings that a bug's first night leads to."""
        saved = self._folder / f"{system}-{bug}"
        if not saved.exists():
            for finding in self._night(system, [bug], seed=0)["findings"]:
                self._splitbrain("findings", "known", finding["id"], "--until=2999-01-01")
            self._store.rename(saved)
        return read_remarks(saved)

    def after_marks(self, system: str, bugs: Sequence[str], seed: int) -> tuple[int, list[Path]]:
        """Run a night in which the first of some bugs is known. Return its exit code and its failing runs."""
        shutil.copytree(self._folder / f"{system}-{bugs[0]}", self._store, symlinks=True)
        summary = self._night(system, bugs, seed)
        failing = [run.where for run in read_runs(self._folder / summary["folder"]) if run.kinds]
        saved = self._store.rename(self._folder / f"{next(self._numbers)}-{system}-{'+'.join(bugs)}")
        return summary["exit_code"], [saved / where for where in failing if where]

    def _night(self, system: str, bugs: Sequence[str], seed: int) -> dict[str, Any]:
        correct = registry.find("systems", system).value
        (self._folder / "mine.py").write_text(
            SOURCE.format(module=correct.__module__, name=correct.__name__, bugs=bugs)
        )
        (self._folder / "night.toml").write_text(
            f'runs = {self._runs}\nseed = {seed}\nshrink = 0\n[[tests]]\nsystem = "./mine.py:Mine"\n'
        )
        return json.loads(self._splitbrain("campaign", "night.toml", "--allow=mine.py", "--jobs=1", "--json"))

    def _splitbrain(self, *words: str) -> str:
        command = [sys.executable, "-m", "splitbrain", *words]
        environment = os.environ | {"XDG_STATE_HOME": str(self._folder / "state")}
        done = subprocess.run(
            command, cwd=self._folder, env=environment, capture_output=True, text=True, check=False
        )
        if done.returncode not in (0, 1, 2):
            raise RuntimeError(done.stdout + done.stderr)
        return done.stdout


def relation(known: dict[str, Remark], added: dict[str, Remark]) -> str:
    """Say how the second of two bugs differs from the first, by their known findings."""
    for finding, mark in added.items():
        if finding not in known or not set(mark.symptoms) <= set(known[finding].symptoms):
            return "different"
        for need in known[finding].needs or ():
            if not any(all(groups_of([group]) & {*need} for group in own) for own in mark.needs or ()):
                return "different"
    return (
        "alike" if all(mark.needs == known[finding].needs for finding, mark in added.items()) else "narrower"
    )


def shows(run: Path, system: str, bug: str) -> bool:
    """Return whether one bug is enough for a violation of a stored run."""
    replayed = read_replay(run / REPLAY)
    case = replace(replayed.case, system=system, bugs=(bug,))
    resolved = resolve(case)
    return not {*assess(resolved, simulate(case, resolved)).kinds}.isdisjoint(replayed.expect.kinds)


def draw_bugs(nights: Nights, systems: Sequence[str], random: Random) -> Iterator[tuple[str, list[str], str]]:
    """Yield a system, two of its bugs and their relation, if they can be combined and show in a night."""
    classes = {name: registry.find("systems", name).value for name in systems}
    drawn = [
        (name, *bugs)
        for name, system in classes.items()
        for bugs in permutations([bug.name for bug in system.bugs if bug.changes and not bug.needs], 2)
    ]
    for system, known, added in random.sample(drawn, len(drawn)):
        try:
            node_classes(classes[system], [known, added])
        except ValueError:
            continue
        if (first := nights.marks(system, known)) and (second := nights.marks(system, added)):
            yield system, [known, added], relation(first, second)


def pairs(nights: Nights, systems: Sequence[str], seed: int) -> Iterator[Pair]:
    """Yield what becomes of pairs, in a drawn order."""
    random = Random(seed)
    for system, (known, added), related in draw_bugs(nights, systems, random):
        together, failing = nights.after_marks(system, [known, added], seed=0)  # as in the first nights
        shown = sum(shows(run, system, added) for run in failing)
        alone, _ = nights.after_marks(system, [known], seed=random.randrange(1, 10**6) * 1000)
        yield Pair(system, known, added, related, together, shown, alone == 1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("systems", nargs="*", default=SYSTEMS)
    parser.add_argument("--pairs", type=int, default=30)
    parser.add_argument("--runs", type=int, default=60, help="of each night")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="leave the stores in this new folder")
    options = parser.parse_args()
    made = []
    with TemporaryDirectory() as scratch:
        folder = (options.keep or Path(scratch) / "nights").resolve()
        folder.mkdir()
        nights = Nights(folder, options.runs)
        for pair in islice(pairs(nights, options.systems, options.seed), options.pairs):
            print(*pair, flush=True)
            made.append(pair)
    for (kind, has_shown), total in sorted(Counter((pair.relation, pair.shown > 0) for pair in made).items()):
        failed = sum(
            pair.exit_code == 1 for pair in made if (pair.relation, pair.shown > 0) == (kind, has_shown)
        )
        print(f"{kind}, {'shown' if has_shown else 'not shown'}: {failed} of {total} nights failed")
    print(f"the known bug alone: {sum(pair.is_new_alone for pair in made)} of {len(made)} nights failed")


if __name__ == "__main__":
    main()
