"""Compiled test of whether a subset of a key's calls, restricted to a window, is non-linearizable.

Witness minimisation makes hundreds of such queries, each about a few dozen calls. So the key is tabulated
once, all queries share their memory, and the answer is only yes or no.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import column, filled, zeros
from splitbrain.kernels.runtime import kernel, part

from ....budget import BudgetExceeded
from ...calls import FOREVER
from .memory import (
    ALL_SLOTS,
    CLASS,
    CRASHED,
    CRASHED_BLIND,
    CRASHED_SAME,
    ENTRIES,
    ENTRY,
    FINISHED,
    FREE,
    FRESH,
    FRONT,
    FULL,
    INVOKE,
    INVOKED,
    NEEDED,
    NIL,
    OBSERVER,
    OPEN,
    OPEN_BLIND,
    OPEN_SAME,
    PAUSED,
    PHASE,
    RETURNED,
    ROOM,
    RULE,
    SLOTS,
    SPENT,
    STATE,
    STEP,
    STEPS,
    STUCK,
    TRAILS,
    USED,
    WIDE,
    Problem,
)
from .run import core_of
from .tables import OF_ONE_VALUE, tabulate
from .walk import advance

if TYPE_CHECKING:
    from collections.abc import Iterable

    from splitbrain.histories.columns import Column

    from ....budget import Budget
    from ....models import Model
    from ...calls import Calls, Kinds
    from ...explain.window import Window
    from .tables import Tables

MAX_KINDS = 5_000
"""With more kinds than this, tabulating a key takes longer than its few queries take without a table."""
_CONFIGURATIONS = 16 * ROOM
"""A query that needs more configurations at one return is not answered."""


class _Key(NamedTuple):
    """All calls of a key, the columns into which the chosen ones are put, and the memory of the walk."""

    kinds: Column
    invokes: Column
    returns: Column
    problem: Problem
    core: Column
    entries: Column
    front: Column
    trail: Column


def subsets_of(calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> Subsets | None:
    """Prepare a key for queries; None if its model isn't in `OF_ONE_VALUE`, or if it is too large."""
    if type(model) not in OF_ONE_VALUE or len(set(calls.kinds)) > MAX_KINDS:
        return None
    try:
        tables = tabulate(calls, kinds, model, initial, budget)
    except BudgetExceeded:
        return None
    return None if tables is None else Subsets(calls, tables)


class Subsets:
    """Answers queries about subsets of the calls of one key."""

    def __init__(self, calls: Calls, tables: Tables) -> None:
        count = len(calls.kinds)
        self._states = tables.numbers
        self._key = _Key(
            column(tables.kinds),
            column(calls.invokes),
            column(calls.returns),
            Problem(zeros(count + 1), zeros(count + 1), zeros(count + 1), zeros(count), FOREVER),
            core_of(tables),
            filled(_CONFIGURATIONS * ENTRY, 0),
            filled(_CONFIGURATIONS * ENTRY, 0),
            filled(4 * ROOM * STEP, 0),
        )

    def refuted(self, chosen: Iterable[int], window: Window, most: int) -> tuple[bool | None, int]:
        """Return whether the calls are refuted (None beyond `most` steps or the memory), and the steps."""
        state = self._states.get(window.initial)
        if state is None:
            return None, 0
        why, steps = _decide(
            self._key, column(sorted(chosen)), state, window.invoked, window.returned, window.end, most
        )
        return (why == STUCK if why in (STUCK, FINISHED) else None), steps


@kernel
def _decide(
    key: _Key, chosen: Column, state: int, invoked: int, returned: int, end: int, most: int
) -> tuple[int, int]:
    """Walk over the chosen calls from a state; return why the walk stopped, and its steps."""
    core, front = key.core, key.front
    if _choose(key, chosen, invoked, returned, end) > SLOTS:
        return WIDE, 0
    core[PHASE] = INVOKE
    core[FREE] = ALL_SLOTS
    core[FRONT] = 1
    core[INVOKED] = core[FRESH] = core[OPEN] = core[OPEN_BLIND] = core[CRASHED] = core[CRASHED_BLIND] = 0
    front[STATE] = state
    front[NEEDED] = front[USED] = front[SPENT] = 0
    steps = 0
    while steps <= most:
        core[TRAILS] = 0  # the order is not needed, so the trail is overwritten
        why = advance(key.problem, core, key.entries, front, key.trail, most - steps)
        steps += core[STEPS]
        if why != FULL or core[ENTRIES] + 2 * ROOM > _CONFIGURATIONS:
            return why, steps
    return PAUSED, steps


@part
def _choose(key: _Key, chosen: Column, invoked: int, returned: int, end: int) -> int:
    """Fill the problem with the calls visible in a `Window`; return how many of them are optional.

    The completed calls fill their column from its end, and the walk begins at the first of them.
    """
    kinds = key.problem.kinds
    invokes = key.problem.invokes
    returns = key.problem.returns
    count = optional = 0
    for call in chosen:
        kind = key.kinds[call]
        begins = key.invokes[call]
        ends = key.returns[call]
        if kind == NIL or begins > end or ends <= invoked or begins == invoked:
            continue
        if ends == FOREVER or ends > end or begins < returned:
            if key.core[kind * RULE + CLASS] == OBSERVER:
                continue
            ends = FOREVER
            optional += 1
        key.core[kind * RULE + OPEN_SAME] = key.core[kind * RULE + CRASHED_SAME] = 0
        kinds[count] = kind
        invokes[count] = begins
        returns[count] = ends
        count += 1
    invokes[count] = FOREVER
    completed = key.problem.completed
    first = len(completed)
    for call in range(count - 1, -1, -1):
        if returns[call] != FOREVER:
            first -= 1
            place = first
            while place + 1 < len(completed) and returns[completed[place + 1]] < returns[call]:
                completed[place] = completed[place + 1]
                place += 1
            completed[place] = call
    key.core[RETURNED] = first
    return optional
