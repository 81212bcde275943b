"""Decides whether a failure was seen in code that has the fix, since only then has its finding returned.

A fix is the commit of `findings fixed`, or that of a night on which the finding was gone. It may wait on a
branch while other branches still fail. Where Git can't tell, the dates decide.
"""

from __future__ import annotations

import datetime as dt
from typing import TYPE_CHECKING

from ..plugins.revisions import commit_of, is_part_of, lacks
from .nights import read_nights

if TYPE_CHECKING:
    from pathlib import Path

    from .marks import Remark
    from .nights import Night


def nights_of_this_branch(store: Path) -> list[Night]:
    """Return what campaigns and replays have seen of a store's findings, as it holds for this checkout.

    A record that a finding was gone is left out if it was made with a fix that the checkout lacks.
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
    """Return whether a failure, seen `at` a time in a `revision`, reopens a finding declared fixed.

    It does if its revision contains the fix. It doesn't if that is an ancestor of the fix, or lacks a fix
    that has reached the checkout since. Any other failure does if it is newer than the declaration.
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
