"""Witnesses and explanations for queues, stacks and priority queues, restricted to a few values."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from ...models.queues import Buffer
from ...values import freeze, listed, show
from ..fast import lost_values
from .data_type import DataType, Explained
from .droppable import Elements

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable

    from splitbrain.histories.history import Operation

    from ...models import Call, Model
    from ..calls import Calls, Kinds
    from ..fast.lost_values import LostValues
    from ..outcome import Refutation
    from .minimize import Reduction
    from .naming import Names
    from .witness import Witness

_OF_ONE_VALUE = {
    "never-inserted": (
        "{first} returned a value that nothing had inserted by then",
        "The value was not present initially either.",
    ),
    "removed-twice": (
        "{before} and {last} both removed a value that had been inserted once by then",
        "The value was present only once, so only one of them can have removed it.",
    ),
    "removed-from-the-future": (
        "{first} had returned before {last} was invoked",
        "No other operation had inserted that value by then.",
    ),
    "peeked-after-removal": (
        "{last} saw a value that {before} had already removed",
        "{before} had returned before {last} was invoked.",
    ),
}
_OF_SEVERAL = {
    "found-empty": (
        "{last} found nothing, although {shown} must have been present",
        "So a value was there during the whole call that found none.",
    ),
    "queue-order": (
        "{shown} can't have been removed in the order of their insertion",
        "First in, first out: a value inserted earlier must be removed earlier, so no order fits.",
    ),
    "stack-order": (
        "none of {shown} can have been at the bottom",
        (
            "The stack was never empty, so one of them was at the bottom: pushed before all others, popped"
            " after them, and seen only while nothing was on top of it. None of them meets these"
            " conditions."
        ),
    ),
    "priority": (
        "{shown} can't have been removed in order of priority, largest first",
        "So throughout one of these calls, the queue held a larger value than the call returned.",
    ),
}
_OF_PAIRS = {
    "queue-order": (", which had been inserted earlier, was still in the queue", "First in, first out."),
    "stack-order": (" was on top of it", "Last in, first out."),
    "priority": (", which is larger, was in the queue", "The largest value must be removed first."),
}
"""The wording for two values that left a container out of order, by the rule that they break.

Each entry has the end of the headline, and the last sentence of the explanation.
"""
RULES = frozenset({*_OF_ONE_VALUE, *_OF_SEVERAL})


class Containers(DataType):
    """Queues, stacks and priority queues."""

    unexplained_first: ClassVar[frozenset[str]] = frozenset(
        {"never-inserted", "removed-from-the-future", lost_values.RULE}
    )

    def __init__(self, model: Model) -> None:
        super().__init__(model)
        assert isinstance(model, Buffer)
        self._insert = model.put
        self._remove = model.take
        self._peek = model.look

    def elements(self, calls: Calls, kinds: Kinds) -> Elements:
        """Return the calls by the value that they are known to be about."""
        return Elements(calls, kinds, self._insert, self._remove)

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness:
        """Return a small witness for a container's violation.

        It has the calls on only a few values, and ends as soon as the violation shows.
        """
        assert reduction.elements is not None
        window = reduction.everything._replace(end=reduction.end_of(refutation))
        best = reduction.attempt(reduction.elements.closed(refutation.core), window)
        if best is None:
            return reduction.cut_short(refutation, algorithm)
        smallest = reduction.minimize(reduction.earlier(best))
        best = reduction.earlier(smallest)  # with fewer values, the contradiction may show sooner
        if best.refutation.rule != "repeated-values":
            return best
        # The algorithm for repeated values names no calls, and the general search shows where it gets stuck.
        return reduction.attempt(set(best.members), best.window, method="configurations") or best

    def certificate(self, argument: LostValues) -> dict[str, Any]:
        return {"kind": "lost-values", "gone": list(map(list, argument.gone))}

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Explain a contradiction about values."""
        del origin
        if refutation.rule == lost_values.RULE:
            return _explain_lost_values(names, refutation)
        return (
            _Contents(names, self._insert, self._remove).explain(refutation)
            if refutation.rule in RULES
            else None
        )

    def result(self, operation: Operation, call: Call) -> list[str] | None:
        """Return the result of a removal or peek."""
        if operation.f not in (self._remove, self._peek):
            return None
        return [f"-> {show(operation.result)}"] if call.known else []


def _explain_lost_values(names: Names, refutation: Refutation) -> Explained:
    proof: LostValues = refutation.argument
    calls = {position: call for call, position in enumerate(names.calls.invokes)}
    gone: dict[int, list[str]] = {}
    for insertion, witness in proof.gone:
        gone.setdefault(calls[witness], []).append(show(names.call(calls[insertion]).value))
    steps = [
        f"{names.name(witness)} shows that {listed(values)} had gone, which no completed removal returned."
        for witness, values in gone.items()
    ]
    values = "1 value" if len(proof.gone) == 1 else f"{len(proof.gone)} values"
    timeouts = f"only {len(proof.timeouts)} of the removals until then had timed out"
    return Explained(
        f"by {names.name(refutation.core[0])}, {values} had vanished, but {timeouts}",
        [*steps, f"That makes {values}. A removal takes at most one, and {timeouts}."],
    )


class _Value(NamedTuple):
    """One value and the calls of a witness that involve it."""

    value: Any
    shown: str
    calls: list[int]
    insertion: int | None
    removal: int | None
    initially: bool


class _Contents:
    """Explains a witness in terms of its values."""

    def __init__(self, names: Names, insert: str, remove: str) -> None:
        calls, kinds = names.calls, names.kinds
        self._calls = calls
        self._names = names
        self._values: dict[Hashable, _Value] = {}
        self._lost = False
        for value in kinds.values[kinds.initial] or ():
            self._values[freeze(value)] = _Value(value, show(value), [], None, None, initially=True)
        for number, kind in enumerate(calls.kinds):
            call = kinds.calls[kind]
            value = call.value if call.f == insert else call.result
            if value is None:
                self._lost |= not call.known
                continue
            new = _Value(value, show(value), [], None, None, initially=False)
            known = self._values.setdefault(freeze(value), new)
            known.calls.append(number)
            if call.f == insert:
                self._values[freeze(value)] = known._replace(insertion=number)
            elif call.f == remove:
                self._values[freeze(value)] = known._replace(removal=number)

    def explain(self, refutation: Refutation) -> Explained:
        rule = refutation.rule
        name = self._names.name
        values = self._values.values()
        core = refutation.core
        fields = {"first": name(core[0]), "before": name(core[-2:][0]), "last": name(core[-1])}
        if rule in _OF_ONE_VALUE:
            headline, ending = (text.format(**fields) for text in _OF_ONE_VALUE[rule])
            return Explained(headline, [ending])
        sentences = [f"{value.shown} was present initially." for value in values if value.initially]
        if pair := self._pair(rule):
            state, ending = _OF_PAIRS[rule]
            headline = f"{name(pair.call)} got {pair.got.shown} while {pair.waiting.shown}{state}"
            return Explained(headline, [*sentences, *pair.sentences(name), ending])
        sentences += self._precedences() if rule == "queue-order" else self._stays()
        sentences += self._precedences() if rule == "stack-order" else []
        sentences += ["Removals that never returned can't explain this either."] * self._lost
        headline, ending = _OF_SEVERAL[rule]
        shown = listed([value.shown for value in values] or ["nothing"])
        return Explained(headline.format(shown=shown, **fields), [*sentences, ending])

    def _pair(self, rule: str) -> _Pair | None:
        """Describe a violation in which one of two values left the container before the other, out of order.

        Returns None unless the witness has exactly two values, and a call that shows this.
        """
        values = [*self._values.values()]
        if rule not in _OF_PAIRS or len(values) != 2:
            return None
        found = (self._got(rule, one, other) for one, other in (values, values[::-1]))
        return next((pair for pair in found if pair is not None), None)

    def _got(self, rule: str, got: _Value, waiting: _Value) -> _Pair | None:
        """Find a call that returned `got` while `waiting`, which should leave first, was surely there.

        Returns a `_Pair` that describes it, or None.
        """
        if not self._goes_first(rule, waiting, got):
            return None
        invokes, returns = self._calls.invokes, self._calls.returns
        for call in got.calls:
            others = [other for other in waiting.calls if returns[other] < invokes[call]]
            later = [other for other in waiting.calls if returns[call] < invokes[other]]
            there = waiting.initially or others or rule == "queue-order"
            # A crashed removal may have taken a value that no later call saw.
            stays = later or (waiting.removal is None and not self._lost)
            if call != got.insertion and there and stays:
                return _Pair(rule, got, waiting, call, others[:1], later[:1])
        return None

    def _goes_first(self, rule: str, first: _Value, then: _Value) -> bool:
        """Return whether the data type removes `first` before `then` if both are present."""
        if rule == "priority":
            numbers = all(isinstance(each.value, int | float) for each in (first, then))
            return numbers and bool(first.value > then.value)
        early, late = (first, then) if rule == "queue-order" else (then, first)
        if late.insertion is None or early.initially or early.insertion is None:
            return early.initially and late.insertion is not None
        return self._calls.returns[early.insertion] < self._calls.invokes[late.insertion]

    def _stays(self) -> list[str]:
        """Describe when each value was certainly present."""
        invokes, returns = self._calls.invokes, self._calls.returns
        sentences = []
        for value in self._values.values():
            since = f"{value.shown} was certainly present"
            first = -1
            if not value.initially:
                earliest = min(value.calls, key=returns.__getitem__)
                first = returns[earliest]
                since += f" once {self._names.brief(earliest)} had returned"
            if value.removal is None:
                sentences.append(f"{since}; no completed operation had removed it by then.")
                continue
            latest = max(value.calls, key=invokes.__getitem__)
            if first < invokes[latest]:
                sentences.append(f"{since}, until {self._names.brief(latest)} was invoked.")
        return sentences

    def _precedences(self) -> list[str]:
        """Return sentences on which calls had returned before which others were invoked.

        Insertions are compared with insertions, and the other calls with each other. Further sentences name
        the values that were never removed.
        """
        values = self._values.values()
        insertions = [value.insertion for value in values if value.insertion is not None]
        others = [call for value in values for call in value.calls if call not in insertions]
        sentences = []
        for group in (insertions, others):
            group.sort(key=self._calls.invokes.__getitem__)
            for early, late in pairwise(group):
                if self._calls.returns[early] < self._calls.invokes[late]:
                    early_name = self._names.name(early)
                    late_name = self._names.name(late)
                    sentences.append(f"{early_name} had returned before {late_name} was invoked.")
        staying = (value for value in values if value.removal is None)
        return [
            *sentences,
            *(f"No completed operation had removed {value.shown} by then." for value in staying),
        ]


class _Pair(NamedTuple):
    """Two values that left a container out of order: `call` returned `got`, but `waiting` was due first.

    `others` are calls on the waiting value that returned before `call` began, and `later` those that began
    after it returned. They show that the waiting value was present.
    """

    rule: str
    got: _Value
    waiting: _Value
    call: int
    others: list[int]
    later: list[int]

    def sentences(self, name: Callable[[int], str]) -> list[str]:
        """Describe the order of the insertions, and why the waiting value was present."""
        sentences = []
        earlier = self.got.insertion
        later = self.waiting.insertion
        if self.rule == "queue-order":
            earlier, later = later, earlier
        if self.rule != "priority" and earlier is not None and later is not None:
            sentences.append(f"{name(earlier)} had returned before {name(later)} was invoked.")
        others = [] if self.rule == "queue-order" else self.others
        sentences += [f"{name(each)} had returned before {name(self.call)} was invoked." for each in others]
        sentences += [
            f"{name(self.call)} had returned before {name(each)} was invoked." for each in self.later
        ]
        if not self.later:
            sentences.append(f"No completed operation had removed {self.waiting.shown} by then.")
        return sentences
