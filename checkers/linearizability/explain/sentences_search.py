"""Explains where the search got stuck, and why.

With few values and many crashed operations, there may be no small contradictory sub-history. The explanation
is then a count: up to that point, every order needs more effects of crashed operations than there were such
operations.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from ...values import listed
from ..calls import FOREVER, NONE
from .differences import difference

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from ..outcome import Cut, Refutation
    from .naming import Names


_RETURNS_SHOWN = 10
_CALLS_NAMED = 10
_FEW_STATES = 3
_MAX_REPEATED_NAME_CHARACTERS = 90
"""A call whose name is longer than this is referred to by a short form after its first mention."""


class SearchExplanation:
    """Explains where the search got stuck.

    `start` is the call that left the initial state of the witness (None: the start of the history).
    """

    def __init__(self, names: Names, refutation: Refutation, cut: Cut, start: int | None) -> None:
        self._names = names
        self._refutation = refutation
        self._cut = cut
        self._start = start
        self._stuck = names.name(cut.stuck)
        operation = names.operations[cut.stuck]
        long = len(self._stuck) > _MAX_REPEATED_NAME_CHARACTERS
        self._again = f"that {operation.f} ({operation.place})" if long else self._stuck
        """The name of the call that no order explains, for each mention after the first."""
        crashed = any(names.calls.returns[call] == FOREVER for call in names.members)
        self._alone = not crashed and not set(cut.open) - {cut.stuck}
        """Whether no other call was running or had timed out when the search got stuck."""

    def headline(self) -> str:
        """Return the contradiction in one clause."""
        names = self._names
        stuck = self._stuck
        if len(names.members) == 1:
            state = names.states(self._cut.states)
            if self._start is None:
                return f"nothing before {stuck} explains it: the initial value is {state}"
            kind = names.calls.kinds[self._start]
            found = names.kinds.flat[kind] and names.kinds.writes[kind] == NONE
            verb = "found" if found else "left"
            return (
                f"{stuck} came after {names.name(self._start)}, which {verb} {state},"
                " and nothing in between explains it"
            )
        earlier = (
            "earlier operations" if self._start is None else f"operations since {names.name(self._start)}"
        )
        clause = f"{stuck} has a result that is impossible in any order of the {earlier}"
        states = self._cut.states
        unclear = len(states) > _FEW_STATES or any(map(names.is_hidden, states))
        if unclear or not self._alone or self._overlaps():
            return clause
        return f"{clause}: {self._difference() or f'they leave {names.states(states)}'}"

    def _difference(self) -> str | None:
        """Describe how the result differs from the only possible state, if both are long."""
        states = self._cut.states
        operation = self._names.operations[self._cut.stuck]
        alone = self._alone and len(states) == 1 and not self._names.is_hidden(states[0])
        is_answer = operation.result != operation.value  # a transfer repeats what it was asked
        return difference(operation.result, states[0]) if alone and is_answer else None

    def sentences(self) -> list[str]:
        """Return the contradiction step by step."""
        names = self._names
        cut = self._cut
        sentences = self._returns()
        running = [names.name(call) for call in cut.open if call != cut.stuck]
        if not sentences and (len(names.members) > 1 or (self._start is not None and not names.flat)):
            states = self._with_effects(self._open_at(cut.stuck, ()))
            only = self._only(states) if states else self._only(cut.states) + self._unless_open(cut.stuck, ())
            sentences = [f"Just before {self._again} returned, {only}."]
        if running:
            sentences.append(f"Running concurrently: {listed(running[:_CALLS_NAMED])}.")
        if self._refutation.rule == "prices":
            return [*sentences, *shortage(self._refutation, names.short, self._again)]
        if self._refutation.rule == "supply":
            return [*sentences, self._why(), *shortage(self._refutation, names.short, self._again)]
        return [*sentences, self._why()]

    def _overlaps(self) -> bool:
        """Return whether another call in the witness overlapped the call that no order explains.

        If so, that call may have seen an earlier state.
        """
        calls = self._names.calls
        stuck = self._cut.stuck
        begin = calls.invokes[stuck]
        end = calls.returns[stuck]
        others = (call for call in self._names.members if call != stuck)
        return any(calls.invokes[call] < end and begin < calls.returns[call] for call in others)

    def _only(self, possible: Sequence[Any]) -> str:
        """Return a clause that says which states were `possible` when the unexplained call returned.

        A register's witness may omit writes that don't matter. The clause then speaks only of the operations
        shown.
        """
        names = self._names
        states = names.states(possible)
        needed = names.kinds.reads[names.calls.kinds[self._cut.stuck]]
        if needed != NONE and all(map(names.is_hidden, possible)):
            return f"{self._it()} can't have been {names.value(needed)}"
        if names.lacks_writes():
            return f"the operations named here could only have left {states}"
        return f"{self._it()} could only be {states}"

    def _open_at(self, returning: int, done: Collection[int]) -> list[int]:
        """Return the calls that were open at a return, and may have changed the state."""
        names = self._names
        calls = names.calls
        others = sorted(set(names.members) - {returning, self._cut.stuck, *done})
        return [
            call
            for call in others
            if calls.invokes[call] < calls.returns[returning] < calls.returns[call] and names.may_change(call)
        ]

    def _unless_open(self, returning: int, done: Collection[int]) -> str:
        """Return ", unless an operation that was still open had changed it" if that applies, or else "".

        It qualifies a statement about the states when the call `returning` returned. The search applies a
        running call only once it has to, so its states don't include the effects of such calls.
        """
        return ", unless an operation that was still open had changed it" * bool(
            self._open_at(returning, done)
        )

    def _with_effects(self, open_calls: Sequence[int]) -> list[Any]:
        """Return the possible states where the search got stuck, including those after the one running call.

        Returns an empty list unless there is exactly one running call, and the states are few and all known
        exactly.
        """
        names = self._names
        states = list(self._cut.states)
        if len(open_calls) != 1 or len(states) > _FEW_STATES or any(map(names.is_hidden, states)):
            return []
        call = names.call(open_calls[0])
        states += [
            after for state in self._cut.states for after in names.data_type.model.next_states(state, call)
        ]
        return [] if any(map(names.is_hidden, states)) else states

    def _it(self) -> str:
        noun = self._names.data_type.state_noun
        return noun or ("the value" if self._names.flat else "the state")

    def _returns(self) -> list[str]:
        """Describe the possible states at each of the last few returns."""
        names = self._names
        explained: set[int] = set()
        sentences = []
        for passed in self._cut.passed:
            new = [names.name(call) for call in passed.needed if call not in explained]
            explained.update(passed.needed)
            because = f"; that requires {listed(new)}" if new else ""
            only = self._only(passed.states) + self._unless_open(passed.call, explained)
            sentences.append(f"When {names.name(passed.call)} returned, {only}{because}.")
        skipped = len(sentences) - _RETURNS_SHOWN
        return (
            [f"({skipped} earlier returns are left out.)", *sentences[skipped:]] if skipped > 0 else sentences
        )

    def _why(self) -> str:
        """Explain why the stuck call failed, naming the needed value if no call was left to write it."""
        names = self._names
        cut = self._cut
        stuck = self._again
        kind = names.calls.kinds[cut.stuck]
        needed = names.kinds.reads[kind]
        differs = names.kinds.differs[kind]
        invokes, returns = names.calls.invokes, names.calls.returns
        writing = [
            call
            for call in names.members
            if names.kinds.writes[names.calls.kinds[call]] == needed != NONE and call != cut.stuck
        ]
        left = [call for call in writing if call in cut.open or returns[call] == FOREVER]
        gone = cut.passed[-1].needed if cut.passed else ()
        if needed != NONE and (len(names.members) == 1 or not names.flat):
            has_timeouts = any(returns[call] == FOREVER for call in names.members)
            neither = ", which the operations that never returned can't explain either" * has_timeouts
            return f"Yet {stuck} found {names.value(needed)}{neither}."
        if needed != NONE and not left:
            lack = "no concurrent or crashed operation writes it"
            if any(invokes[cut.stuck] < returns[call] < returns[cut.stuck] for call in writing):
                lack = "every operation that wrote it meanwhile had already taken effect"
            return f"{stuck} needs {names.value(needed)}, but {lack}."
        if needed != NONE and set(left) <= set(gone):
            writers = listed([names.name(call) for call in left])
            return (
                f"{stuck} needs {names.value(needed)}; only {writers} could still write it, but had already "
                "taken effect."
            )
        if differs != NONE and self._alone:
            return f"{stuck} needs any value but {names.value(differs)}."
        if self._alone:
            why = self._difference()
            return f"So {stuck} can't have returned what it did{f': {why}' if why else ''}."
        return f"{stuck} can't have returned what it did, whichever of the others took effect before."


KINDS_NAMED = 12

AGAIN_AND_AGAIN = "This holds even if the operations that never returned took effect any number of times."


def shortage(refutation: Refutation, short: Callable[[int], str], stuck: str) -> list[str]:
    """Return sentences saying that every order needs the timed-out operations more often than they occurred.

    `short` returns the name of a call, and `stuck` is the name of the call at whose return that becomes
    certain.
    """
    prices = refutation.prices
    if not prices:
        return [AGAIN_AND_AGAIN]
    named = Counter(short(call) for call in prices)
    listed = [f"{name} ({number})" if number > 1 else name for name, number in named.most_common(KINDS_NAMED)]
    if len(named) > KINDS_NAMED:
        listed.append(f"{len(named) - KINDS_NAMED} other kinds")
    weights = sorted(set(prices.values()))
    if len(prices) == 1:
        needed = -(-refutation.cost // weights[0])
        once = f"{listed[0]} took effect at most once."
        return [f"{once} Every possible order needs it {needed} times before {stuck} returned."]
    once = f"Each of these operations took effect at most once: {', '.join(listed)}."
    if len(weights) == 1:
        needed = -(-refutation.cost // weights[0])
        much = f"Every possible order needs at least {needed} before {stuck} returned."
        return [f"{once} That makes {len(prices)} effects. {much}"]
    weighed = f"With weights from {weights[0]} to {weights[-1]}, their total is {sum(prices.values())}."
    return [
        f"{once} {weighed} Every possible order needs at least {refutation.cost} before {stuck} returned."
    ]
