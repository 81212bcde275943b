"""How long a search that can only find orders may go without progress, before the others get a turn."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..calls import FOREVER

if TYPE_CHECKING:
    from ...budget import Budget
    from ..calls import Calls

PATIENCE_STEPS = 20_000
PATIENCE_STEPS_WITH_TIMEOUTS = 300_000
"""The steps without progress after which the first turn ends, without and with timed-out calls.

The latter is enough for five restarts. The exact searches are slow with timed-out calls, so they can wait.
"""
PATIENCE_STEPS_PER_CALL = 100
"""The first turn also ends after this many fruitless steps per call of the key.

The exact searches are quick on a short key, so they should not have to wait long.
"""
SHORT_TURN_STEPS = 2_000
"""After this many steps without progress, the sweep gets a turn of the same length."""
SUSPICION_STEPS = 50_000
"""After this many steps without progress, the search pauses for a cheap attempt to refute the key.

Few dead ends in a valid history last this long.
"""


def is_worth_trying(budget: Budget) -> bool:
    """Return whether the budget is large enough for a heuristic search to be worth running.

    It is not for the small budgets with which a witness is shrunk. There the caller hopes for a refutation,
    which such a search can't give.
    """
    return budget.remaining > 2 * PATIENCE_STEPS_WITH_TIMEOUTS


def first_patience(calls: Calls) -> int:
    """Return after how many steps without progress the heuristic search first gives way to other searches.

    It can't refute, so on a key that is not linearizable all those steps are wasted.
    """
    most = PATIENCE_STEPS_WITH_TIMEOUTS if FOREVER in calls.returns else PATIENCE_STEPS
    return min(most, PATIENCE_STEPS_PER_CALL * len(calls.kinds))
