"""Finds a witness in a long register history without reducing all of its calls.

The calls behind a contradiction are, transitively, the writers of the values that its calls read and a
reader of each value that a crashed call wrote. This subset is not linearizable either, and is usually a
handful of calls in a million.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import zeros
from splitbrain.kernels.runtime import kernel

from .calls import FOREVER, NONE
from .dispatch import decide
from .explain.minimize import SMALL_WITNESS_MAX_CALLS, Reduction
from .fast.registers import accesses_of, observed_values
from .normalising import normalise
from .outcome import Refutation

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.columns import Column

    from ..budget import Budget
    from .calls import Calls, Kinds
    from .check import Question
    from .explain.witness import Witness
    from .fast.zones import Accesses

MAX_RELEVANT_CALLS = 200
"""If more calls than this are behind a contradiction, the whole key is reduced instead."""


def short_witness(
    question: Question,
    calls: Calls,
    kinds: Kinds,
    refutation: Refutation,
    algorithm: str,
    *,
    budget: Budget,
    work: int,
) -> Witness:
    """Return a small witness for a key that a register algorithm refuted.

    If the calls behind the contradiction yield none, all calls of the key are normalised again and reduced.
    """
    history, model, initial, keyed, nil_reads, failed_cas = question

    def reduced(members: Sequence[int]) -> Witness | None:
        among = [calls.indices[call] for call in members]
        columns = normalise(
            history, model, initial, keyed=keyed, nil_reads=nil_reads, failed_cas=failed_cas, among=among
        )
        (chosen,) = columns.keys
        # The subset was chosen by a rule of thumb, so it is decided again before it may be a witness.
        if len(members) < len(calls.kinds):
            decided = decide(chosen, columns.kinds, model, initial, budget, method="fast")
            if not isinstance(decided.outcome, Refutation):
                return None
        place = {call: place for place, call in enumerate(members)}
        among_them = refutation._replace(core=tuple(place[call] for call in refutation.core))
        return Reduction(chosen, columns.kinds, model, initial, budget, work=work).reduce(
            among_them, algorithm
        )

    accesses = accesses_of(calls, kinds)
    assert accesses is not None
    relevant = _behind(accesses, refutation.core)
    found = None if relevant is None else reduced(sorted(relevant))
    if found is None or (len(found.members) > SMALL_WITNESS_MAX_CALLS and not budget.ended):
        found = reduced(range(len(calls.kinds)))
    assert found is not None
    return found


def _behind(accesses: Accesses, core: Sequence[int]) -> set[int] | None:
    """Return `core` and all calls behind it, or None if there are too many."""
    observed = observed_values(accesses)
    found = zeros(len(accesses.reads) + 1)
    chosen = set(core)
    pending = list(chosen)
    while pending and len(chosen) <= MAX_RELEVANT_CALLS:
        more = set(found[: _directly_behind(accesses, observed, pending.pop(), found)]) - chosen
        chosen |= more
        pending += more
    return None if pending else chosen


@kernel
def _directly_behind(calls: Accesses, observed: Column, call: int, found: Column) -> int:
    """Collect the writers of the value that a call read and, if it crashed, one reader of its value."""
    count = 0
    witness = NONE
    needs_witness = calls.writes[call] != NONE and calls.returns[call] == FOREVER
    for other in range(len(calls.reads)):
        if calls.reads[call] != NONE and calls.writes[other] == calls.reads[call]:
            found[count] = other
            count += 1
        if needs_witness and calls.reads[other] == calls.writes[call]:
            if calls.returns[other] != FOREVER:
                witness = other
                needs_witness = False
            elif witness == NONE and calls.writes[other] != NONE and observed[calls.writes[other]]:
                witness = other
    found[count] = witness
    return count + (witness != NONE)
