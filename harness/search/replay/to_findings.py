"""Updates the findings in a store with the result of `splitbrain replay`, as a night does.

A known finding is thus closed once its fix has been replayed, and the next night fails if the bug returns.
"""

from __future__ import annotations

from contextlib import closing, suppress
from datetime import UTC, datetime
from time import time_ns
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...errors import UsageError
from ...migrations.findings import current_id
from ...plugins import registry
from ...plugins.revisions import revision_of
from ...spec.find_code import is_of_old_copy
from ...spec.record import stored_record, system_name
from ...store.directory import RunDirectory
from ...store.findings.catalog import SMALLEST, findings
from ...store.findings.index import Index
from ...store.findings.lookup import runs_of
from ...store.findings.nights import Night, record_nights
from ...store.findings.states import CLOSED, failing_change
from ...store.recognise import REPLAY, is_run
from .code_versions import may_differ

if TYPE_CHECKING:
    from pathlib import Path

    from ...spec.record import RunRecord
    from ...spec.run_spec import RunSpec
    from ...store.findings.catalog import Finding


def store_of(replayed: Path) -> Path | None:
    """Return the store in which a run or a replay file lies, if it lies in one."""
    path = replayed.resolve()
    if path.parent.name == SMALLEST and path.is_file():
        return path.parents[1]
    runs = [folder for folder in (path, *path.parents[:2]) if is_run(folder)]
    with suppress(UsageError, IndexError):
        run = RunDirectory(runs[-1])
        if run.path.parent.name == system_name(run, stored_record(run)):
            return run.path.parents[1]
    return None


def record_replay(
    replayed: Path, spec: RunSpec, shown: Night, passed: RunRecord | None = None
) -> list[Night]:
    """Record in the store that a replay showed its findings to be gone or to have returned.

    Returns the new entries of `nights.jsonl`.

    Args:
        replayed: the run or the file.
        spec: what was run. A run's copy of old code says nothing about a finding.
        shown: its `change` is "gone" or "still failing", with all that is true of each finding.
        passed: a real run that passed. The finding's last failure must have had other code.

    Raises:
        UsageError: the store can't be read or written.
    """
    store = store_of(replayed)
    if store is None or is_of_old_copy(spec):
        return []
    revision = revision_of(registry.find("systems", spec.system).value)
    nights = []
    for finding in _findings_of(replayed.resolve(), store):
        is_news = (finding.state in CLOSED) == shown.is_failing and finding.state != "seeded"
        if is_news and (passed is None or _has_changed_since_failure(finding, passed)):
            change = failing_change(finding, revision, store) if shown.is_failing else shown.change
            nights.append(replace(shown, finding=finding.id, revision=revision, change=change))
    record_nights(store, nights)
    return nights


def _has_changed_since_failure(finding: Finding, record: RunRecord) -> bool:
    """Return whether a run may have other code than the last one that showed a finding."""
    try:
        return finding.newest is None or may_differ(stored_record(RunDirectory(finding.newest)), record)
    except UsageError:  # it was pruned, or is damaged
        return True


def _findings_of(replayed: Path, store: Path) -> list[Finding]:
    with closing(Index(store)) as index:
        index.refresh(time_ns())
        found = findings(index, datetime.now(UTC).date())
        if replayed.parent == store / SMALLEST:
            return [finding for finding in found if current_id(replayed.stem) in (finding.id, *finding.also)]
        run = "/".join(replayed.relative_to(store).parts[:2])
        of_run = [finding for finding in found if any(row["path"] == run for row in runs_of(index, finding))]
    if replayed in (store / run, store / run / REPLAY):
        return of_run
    # A shrunk run may have kept only one of the original's violations.
    return of_run if len(of_run) == 1 else []
