"""Looks up a finding and its runs by the ID that the user gives, and splits runs off it."""

from __future__ import annotations

import json
from itertools import count
from typing import TYPE_CHECKING, Any

from ...errors import UsageError
from ...migrations.findings import as_stale_read, current_id
from .catalog import Finding, findings
from .fingerprint import broader_ids
from .index import Index
from .marks import change_remark, read_remarks

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Sequence
    from pathlib import Path


def find(found: Sequence[Finding], name: str) -> Finding:
    """Return the finding whose ID is `name`, or else the only one whose ID contains `name`.

    Raises:
        UsageError: there is none, or there are several.
    """
    name = current_id(name)
    candidates = _find_candidates(found, name)
    if not candidates:
        known = ", ".join(finding.id for finding in found[:5]) or "none at all"
        raise UsageError(f"There is no finding {name!r}; `splitbrain findings` lists them: {known}.")
    shortest = min(candidates, key=lambda candidate: len(candidate.id))
    others_were_split_off_it = all(candidate.id.startswith(shortest.id) for candidate in candidates)
    if others_were_split_off_it:
        return shortest
    alternatives = " or ".join(candidate.id for candidate in candidates)
    raise UsageError(f"{name!r} is ambiguous: {alternatives}; give more of the ID.")


def _find_candidates(found: Sequence[Finding], name: str) -> list[Finding]:
    """Return the findings that the user may mean by `name`.

    An exact match of a current ID is tried first, then of an ID from an earlier release, and then `name` as a
    substring of an ID.
    """
    if exact := [finding for finding in found if name in (finding.id, *finding.also)]:
        return exact
    # The ID of a symptom, as an earlier release printed it, may stand for several findings today.
    for finding in found:
        if name in (*broader_ids(finding.id), *finding.former_ids):
            return [finding]
    # The read of a value that nobody wrote may have been stored under the ID of a stale read.
    if renamed := [finding for finding in found if name == as_stale_read(finding.id)]:
        return renamed
    return [finding for finding in found if any(name in full_id for full_id in (finding.id, *finding.also))]


def look_up(store: Path, name: str, now: dt.datetime) -> Finding:
    """Return the finding of a store whose ID is `name` or contains it, after updating the index.

    Raises:
        UsageError: there is none, or there are several.
    """
    index = Index(store)
    try:
        index.refresh(round(now.timestamp() * 1e9))
        return find(findings(index, now.date()), name)
    finally:
        index.close()


def runs_of(index: Index, finding: Finding, limit: int = -1) -> list[dict[str, Any]]:
    """Return the newest runs that show a finding. Call `findings` on the index first."""
    return index.ask(
        "SELECT DISTINCT runs.* FROM found JOIN runs USING (path) "
        "WHERE found.finding IN (SELECT value FROM json_each(?)) "
        "ORDER BY runs.started DESC, path DESC LIMIT ?",
        [json.dumps([finding.id, *finding.also]), limit],
    )


def split_off(index: Index, found: Sequence[Finding], name: str, what: Sequence[str]) -> list[str]:
    """Separate some runs or merged findings from the finding `name`, and return the IDs that they get.

    Each item of `what` is a run's path or the ID of a finding that was merged into `name`. The runs together
    become a new finding, whose ID ends in `-2`, `-3` and so on. A merged finding gets its own ID back.

    Raises:
        UsageError: an item is no part of the finding.
    """
    finding = find(found, name)
    paths = {run["path"] for run in runs_of(index, finding)}
    runs: list[str] = []
    merged: list[str] = []
    for given in what:
        path = given.rstrip("/").removeprefix(f"{index.store}/")
        named = [given] if given in finding.also else [alias for alias in finding.also if given in alias]
        if path in paths:
            runs.append(path)
        elif len(named) == 1:
            merged += named
        else:
            raise UsageError(
                f"{given} is neither a run that shows {finding.id} nor one finding merged with it."
            )
    for merged_id in merged:
        change_remark(index.store, merged_id, same_as=None)
    if not runs:
        return merged
    remarks = read_remarks(index.store)
    numbered_ids = (f"{finding.id}-{number}" for number in count(2))
    new = next(candidate for candidate in numbered_ids if candidate not in remarks)
    for finding_id, remark in remarks.items():
        if {*runs} & {*remark.runs}:
            change_remark(index.store, finding_id, runs=[path for path in remark.runs if path not in runs])
    change_remark(index.store, new, runs=runs)
    return [*merged, new]
