"""Decides the state of a finding, such as "new" or "known", from its runs, its mark and its nights."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...plugins.revisions import lacks
from .fixes import reopens
from .known import has_expired
from .nights import Change, Night, last_gone

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Sequence
    from pathlib import Path

    from .catalog import Finding
    from .failures import Count
    from .marks import Remark

STATES = ("new", "returned", "overdue", "known", "gone", "fixed", "seeded")
"""The states of a finding. Those that need attention come first.

    returned   it has shown again in code that has its fix (`fixes.py`)
    overdue    it was declared known, but that has expired
    gone       its replay has passed, and no run has shown it since
    seeded     it was seen only with a seeded bug
"""
OPEN_STATES = STATES[:3]
CLOSED = ("gone", "fixed")


class Sighting(NamedTuple):
    """When a finding was seen, and in which revision of its system ("" if unknown)."""

    at: str
    revision: str


def decide_state(
    remark: Remark, seen: Sequence[Count], nights: Sequence[Night], today: dt.date, store: Path
) -> str:
    """Return the state of a finding, such as "new", "known" or "fixed". `STATES` explains them all.

    If several apply, "fixed" takes precedence, then "gone", then "returned", and then "known".
    """
    # A replay by hand may have run the copy of the old code, which has no revision, or an old revision.
    failures = [Sighting(row.last, row.revision) for row in seen if not row.is_replay]
    failures += [Sighting(night.started, night.revision) for night in nights if night.is_failing]
    replays = [Sighting(row.last, row.revision) for row in seen if row.is_replay and row.revision]
    since_fix = [
        sighting
        for sighting in (*failures, *replays)
        if remark.fixed_by and reopens(remark, *sighting, store)
    ]
    if remark.fixed_by and not since_fix:
        return "fixed"
    gone = last_gone(nights)
    if gone and all(at < gone.started or lacks(revision, gone.revision, store) for at, revision in failures):
        return "gone"
    if remark.fixed_by:
        waits_on_a_branch = all(lacks(revision, remark.fixed_by, store) for _, revision in since_fix)
        return "new" if waits_on_a_branch else "returned"
    return _open_state(remark, seen, gone, today)


def _open_state(remark: Remark, seen: Sequence[Count], gone: Night | None, today: dt.date) -> str:
    """Return the state of a finding that still fails: "new", "returned", "known", "overdue" or "seeded".

    `gone` is the last record that the finding's replay had passed, if there is one.
    """
    if remark.known_until and has_expired(remark, gone):
        return "returned"
    if remark.known_until is not None:
        return "known" if today <= remark.known_until else "overdue"
    needs_seeded_bug = all(row.bugs for row in seen)
    if needs_seeded_bug:
        return "seeded"
    return "new" if gone is None else "returned"


def failing_change(finding: Finding, revision: str, store: Path) -> Change:
    """Return how to report an existing finding that has just failed again: "returned" or "still failing".

    It has "returned" if it had been declared fixed or its replay had passed, and no campaign has reported its
    return yet. If the failure's `revision` of the code lacks the fix, the finding is only "still failing".
    """
    if finding.remark.fixed_by and lacks(revision, finding.remark.fixed_by, store):
        return "still failing"
    decided = [night for night in finding.nights if night.is_failing or night.change == "gone"]
    if decided and decided[-1].change == "gone":
        return "returned"
    was_reported = any(night.change == "returned" for night in decided)
    has_returned = finding.state in CLOSED or (finding.state == "returned" and not was_reported)
    return "returned" if has_returned else "still failing"
