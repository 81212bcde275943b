"""What a search asks of the source of its cases: `random_cases.py`, `usual_cases.py`, or a sweep."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from .cases import RealCase
    from .progress import CaseRun


class CaseSource(Protocol):
    """Where the cases of a search come from."""

    def next_case(self, seconds: float, *, may_be_heavy: bool) -> RealCase | None:
        """Return a case whose faults should fit into `seconds`, or None if there is none until a run ends."""

    def keeps(self, case_run: CaseRun) -> bool:
        """Return whether the run of a case stays in the store."""

    def learn(self, case_run: CaseRun, verdict: Mapping[str, Any], run: Path | None) -> None:
        """Learn from the result of a case.

        `run` is its directory, if any, which may be deleted afterwards.
        """
