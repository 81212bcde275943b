"""Reports the kinds of operation that a passing run has not tested under some fault.

A sanity check is a condition without which a pass would mean nothing.

A gap is a span, such as one fault, that lacks a kind of operation. The runner asks the workload to send
every kind under each fault (`runner/examiner`). That can fail: all clients may be waiting for answers,
the rate may be low, or the workload may ignore the request. The run has then not tested that kind there. So a
sanity check that holds stores its gaps (`with_gaps`), and a pass names them (`remarks_on_gaps`).

A gap, say of deletes, is allowed as follows:

- If no client sent a delete there. But a run in which no kill at all met a delete has tested too little,
  unless it had so few operations that chance does that once in 100 times.
- If the few deletes that were sent may have failed by chance (`missed_claims.py`).
- Never if no delete succeeded in the whole run, and one failed without a fault or a conflict to explain it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.checkers.values import listed
from splitbrain.histories.errors import Caveat
from splitbrain.systems.contract import SECOND

from ...verdict import BY_CHANCE, Aside, SanityCheck

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...faults.occurrence import FaultRecord

WHOLE_RUN = "the whole run"
GAPS_SHOWN = 3
CLAUSES = {
    "operations-completed": "no {kinds} succeeded in {span}",
    "served-after-faults": "no {kinds} succeeded in the interval after {span}",
    "served-during-faults": "no {kinds} succeeded during {span}",
    "attempted-during-faults": "no {kinds} was tried during {span}",
}
"""The wording for kinds of operation that were not seen, by sanity check, the most serious first."""


def without_any(counts: Mapping[str, int]) -> set[str]:
    """Return the kinds of operation of which none was counted."""
    return {kind for kind, count in counts.items() if not count}


def sanity_check_with(name: str, counts: Mapping[str, Any], missing: Mapping[str, Any]) -> SanityCheck:
    """Build the result of a sanity check that fails if `missing` is not empty.

    `counts` and `missing` are reported as what the check has observed.
    """
    if missing:
        return SanityCheck(name, held=False, observed={**counts, "missing": dict(missing)})
    return SanityCheck(name, held=True, observed=dict(counts))


def with_gaps(sanity_check: SanityCheck, absent: Mapping[str, set[str]]) -> SanityCheck:
    """Record in a passed sanity check which kinds of operation it did not see under each fault."""
    gaps = {span: sorted(kinds) for span, kinds in absent.items() if kinds}
    if not (gaps and sanity_check.held):
        return sanity_check
    return SanityCheck(sanity_check.gate, held=True, observed={**sanity_check.observed, BY_CHANCE: gaps})


class _Gap(NamedTuple):
    """Some `kinds` of operation that were not tried or never succeeded during a fault, or in the whole run.

    `check` is the name of the sanity check that noticed this.
    """

    check: str
    span: str
    """The id of a fault, "any kill" for all faults of that kind, or `WHOLE_RUN`."""
    kinds: Sequence[str]

    @property
    def is_minor(self) -> bool:
        """Whether this only says that some kinds of operation were not tried during one single fault."""
        return self.check == "attempted-during-faults" and not self.span.startswith("any ")


def remarks_on_gaps(gates: Sequence[SanityCheck], faults: Sequence[FaultRecord] = ()) -> list[str]:
    """Return a remark on the kinds of operation that were not tested under some fault, if there are any.

    It names the first few such gaps, and counts the others. If all are kinds that were not tried during
    single faults, the remark is an `Aside`, which a pass shows only with `--verbose`.
    """
    gaps = list(_read_gaps(gates))
    if not gaps:
        return []
    gaps = _drop_implied_gaps(gaps, faults)
    names = {fault.id: f"the {fault.fault} at {(fault.began or 0) / SECOND:.1f} s" for fault in faults}
    clauses = [
        CLAUSES[gap.check].format(kinds=listed(gap.kinds, "or"), span=names.get(gap.span, gap.span))
        for gap in gaps[:GAPS_SHOWN]
    ]
    if len(gaps) > GAPS_SHOWN:
        clauses.append(f"and {len(gaps) - GAPS_SHOWN} more, which the report lists with the sanity checks")
    remark = Caveat(
        f"Some kinds of operation were not tested under every fault: {'; '.join(clauses)}. To test them, "
        "raise --rate and --concurrency."
    )
    return [Aside(remark) if all(gap.is_minor for gap in gaps) else remark]


def _read_gaps(sanity_checks: Sequence[SanityCheck]) -> Iterator[_Gap]:
    """Yield the kinds of operation that each sanity check did not see, as stored by `with_gaps`."""
    for check in CLAUSES:
        for sanity_check in sanity_checks:
            if sanity_check.gate == check:
                for span, kinds in sanity_check.observed.get(BY_CHANCE, {}).items():
                    yield _Gap(check, span, kinds)


def _drop_implied_gaps(gaps: Sequence[_Gap], faults: Sequence[FaultRecord]) -> list[_Gap]:
    """Drop the reports on untested operations for single faults, where one for the whole kind says the same.

    If no delete was tried during any kill, that is said once, and not again for each kill.
    """
    kind_of_fault = {fault.id: fault.fault for fault in faults}
    missing_kinds = {(gap.check, gap.span): gap.kinds for gap in gaps}

    def is_implied(gap: _Gap) -> bool:
        all_of_its_kind = f"any {kind_of_fault.get(gap.span)}"
        return missing_kinds.get((gap.check, all_of_its_kind)) == gap.kinds

    return [gap for gap in gaps if not is_implied(gap)]
