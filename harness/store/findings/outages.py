"""Records a system's unproved and unexplained outages as one finding, so that they can be marked as known.

An outage is unproved if the system did not serve, but the run could not show that this was a violation. If a
campaign or a search has one such outage, it only mentions it. If it has two, it can't pass. It then records
this finding in the store's log of findings, `nights.jsonl`.

The finding has no violation, so it is neither replayed nor shrunk. Little tells two such outages apart, so a
system has one such finding. Once that is known, an outage with other settings, or without any of the faults
that those runs had, is a finding of its own.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from ...support.finding_ids import slug, symptom_digest
from .nights import Night, read_nights, record_nights
from .scope import Scope, groups_of

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from ..run_journals import RunResult

KIND, TITLE = "OUTAGE", "recurring outage that no run has proved"


def outage_id(system: str) -> str:
    """Return the ID of the finding of a system's unproved outages."""
    return f"{slug(system)}-outage-{symptom_digest(system, KIND, '')}"


def outage_id_of(run: RunResult) -> str:
    """Return the ID of the finding to which an unproved outage of this run belongs."""
    return run.outage or outage_id(run.system)


def scope_of_outages(nights: Iterable[Night]) -> Scope | None:
    """Return what a mark on recorded outages covers, or None if an earlier release recorded any of them."""
    recorded = [night.circumstances for night in nights]
    if not recorded or not all(recorded):
        return None
    faults = [groups_of(faults) for of_night in recorded for _, faults in of_night]
    settings = {settings for of_night in recorded for settings, _ in of_night}
    needs = (tuple(sorted(frozenset.union(*faults))),) if all(faults) else ()
    return Scope((), needs, (), tuple(sorted(settings)))


def is_outage_id(finding: str) -> bool:
    """Return whether an ID is that of a system's unproved outages, as `outage_id` makes it."""
    return re.fullmatch(r".+-outage-[0-9a-f]{6}(-with.+)?", finding) is not None


def record_outages(store: Path, outages: Iterable[RunResult], campaign: str = "") -> None:
    """Record runs with unproved outages in `nights.jsonl`, as one finding for each system.

    Raises UsageError if the store can't be written.
    """
    by_finding: dict[str, list[RunResult]] = {}
    for run in outages:
        by_finding.setdefault(outage_id_of(run), []).append(run)
    if not by_finding:
        return
    earlier = {night.finding for night in read_nights(store) if not campaign or night.campaign != campaign}
    nights = []
    for finding, runs in by_finding.items():
        example = next((run for run in runs if run.where), runs[0])
        nights.append(
            Night(
                finding=finding,
                campaign=campaign,
                started=example.started,
                revision=example.revision,
                change="still failing" if finding in earlier else "new",
                reason=example.doubt or example.reason,
                where=example.where,
                runs=len(runs),
                circumstances=tuple(sorted({(run.settings or (), run.faults) for run in runs})),
            )
        )
    record_nights(store, nights)
