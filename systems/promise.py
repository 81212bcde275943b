"""What a promise is: a claim about a whole run, and how it is shown to be broken.

A promise looks at everything that a run left behind: the operations of its clients, the notes of its nodes,
the faults, the members and the processes that ended. It yields what contradicts it, with the lines that
prove it:

    class OneOwner(Promise):
        name = "one-owner"
        summary = "no shard has two owners at a time"

        def check(self, run):
            for note in run.noted("owns"):
                ... yield Broken("OWNER", f"{a.node} and {b.node} both own {shard}.", ((a, "it owns"), (b,
                "so does it")))

Times are nanoseconds since the run began, on the controller's clock. What a node on another host says it
noted at one instant happened somewhere in an interval around it, so ask `run.before(a, b)`, which is true
only if it is certain. A note that is missing proves nothing across a crash, since the last ones of a life
may be lost with it. So nodes note again what they recovered, and these notes say so (`again`).

This module stands beside the systems, and imports nothing else, because a system's own promises are part of
it.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from .contract import Json, Member

    Field = type | tuple[Json, ...]
    """What a field of a note holds: a type of JSON's (`object` for any), or one of these values."""
    Reads = Mapping[str, Mapping[str, Field]]


class NodeNote(NamedTuple):
    """One note of one node, as its `notes.jsonl` holds it: `line` is the line in that file, from zero.

    `time` is the node's steady clock, brought to the controller's. `again` marks what a restart repeats.
    """

    node: str
    line: int
    time: int
    kind: str
    fields: Mapping[str, Any]
    again: bool = False


class ClientOperation(Protocol):
    """One operation of a client; `histories.Operation` is what a run has."""

    @property
    def process(self) -> int:
        """Who asked for it. A client whose operation had no known outcome goes on as another process."""

    @property
    def f(self) -> str:
        """What was asked for."""

    @property
    def key(self) -> Json:
        """The key it was about."""

    @property
    def value(self) -> Json:
        """What it was invoked with."""

    @property
    def result(self) -> Json:
        """What it returned."""

    @property
    def status(self) -> str:
        """How it ended: "ok", "fail" (it did not happen) or "info" (nobody knows)."""

    @property
    def invoke(self) -> int:
        """The line of its invocation in the history."""

    @property
    def complete(self) -> int | None:
        """The line of its completion, if there is one."""

    @property
    def time(self) -> int | None:
        """When it was invoked."""

    @property
    def end_time(self) -> int | None:
        """When it completed."""


class FaultSpan(NamedTuple):
    """A fault that was on from `began` until `ended`, when all that it did was undone (None: never)."""

    id: str
    fault: str
    nodes: tuple[str, ...]
    began: int
    ended: int | None


class Exit(NamedTuple):
    """A node's process that ended by itself."""

    node: str
    status: str


class Disturbance(NamedTuple):
    """From `time` on these members didn't run as they should, and these links were cut, slow or lossy."""

    time: int
    silent: frozenset[str]
    impaired: frozenset[tuple[str, str]]


@dataclass(frozen=True)
class Run:
    """Everything that a run left behind."""

    members: Sequence[Member]
    operations: Sequence[ClientOperation]
    notes: Mapping[str, Sequence[NodeNote]]
    faults: Sequence[FaultSpan] = ()
    exits: Sequence[Exit] = ()
    ended: int = 0
    epoch: int | None = None
    """True time when the run began, in nanoseconds, as wall clocks tell it. Only simulated runs know it."""
    disturbances: Sequence[Disturbance] = ()
    margins: Mapping[str, int] = field(default_factory=dict)
    """How far a node's clock may be off, in nanoseconds, where it isn't the controller's own."""

    def noted(self, kind: str, **where: Json) -> Iterator[NodeNote]:
        """Yield the notes of a kind with these fields, node by node, without those that a restart repeats."""
        return (note for note in self.known(kind, **where) if not note.again)

    def known(self, kind: str, **where: Json) -> Iterator[NodeNote]:
        """Yield the same with those that a restart repeats: a crash may have lost the first one."""
        for notes in self.notes.values():
            for note in notes:
                if note.kind == kind:
                    fields = note.fields
                    if all(name in fields and fields[name] == value for name, value in where.items()):
                        yield note

    def before(self, one: NodeNote, other: NodeNote) -> bool:
        """Tell whether one note was certainly made before another."""
        if one.node == other.node:
            return one.line < other.line
        return one.time + self.margins.get(one.node, 0) < other.time - self.margins.get(other.node, 0)

    def undisturbed(self, start: int, end: int, *names: str) -> int:
        """Return for how long, between two times, nothing kept these members from running and talking."""
        total, since = 0, start
        free = True
        for each in self.disturbances:
            if each.time >= end:
                break
            if each.time > since:
                total += each.time - since if free else 0
                since = each.time
            free = each.silent.isdisjoint(names) and not any(
                source in names and destination in names for source, destination in each.impaired
            )
        return total + (end - since if free else 0)


class Broken(NamedTuple):
    """A broken promise: its kind, a sentence, and what proves it, each note or operation with what it says.

    The kind is a word of the field, such as ATOM; LIVE is a promise of progress. Nobody knows for certain
    that nothing kept a real system from going on, so there a broken one makes the run inconclusive.
    """

    kind: str
    sentence: str
    cited: tuple[tuple[NodeNote | ClientOperation, str], ...]


class Promise(ABC):
    """What a system claims of every run. It is built without arguments."""

    name: ClassVar[str]
    summary: ClassVar[str]
    reads: ClassVar[Reads] = {}
    """The kinds of notes that it reads, with their fields. Without the first kind a run tested nothing of it,
    and one such note that doesn't fit leaves it undecided."""
    method: ClassVar[str] = "notes"
    """What it is decided from: "notes", or "operations" if it needs no note of any node."""

    @abstractmethod
    def check(self, run: Run) -> Iterable[Broken]:
        """Yield what breaks the promise, the clearest first."""

    def check_so_far(self, run: Run) -> Iterable[Broken]:
        """Yield what breaks the promise whatever is still to come: `--fail-fast` ends a run at it.

        The run has only members, operations and notes so far. Operations that are still open are "info" and
        not `complete`, and the notes of one node may be further on than those of another. So lines that
        contradict each other count, and an answer or a note that is missing doesn't.
        """
        del run
        return ()

    def untested(self, run: Run) -> str:
        """Say why a run tested nothing of it, or "" if it did."""
        about = next(iter(self.reads), None)
        return f"No node noted {about!r}" if about and next(run.known(about), None) is None else ""

    def unjudged(self, run: Run) -> str:
        """Say in a sentence for the verdict which part of it a run can't show, or "" if there is none."""
        del run
        return ""

    def measure(self, run: Run) -> Mapping[str, float]:
        """Return what is worth telling of a run that kept it, in seconds or counts, by name."""
        del run
        return {}
