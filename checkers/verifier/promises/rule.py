"""What a rule is: how a promise is checked again, without any code of the promise itself."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation
    from splitbrain.systems.promise import NodeNote, Reads

    from ...budget import Budget


class Evidence(NamedTuple):
    """What a run left behind: the notes of its nodes, and the operations of its clients.

    `epoch` is true time when it began, in nanoseconds, if that is known. `margins` says how far off the times
    of a node's notes may be, where it was on another host.
    """

    notes: Mapping[str, Sequence[NodeNote]]
    operations: Sequence[Operation]
    epoch: int | None = None
    margins: Mapping[str, int] = MappingProxyType({})

    def every_note(self, budget: Budget) -> list[NodeNote]:
        """Return the notes of all nodes."""
        every = [note for own in self.notes.values() for note in own]
        budget.charge(len(every))
        return every


class Rule(NamedTuple):
    """A promise by name, and what breaks it.

    `broken` yields subjects (a transaction, say) and how each breaks the promise, in half a sentence;
    `subject` returns what a note or an operation is about. `kept` ends the sentence "The notes show no ...".
    """

    promise: str
    broken: Callable[[Evidence, Budget], Iterator[tuple[Any, str]]]
    subject: Callable[[NodeNote | Operation], Any]
    kept: str
    notes: Reads = MappingProxyType({})
    """The notes that it reads. Nothing was tested without one of the first kind; if it reads none, without an
    ok operation that it `judges`."""
    judges: Callable[[Operation], bool] = lambda _operation: True
