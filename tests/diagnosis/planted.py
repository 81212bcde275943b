"""A repository of a small store in which one commit brought a bug: for tests, and for benchmarks.

Most commits touch nothing that a run sees. Some change what the store writes, so that a run takes another
course before and after them.
"""

import subprocess
from dataclasses import dataclass
from math import ceil
from pathlib import Path
from random import Random

from splitbrain.search.diagnosis.bisect.search import LEARNING_FAILURES, MIN_CONFIDENCE
from splitbrain.search.diagnosis.bisect.suspects import Commit, Suspects

STORE = '''
"""A durable store of one node."""

from splitbrain.systems import KeyValueMachine, Node, Role, System

from . import settings


class Store(Node):
    """Writes an operation down before it is answered."""

    def setup(self):
        self.machine, self.written = KeyValueMachine(), 0

    def serve_any(self, request, operation):
        if self.machine.is_read(operation):
            self.reply(request, self.machine.apply(operation))
        else:
            self.persist("operation", request=request, operation=operation)
            if self.written % settings.MARK == 0:
                self.persist("mark", written=self.written)

    def wrote_operation(self, request, operation):
        self.written += 1
        self.reply(request, self.machine.apply(operation){early})

    def wrote_mark(self, written):
        pass


class Shop(System):
    """One node and its disk."""

    name, summary = "shop", "a durable store of one node"
    roles = {{"store": Role(Store)}}
    recovery = 1.0
'''
EARLY = ', **({{"after": None}} if self.written % {every} == 0 else {{}})'
"""The bug: the answer doesn't wait for the disk."""
REFERENCE = "shop/store.py:Shop"


@dataclass(frozen=True)
class Planted:
    """The repository, its commits with the oldest first, and which of them brought the bug."""

    path: Path
    commits: tuple[str, ...]
    bug: int


def git(path, *words):
    """What Git says in a folder."""
    person = ("-c", "user.name=Ada", "-c", "user.email=ada@example.org", "-c", "commit.gpgsign=false")
    command = ["git", "-C", str(path), *person, *words]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()


def plant(path, *, commits, bug, every=1, seed=0, crashing=()):
    """Make a repository of so many commits. From place `bug` on, one write in `every` is answered early.

    In the commits at the places `crashing`, the store divides by zero at its first write.
    """
    these = Random(seed)
    package = path / "shop"
    package.mkdir(parents=True)
    git(path, "init", "--quiet")
    (path / ".gitignore").write_text("__pycache__/\n")
    (package / "__init__.py").write_text("")
    mark = 3
    made = []
    for number in range(commits):
        if these.random() < 0.2:
            mark = these.randint(2, 9)
        early = EARLY.format(every=every) if number >= bug else ""
        (package / "store.py").write_text(STORE.format(early=early))
        (package / "settings.py").write_text(f"MARK = {0 if number in crashing else mark}\n")
        (path / "NEWS").write_text(f"change {number}\n")
        git(path, "add", "--all")
        git(path, "commit", "--quiet", "--message", f"change {number}")
        made.append(git(path, "rev-parse", "HEAD"))
    return Planted(path, tuple(made), bug)


def noisy_search(commits, bug, rate, these, most=100_000):
    """Search a line of commits with runs that fail by chance; return the place that is named, and runs."""
    line = [Commit(str(place), (str(place - 1),)) for place in range(1, commits + 1)]
    suspects = Suspects("0", line)
    runs = 0
    bad = commits
    while max(chances := suspects.chances()) < MIN_CONFIDENCE and runs < most:
        batch = ceil(2 / suspects.rate)
        place = bad if runs < LEARNING_FAILURES / rate else suspects.telling(batch)
        for _ in range(batch):
            fails = place >= bug and these.random() < rate
            suspects.saw(place, fails=fails, by_chance=True)
            runs += 1
            if fails and place != bad:
                break
    return chances.index(max(chances)), runs
