"""Refutes multi-key transactions by projecting them onto one key, if the whole is too large to search.

Projecting a linearization onto one key gives a linearization, since what a transaction finds under a key
depends on that key alone. So a history is refuted if its projection, or view, is refuted, which has few
concurrent transactions and few states. The converse fails: two keys may each be linearizable, but not
together.

A list can also be projected onto a few of its elements, by removing all others from the appends and the
reads. Appends only add at the end, so each read still finds the same chosen elements. Most contradictions
about a list involve one element (a read misses an earlier append) or two (their order), and these views have
very few states.

Keys with the fewest transactions are tried first. Each view has a limit on configurations. All views on
elements share a limit on calls, since a key with a thousand elements has a thousand of them.
"""

from __future__ import annotations

from itertools import chain, combinations
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from ...models import Model
from ...values import freeze
from ..calls import Calls, Kinds, KindTable
from ..outcome import Linearization, Refutation
from ..search import configuration_graph

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping

    from ...budget import Budget
    from ...models.base import Call

ALGORITHM = "single-key"
SPLIT_MIN_CALLS = 100
"""Histories with fewer calls are searched without projection."""
CONFIGURATIONS_PER_VIEW, CONFIGURATIONS_PER_CALL = 5_000, 50
"""The configurations that a view may visit: a base amount, and an amount per call."""
MAX_ELEMENT_VIEW_CALLS = 2_000_000
"""The limit on the total number of calls in all views on elements."""
MAX_PAIRED_ELEMENTS = 40
"""Pairs of elements are not tried for a key with more elements than this."""


class View(NamedTuple):
    """A history of transactions reduced to their actions on one `key`, so that it can be checked by itself.

    If `elements` is not None, the key's list is further reduced to those elements.
    """

    key: Any
    elements: list[Any] | None
    calls: Calls
    kinds: Kinds


class RefutedView(NamedTuple):
    """A view and its refutation."""

    view: View
    outcome: Refutation


def refuted(calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> RefutedView | None:
    """Look for a single key on which a history of transactions is not linearizable, and return it or None.

    If a few elements of the key's list are enough to show the violation, the result is reduced to those.

    Raises:
        BudgetExceeded: the limit on time, memory or configurations was reached.
        ModelError: the model contradicts itself.
    """
    if len(calls.kinds) < SPLIT_MIN_CALLS or type(model).places is Model.places:
        return None
    keys = _Keys(calls, kinds, model, initial, budget)
    if len(keys.members) < 2:  # by a single key everything is seen
        return None
    return next(filter(None, map(keys.refuted, keys.by_size())), None)


class _Keys:
    """Checks a history of transactions one key at a time, looking only at the actions on that key."""

    def __init__(self, calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> None:
        self._calls = calls
        self._kinds = kinds
        self._model = model
        self._initial = initial
        self._budget = budget
        self._left = MAX_ELEMENT_VIEW_CALLS
        self.members: dict[Hashable, list[int]] = {}
        """The calls that do something with each key, by its frozen form."""
        self._names: dict[Hashable, Any] = {}
        touched = {kind: self._touched(kinds.calls[kind]) for kind in set(calls.kinds)}
        for call, kind in enumerate(calls.kinds):
            for name in touched[kind]:
                self.members.setdefault(name, []).append(call)

    def _touched(self, call: Call) -> Iterable[Hashable]:
        touched = {freeze(key): key for key in self._model.places(call)}
        self._names.update(touched)
        return touched

    def by_size(self) -> list[Hashable]:
        """Return the keys, those with the fewest calls first."""
        return sorted(self.members, key=lambda name: len(self.members[name]))

    def refuted(self, name: Hashable) -> RefutedView | None:
        """Return a refutation of the transactions' actions on the key `name`, or None if none is found.

        If the key is not linearizable, or too large to decide, a few elements of its list at a time are
        checked too.
        """
        key = self._names[name]
        members = self.members[name]
        parts = {call: self._model.seen_by(self._call(call), key) for call in members}
        whole = self._view(key, parts, None)
        outcome = self._walked(whole)
        # Every view of some elements is a projection of this one, so none of them can be refuted.
        if outcome is False:
            return None
        few = self._by_elements(key, parts)
        if few is not None or outcome is None:
            return few
        return RefutedView(whole, outcome)

    def _by_elements(self, key: Any, parts: Mapping[int, Call]) -> RefutedView | None:
        named = {freeze(each): each for part in parts.values() for each in self._model.elements(part)}
        pairs = combinations(named, 2) if len(named) <= MAX_PAIRED_ELEMENTS else ()
        for chosen in chain(((each,) for each in named), pairs):
            self._left -= len(parts)
            if self._left < 0:
                return None
            kept = {call: self._model.keeping(part, chosen) for call, part in parts.items()}
            view = self._view(key, kept, [named[each] for each in chosen])
            outcome = self._walked(view)
            if outcome:
                return RefutedView(view, outcome)
        return None

    def _walked(self, view: View) -> Refutation | Literal[False] | None:
        """Search one key's actions for a linearization.

        Returns the refutation if there is none, False if there is one, and None if the search takes too long.
        """
        share = self._budget.part(
            configurations=CONFIGURATIONS_PER_VIEW + CONFIGURATIONS_PER_CALL * len(view.calls.kinds)
        )
        outcome = configuration_graph.decide(view.calls, view.kinds, self._model, self._initial, share)
        self._budget.absorb(share)
        self._budget.check()
        if isinstance(outcome, Linearization):
            return False
        return outcome if isinstance(outcome, Refutation) else None

    def _call(self, call: int) -> Call:
        return self._kinds.calls[self._calls.kinds[call]]

    def _view(self, key: Any, parts: Mapping[int, Call], elements: list[Any] | None) -> View:
        """Build a `View` from `parts`, which maps each transaction to its actions on `key`.

        Transactions without any such action are left out, and so are read-only ones that never returned.
        """
        calls = self._calls
        table = KindTable(self._model, self._initial)
        numbers: dict[Hashable, int] = {}
        seen = Calls(calls.key, [], [], [], [])
        for call, part in parts.items():
            identity = (part.known, freeze(part.value), freeze(part.result))
            kind = numbers.get(identity)
            if kind is None:
                kind = numbers[identity] = table.add(part)
            if part.value and (part.known or not table.observer[kind]):
                seen.kinds.append(kind)
                seen.invokes.append(calls.invokes[call])
                seen.returns.append(calls.returns[call])
                seen.indices.append(calls.indices[call])
        return View(key, elements, seen, table.build())
