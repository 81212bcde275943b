"""Witnesses and explanations for grow-only sets, restricted to the few contradictory elements.

*Restriction to some elements* removes all other elements from the adds, the reads and the initial state. It
preserves linearizations (`linearizability/fast/grow_only_sets.py`). These calls may then be dropped as well:

- an add of an element that no remaining read contains, or that was there initially;
- an add of an element for which an add that was invoked earlier remains.

`verifier/relaxations/operations.py` has the proofs and rechecks the rules. They suffice for every core that
the algorithm reports, so the witness is that core, up to the return of its last read, and needs no
minimisation.

"Lost" and "stale" are Jepsen's terms: an element known to be present is lost if no later read contains it,
and stale if a read misses it but a later one contains it again.
"""

from __future__ import annotations

from operator import attrgetter
from typing import TYPE_CHECKING, Any, ClassVar

from ...budget import Budget, Watch
from ...values import freeze, show, some_of
from ..calls import FOREVER, NONE, Calls, Kinds
from ..fast import grow_only_sets
from ..outcome import Refutation
from .data_type import DataType, Explained
from .window import Window
from .witness import Witness

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from splitbrain.histories.history import Operation

    from ...models.base import Call
    from .minimize import Reduction
    from .naming import Names

_MISSED = {"lost": "and no later read contains it", "stale": "though a later read contains it"}
_WORDS = {
    "named-twice": (
        "{0} contains {e[0]} twice",
        "{0} contains {e[0]} more than once.",
        "A set has each element once.",
    ),
    "never-added": (
        "{0} contains {e[0]}, which no operation adds",
        "{0} contains {e[0]}.",
        "That element is not in the initial set, and no operation adds it.",
    ),
    "add-failed": (
        "{0} contains {e[0]}, although its add failed",
        "{0} contains {e[0]}.",
        "That element is not in the initial set, and every add of it failed.",
    ),
    "initially-there": (
        "{0} lacks {e[0]}, which is in the initial set",
        "{e[0]} is in the initial set.",
        "{0} lacks it.",
        "Elements are never removed.",
    ),
    **{
        rule: (
            "{1}{seen} had returned before {call[0].by} began to read ({call[0].place}), yet its {did[0]}"
            " lacks {e[0]}: " + rule,
            "{1}{seen} had returned, so the set contained {e[0]} from then on.",
            "{0} was invoked after that, but lacks {e[0]}, " + later + ".",
            "Elements are never removed.",
        )
        for rule, later in _MISSED.items()
    },
    "added-later": (
        (
            "{0} contains {e[0]}, but had returned before {call[1].by} began the first add of {e[0]}"
            " ({call[1].place})"
        ),
        "{0} contains {e[0]} and had returned.",
        "{e[0]} is not in the initial set; its first add, {1}, began later.",
    ),
    "added-out-of-order": (
        (
            "{1} had returned before {call[2].by} began the first add of {e[1]} ({call[2].place}), yet {0}"
            " contains {e[1]} but not {e[0]}"
        ),
        "{1} had returned.",
        "{2} is the first add of {e[1]}, and was invoked after that.",
        "{0} contains {e[1]} but not {e[0]}.",
        "Any read that contains {e[1]} must also contain {e[0]}.",
    ),
    "incomparable": (
        (
            "{0} contains {e[0]} but not {e[1]}, and {1} contains {e[1]} but not {e[0]}, so neither can have"
            " come first"
        ),
        "{0} contains {e[0]} but not {e[1]}.",
        "{1} contains {e[1]} but not {e[0]}.",
        "Elements are never removed, so the later read must contain all elements of the earlier one.",
    ),
}
"""By rule: its headline, then its sentences. Numbers stand for the calls of the core, `e` for elements."""
RULES = frozenset(_WORDS)


class GrowOnlySets(DataType):
    """Sets that only grow and are read as a whole."""

    unexplained_first: ClassVar[frozenset[str]] = RULES

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness:
        """Return a witness restricted to the contradictory elements."""
        return _witness_of(reduction.calls, reduction.kinds, refutation, algorithm, reduction.explored)

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Explain a contradiction about elements."""
        del origin
        if refutation.rule not in RULES:
            return None
        if refutation.rule == "lost" and _comes_back(names, refutation):
            refutation = refutation._replace(rule="stale")
        elif refutation.rule == "never-added" and _has_failed_add(names, refutation):
            refutation = refutation._replace(rule="add-failed")
        headline, *sentences = _words(names.operations, refutation)
        if refutation.rule in ("named-twice", "never-added", "add-failed"):
            headline += _also_lost(names, refutation.core[0])
        elif refutation.rule in _MISSED and len(lacking := _lacking(names, refutation.core[0])) > 1:
            headline += f". In all, it lacks {len(lacking):,} acknowledged elements: {some_of(lacking)}"
        return Explained(headline, [sentence[:1].upper() + sentence[1:] for sentence in sentences])

    def result(self, operation: Operation, call: Call) -> list[str] | None:
        """Return the words that follow a completed read in an explanation, such as "of 41 elements".

        Other calls get None, which selects the default wording.
        """
        return [elements_found(operation)] if operation.f != "add" and call.known else None


def _comes_back(names: Names, refutation: Refutation) -> bool:
    """Return whether a later read has the element. The algorithm may have seen only a part of the history."""
    sought = set(map(freeze, refutation.elements or ()))
    reads = (each for each in names.after(refutation.core[0]) if each.f != "add" and each.status == "ok")
    return any(not sought.isdisjoint(map(freeze, each.result or ())) for each in reads)


def _has_failed_add(names: Names, refutation: Refutation) -> bool:
    """Return whether an add of the element was tried before the read ended, and failed."""
    sought = set(map(freeze, refutation.elements or ()))
    adds = (each for each in names.others(refutation.core[0]) if each.f == "add")
    return any(each.status == "fail" and freeze(each.value) in sought for each in adds)


def _also_lost(names: Names, number: int) -> str:
    """Return a clause on the acknowledged elements that a malformed read lacks, which matter more."""
    lost = _lacking(names, number)
    return f", and has lost {len(lost)} of the acknowledged elements, such as {show(lost[0])}" if lost else ""


def _lacking(names: Names, number: int) -> list[Any]:
    """Return the elements that a read lacks, although their adds were acknowledged before it began."""
    read = names.operations[number]
    found = set(map(freeze, read.result))
    operations = sorted([*names.operations, *names.others(number)], key=attrgetter("invoke"))
    done = (add for add in operations if add.status == "ok" and (add.complete or 0) < read.invoke)
    added = {freeze(add.value): add.value for add in done if add.f == "add"}
    return [value for frozen, value in added.items() if frozen not in found]


def elements_found(operation: Operation) -> str:
    """Describe the size of a read's result: "of 41 elements"."""
    count = len(operation.result)
    return f"of {count} element{'' if count == 1 else 's'}"


def _words(operations: Sequence[Operation], refutation: Refutation) -> list[str]:
    """Return the headline and then the sentences that explain a grow-only set's violation.

    They are the templates in `_WORDS` for the rule that was broken, with the calls and elements filled in.
    """
    core = [operations[call] for call in refutation.core]
    did = [
        f"read {elements_found(call)}" if call.f != "add" else f"add of {show(call.value)}" for call in core
    ]
    names = [f"{call.by}'s {what} ({call.place})" for call, what in zip(core, did, strict=True)]
    elements = [show(element) for element in refutation.elements or ()]
    seen = f" contains {elements[0]} and" if core[1:] and core[1].f != "add" else ""
    return [
        text.format(*names, call=core, did=did, e=elements, seen=seen) for text in _WORDS[refutation.rule]
    ]


def _witness_of(calls: Calls, kinds: Kinds, refutation: Refutation, algorithm: str, explored: int) -> Witness:
    """Return the witness of a refuted set.

    If another algorithm refuted it, the grow-only set algorithm runs as well, to identify the elements.
    """
    if refutation.elements is None:
        found = grow_only_sets.decide(calls, kinds, Watch(Budget()))
        assert isinstance(found, Refutation)
        refutation = found
    members = sorted(refutation.core)
    reads = [call for call in members if kinds.calls[calls.kinds[call]].f != "add"]
    # The window must hold every read whole. An add that returns later need not have happened yet.
    end = max(calls.invokes[members[-1]], *(calls.returns[call] for call in reads))
    crashed = {call for call in members if end < calls.returns[call] < FOREVER}
    numbers = {call: number for number, call in enumerate(members)}
    return Witness(
        crashed=sorted(crashed),
        members=members,
        window=Window(0, frozenset({0}), end=end),
        calls=calls.restricted(members, crashed)._replace(kinds=[*range(len(members))]),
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
    """Return a table of the calls in `members`, as if the set had only the `chosen` elements.

    All other elements are removed from the results of the reads and from the initial state.
    """
    described = []
    for number in members:
        call = kinds.calls[calls.kinds[number]]
        if call.f != "add":
            call = call._replace(result=[value for value in call.result if freeze(value) in chosen])
        if number in crashed:
            call = call._replace(result=None, known=False)
        described.append(call)
    initial = tuple(value for value in kinds.values[kinds.initial] or () if freeze(value) in chosen)
    no_access = [NONE] * len(members)  # none of the calls is described as an access to a register
    return Kinds(
        calls=described,
        observer=[call.f != "add" for call in described],
        flat=[False] * len(members),
        reads=no_access,
        writes=no_access,
        differs=no_access,
        values=[initial],
        initial=0,
    )
