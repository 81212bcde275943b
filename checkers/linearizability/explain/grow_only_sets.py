"""Witnesses and explanations for grow-only sets, restricted to the few contradictory elements.

*Restriction to some elements* removes all other elements from the adds, the reads and the initial state. It
preserves linearizations (`linearizability/fast/grow_only_sets.py`). These calls may then be dropped as well:

- an add of an element that no remaining read contains, or that was there initially;
- an add of an element for which an add that was invoked earlier remains.

`verifier/relaxations/gathering.py` has the proofs and rechecks the rules. They suffice for every core that
the algorithm reports, so the witness is that core, up to the return of its last read, and needs no
minimisation.

*Lost* and *stale* are Jepsen's terms: an element known to be present is lost if no later read contains it,
and stale if a read misses it but a later one contains it again.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, NamedTuple

from ...budget import Budget, Watch
from ...values import freeze, show
from ..calls import FOREVER, NONE, Calls, Kinds
from ..fast import grow_only_sets
from ..outcome import Refutation
from .data_type import DataType
from .window import Window
from .witness import Witness

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from splitbrain.histories.history import Operation

    from ...models.base import Call
    from .minimize import Reduction
    from .naming import Names

RULES = frozenset(
    {
        "named-twice",
        "never-added",
        "initially-there",
        "lost",
        "stale",
        "added-later",
        "added-out-of-order",
        "incomparable",
    }
)


class GrowOnlySets(DataType):
    """Sets that only grow and are read as a whole."""

    unexplained_first: ClassVar[frozenset[str]] = RULES

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness:
        """Return a witness restricted to the contradictory elements."""
        return _witness_of(reduction.calls, reduction.kinds, refutation, algorithm, reduction.explored)

    def headline(self, names: Names, refutation: Refutation, origin: str) -> str | None:
        """Return a contradiction about elements in one clause."""
        del origin
        return _explained(names, refutation).headline if refutation.rule in RULES else None

    def sentences(self, names: Names, refutation: Refutation, origin: str) -> list[str] | None:
        """Return a contradiction about elements step by step."""
        del origin
        if refutation.rule not in RULES:
            return None
        return [sentence[:1].upper() + sentence[1:] for sentence in _explained(names, refutation).sentences]

    def result(self, operation: Operation, call: Call) -> list[str] | None:
        """Return how many elements a read found."""
        return [elements_found(operation)] if operation.f == "read" and call.known else None


class _Explained(NamedTuple):
    """The contradiction in one clause, and step by step."""

    headline: str
    sentences: list[str]


def elements_found(operation: Operation) -> str:
    """Describe the size of a read's result: "of 41 elements"."""
    count = len(operation.result)
    return f"of {count} element{'' if count == 1 else 's'}"


def _read(operation: Operation) -> str:
    return f"read {elements_found(operation)}"


def _explained(names: Names, refutation: Refutation) -> _Explained:
    contradiction = _Contradiction(names.operations, refutation)
    return {
        "named-twice": contradiction.named_twice,
        "never-added": contradiction.never_added,
        "initially-there": contradiction.initially_there,
        "added-later": contradiction.added_later,
        "added-out-of-order": contradiction.added_out_of_order,
        "incomparable": contradiction.incomparable,
    }.get(refutation.rule, contradiction.missed)()


class _Contradiction:
    """Explains a witness in terms of one or two elements."""

    def __init__(self, operations: Sequence[Operation], refutation: Refutation) -> None:
        self._operations = operations
        self._core = refutation.core
        self._rule = refutation.rule
        self._elements = [show(element) for element in refutation.elements or ()]

    def _name(self, number: int) -> str:
        """Return a call in words, such as "process 3's read of 2 elements (position 12)"."""
        operation = self._operations[number]
        what = _read(operation) if operation.f == "read" else f"add of {show(operation.value)}"
        return f"{operation.by}'s {what} ({operation.place})"

    def named_twice(self) -> _Explained:
        """Explain a read that contains an element twice."""
        read, element = self._name(self._core[0]), self._elements[0]
        return _Explained(
            f"{read} contains {element} twice",
            [f"{read} contains {element} more than once.", "A set has each element once."],
        )

    def never_added(self) -> _Explained:
        """Explain a read of an element that no call adds."""
        read, element = self._name(self._core[0]), self._elements[0]
        return _Explained(
            f"{read} contains {element}, which no operation adds",
            [f"{read} contains {element}.", "It is not in the initial set, and no operation adds it."],
        )

    def initially_there(self) -> _Explained:
        """Explain a read that misses an initial element."""
        read, element = self._name(self._core[0]), self._elements[0]
        return _Explained(
            f"{read} lacks {element}, which is in the initial set",
            [f"{element} is in the initial set.", f"{read} lacks it.", "Elements are never removed."],
        )

    def missed(self) -> _Explained:
        """Explain a read that misses an element which was present when the read began."""
        late, early = self._core[:2]
        element, reader = self._elements[0], self._operations[late].by
        added = self._operations[early].f == "add"
        found = "" if added else f" contains {element} and"
        later = "and no later read contains it" if self._rule == "lost" else "though a later read contains it"
        return _Explained(
            f"{self._name(early)}{found} had returned before {reader} began to read"
            f" ({self._operations[late].place}), yet its {_read(self._operations[late])}"
            f" lacks {element}: {self._rule}",
            [
                f"{self._name(early)}{found} had returned, so the set contained {element} from then on.",
                f"{self._name(late)} was invoked after that, but lacks {element}, {later}.",
                "Elements are never removed.",
            ],
        )

    def added_later(self) -> _Explained:
        """Explain a read of an element whose add had not been invoked yet."""
        read, add = self._core[:2]
        element, operation = self._elements[0], self._operations[add]
        return _Explained(
            f"{self._name(read)} contains {element}, but had returned before {operation.by} began the first "
            f"add of {element} ({operation.place})",
            [
                f"{self._name(read)} contains {element} and had returned.",
                f"{element} is not in the initial set; its first add, {self._name(add)}, began later.",
            ],
        )

    def added_out_of_order(self) -> _Explained:
        """Explain a read that contains a later addition but misses an earlier one."""
        read, early, late = self._core[:3]
        missed, seen = self._elements
        operation = self._operations[late]
        return _Explained(
            f"{self._name(early)} had returned before {operation.by} began the first add of "
            f"{seen} ({operation.place}), yet {self._name(read)} contains {seen} but not {missed}",
            [
                f"{self._name(early)} had returned.",
                f"{self._name(late)} is the first add of {seen}, and was invoked after that.",
                f"{self._name(read)} contains {seen} but not {missed}.",
                f"Any read that contains {seen} must also contain {missed}.",
            ],
        )

    def incomparable(self) -> _Explained:
        """Explain two reads of which neither can come first."""
        one, other = self._core[:2]
        first, second = self._elements
        return _Explained(
            f"{self._name(one)} contains {first} but not {second}, and {self._name(other)} contains "
            f"{second} but not {first}, so neither can have come first",
            [
                f"{self._name(one)} contains {first} but not {second}.",
                f"{self._name(other)} contains {second} but not {first}.",
                "Elements are never removed, so the later read must contain all elements of the earlier one.",
            ],
        )


def _witness_of(calls: Calls, kinds: Kinds, refutation: Refutation, algorithm: str, explored: int) -> Witness:
    """Return the witness of a refuted set.

    If another algorithm refuted it, the grow-only set algorithm runs as well, to identify the elements.
    """
    if refutation.elements is None:
        found = grow_only_sets.decide(calls, kinds, Watch(Budget()))
        assert isinstance(found, Refutation)
        refutation = found
    members = sorted(refutation.core)
    reads = [call for call in members if kinds.calls[calls.kinds[call]].f == "read"]
    # The window must hold every read whole. An add that returns later need not have happened yet.
    end = max(calls.invokes[members[-1]], *(calls.returns[call] for call in reads))
    crashed = {call for call in members if end < calls.returns[call] < FOREVER}
    numbers = {call: number for number, call in enumerate(members)}
    return Witness(
        kept=[call for call in members if call not in crashed],
        crashed=sorted(crashed),
        members=members,
        window=Window(0, frozenset({0}), end=end),
        calls=Calls(
            key=calls.key,
            kinds=[*range(len(members))],
            invokes=[calls.invokes[call] for call in members],
            returns=[FOREVER if call in crashed else calls.returns[call] for call in members],
            indices=[calls.indices[call] for call in members],
        ),
        kinds=_restricted_kinds(calls, kinds, members, crashed, set(map(freeze, refutation.elements or ()))),
        refutation=Refutation(
            refutation.rule, [numbers[call] for call in refutation.core], elements=refutation.elements
        ),
        algorithm=algorithm,
        explored=explored,
        elements=refutation.elements,
    )


def _restricted_kinds(
    calls: Calls, kinds: Kinds, members: list[int], crashed: set[int], chosen: set[Hashable]
) -> Kinds:
    """Return a kind for each member, with nothing but the chosen elements."""
    described = []
    for number in members:
        call = kinds.calls[calls.kinds[number]]
        if call.f == "read":
            call = call._replace(result=[value for value in call.result if freeze(value) in chosen])
        if number in crashed:
            call = call._replace(result=None, known=False)
        described.append(call)
    initial = tuple(value for value in kinds.values[kinds.initial] or () if freeze(value) in chosen)
    no_access = [NONE] * len(members)  # none of the calls is described as an access to a register
    return Kinds(
        calls=described,
        observer=[call.f == "read" for call in described],
        flat=[False] * len(members),
        reads=no_access,
        writes=no_access,
        differs=no_access,
        values=[initial],
        initial=0,
    )
