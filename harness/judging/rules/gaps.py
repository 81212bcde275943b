"""Accounts for the kinds of operation that a sanity check did not see, and excused.

A *gap* is a span, such as one fault, that lacks a kind of operation. The runner asks the workload to send
every kind under each fault (`runner/every_kind.py`). That can fail: all clients may be waiting for answers,
the rate may be low, or the workload may ignore the request. The run has then not tested that kind there. So a
sanity check that holds stores its gaps (`with_gaps`), and a pass names them (`remarks_on_gaps`).

A gap, say of deletes, is excused as follows:

- If no client sent a delete there. But a run in which no kill at all met a delete has tested too little,
  unless it had so few operations that chance does that once in 100 times.
- If the few deletes that were sent may have failed by chance (`successes.py`).
- Never if no delete succeeded in the whole run, and one failed without a fault or a conflict to explain it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed
from splitbrain.histories.errors import Caveat
from splitbrain.systems.contract import SECOND

from ...verdict import BY_CHANCE, Aside, Gate

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...faults.occurrence import FaultRecord

WHOLE_RUN = "the whole run"
GAPS_SHOWN = 3
CLAUSES = {
    "operations-completed": "no {kinds} succeeded in {span}",
    "served-after-faults": "no {kinds} succeeded in the stretch after {span}",
    "served-during-faults": "no {kinds} succeeded during {span}",
    "attempted-during-faults": "no {kinds} was tried during {span}",
}
"""How to word a gap, by the name of its sanity check. The gaps that leave most untested come first."""


def without_any(counts: Mapping[str, int]) -> set[str]:
    """Return the kinds of operation of which none was counted."""
    return {kind for kind, count in counts.items() if not count}


def gate_with(name: str, counts: Mapping[str, Any], missing: Mapping[str, Any]) -> Gate:
    """Return a sanity check that holds unless something is missing."""
    if missing:
        return Gate(name, held=False, observed={**counts, "missing": dict(missing)})
    return Gate(name, held=True, observed=dict(counts))


def with_gaps(gate: Gate, absent: Mapping[str, set[str]]) -> Gate:
    """Add the kinds that each span lacked to the observations of a check that holds all the same."""
    gaps = {span: sorted(kinds) for span, kinds in absent.items() if kinds}
    if not (gaps and gate.held):
        return gate
    return Gate(gate.gate, held=True, observed={**gate.observed, BY_CHANCE: gaps})


def remarks_on_gaps(gates: Sequence[Gate], faults: Sequence[FaultRecord] = ()) -> list[str]:
    """Name the first gaps of a run, and count the others.

    A gap's `span` is the id of a fault, "any kill" for all faults of that kind, or `WHOLE_RUN`. If the only
    gaps are kinds that were not tried during single faults, the remark is an `Aside`, which a pass shows
    only with `--verbose`.
    """
    gaps = [
        (check, span, kinds)
        for check in CLAUSES
        for gate in gates
        if gate.gate == check
        for span, kinds in gate.observed.get(BY_CHANCE, {}).items()
    ]
    if not gaps:
        return []
    kind_of_fault = {fault.id: fault.fault for fault in faults}
    # If no kill at all met a delete, say so once, and not again for each kill.
    kinds_by_gap = {(check, span): kinds for check, span, kinds in gaps}
    gaps = [
        (check, span, kinds)
        for check, span, kinds in gaps
        if kinds_by_gap.get((check, f"any {kind_of_fault.get(span)}")) != kinds
    ]
    names = {fault.id: f"the {fault.fault} at {(fault.began or 0) / SECOND:.1f} s" for fault in faults}
    clauses = [
        CLAUSES[check].format(kinds=listed(kinds, "or"), span=names.get(span, span))
        for check, span, kinds in gaps
    ]
    if others := len(clauses[GAPS_SHOWN:]):
        clauses[GAPS_SHOWN:] = [f"and {others} more, which the report lists with the sanity checks"]
    remark = Caveat(
        f"Some kinds of operation were not tested under every fault: {'; '.join(clauses)}. To test them, "
        "raise --rate and --concurrency."
    )
    is_minor = all(
        check == "attempted-during-faults" and not span.startswith("any ") for check, span, _ in gaps
    )
    return [Aside(remark) if is_minor else remark]
