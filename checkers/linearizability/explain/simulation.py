"""Finds the calls that may be dropped from a witness of any model, using the simulation preorder.

State t simulates s if every remaining call that is legal in s is legal in t, and the successor of t again
simulates that of s. (The largest such relation is the simulation preorder: Milner 1971.)

A call d may be dropped if every state in which it is legal simulates the state that d leads to. Proof: remove
d from a linearization. By induction the new state always simulates the old one, so every remaining call is
legal. Several such calls may be dropped together, as the relation is transitive.

Examples are a write of a value that no call reads, adding 0, or writing 3 to a max-register if no call reads
3. States are explored from the initial one by all calls; if there are too many, nothing is dropped.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..search.transitions import IMPOSSIBLE, Transitions

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

MAX_STATES = 200
"""States that may be explored."""
MAX_STATE_PAIRS = 4_000
"""Pairs of states that may be compared for one call."""


def superfluous(transitions: Transitions, candidates: Iterable[int], kept: Collection[int]) -> set[int]:
    """Return those of `candidates` that can be dropped from a witness, because they never help a `kept` call.

    Both are given as kinds of calls. The result is empty if the model has too many states to explore.
    """
    candidates = set(candidates)
    states = _explored(transitions, candidates | set(kept))
    if states is None:
        return set()
    return {kind for kind in candidates if _does_no_good(transitions, kind, kept, states)}


def _explored(transitions: Transitions, kinds: Collection[int]) -> list[int] | None:
    """Return the numbers of all states that these calls lead to, or None if there are too many."""
    found = {0: None}
    waiting = [0]
    while waiting:
        state = waiting.pop()
        for kind in kinds:
            after = transitions.step(kind, state)
            if after != IMPOSSIBLE and after not in found:
                found[after] = None
                waiting.append(after)
        if len(found) > MAX_STATES:
            return None
    return [*found]


def _does_no_good(
    transitions: Transitions, candidate: int, kept: Collection[int], states: Iterable[int]
) -> bool:
    """Return whether the call `candidate` never makes an illegal sequence of `kept` calls legal.

    That is checked from each of `states`. The result is False if there are too many pairs of states to
    compare.
    """
    steps = ((transitions.step(candidate, state), state) for state in states)
    waiting = [(after, state) for after, state in steps if after not in (IMPOSSIBLE, state)]
    seen = set(waiting)
    while waiting:
        with_it, without = waiting.pop()
        for kind in kept:
            one = transitions.step(kind, with_it)
            if one == IMPOSSIBLE:
                continue
            other = transitions.step(kind, without)
            if other == IMPOSSIBLE:
                return False
            if one != other and (one, other) not in seen:
                seen.add((one, other))
                waiting.append((one, other))
        if len(seen) > MAX_STATE_PAIRS:
            return False
    return True
