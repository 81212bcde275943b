"""The `Property` API: a property of a whole run, and the evidence for a violation of it.

A property inspects everything that a run recorded: client operations, node notes, faults, members and process
exits. It yields each violation with the lines that prove it:

    class OneOwner(Property):
        name = "one-owner"
        summary = "no shard has two owners at a time"

        def check(self, run):
            for note in run.noted("owns"):
                ...
                cited = ((a, "it owns"), (b, "so does it"))
                yield Broken("OWNER", f"{a.node} and {b.node} both own {shard}.", cited)

Times are nanoseconds since the run began, on the controller's clock. The time of a note from another host is
only known within a margin, so use `run.before(a, b)`, which is true only if the order is certain. A missing
note proves nothing across a crash, which may lose the last notes. Nodes therefore repeat notes for the state
that they recover, marked with `again`.

The notes of a long run don't fit in memory, so each loop reads them from their files. `run.noted` and
`run.known` read only the kind that you ask for. Keep what you will need later, and not every note.

This module is in `systems`, and imports nothing outside it, because a system includes its own properties.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass, field
from operator import attrgetter
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from .contract import Json, Member

    Field = type | tuple[Json, ...]
    """The allowed content of a note's field: a JSON type (`object` for any), or one of a tuple of values."""
    Reads = Mapping[str, Mapping[str, Field]]


class NodeNote(NamedTuple):
    """One note from a node's `notes.jsonl`. `line` is its line number there, from zero.

    `time` is the node's steady clock, converted to the controller's. `again` marks a note repeated on
    restart. A server's event may have happened up to `margin` nanoseconds before its `time`.
    """

    node: str
    line: int
    time: int
    kind: str
    fields: Mapping[str, Any]
    again: bool = False
    margin: int = 0


class IndexedNotes(Sequence[NodeNote]):
    """One node's notes, among which those of a kind can be found without reading the others."""

    @abstractmethod
    def of_kind(self, *kinds: str) -> Iterator[NodeNote]:
        """Yield the notes of these kinds, in order."""


def of_kind(notes: Iterable[NodeNote], *kinds: str) -> Iterator[NodeNote]:
    """Yield one node's notes of these kinds, in order."""
    if isinstance(notes, IndexedNotes):
        return notes.of_kind(*kinds)
    return (note for note in notes if note.kind in kinds)


def all_of_kind(notes: Mapping[str, Sequence[NodeNote]], *kinds: str) -> Iterator[NodeNote]:
    """Yield the notes of these kinds, node by node."""
    for of_node in notes.values():
        yield from of_kind(of_node, *kinds)


class ClientOperation(Protocol):
    """One client operation. Runs supply `histories.Operation` objects."""

    @property
    def process(self) -> int:
        """The client process. After an unknown outcome, a client continues as a new process."""

    @property
    def f(self) -> str:
        """The name of the operation, such as "read"."""

    @property
    def key(self) -> Json:
        """The key on which the operation acts."""

    @property
    def value(self) -> Json:
        """The argument of the operation, such as the value to write."""

    @property
    def result(self) -> Json:
        """The value that the operation returned."""

    @property
    def status(self) -> str:
        """The outcome: "ok", "fail" (it did not happen) or "info" (unknown)."""

    @property
    def invoke(self) -> int:
        """The line of its invocation in the history."""

    @property
    def complete(self) -> int | None:
        """The line of its completion, if there is one."""

    @property
    def time(self) -> int | None:
        """When the operation was invoked, in nanoseconds since the run began."""

    @property
    def end_time(self) -> int | None:
        """When the operation completed, in nanoseconds since the run began."""


class FaultSpan(NamedTuple):
    """A fault that was active from `began` until `ended`, when it was fully healed (None: never)."""

    id: str
    fault: str
    nodes: tuple[str, ...]
    began: int
    ended: int | None


class Exit(NamedTuple):
    """A node's process that exited by itself."""

    node: str
    status: str


class Disturbance(NamedTuple):
    """From `time` on, the `silent` members did not run normally; `impaired` links were cut, slow or lossy."""

    time: int
    silent: frozenset[str]
    impaired: frozenset[tuple[str, str]]


@dataclass(frozen=True)
class Run:
    """Everything that a run recorded, which `Property.check` gets to inspect."""

    members: Sequence[Member]
    operations: Sequence[ClientOperation]
    notes: Mapping[str, Sequence[NodeNote]]
    faults: Sequence[FaultSpan] = ()
    exits: Sequence[Exit] = ()
    ended: int = 0
    epoch: int | None = None
    """The true wall-clock time when the run began, in nanoseconds. Known only for simulated runs."""
    disturbances: Sequence[Disturbance] = ()
    margins: Mapping[str, int] = field(default_factory=dict)
    """The uncertainty of each node's clock, in nanoseconds, if it is not the controller's clock."""

    def noted(self, kind: str, **where: Json) -> Iterator[NodeNote]:
        """Yield the notes of a kind with these fields, node by node, excluding those repeated on restart."""
        return (note for note in self.known(kind, **where) if not note.again)

    def known(self, kind: str, **where: Json) -> Iterator[NodeNote]:
        """Like `noted`, but include notes repeated on restart, since a crash may have lost the original."""
        for note in all_of_kind(self.notes, kind):
            fields = note.fields
            if not where or all(name in fields and fields[name] == value for name, value in where.items()):
                yield note

    def before(self, one: NodeNote, other: NodeNote) -> bool:
        """Return whether one note was certainly made before another."""
        if one.node == other.node:
            return one.line < other.line
        earliest = other.time - other.margin - self.margins.get(other.node, 0)
        return one.time + self.margins.get(one.node, 0) < earliest

    def undisturbed(self, start: int, end: int, *names: str) -> int:
        """Return for how many nanoseconds between two times the named members all ran and were connected."""
        total = 0
        since = start
        free = True
        first, last = (bisect_left(self.disturbances, time, key=attrgetter("time")) for time in (start, end))
        for change in self.disturbances[max(0, min(first, last) - 1) : last]:
            if change.time > since:
                total += change.time - since if free else 0
                since = change.time
            free = change.silent.isdisjoint(names) and not any(
                source in names and destination in names for source, destination in change.impaired
            )
        return total + (end - since if free else 0)


class Broken(NamedTuple):
    """A violation of a property: a short code, a sentence, and the notes or operations that prove it.

    `kind` is the code. `cited` holds pairs of a note or operation and a short remark on it, such as
    `(note, "is elected")`. The code `LIVE` is special: it says that the system made no progress. On real
    processes a busy machine could be to blame for that, so there `LIVE` makes the run UNKNOWN instead of
    INVALID.
    """

    kind: str
    sentence: str
    cited: tuple[tuple[NodeNote | ClientOperation, str], ...]


class Property(ABC):
    """A property that a system claims for every run. It is constructed without arguments."""

    name: ClassVar[str]
    summary: ClassVar[str]
    reads: ClassVar[Reads] = {}
    """The kinds of note that the property reads, with their fields.

    A run without the first kind did not test the property. A malformed note leaves the property undecided.
    """
    method: ClassVar[str] = "notes"
    """The evidence that the property uses: "notes" or "operations".

    A property that never looks at the notes counts as using "operations", whatever this says.
    """

    @abstractmethod
    def check(self, run: Run) -> Iterable[Broken]:
        """Yield the violations, the clearest first."""

    def check_so_far(self, run: Run) -> Iterable[Broken]:
        """Yield the violations that no later event can undo. `--fail-fast` ends a run at the first.

        The run contains only the members, operations and notes so far. Open operations are "info" and have no
        `complete`, and one node's notes may be ahead of another's. So contradictions count as violations, but
        a missing answer or note does not.
        """
        del run
        return ()

    def untested(self, run: Run) -> str:
        """Return why a run did not test the property, or "" if it did."""
        about = next(iter(self.reads), None)
        return f"No node noted {about!r}" if about and next(run.known(about), None) is None else ""

    def unjudged(self, run: Run) -> str:
        """Return a sentence for the verdict on which part of the property the run can't check, or ""."""
        del run
        return ""

    def measure(self, run: Run) -> Mapping[str, float]:
        """Return named statistics, in seconds or counts, for a run that kept the property."""
        del run
        return {}
