"""The rules under which another interpretation may withdraw a verdict.

1. The file must give positive evidence for the interpretation (`table.py`).
2. The history must be *proved* valid under it. A check that runs out of time withdraws nothing.
3. All second looks together get a bounded share of the time.
4. What the caller has stated is never questioned.
5. A withdrawn INVALID becomes UNKNOWN and names the option. It never becomes VALID.
"""

from __future__ import annotations

import math
import time
from bisect import bisect_left
from dataclasses import replace
from itertools import combinations
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.budget import Budget, BudgetExceeded
from splitbrain.checkers.isolation.levels import OF_REGISTERS, REGISTERS
from splitbrain.checkers.models.variants import history_for
from splitbrain.checkers.result import CheckResult
from splitbrain.checkers.values import listed
from splitbrain.histories.errors import HistoryError
from splitbrain.histories.history import OK
from splitbrain.histories.time_order import by_time

from ...errors import UsageError
from ..deciding import Case, decide
from .order import is_from_jepsen
from .table import TABLE, Proposal, other_initial_state

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .initial_state import InitialState

BASE_SECONDS, FIRST_CHECK_FACTOR, SECONDS_PER_OPERATION = 5.0, 2.0, 1e-4
"""Second looks get 5 s, plus twice the time of the first check, plus 0.1 ms per operation.

This is CPU time, so that a busy machine reaches the same verdict. `--timeout` ends them too.
"""
BASE_CONFIGURATIONS, CONFIGURATIONS_PER_OPERATION = 2_000_000, 100
"""Search configurations per interpretation, so that a hard one leaves time for the others."""
UNWRITTEN_VALUE_ANOMALIES = frozenset({"garbage-read", "duplicate-elements"})
"""Transaction anomalies that involve a value that was never written."""

KNOSSOS = (
    "Knossos passes this history, because it ignores reads of nil. The option --nil-reads any does the same."
)
TOTAL_QUEUE = (
    "The history passes Jepsen's test of a job queue, which allows any order and redelivery. If that is all"
    " that was promised, use --model total-queue."
)


def look_again(invalid: CheckResult, case: Case) -> tuple[CheckResult, list[str]]:
    """Return the verdict on a history that is invalid as it was read, and remarks about it."""
    look = _SecondLook(invalid, case._replace(budget=share_of(case.budget, invalid)))
    try:
        doubt = look.doubt()
        if doubt:
            reason = f"{doubt}: {invalid.reason}"
            return replace(invalid, valid="unknown", reason=reason, violations=(), certificate=None), []
        if look.passes_in_knossos():
            look.remarks.append(KNOSSOS)
        if look.passes_as_total_queue():
            look.remarks.append(TOTAL_QUEUE)
    except BudgetExceeded:
        look.remarks.append("The time or memory ran out before all other interpretations were tried.")
    return look.surviving or invalid, look.remarks


def by_time_stamps(case: Case) -> CheckResult | None:
    """Decide a history in the order of its time stamps; None if they contradict themselves."""
    try:
        return decide(case._replace(history=by_time(case.history)))
    except HistoryError:
        return None


def confirm_by_time(valid: CheckResult, case: Case) -> CheckResult:
    """Keep a verdict of valid by lines only if the history is valid by its time stamps too."""
    timed = by_time_stamps(case)
    if timed is None or timed.valid is True:
        return valid
    reason = (
        "The history is valid in the order of its lines, but its time stamps give another order: use --order"
        f" time. By time stamps: {timed.reason}"
    )
    return replace(valid, valid="unknown", reason=reason, certificate=None)


def share_of(budget: Budget, first: CheckResult) -> Budget:
    """Return the budget for second looks at a history whose first check gave this result."""

    def clock() -> float:
        return math.inf if budget.ended else time.process_time()

    seconds = BASE_SECONDS + FIRST_CHECK_FACTOR * first.seconds + SECONDS_PER_OPERATION * first.operations
    return Budget(seconds, budget.max_memory_mb, clock)


class _SecondLook:
    """Tries the proposals of the table on one invalid history."""

    def __init__(self, invalid: CheckResult, case: Case) -> None:
        self._case = case
        self._proof = invalid.certificate
        self._suspect = invalid.violations[0].evidence.get("key") if invalid.violations else None
        # Known anomalies avoid parsing a million transactions in search of unwritten values.
        anomalies = {each.evidence.get("anomaly") for each in invalid.violations}
        self._of_values = (
            not anomalies or None in anomalies or not anomalies.isdisjoint(UNWRITTEN_VALUE_ANOMALIES)
        )
        self._of_jepsen = is_from_jepsen(case.history)
        self._invalid, self._is_open = invalid, False
        self.surviving: CheckResult | None = None
        """The verdict with a violation that the likelier initial state doesn't explain away."""
        self.remarks: list[str] = []

    def doubt(self) -> str:
        """Name an interpretation under which the history is proved valid; empty if there is none.

        Raises:
            BudgetExceeded: the share of time is spent.
        """
        proposals = list(self._proposals())
        changes = [each for each in proposals if each.change is not None]
        for count in range(len(changes) + 1):
            for chosen in combinations(changes, count):
                if doubt := self._changed(chosen):
                    return doubt
        return next((each.words for each in proposals if each.cases and self._holds(each)), "")

    def passes_in_knossos(self) -> bool:
        """Return whether Knossos, which ignores reads of nil, would pass the history."""
        case = self._case
        is_register = case.model.name in REGISTERS
        if not self._of_jepsen or not is_register or case.options.consistency in OF_REGISTERS:
            return False
        lenient = replace(case.options, nil_reads="any")
        return (
            case.options != lenient
            and self._may_rest_on_nil()
            and self._decided(case._replace(options=lenient), witnesses=0).valid is True
        )

    def passes_as_total_queue(self) -> bool:
        """Return whether a guessed queue from Jepsen would pass the checker that its suites use."""
        case = self._case
        if not self._of_jepsen or case.options.states_model or case.model.name not in ("fifo-queue", "queue"):
            return False
        from ...plugins import registry  # noqa: PLC0415  only for such files

        other = registry.find("models", "total-queue").make()
        return (
            self._decided(case._replace(model=other, history=history_for(other, case.history))).valid is True
        )

    def _may_rest_on_nil(self) -> bool:
        """Return whether the witness may depend on a read of nil."""
        proof, history = self._proof, self._case.history
        if proof is None or "operations" not in proof or "past" not in proof:
            return True
        positions = {proof["past"], *(each["position"] for each in proof["operations"])} - {None}
        operations = (history[bisect_left(history.invoke, position)] for position in positions)
        observers = self._case.model.observers
        return any(each.f in observers and each.result is None for each in operations)

    def _proposals(self) -> Iterator[Proposal]:
        case = self._case
        for row in TABLE:
            if row.option and getattr(case.options, row.option) is not None:
                continue
            if (row.of_values and not self._of_values) or (self._of_jepsen and not row.of_jepsen):
                continue
            case.budget.check()
            proposal = row.propose(case)
            if proposal is not None:
                yield proposal

    def _changed(self, chosen: Sequence[Proposal]) -> str:
        """Try some changes together: with the stated initial state, then with the one that reads show."""
        case = self._case
        try:
            for proposal in chosen:
                assert proposal.change is not None
                case = case._replace(history=proposal.change(case.history))
        except HistoryError:  # the time stamps contradict themselves
            return ""
        if chosen and (doubt := self._named(case, chosen)):
            return doubt
        # After a change, the history may be invalid at another key.
        found = self._initial_state(case, None if chosen else self._suspect)
        return "" if found is None else self._named(case._replace(initial=found[0]), [*chosen, found[1]])

    def _initial_state(self, case: Case, suspect: Any = None) -> tuple[InitialState, Proposal] | None:
        return other_initial_state(case, suspect) if self._of_values else None

    def _named(self, case: Case, chosen: Sequence[Proposal]) -> str:
        words, flags = listed([each.words for each in chosen]), " ".join(each.flags for each in chosen)
        result = self._decided(case)
        if result.valid is True:
            return f"The history is valid if {words}: use {flags}. Otherwise"
        if result.valid == "unknown":
            self._is_open = True
            self.remarks = [f"It was not decided whether the history is valid if {words} ({flags})."]
        elif result.violations and case.history is self._case.history and self._blames_unwritten_value():
            # The certificate stays, since it proves the question as it was asked.
            self.surviving = replace(self._invalid, reason=result.reason, violations=result.violations)
            self.remarks = [f"This assumes that {words} ({flags}). If not: {self._invalid.reason}"]
        elif result.violations and not (self._is_open or self.surviving):
            # The first violation may be an artifact of the interpretation; this one is real.
            self.remarks = [
                f"The history is invalid even if {words} ({flags}): {result.violations[0].summary}"
            ]
        return ""

    def _blames_unwritten_value(self) -> bool:
        """Return whether the first violation is a lone operation that contradicts the initial state."""
        evidence = self._invalid.violations[0].evidence if self._invalid.violations else {}
        return len(evidence.get("operations", ())) == 1 and evidence.get("start") is None

    def _holds(self, proposal: Proposal) -> bool:
        if all(self._decided(case).valid is True for case in proposal.cases):
            return True
        if proposal.shows_initial is None:
            return False
        found = self._initial_state(self._case._replace(history=proposal.shows_initial))
        return found is not None and all(
            self._decided(case._replace(initial=found[0])).valid is True for case in proposal.cases
        )

    def _decided(self, case: Case, *, witnesses: int = 1) -> CheckResult:
        case.budget.check()
        if OK not in case.history.status:
            return CheckResult("", True, "", "Nothing is left that could contradict anything.")
        budget = case.budget.part(BASE_CONFIGURATIONS + CONFIGURATIONS_PER_OPERATION * len(case.history))
        budget.witnesses = witnesses
        try:
            return decide(case._replace(budget=budget))
        except UsageError as error:  # read this way, the history does not fit the model or the level
            return CheckResult("", False, "", str(error))
