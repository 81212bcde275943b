"""The longest valid prefix of a refuted key: an order of its operations up to the violation, with each state.

A witness is minimal, so it leaves out most of what happened. A prefix is made of the history's operations:

1. Forget all from the moment at which the unexplained operation returned. The rest has a linearization.
2. Replay that order through the model.
3. Add each operation that may come next and is legal. Those that remain are the illegal next steps.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.history import FAIL, INFO, NEVER, History

from ...models.base import ILLEGAL, Call
from ...values import same, show
from ..check import UNSET, check_linearizable

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.history import Operation

    from ...budget import Budget
    from ...models import Model

MAX_TRIES = 3
"""How often the part before a violation is checked, since it may turn out to have an earlier violation."""


class Prefix(NamedTuple):
    """A legal order of a key's operations up to a violation, which no completed operation can continue."""

    initial: Any
    steps: Sequence[tuple[Operation, Any]]
    """Each operation with the state after it."""
    illegal: Sequence[tuple[Operation, str]]
    """The completed operations that may come next, each with why the model refuses it."""
    optional: Sequence[tuple[Operation, Any]]
    """The operations of unknown outcome that could still take effect, each with the state it would leave."""

    @property
    def state(self) -> Any:
        return self.steps[-1][1] if self.steps else self.initial


def longest_prefix(
    history: History, model: Model, stuck: int, budget: Budget, initial: Any = UNSET
) -> Prefix | None:
    """Return a legal order of a key's operations up to the violation, with the state after each.

    `stuck` is the position of the operation that no order explains. Returns None if no order is found in
    time.

    Raises:
        BudgetExceeded: the time ran out while the order was replayed.
    """
    for _ in range(MAX_TRIES):
        blamed = history[bisect_left(history.invoke, stuck)]
        if blamed.complete is None or (history.keyed and not model.by_key):
            return None
        key = history.key[blamed.index]
        own = [index for index, each in enumerate(history.key) if each == key]
        before = [index for index in own if history.invoke[index] < blamed.complete]
        part = _until(history, before, blamed.complete)
        result = check_linearizable(part, model, initial=initial, budget=budget)
        if (
            result.valid is False
            and result.violations
            and result.violations[0].evidence.get("stuck") is not None
        ):
            stuck = result.violations[0].evidence["stuck"]
            continue
        is_untested = set(part.status) <= {INFO, FAIL}
        if not is_untested and (result.valid is not True or result.certificate is None):
            return None
        order = (
            [] if is_untested else [at for each in (result.certificate or {})["keys"] for at in each["order"]]
        )
        operations = {history.invoke[index]: history[index] for index in before}
        started, state = model.starting(model.initial if initial is UNSET else initial)
        return _replayed(operations, order, started, state, budget)
    return None


def _until(history: History, indices: Sequence[int], end: int) -> History:
    """Return some operations as they stood before a position: those still running have no outcome."""

    def column(values: Sequence[int]) -> array[int]:
        return array("q", map(values.__getitem__, indices))

    running = [
        not NEVER < history.complete[index] < end and history.status[index] != FAIL for index in indices
    ]
    both = list(zip(indices, running, strict=True))
    return History(
        history.source,
        process=column(history.process),
        f=column(history.f),
        key=array("q", bytes(8 * len(indices))),
        status=array("q", (INFO if is_running else history.status[index] for index, is_running in both)),
        invoke=column(history.invoke),
        complete=array("q", (NEVER if is_running else history.complete[index] for index, is_running in both)),
        time=column(history.time),
        end_time=column(history.end_time),
        values=[history.values[index] for index in indices],
        results=[None if is_running else history.results[index] for index, is_running in both],
        unapplied=frozenset(
            at for at, (index, is_running) in enumerate(both) if index in history.unapplied and not is_running
        ),
        functions=history.functions,
        keys=[None],
    )


def _replayed(
    operations: dict[int, Operation], order: Sequence[int], model: Model, initial: Any, budget: Budget
) -> Prefix:
    def after(state: Any, each: Operation) -> Any:
        budget.check()  # one step may copy a whole set
        process = each.process if model.by_process else None
        return model.step(
            state, Call(each.f, each.value, each.result, each.status == "ok", each.applied, process)
        )

    state = initial
    steps = []
    left = {position: each for position, each in operations.items() if each.status != "fail"}
    for position in order:
        if (
            following := after(state, left[position])
        ) is ILLEGAL:  # it was running, and returned something else
            break
        state = following
        steps.append((left.pop(position), state))
    while True:
        completed = [each for each in left.values() if each.status == "ok"]
        deadline = min((each.complete or 0 for each in completed), default=0)
        may_be_next = [each for each in completed if each.invoke < deadline]
        legal = next((each for each in may_be_next if after(state, each) is not ILLEGAL), None)
        if legal is None:
            break
        state = after(state, legal)
        steps.append((left.pop(legal.invoke), state))
    unknown = [each for each in left.values() if each.status == "info" and each.f not in model.observers]
    optional = [(each, after(state, each)) for each in unknown if each.invoke < deadline]
    return Prefix(
        initial,
        steps,
        [(each, _why(each, state, list(operations.values()))) for each in may_be_next],
        [(each, following) for each, following in optional if following is not ILLEGAL],
    )


def _why(operation: Operation, state: Any, others: Sequence[Operation]) -> str:
    """Say why a step is illegal in a state, and whether the last write of the value that it found failed."""
    is_cas = operation.f == "cas" and isinstance(operation.value, list | tuple)
    if is_cas and not operation.applied:
        return f"it compared unequal, but the value is {show(state)}"
    if not is_cas and operation.f not in ("read", "get"):
        returned = "" if operation.result in (None, operation.value) else f" return {show(operation.result)}"
        return f"it can't{returned or ' succeed'} in the state {show(state)}"
    found = operation.value[0] if is_cas else operation.result
    why = f"it found {show(found)}, but the value is {show(state)}"
    for other in sorted(others, key=lambda other: -other.invoke):
        written = (
            other.value[-1] if other.f == "cas" and isinstance(other.value, list | tuple) else other.value
        )
        if (
            found is not None
            and other.f not in ("read", "get")
            and other.invoke < (operation.complete or 0)
            and same(written, found)
        ):
            if other.status != "fail" and other.applied:
                break
            how = "failed" if other.status == "fail" else "compared unequal"
            write = f"The {other.f} of {show(found)} ({other.by}, {other.place})"
            return f"{why}. {write} {how}, so it wrote nothing"
    return why
