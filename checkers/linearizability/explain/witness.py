"""The witness of a violation: a sub-history that is not linearizable by itself.

`Completion` adds what readers and the verifier also need: prices that refute the witness, the furthest order,
and the context operations before its window.
"""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple, overload

from splitbrain.histories.columns import column

from ...models import Call
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Cut, Refutation
from ..search import configuration_graph
from ..search.configuration_graph import MAX_EXPLAINED_CALLS
from ..search.lagrangian import pricing
from .window import Window, left_behind

if TYPE_CHECKING:
    from ...budget import Budget
    from ...models import Model


class Witness(NamedTuple):
    """A refuted sub-history: its `members`, as indices within the key, of which the `crashed` are optional.

    `calls` are the members in columns (of `kinds`). `refutation` refers to
    those, restricted to `window`. If the window has a start, that call follows the members in `calls`. If no
    call in the window wrote the value that the refuted call observed, the last earlier call that left it
    comes next. `furthest` is the cut that a search of the members reached, if there is one. `keys` restricts
    the witness to these keys of transactions (`linearizability/fast/transactions_by_key.py`), and `elements`
    to these elements of a set or list (`explain/grow_only_sets.py`); its kinds then contain no others.
    """

    crashed: Sequence[int]
    members: Sequence[int]
    window: Window
    calls: Calls
    kinds: Kinds
    refutation: Refutation
    algorithm: str
    explored: int
    furthest: Cut | None = None
    keys: Sequence[Any] | None = None
    elements: Sequence[Any] | None = None

    @property
    def kept(self) -> set[int]:
        """The witness's calls that keep their recorded outcome, as opposed to being treated as timed out."""
        return set(self.members).difference(self.crashed)

    def problem(self, initial: Any) -> tuple[Calls, Kinds, Any]:
        """Return the witness's calls, kinds and initial state, so that it can be checked like a whole key.

        `initial` is the initial state of the key from which the witness comes.
        """
        is_whole = self.window.start is None and self.elements is None
        calls = self.calls.restricted(range(len(self.members)))
        return calls, self.kinds, initial if is_whole else self.kinds.values[self.kinds.initial]


class _Twice(Sequence[Call]):
    """A sequence of the given calls, followed by a copy of each as a call that never returned.

    The copies are built on demand, because one key needs few of them.
    """

    def __init__(self, calls: Sequence[Call]) -> None:
        self._calls = calls
        self._made: dict[int, Call] = {}

    def __len__(self) -> int:
        return 2 * len(self._calls)

    @overload
    def __getitem__(self, kind: int) -> Call: ...
    @overload
    def __getitem__(self, kind: slice) -> list[Call]: ...
    def __getitem__(self, kind: int | slice) -> Call | list[Call]:
        if isinstance(kind, slice):
            return [self[each] for each in range(len(self))[kind]]
        call = self._made.get(kind)
        if call is None:
            crashed, place = divmod(range(len(self))[kind], len(self._calls))
            call = self._calls[place]
            if crashed:
                call = call._replace(result=None, known=False, applied=True)
            self._made[kind] = call
        return call


def with_crashed(kinds: Kinds) -> Kinds:
    """Return the table of distinct calls with a second half added, in which each call has never returned.

    The copy of kind k is kind `k + len(kinds.calls)`.
    """
    return kinds._replace(
        calls=_Twice(kinds.calls),
        observer=_doubled(kinds.observer),
        flat=_doubled(kinds.flat),
        reads=_doubled(kinds.reads),
        writes=_doubled(kinds.writes),
        differs=_doubled(kinds.differs),
    )


def _doubled(values: Sequence[Any]) -> Sequence[Any]:
    """Return `values` followed by a second copy of them.

    An array stays an array, since a list would need a Python object for each number.
    """
    return (column(values) if isinstance(values, (array, memoryview)) else list(values)) * 2


PRICING_CONFIGURATIONS = 200_000
"""The most search states that may be visited to find a proof by counting timed-out calls for a witness."""
CANDIDATE_CONFIGURATIONS = 20_000
"""Configurations that the search of one candidate for a witness may visit."""
MAX_UNPRICED_OPTIONAL_CALLS = 6
"""A witness with more timed-out calls than this gets a proof by counting them, if one is found.

The verifier then need not try all subsets of those calls.
"""


@dataclass(frozen=True, slots=True)
class Completion:
    """Adds to a shrunk witness the details that its explanation and its certificate need.

    `kinds` must be a table from `with_crashed`.
    """

    calls: Calls
    kinds: Kinds
    model: Model
    initial: Any
    budget: Budget
    most: int
    """Configurations that a search may visit at most."""

    def complete(self, witness: Witness) -> Witness:
        """Return the witness with the details for its explanation and its certificate added.

        Those are a proof by counting if it has many timed-out calls, the point at which a search of it gets
        stuck, and the earlier calls that the explanation mentions.
        """
        return self._with_context(self._with_furthest(self._with_prices(witness)))

    def _with_prices(self, witness: Witness) -> Witness:
        """Add a proof by counting to a witness with many timed-out calls, if such a proof can be found.

        The proof gives each of those calls a price (`search/lagrangian/pricing.py`).
        """
        refutation = witness.refutation
        if (
            refutation.prices is not None
            or witness.algorithm == "by-number"  # its states are too many for prices
            or witness.calls.returns.count(FOREVER) <= MAX_UNPRICED_OPTIONAL_CALLS
        ):
            return witness
        initial = self.initial if witness.window.start is None else self.kinds.values[witness.window.initial]
        kinds = self.kinds._replace(initial=witness.window.initial)
        budget = self.budget.part(configurations=min(PRICING_CONFIGURATIONS, self.most))
        outcome = pricing.decide(witness.calls, kinds, self.model, initial, budget)
        if not isinstance(outcome, Refutation) or outcome.prices is None:
            return witness
        return witness._replace(refutation=refutation._replace(prices=outcome.prices, cost=outcome.cost))

    def _with_furthest(self, witness: Witness) -> Witness:
        """Return the witness with `furthest` set to the point where a search for its order gets stuck.

        If its refutation doesn't have that point, and the witness is small, a search is run to find it.
        """
        cut = witness.refutation.cut
        if cut is None and len(witness.members) <= MAX_EXPLAINED_CALLS:
            shown = self.kinds if witness.elements is None else witness.kinds
            whole = witness.window.start is None and witness.elements is None
            initial = self.initial if whole else shown.values[witness.window.initial]
            kinds = shown._replace(initial=witness.window.initial)
            budget = self.budget.part(configurations=CANDIDATE_CONFIGURATIONS)
            walked = configuration_graph.decide(witness.calls, kinds, self.model, initial, budget)
            cut = walked.cut if isinstance(walked, Refutation) else None
        return witness._replace(furthest=cut)

    def _with_context(self, witness: Witness) -> Witness:
        """Return the witness with up to two earlier calls appended, which its explanation mentions.

        They are the call from whose state the witness starts, and the last call before it that left the value
        which was wrongly found.
        """
        if witness.window.start is None:
            return witness
        calls = self.calls
        kinds = self.kinds
        context = [witness.window.start]
        if witness.refutation.rule == "never-written":
            sought = kinds.reads[witness.calls.kinds[witness.refutation.core[0]]]
            latest_first = sorted(range(len(calls.kinds)), key=calls.returns.__getitem__, reverse=True)
            earlier = (call for call in latest_first if calls.returns[call] < witness.window.invoked)
            context += islice(
                (call for call in earlier if left_behind(kinds, calls.kinds[call]) == sought), 1
            )
        columns = zip(witness.calls[1:], calls.restricted(context)[1:], strict=True)
        return witness._replace(calls=Calls(calls.key, *([*one, *other] for one, other in columns)))
