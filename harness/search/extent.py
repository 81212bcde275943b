"""Search coverage: the cluster sizes and faults that were tried, and whether new states still appear.

A state is abstract: a kind of event that a node noted, with its flags, or two such events in a row on one
node. Numbers and names are left out, so a system has finitely many, and a search that is long enough stops
finding any. The count means something only if the nodes write several kinds of note of their own.
"""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import pairwise
from typing import TYPE_CHECKING, Any, TypeAlias

from ..errors import UsageError
from ..faults.base import check_usable
from ..plugins import registry
from ..support.documents import Document

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator

    from splitbrain.systems.system import System

    from ..simulation.simulate import SimulatedOutcome

State: TypeAlias = tuple[Any, ...]

FRAMEWORK_NOTES = frozenset(
    {"started", "dropped", "torn-tail-dropped", "closed", "routed", "reconnected", "disconnected"}
    | {"exception", "ignored_option", "preempted", "split_read"}
)
"""The kinds of note that splitbrain writes for any node. They say nothing about the protocol under test."""

LEAST_RUNS = 100
"""Minimum runs for a valid search. Many seeded bugs fail only one run in fifty."""


def too_few(runs: int) -> str:
    """Return a message if `runs` is below the minimum for a search, otherwise ""."""
    if runs >= LEAST_RUNS:
        return ""
    counted = "1 run, which is" if runs == 1 else f"{runs} runs, which are"
    return f"{counted} too few for a verdict: at least {LEAST_RUNS} are needed"


def states_of(outcome: SimulatedOutcome) -> frozenset[State]:
    """Return the abstract states that a run reached, by which the coverage of a search is measured.

    A state is a kind of note that a node made, with the note's boolean fields, or two different such notes in
    a row.
    """
    found: set[State] = set()
    for notes in outcome.notes.values():
        events = [
            (note.kind, *[item for item in note.fields.items() if type(item[1]) is bool]) for note in notes
        ]
        found.update(events)
        found.update(pair for pair in set(pairwise(events)) if pair[0] != pair[1])
    return frozenset(found)


def has_telling_states(outcome: SimulatedOutcome) -> bool:
    """Return whether a run's notes are varied enough to measure the coverage of a search by them.

    That is so if the nodes wrote at least two kinds of note, besides those that splitbrain writes for any
    node.
    """
    return len({note.kind for notes in outcome.notes.values() for note in notes} - FRAMEWORK_NOTES) > 1


@dataclass
class Extent:
    """The coverage of a search so far.

    `sizes` counts the runs by their number of nodes. `first` maps each abstract state (see `states_of`) to
    the number of the first run that reached it. `faults` has the names of the faults that were used.
    """

    sizes: Counter[int] = field(default_factory=Counter)
    first: dict[Hashable, int] = field(default_factory=dict)
    faults: set[str] = field(default_factory=set)

    def add(self, run: int, nodes: int, states: Iterable[Hashable], faults: Iterable[str] = ()) -> None:
        """Count a run. Runs are numbered from 1, and may come in any order."""
        self.sizes[nodes] += 1
        self.faults.update(faults)
        for state in states:
            self.first[state] = min(run, self.first.get(state, run))

    def reached(self, system: type[System]) -> Reached:
        """Return the counts that a verdict has."""
        half = self.sizes.total() / 2
        simulable = _simulable(system, max(self.sizes, default=0))
        return Reached(
            nodes={str(nodes): runs for nodes, runs in sorted(self.sizes.items())},
            states=len(self.first),
            late_states=sum(run > half for run in self.first.values()),
            last_new_state=max(self.first.values(), default=None),
            unused_faults=tuple(name for name in simulable if name not in self.faults),
        )


class Reached(Document, frozen=True, kw_only=True):
    """What a simulated search has covered: its runs by number of `nodes`, and the states reached."""

    nodes: dict[str, int]
    states: int = 0
    late_states: int = 0
    """How many states only the second half of the runs reached."""
    last_new_state: int | None = None
    """The number of the last run that reached a new state."""
    unused_faults: tuple[str, ...] = ()


def _simulable(system: type[System], nodes: int) -> Iterator[str]:
    """Yield the names of the faults that can be simulated for `system` on a cluster of `nodes` nodes.

    The fault `blackout` is left out, because it counts as a power cut.
    """
    for name in registry.names("faults"):
        with suppress(UsageError):
            fault = registry.find("faults", name).make()
            check_usable(name, fault, "sim", system)
            if name != "blackout" and fault.minimum_nodes <= nodes:
                yield name
