"""What `analysis/unread.py` offered, in terms of `analysis/other_readings.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..analysis.other_readings import try_other_readings
from ..analysis.pipeline import case_of

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult

    from ..analysis.deciding import Case


def account_for_unread(result: CheckResult, case: Case) -> tuple[CheckResult, list[str]]:
    """Return the verdict, which is unknown if it depends on something unread, and remarks that name it."""
    return try_other_readings(result, case, case.options, case_of)
