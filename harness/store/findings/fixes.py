"""Decides whether a failure happened in code that already has the fix for its finding.

Only such a failure means that the bug has come back. The fix is the commit that the user gave to
`findings fixed`, or the commit at which a campaign found the bug gone. It may still be on a branch, while
other branches keep failing. Where Git can't tell whether the code has the fix, the dates decide.
"""

from __future__ import annotations

import datetime as dt
from typing import TYPE_CHECKING

from ...plugins.revisions import commit_of, is_part_of, lacks
from .nights import read_nights

if TYPE_CHECKING:
    from pathlib import Path

    from .marks import Remark
    from .nights import Night


def nights_of_this_branch(store: Path) -> list[Night]:
    """Return the records of what campaigns and replays saw of a store's findings, for the current checkout.

    A record that a finding was gone is left out if it was made at a commit that this checkout doesn't
    contain, since the fix is then on another branch.
    """
    nights = read_nights(store)
    fixes = {night.revision for night in nights if night.change == "gone" and night.revision}
    head = (commit_of("HEAD", store) or "") if fixes else ""
    elsewhere = {fix for fix in fixes if lacks(head, fix, store)}
    return [night for night in nights if night.change != "gone" or night.revision not in elsewhere]


def is_older_than_fix(remark: Remark, revision: str, store: Path) -> bool:
    """Return whether a revision is an unchanged ancestor of the commit that fixed a finding."""
    if not revision or revision.endswith("-dirty") or is_part_of(remark.fixed_by, revision, store):
        return False
    return bool(is_part_of(revision, remark.fixed_by, store))


def reopens(remark: Remark, at: str, revision: str, store: Path) -> bool:
    """Return whether a failure reopens a finding that the user has declared fixed.

    The failure was seen at the time `at`, in the commit `revision`. It reopens the finding if that commit
    contains the fix. It doesn't if the commit is an ancestor of the fix, or lacks a fix that the current
    checkout has. Any other failure reopens the finding if it is newer than the user's declaration.
    """
    if revision and is_part_of(remark.fixed_by, revision, store):
        return True
    if is_older_than_fix(remark, revision, store):
        return False
    fixed_at = remark.fixed_at
    if fixed_at and dt.datetime.fromisoformat(at) <= fixed_at.replace(tzinfo=fixed_at.tzinfo or dt.UTC):
        return False
    if not lacks(revision, remark.fixed_by, store):
        return True
    return lacks(commit_of("HEAD", store) or "", remark.fixed_by, store)
