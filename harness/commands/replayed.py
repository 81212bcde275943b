"""The options of `replay`, and its results: one for each kind of thing that can be replayed."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ..backends.capabilities import NETNS
from ..support.documents import Document

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ..search.replay.regression import Regression
    from ..sql.stepper import Transcript
    from ..store.stored_verdict import Repetitions
    from ..verdict import Verdict


@dataclass(frozen=True, kw_only=True)
class ReplayOptions:
    """The flags of `splitbrain replay`, whose help says what they mean, and what only other callers set."""

    on: str | None = None
    search: bool = False
    true_time: bool = False
    kind: str | None = None
    seconds: float | None = None
    once: bool = False
    output: Path | None = None
    bugs: Sequence[str] = ()
    fixed: Sequence[str] = ()
    system: str | None = None
    revision: str | None = None
    build: str | None = None
    narrative: bool = False
    svg: Path | None = None

    other_system: str | None = None
    """A system that takes the place of the one in a replay file."""
    only_bugs: Sequence[str] | None = None
    """The seeded bugs that take the place of those in a replay file."""
    urls: Sequence[str] = ()
    """The databases that a witness of `splitbrain sql` may write to, beside those on the command line."""
    is_recorded: bool = True
    """Whether the findings in the store of what is replayed get to know the result."""
    way_to_move: str = f"--on {NETNS}"
    """What the user has to add, so that a run on SSH hosts is repeated on this machine."""


@dataclass(frozen=True, kw_only=True)
class Replayed:
    """The verdict of a replay, and the sentences that follow it."""

    verdict: Verdict
    afterword: Sequence[str] = ()


@dataclass(frozen=True, kw_only=True)
class ReplayedFile(Replayed):
    """The result for a replay file with this `title`. `story` is set if that was asked for."""

    title: str
    regression: Regression
    story: str = ""


@dataclass(frozen=True, kw_only=True)
class ReplayedRun(Replayed):
    """The result for a stored run. With `repetitions`, the verdict stands for all of those."""

    repetitions: Repetitions | None = None


@dataclass(frozen=True, kw_only=True)
class ReplayedWitness(Replayed):
    """The result for a witness of `splitbrain sql`, with the script of its statements."""

    script: Transcript


class NotFound(Document, frozen=True, kw_only=True):
    """A search in simulation has not found a real run's violation. `kinds` counts the others that it saw."""

    valid: str = "unknown"
    reason: str
    runs: int
    kinds: dict[str, int]
