"""Tries to refute a key by the few calls around the return that the optimistic search could not pass.

With many timeouts, an exact search from the beginning never gets as far as the violation. But a read that
shows the whole state makes its past irrelevant, and a refuted window refutes the key (`explain/window.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..calls import FOREVER, Calls, Kinds
from ..explain.window import Window, windows
from ..explain.witness import TRIAL_CONFIGURATIONS, with_crashed
from ..outcome import Cut, Refutation
from . import configuration_graph

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...budget import Budget
    from ...models import Model

RETURNS_BEYOND = (0, 4, 16)
"""Where the windows end. A call that is still running at the end loses its result, which may be needed."""
MAX_CONFIGURATIONS = 20 * TRIAL_CONFIGURATIONS
"""If this many windows are too hard, so are the rest."""


def refute(calls: Calls, kinds: Kinds, model: Model, budget: Budget, *, passed: int) -> Refutation | None:
    """Return the refutation of a window that ends soon after `passed` returns, or None."""
    returns = sorted(returned for returned in calls.returns if returned != FOREVER)
    kinds = with_crashed(kinds)
    give_up = budget.spent + MAX_CONFIGURATIONS
    for beyond in RETURNS_BEYOND:
        narrowest = next(windows(calls, kinds, returns[min(passed + beyond, len(returns) - 1)]), None)
        if narrowest is None:
            continue
        for window in narrowest.windows:
            members, shown = _through(window, narrowest.calls, calls, kinds)
            share = budget.part(configurations=TRIAL_CONFIGURATIONS)
            begun = kinds._replace(initial=window.initial)
            outcome = configuration_graph.decide(shown, begun, model, kinds.values[window.initial], share)
            if isinstance(outcome, Refutation):
                assert outcome.cut is not None
                running = [members[call] for call in outcome.cut.open]
                cut = Cut(members[outcome.cut.stuck], outcome.cut.states, running)
                return Refutation("configurations", range(max(running) + 1), cut)
            if budget.absorb(share) or budget.spent > give_up:
                return None
    return None


def _through(window: Window, near: Sequence[int], calls: Calls, kinds: Kinds) -> tuple[list[int], Calls]:
    """Return the calls that a window shows: their numbers in the key, and as a key of their own."""
    members, crashed = [], set()
    for call in near:
        invoked, returned = calls.invokes[call], calls.returns[call]
        if not window.shows(invoked, returned):
            continue
        if returned != FOREVER and window.crashes(invoked, returned):
            if kinds.observer[calls.kinds[call]]:
                continue
            crashed.add(call)
        members.append(call)
    return members, calls.restricted(members, crashed, len(kinds.calls) // 2)
