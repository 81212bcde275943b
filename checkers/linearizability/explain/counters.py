"""Witnesses and explanations for counters: reads that no number of additions explains."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from ...values import sentence, show
from ..fast import counter_bounds
from .data_type import DataType, Explained

if TYPE_CHECKING:
    from ..fast.counter_bounds import OutOfBounds
    from ..outcome import Refutation
    from .minimize import Reduction
    from .naming import Names
    from .witness import Witness

RULES = frozenset({"no-sum", "backwards", "count"})
"""The refutations of `fast/counters.py`. Those of a general search are explained like any model's."""


class Counters(DataType):
    """Shrinks and explains the violations that `fast/counters.py` and `fast/counter_bounds.py` find."""

    unexplained_first: ClassVar[frozenset[str]] = frozenset({counter_bounds.RULE})

    def certificate(self, argument: OutOfBounds) -> dict[str, Any]:
        return {"kind": "bounds", "earlier": argument.earlier, "later": argument.later}

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness | None:
        """Return the smallest witness found for a counter's violation, or None if another algorithm found it.

        Additions are dropped only by cutting off the start or the end of the history.
        """
        if refutation.rule not in RULES:
            return None
        best = reduction.attempt(set(range(len(reduction.calls.kinds))), reduction.everything)
        if best is None:
            return reduction.cut_short(refutation, algorithm)
        best = reduction.earlier(best)
        narrow = reduction.smaller(best, reduction.through_windows(best.window.end))
        assert narrow is not None
        return reduction.minimize(narrow)

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Return sentences on why a counter's reads don't fit its additions, or None for other violations."""
        if refutation.rule == counter_bounds.RULE:
            return _explain_bounds(names, refutation, origin)
        if refutation.rule not in RULES:
            return None
        return _Sums(names, origin).explain(refutation)


def _explain_bounds(names: Names, refutation: Refutation, origin: str) -> Explained:
    proof: OutOfBounds = refutation.argument
    later, *earlier = map(names.name, refutation.core[: 1 if proof.earlier is None else 2])
    since = f"since {earlier[0]}" if earlier else "since the beginning"
    changed = f"risen by {proof.change}" if proof.change > 0 else f"fallen by {-proof.change}"
    changed = changed if proof.change else "not changed"
    allowed = f"the additions meanwhile sum to at {'least' if proof.is_too_low else 'most'} {proof.bound}"
    premise = f"{earlier[0]} had returned before {later} was invoked." if earlier else f"{sentence(origin)}."
    counted = (
        "Additions that timed out, or that overlap a read, were counted in the way that is kindest to the "
        "system."
    )
    return Explained(
        f"at {later} the counter had {changed} {since}, but {allowed}",
        [premise, f"{sentence(allowed)}.", counted],
    )


class _Read(NamedTuple):
    """A read, and the number of additions that it observed."""

    call: int
    additions: int


class _Sums:
    """Explains a witness by counting its additions."""

    def __init__(self, names: Names, origin: str) -> None:
        calls, kinds = names.calls, names.kinds
        self._calls = calls
        self._origin = origin
        self._names = names
        self._initial = kinds.values[kinds.initial] or 0
        described = {number: names.call(number) for number in names.members}
        self._additions = [number for number, call in described.items() if call.f == "add" and call.value]
        self._amount = next((described[number].value for number in self._additions), 1)
        self._result_of_read = {
            number: call.result for number, call in described.items() if call.f == "read" and call.known
        }

    def explain(self, refutation: Refutation) -> Explained:
        if self._additions:
            premise = f"{self._origin}, and every addition meanwhile adds {show(self._amount)}"
        else:
            premise = f"{self._origin}, and nothing was added meanwhile"
        if refutation.rule == "no-sum":
            read = refutation.core[0]
            return Explained(
                f"no number of additions explains {self._names.name(read)}: {premise}",
                [f"No subset of the additions gives {show(self._result_of_read[read])}."],
            )
        if refutation.rule == "backwards":
            return self._went_backwards(refutation.core[0], refutation.core[1], premise)
        if not self._additions:
            read = next(call for call, result in self._result_of_read.items() if result != self._initial)
            return Explained(
                f"nothing explains {self._names.name(read)}: {premise}",
                ["So the counter can't have changed."],
            )
        conclusion = "So the value of a read shows how many additions came before it."
        return Explained(self._impossible_count(), [f"{sentence(premise)}.", conclusion])

    def _went_backwards(self, earlier: int, later: int, premise: str) -> Explained:
        name = self._names.name
        if self._amount > 0:
            found = "less"
            direction = "up"
        else:
            found = "more"
            direction = "down"
        return Explained(
            f"{name(later)} was invoked after {name(earlier)} had returned, yet found {found}",
            [f"{sentence(premise)}.", f"So the counter only goes {direction}."],
        )

    def _impossible_count(self) -> str:
        """Describe the read, or pair of reads, whose number of additions is impossible."""
        reads = [
            _Read(call, (result - self._initial) // self._amount)
            for call, result in self._result_of_read.items()
        ]
        reads.sort(key=lambda read: read.additions)
        # One read is easier to follow than two, so each is compared with the beginning first.
        from_the_beginning = [(None, read) for read in reads]
        for earlier, later in [*from_the_beginning, *pairwise(reads)]:
            if mismatch := self._mismatch_between(earlier, later):
                return mismatch
        return (
            f"{len(self._additions)} additions can't be placed between {len(reads)} reads so that every "
            "read returns the right value"
        )

    def _mismatch_between(self, earlier: _Read | None, later: _Read) -> str:
        """Return a clause that says that the counter changed too much or too little between two reads, or "".

        If `earlier` is None, the change is counted from the beginning.
        """
        invokes = self._calls.invokes
        returns = self._calls.returns
        name = self._names.name
        certain = [add for add in self._additions if returns[add] < invokes[later.call]]
        possible = [add for add in self._additions if invokes[add] < returns[later.call]]
        observed = later.additions
        start = len(self._names.members)
        since_earlier = f" since {name(start)}" if start < len(self._names.operations) else ""
        if earlier is not None:
            certain = [add for add in certain if invokes[add] > returns[earlier.call]]
            possible = [add for add in possible if returns[add] > invokes[earlier.call]]
            observed -= earlier.additions
            since_earlier = f" since {name(earlier.call)}"
        found = f"{name(later.call)} found {_additions(observed)}{since_earlier}"
        if observed < len(certain):
            return f"{found}, but {_additions(len(certain))} had begun and returned before it was invoked"
        if observed > len(possible):
            return f"{found}, but only {_additions(len(possible))} can have taken effect by then"
        return ""


def _additions(count: int) -> str:
    return "1 addition" if count == 1 else f"{count} additions"
