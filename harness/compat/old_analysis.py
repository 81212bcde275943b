"""The functions that doubted a verdict by themselves, in terms of `analysis/interpretations/engine.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..analysis.interpretations import false_violations, hidden_violations
from ..analysis.interpretations.engine import reconsider
from ..analysis.interpretations.fields import try_other_readings
from ..analysis.pipeline import case_of

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History

    from ..analysis.deciding import HistoryToDecide


def account_for_unread(result: CheckResult, case: HistoryToDecide) -> tuple[CheckResult, list[str]]:
    """Return the verdict, which is unknown if it depends on something unread, and remarks that name it."""
    return try_other_readings(result, case, case.options, case_of)


def look_again(invalid: CheckResult, case: HistoryToDecide) -> tuple[CheckResult, list[str]]:
    """Return the verdict on a history that is invalid as it was read, and remarks about it."""
    return reconsider(invalid, case, false_violations.in_a_file)


def confirm(valid: CheckResult, case: HistoryToDecide) -> tuple[CheckResult, History]:
    """Confirm or withdraw a valid verdict. Returns the result and the history that it refers to."""
    return reconsider(valid, case, hidden_violations.in_a_file)[0], case.history
