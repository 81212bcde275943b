"""Witnesses for custom models: start as late as possible, and drop calls that make no difference.

For a register it is known which values no call needs. For any other model only `step` is known, which allows
two relaxations:

*Forget the past.* Where no call was running and only one state was possible, the history can start from that
state, since every order passes through it. Calls that never returned stay optional.

*Drop a call* if the object can do at least as much without it as with it (`explain/simulation.py`).

`verify` doesn't have the model, so it rechecks neither.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..outcome import Refutation
from ..search import configuration_graph
from .data_type import DataType
from .window import Window
from .witness import CANDIDATE_CONFIGURATIONS, Witness

if TYPE_CHECKING:
    from .minimize import Reduction


class AnyModel(DataType):
    """Shrinks the witness of a violation for a model that has no shrinking rules of its own."""

    by_simulation: ClassVar[bool] = True

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness | None:
        """Return the smallest witness that can be found using only the model's `step`.

        Returns None if all calls are plain register accesses, for which the general shrinking does better.
        """
        kinds = reduction.calls.kinds
        if all(map(reduction.kinds.flat.__getitem__, kinds)):
            return None
        all_calls = set(range(len(kinds)))
        until_violation = reduction.everything._replace(end=reduction.end_of(refutation))
        whole = reduction.attempt(all_calls, until_violation)
        if whole is None:  # the budget does not suffice to refute it again
            return reduction.cut_short(refutation, algorithm)
        without_past = _without_past(reduction, whole)
        return reduction.minimize(reduction.smaller(without_past, whole) or whole)


def _without_past(reduction: Reduction, whole: Witness) -> Witness | None:
    """Return a shorter witness that starts from the last moment at which the state was certain.

    At that moment no call was running, and only one state was possible. Returns None if there is no such
    moment, or if the rest is not shown to be a violation.
    """
    budget = reduction.part(CANDIDATE_CONFIGURATIONS)
    outcome = configuration_graph.decide(whole.calls, whole.kinds, reduction.model, reduction.initial, budget)
    if not isinstance(outcome, Refutation) or outcome.cut is None or outcome.cut.known is None:
        return None
    known = outcome.cut.known
    last_to_return = whole.members[known.call]
    moment = reduction.calls.returns[last_to_return]
    state = reduction.with_value(known.state)
    # The state is known only once that call has returned, so the window treats it as an instant there.
    window = Window(
        initial=state,
        origins=frozenset([state]),
        start=last_to_return,
        invoked=moment,
        returned=moment,
        end=whole.window.end,
    )
    return reduction.attempt(set(whole.members), window)
