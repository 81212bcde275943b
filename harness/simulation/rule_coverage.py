"""The coverage of a search, as its result holds it. `coverage.py` measures it.

It stands alone because reports show it on any platform, and measuring needs Unix.
"""

from __future__ import annotations

from ..support.documents import Document


class RuleCoverage(Document, frozen=True, kw_only=True):
    """How often each protocol rule, note and expected event (milestone) occurred in a sample of `runs`."""

    runs: int = 0
    unreached: tuple[str, ...] = ()
    milestones: dict[str, dict[str, dict[str, int]]]
    rules: dict[str, dict[str, dict[str, int]]]
    notes: dict[str, dict[str, dict[str, int]]]
