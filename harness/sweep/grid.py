"""The experiments of a sweep, each one fault at one step, and the file that keeps their results."""

from __future__ import annotations

from enum import StrEnum
from typing import TYPE_CHECKING, Literal

from msgspec import Struct, json

from .. import __version__
from ..errors import UsageError
from ..faults.plan import Trigger
from ..faults.trials import FIRST_TWO_NODES, MessageFault, NodePair
from ..store.directory import is_run
from ..support.files import replace_file
from ..support.typed_json import from_json, load_json

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

RIVAL_PLACES = {
    (True, False): "on another key",
    (False, True): "on the same node",
    (True, True): "on another key and the same node",
}
"""The words added to a competing operation's name, by whether it has its own key and uses the same node."""


class Result(StrEnum):
    """The possible results of trying one fault at one step, the worst first. Only `OK` is a pass."""

    BROKEN = "broken"
    NOT_JUDGED = "not judged"
    NOT_REACHED = "not reached"
    NOT_TRIED = "not tried"
    OK = "ok"


class Expected(Struct, frozen=True):
    """What a message was like in the runs without faults, such as its kinds of reply, the commonest first."""

    replies: tuple[str, ...] = ("",)
    may_write: bool = False
    names_key: bool = False
    """Whether the request always contained the trial's key."""
    is_awaited: bool = False
    """Whether the request was always sent and answered while the operation ran."""


class TrialOutline(Struct, frozen=True, tag="messages"):
    """The outline of a sweep's trial, which has only the names of its operations.

    They get their key and values when a run is planned.
    """

    operation: str
    before: tuple[str, ...] = ()
    rival: str | None = None
    faults: tuple[MessageFault, ...] = ()
    reads: tuple[str, ...] = ()
    then: tuple[str, ...] = ()
    listens: bool = False
    on_own_key: bool = False
    """Whether the trial uses one of the workload's own keys, even if other trials get unused ones."""
    goes_on: bool = False
    """Whether the trial continues on the key of the trial before it."""
    samples: tuple[int, ...] = ()
    """The indexes of the sampled calls whose values the operation and the calls just before it get."""
    is_first: bool = False
    """Whether it has to be the first operation on its cluster."""
    rest: float = 0.0
    has_two_keys: bool = False
    """Whether the rival has a key of its own, which gets the same calls before and afterwards."""
    nodes: NodePair = FIRST_TWO_NODES
    repeats: int = 0
    expected: Expected = Expected()
    """What the message that the trial's last fault has to hit was like without faults."""

    @property
    def calls_on_a_key(self) -> int:
        """How many calls the trial makes on one key, if none is repeated."""
        has_rival = self.rival is not None and not self.has_two_keys
        return len(self.before) + 1 + has_rival + 2 * len(self.reads) + len(self.then)

    @property
    def named_rival(self) -> str | None:
        """The name of the competing operation, as the table of results shows it."""
        is_apart = self.has_two_keys
        is_beside = self.nodes[0] == self.nodes[1]
        if not (is_apart or is_beside):
            return self.rival
        return f"{self.rival} {RIVAL_PLACES[is_apart, is_beside]}"


class Crash(Struct, frozen=True, tag="disk"):
    """How an experiment on the disk is carried out: its fault, and the crash point `when`, if any.

    `task` is the maintenance task, such as compaction, that leads to the crash point.
    """

    fault: str
    when: Trigger | None
    task: str | None = None
    period: float = 0.0
    """The seconds between two disk calls at this crash point on one node."""


class Found(Struct, frozen=True):
    """A violation, and the run that has it."""

    kind: str
    finding: str
    summary: str
    run: str
    found_after: float
    is_certain: bool = True
    """False if the run repeated the workload's final operations. A workload need not allow that."""
    has_faults: bool = True


class Experiment(Struct, kw_only=True, eq=False):
    """One fault to try at one step of a program, with its result.

    `group` is the heading under which the sweep's table lists it, such as the name of an operation.
    """

    group: str
    step: str
    fault: str
    rival: str | None = None
    how: TrialOutline | Crash
    tier: int = 1
    is_promising: bool = False
    """Whether it is of a kind that shows most bugs. Those are tried first within their tier."""
    result: Result = Result.NOT_TRIED
    found: list[Found] = []
    why: str = ""
    """Why the experiment could not be judged, if it could not."""
    run: str | None = None
    attempts: int = 0
    misses: int = 0
    """How often its fault did not strike its step."""
    struck_reply: str | None = None
    """The kind of reply that the message had in the trial that counted as a pass."""
    workers: list[str] = []
    """The worker that each of its passing tries struck, if several could have taken the work."""
    was_turned_away: bool = False
    """Whether the competing operation was once rejected. It then starts later, to get past a brief guard."""
    rival_failed: bool = False
    """Whether the experiment passed, but its competing operation failed as it never does without faults."""
    was_alone: bool = False
    """Whether its result is from a fresh cluster that had no other fault."""

    @property
    def name(self) -> tuple[str | None, ...]:
        return self.group, self.step, self.fault, self.rival


class Grid(Struct, kw_only=True):
    """The saved state of a sweep: all its experiments and their results.

    `digest` is a hash of the options and the code with which the sweep began.
    """

    version: Literal[1] = 1
    digest: str
    experiments: list[Experiment] = []
    in_shared_runs: list[Found] = []
    """Violations of runs with several experiments. One that no single experiment shows is still reported."""
    baselines: list[str] = []
    """The names of the runs from which the steps were learned. A resumed sweep reads them again."""
    splitbrain: str = ""
    """The version that planned those runs."""
    has_run_load: bool = False

    def confirmed(self) -> Iterator[tuple[Found, Experiment | None]]:
        """Yield the violations whose cause is certain, each with its experiment.

        Each showed either in a run without faults, and then has no experiment, or in a run of a single
        experiment.
        """
        yield from ((found, None) for found in self.in_shared_runs if not found.has_faults)
        for experiment in self.experiments:
            yield from ((found, experiment) for found in experiment.found if experiment.was_alone)

    def save(self, path: Path) -> None:
        replace_file(path, json.encode(self), "The sweep")


def resumed(path: Path, digest: str) -> Grid:
    """Load the saved state of an earlier sweep, and mark its undecided experiments to be tried again.

    Raises:
        UsageError: there is none, or its results say nothing about this code and these options.
    """
    if not path.exists():
        raise UsageError(f"There is no sweep to resume in {path.parent}; leave out --resume.")
    grid = from_json(Grid, load_json(path, "The sweep"), f"The sweep {path}")
    if grid.digest != digest:
        raise UsageError(f"The sweep in {path} had other options or other code; leave out --resume.")
    has_baselines = bool(grid.baselines) and all(is_run(path.parent / name) for name in grid.baselines)
    if grid.splitbrain != __version__ or not has_baselines:
        # The steps have to be learned anew and may differ, so only the findings carry over.
        grid.baselines = []
        grid.splitbrain = __version__
        grid.experiments = [experiment for experiment in grid.experiments if experiment.found]
    for experiment in grid.experiments:
        if experiment.result not in (Result.OK, Result.BROKEN):
            experiment.result = Result.NOT_TRIED
            experiment.attempts = 0
            experiment.misses = 0
    return grid
