"""`Rule`: an independent check of a property that uses none of the property's own code."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple

from ..models.steps import identity

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation
    from splitbrain.systems.properties import NodeNote, Reads

    from ...budget import Budget


class RunEvidence(NamedTuple):
    """The records of a run: the notes of its nodes, and the operations of its clients.

    `epoch` is the true time at its start, in nanoseconds, if known. `margins` bounds the clock error of
    the notes of each node on another host.
    """

    notes: Mapping[str, Sequence[NodeNote]]
    operations: Sequence[Operation]
    epoch: int | None = None
    margins: Mapping[str, int] = MappingProxyType({})

    def every_note(self, budget: Budget) -> list[NodeNote]:
        every = [note for own in self.notes.values() for note in own]
        budget.charge(len(every))
        return every


class Rule(NamedTuple):
    """The name of a property, and a function that finds its violations.

    `broken` yields subjects (a transaction, say) and a clause that describes each violation. `subject`
    returns the subject of a note or an operation. `kept` ends the sentence "The notes show no ...".
    """

    promise: str
    broken: Callable[[RunEvidence, Budget], Iterator[tuple[Any, str]]]
    subject: Callable[[NodeNote | Operation], Any]
    kept: str
    notes: Reads = MappingProxyType({})
    """The kinds of notes that the rule reads.

    A run tests the property only if it has a note of the first kind, or, if the rule reads no notes, an ok
    operation that the rule `judges`.
    """
    judges: Callable[[Operation], bool] = lambda _operation: True


def field(name: str) -> Callable[[NodeNote | Operation], Any]:
    """Return a function that gives the field `name` of a cited note, for use as a `Rule.subject`.

    For a cited operation, that function gives None.
    """
    return lambda cited: getattr(cited, "fields", {}).get(name)


def place_of(cited: NodeNote | Operation) -> Any:
    """Return the node and line of a cited note. This is the `Rule.subject` of rules about single notes."""
    return getattr(cited, "node", None), getattr(cited, "line", None)


def node_of(cited: NodeNote | Operation) -> Any:
    """Return the node of a cited note. This is the `Rule.subject` of rules that blame a node."""
    return getattr(cited, "node", None)


def position_of(cited: NodeNote | Operation) -> Any:
    """Return the position of a cited operation. This is the `Rule.subject` of rules about operations."""
    return getattr(cited, "invoke", None)


def key_of(cited: NodeNote | Operation) -> Any:
    """Return the key of a cited operation. This is the `Rule.subject` of rules that blame a key."""
    return identity(getattr(cited, "key", None))
