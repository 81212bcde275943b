"""Matches the failed runs of a campaign with the store's findings.

The store knows when a finding was first seen and how it was marked. The plan may declare further expected
findings, for its own campaigns only.
"""

from __future__ import annotations

import time
from collections import defaultdict
from contextlib import closing
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from ..compat.findings import current_id
from ..findings.catalog import WANTING, Finding, findings, moves
from ..findings.fingerprint import broader_ids
from ..findings.marks import Remark, read_remarks
from ..report.findings import as_document, state_of
from ..store.index import Index

if TYPE_CHECKING:
    import datetime as dt
    from collections.abc import Iterable, Mapping, Sequence
    from pathlib import Path

    from ..store.run_journals import Run
    from .execute import Campaign
    from .plan import Known

Subject = tuple[str, tuple[str, ...]]
"""A system and its seeded bugs."""


@dataclass(frozen=True)
class CampaignFinding:
    """A finding, and the runs of one campaign that showed it."""

    finding: Finding
    numbers: frozenset[int]
    """The numbers of its runs. A real run may belong to several findings."""
    of: int
    """How many runs there were with the same system, and the same seeded bugs."""
    run: Path | None
    """The kept run that the finding's sentence describes, or else the quickest kept run."""
    is_first: bool
    """Whether no run before this campaign showed it."""
    kinds: frozenset[str]
    """All kinds of violation in its runs."""

    @property
    def runs(self) -> int:
        return len(self.numbers)

    @property
    def is_wanting(self) -> bool:
        """Whether it needs attention."""
        return self.finding.state in WANTING

    def to_json(self) -> dict[str, Any]:
        """Return what `splitbrain findings --json` has, and what is true of this campaign alone."""
        return {
            **as_document(self.finding),
            "told": state_of(self.finding),
            "wanting": self.is_wanting,
            "in_campaign": {
                "runs": self.runs,
                "of": self.of,
                "per_1000": round(1000 * self.runs / self.of, 3),
                "first": self.is_first,
                "run": None if self.run is None else str(self.run),
            },
        }


def what_was_found(
    campaign: Campaign, failing: Iterable[Run], ran: Mapping[Subject, int], today: dt.date
) -> tuple[list[CampaignFinding], int]:
    """Return the findings of the failing runs, first those that need attention.

    Also return the number of runs that match no finding because their files were removed. `ran` counts the
    runs of each subject, and `today` decides which findings are still expected.

    Raises:
        UsageError: `findings.toml` is invalid.
    """
    remarks, failing = read_remarks(campaign.store), list(failing)
    if not failing:
        return [], 0
    with closing(Index(campaign.store)) as index:
        index.refresh(time.time_ns())
        known, moved = findings(index, today), moves(remarks, index)
    groups: dict[str, list[Run]] = defaultdict(list)
    for run in failing:
        leading, *others = (moved.get(name, name) for name in map(current_id, run.findings))
        for name in dict.fromkeys([moved.get(run.where or "", leading), *others]):
            groups[name].append(run)
    found = []
    for each in known:
        if runs := groups.pop(each.id, None):
            finding = _expected(each, runs, campaign.plan.known, today)
            of = sum(ran[subject] for subject in {subject_of(run) for run in runs})
            found.append(_found(campaign, finding, runs, of))
    found.sort(key=lambda each: (not each.is_wanting, -each.runs))
    return found, len({run.number for runs in groups.values() for run in runs})


def subject_of(run: Run) -> Subject:
    """Return the system and seeded bugs of a run."""
    return run.system, run.bugs


def _found(campaign: Campaign, finding: Finding, runs: Sequence[Run], of: int) -> CampaignFinding:
    stored = [run for run in runs if run.where]
    kept = min(stored, key=lambda run: (run.reason != finding.sentence, run.seconds), default=None)
    path = campaign.store / kept.where if kept and kept.where else None
    return CampaignFinding(
        finding,
        frozenset(run.number for run in runs),
        of,
        path,
        is_first=finding.first.at >= campaign.record.started,
        kinds=frozenset(kind for run in runs for kind in run.kinds),
    )


def _expected(finding: Finding, runs: Sequence[Run], known: Sequence[Known], today: dt.date) -> Finding:
    """Apply the plan's `[[known]]` entries to a finding. A reported fix takes precedence."""
    said = _said(finding, runs, known)
    if not said or finding.state not in ("new", "overdue"):
        return finding
    until = min(each.until for each in said)
    why = ", ".join(dict.fromkeys(each.why for each in said if each.why))
    state = "known" if today <= until else "overdue"
    return replace(finding, state=state, remark=Remark(known_until=until, why=why))


def _said(finding: Finding, runs: Sequence[Run], known: Sequence[Known]) -> list[Known]:
    """Return the plan's entries for a finding, or none if it shows an unexpected kind of violation."""
    names = {finding.id, *finding.also, *broader_ids(finding.id)}
    own = {current_id(each) for run in runs for each in run.findings}
    if named := [
        each for each in known if (name := current_id(each.finding or "")) in names or {name} == own
    ]:
        return named
    by_kind = {each.kind: each for each in known if each.system == finding.system}
    kinds = {kind for run in runs for kind in run.kinds}
    return [by_kind[each] for each in sorted(kinds)] if kinds <= by_kind.keys() else []
