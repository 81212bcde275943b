"""The interface of the objects that supply cases to a search on real processes.

It is implemented in `random_cases.py`, in `usual_cases.py` and by sweeps.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from pathlib import Path

    from ...store.stored_verdict import StoredVerdict
    from .cases import RealCase
    from .progress import CaseRun


class CaseSource(Protocol):
    """Where the cases of a search come from."""

    def next_case(self, seconds: float) -> RealCase | None:
        """Return the next case to run. Its faults should fit into `seconds`.

        None means that no case is available until one of the current runs has ended.
        """

    def keeps(self, case_run: CaseRun) -> bool:
        """Return whether the run of a case stays in the store."""

    def learn(self, case_run: CaseRun, verdict: StoredVerdict, run: Path | None) -> None:
        """Learn from the result of a case.

        `run` is its directory, if any, which may be deleted afterwards.
        """
