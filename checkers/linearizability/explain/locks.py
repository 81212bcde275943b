"""Witnesses and explanations for locks: two holds at the same time.

With locks, an acquire may also be dropped together with its release, if each process alternates the two. Such
a history is linearizable exactly if no two processes certainly hold the lock at once (`fast/locks.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ...budget import Budget, Watch
from ...models.locks import FREE, HELD
from ...values import show
from ..fast.locks import HELD_BY_TWO, decide
from ..outcome import Undecided
from .data_type import DataType, Explained
from .window import Window, left_behind

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.history import Operation

    from ...models.base import Call
    from ..outcome import Refutation
    from .minimize import Reduction
    from .naming import Names
    from .witness import Witness


class Locks(DataType):
    """Locks, with or without an owner."""

    by_search: ClassVar[bool] = True
    overwrites: ClassVar[bool] = False
    state_noun: ClassVar[str] = "the state"

    def witness(self, reduction: Reduction, refutation: Refutation, algorithm: str) -> Witness | None:
        """Return a witness that two clients held the lock at once, or None for another kind of violation.

        It consists of the two acquires and their releases, or else of the calls between the two acquires.
        """
        if refutation.rule != HELD_BY_TWO:
            return None
        # The refutation may be that of a prefix. Then holds can be dropped only from a window.
        if isinstance(decide(reduction.calls, reduction.kinds, Watch(Budget())), Undecided):
            return None
        found = reduction.attempt(_whole_holds(reduction, refutation.core), reduction.everything)
        return found or _since(reduction, *refutation.core) or reduction.cut_short(refutation, algorithm)

    def witness_within(self, reduction: Reduction, window: Window) -> Witness | None:
        """Return a witness that two clients held the lock at once within `window`, a part of the history.

        Returns None if that part has no violation, or one of another kind.
        """
        if not self.model.fast:
            return None
        every_call = set(range(len(reduction.calls.kinds)))
        witness = reduction.attempt(every_call, window, method="auto")
        if witness is None or witness.refutation.rule != HELD_BY_TWO:
            return None
        core = [witness.members[call] for call in witness.refutation.core]
        return reduction.attempt(_whole_holds(reduction, core), window)

    def explain(self, names: Names, refutation: Refutation, origin: str) -> Explained | None:
        """Describe two acquires that returned before either release."""
        del origin
        if refutation.rule != HELD_BY_TWO:
            return None
        one, other = map(names.name, refutation.core)
        return Explained(
            f"{one} and {other} had both returned before either lock was released",
            [
                f"{one} returned first.",
                f"{other} returned next.",
                "Neither client had begun to release the lock by then.",
            ],
        )

    def result(self, operation: Operation, call: Call) -> list[str]:
        """Return the token of a fenced lock."""
        return [] if not call.known or operation.result is None else [f"-> {show(operation.result)}"]

    def state(self, names: Names, state: Any) -> str | None:
        """Describe the holder of the lock."""
        del names
        if state in (FREE, HELD):
            return f"a {state} lock"
        if not isinstance(state, dict) or "holder" not in state:
            return None
        last = f", last token {state['token']}" if state.get("token") is not None else ""
        if state["holder"] is None:
            return f"a free lock{last}"
        often = f" {state['count']} times" if state.get("count", 1) > 1 else ""
        return f"a lock held{often} by process {state['holder']}{last}"

    def unsought_state(self, names: Names, state: Any) -> str | None:
        """Return words such as "a held lock" for a state that no call in the witness looks for.

        The search may have merged several such states, and the words are then correspondingly vague.
        """
        if not names.flat:
            return self.state(names, state) or show(state)
        if len(names.unsought) == 1:
            return None
        return "a held lock" if names.is_looked_for(FREE) else "a lock in another state"


def _whole_holds(reduction: Reduction, core: Sequence[int]) -> set[int]:
    """Return the acquires, each with the release that its process called next, if any."""
    calls, kinds = reduction.calls, reduction.kinds
    by = [kinds.calls[kind].process for kind in calls.kinds]
    nexts = (next((call for call in range(one + 1, len(by)) if by[call] == by[one]), one) for one in core)
    releases = {call for call in nexts if kinds.calls[calls.kinds[call]].f == "release"}
    return {*core, *releases}


def _since(reduction: Reduction, start: int, end: int) -> Witness | None:
    """Return a small witness from the calls between the completed call `start` and the return of `end`.

    Returns None if that part of the history is not shown to be a violation.
    """
    calls, kinds = reduction.calls, reduction.kinds
    initial = left_behind(kinds, calls.kinds[start])
    window = Window(
        initial,
        reduction.everything.origins | {initial},
        start,
        calls.invokes[start],
        calls.returns[start],
        calls.returns[end],
    )
    witness = reduction.look(set(range(len(calls.kinds))), window)
    return None if witness is None else reduction.minimize(witness)
