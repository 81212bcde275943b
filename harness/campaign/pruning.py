"""Chooses what `splitbrain runs prune` removes from a store: old runs, and the details of old journals.

A failed run stays, since it may be the only one that shows its bug. The exception is a finding that the user
has declared known, which fails again each night. Of its runs, the first and the last `KEPT_OF_KNOWN` stay,
and so does each run that a command or a mark refers to.
"""

from __future__ import annotations

import json
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from ..errors import UsageError
from ..store.appending import append_lines
from ..store.directory import RunDirectory
from ..store.findings.catalog import findings
from ..store.findings.index import Query
from ..store.findings.lookup import runs_of
from ..store.findings.nights import read_nights
from ..store.findings.outages import is_outage_id
from ..store.findings.states import STATES
from ..store.recognise import shrunk_runs
from ..store.run_journals import PRUNED, RunResult
from .journal import CAMPAIGNS, RUNS, fold_journal
from .record import finished_campaigns

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

    from ..store.findings.index import Index

KEPT_OF_KNOWN = 10
NOT_FAILED = ("valid", "missed", "unknown")


class Pruning(NamedTuple):
    """The paths of the `runs` to remove, the campaigns whose `journals` to fold, and the bytes `freed`."""

    runs: list[str]
    journals: list[Path]
    freed: int


def plan_pruning(index: Index, older_than: str | None, keep_size: int | None) -> Pruning:
    """Return what is older than a time, and then the oldest things until the store has `keep_size` bytes.

    For the size, journals are folded before any run is removed, since that loses less.
    """
    store = index.store
    every = index.find(Query(), oldest_first=True)
    size = sum(run["bytes"] or 0 for run in every)
    size += sum(journal.stat().st_size for journal in store.glob(f"{CAMPAIGNS}/*/{RUNS}"))
    freed = 0

    def is_due(time: str) -> bool:
        return (older_than is not None and time < older_than) or (
            keep_size is not None and size - freed > keep_size
        )

    journals = []
    for ended, folder in finished_campaigns(store):
        if is_due(ended) and (saved := fold_journal(folder, dry_run=True)):
            journals.append(folder)
            freed += saved
    runs = []
    for run in _removable(index, every):
        if is_due(run["started"] or ""):
            runs.append(run["path"])
            freed += run["bytes"] or 0
    return Pruning(runs, journals, freed)


def runs_beyond_findings(index: Index) -> list[str]:
    """Return the paths of the runs without which each finding can still be shown and replayed."""
    surplus = _surplus_failures(index, kept=1, states=STATES)
    runs = index.find(Query())
    outages = {night.where for night in read_nights(index.store) if is_outage_id(night.finding)}
    return [
        run["path"]
        for run in runs
        if (run["verdict"] in NOT_FAILED and run["path"] not in outages) or run["path"] in surplus
    ]


def count_removed(index: Index, paths: Collection[str], store: Path) -> None:
    """Note in a store's journal the runs that it loses, so that no frequency changes. The index has them."""
    shown: dict[str, set[str]] = {}
    with suppress(UsageError):  # without the marks, no failed run is removed
        findings(index, datetime.now(UTC).date())
        for row in index.ask("SELECT path, finding FROM found"):
            shown.setdefault(row["path"], set()).add(row["finding"])
    faults: dict[int, set[str]] = {}
    for row in index.ask("SELECT run, fault FROM faults"):
        faults.setdefault(row["run"], set()).add(row["fault"])
    lines = [
        RunResult(
            system=run["system"],
            faults=tuple(sorted(faults.get(run["id"], ()))),
            bugs=tuple(run["bugs"].split()),
            # The frequency with each setting leaves out the stored runs that are unknown.
            settings=None if run["verdict"] == "unknown" else json.loads(run["settings"] or "null"),
            verdict=run["verdict"],
            findings=tuple(sorted(shown.get(run["path"], ()))),
            revision=run["revision"] or "",
            started=run["started"] or "",
        )
        for run in index.find(Query(paths=json.dumps([*paths])), oldest_first=True)
        if not run["is_replay"]
    ]
    append_lines(store / PRUNED, lines)


def _removable(index: Index, runs: list[dict[str, Any]]) -> list[dict[str, Any]]:
    store = index.store
    latest = {(store / system / "latest").resolve() for system in {run["system"] for run in runs}}
    surplus = _surplus_failures(index, kept=KEPT_OF_KNOWN, states=("known",))
    return [
        run
        for run in runs
        # An unreadable run may be an invalid one, such as from a newer version.
        if (run["verdict"] in NOT_FAILED or run["path"] in surplus)
        and (store / run["path"]).resolve() not in latest
        and not _is_unchecked(RunDirectory(store / run["path"]))
    ]


def _surplus_failures(index: Index, *, kept: int, states: Collection[str]) -> set[str]:
    """Return the paths of the failed runs that only repeat what other runs of their findings show.

    Of a finding in one of the `states`, the first and the last `kept` runs are needed, and of others all.
    """
    try:
        found = findings(index, datetime.now(UTC).date())
    except UsageError:  # without the marks, no finding is known
        return set()
    surplus: set[str] = set()
    needed: set[str] = set()
    for finding in found:
        paths = [run["path"] for run in runs_of(index, finding)]
        if finding.state not in states or finding.remark.runs:
            needed.update(paths)
            continue
        surplus.update(paths)
        needed.update(paths[:kept], paths[-kept:])
        needed.update([night.where for night in finding.nights if night.shown and night.where][:1])
        needed.update(
            path
            for path in paths
            if finding.replay.is_relative_to(index.store / path) or shrunk_runs(index.store / path)
        )
    return surplus - needed


def _is_unchecked(run: RunDirectory) -> bool:
    """Return whether a run has a history but no verdict, as after a kill. It may hold a violation."""
    return (
        not (run.path / "verdict.json").exists() and run.history.is_file() and run.history.stat().st_size > 0
    )
