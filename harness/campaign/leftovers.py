"""Saves what a campaign had found when it was interrupted or killed.

The campaign's folder `work` has a store for each run in progress, named after the run's number, and one for
each replay. A result is first written down, and only then is its run moved out of there. So whenever a
campaign is killed, a failed run is either in `work` or on record, and doing all this again changes nothing.
"""

from __future__ import annotations

import shutil
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..backends.capabilities import is_simulated
from ..errors import UsageError
from ..runner.unfinished import await_runs, runs_in, verdict_to_keep
from ..spec.record import stored_record
from ..store.directory import RunDirectory, move_run
from ..store.findings.fingerprint import broader_ids, fingerprints
from ..store.findings.nights import Night, read_nights, record_nights
from ..store.run_journals import RunResult
from .journal import CampaignJournal, read_runs
from .record import has_ended, read_record, read_summary

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ..store.stored_verdict import StoredVerdict

WORK = "work"


def place_of(campaign: Path, run: RunResult) -> str:
    """Return the path, relative to the store, under which a campaign keeps a run's directory."""
    again = f"-again-{datetime.fromisoformat(run.started):%H-%M-%S}" if run.is_follow_up else ""
    return f"{run.system}/{campaign.name}-{run.number}{again}-seed-{run.seed}"


def move_to(directory: RunDirectory, store: Path, where: str) -> None:
    """Move a run's directory to `where`, the path in the store that its recorded result names."""
    move_run(directory, store, where.partition("/")[2])


def rescue(campaign: Path, store: Path, journal: CampaignJournal, is_canary: Callable[[int], bool]) -> None:
    """Check the runs that were in progress when a campaign was killed, and keep those that failed.

    The other runs are removed. So are simulated runs, which repeat exactly, and runs with a seeded bug, which
    are expected to fail, like those with a number for which `is_canary` holds. The campaign makes them again.

    Raises:
        UsageError: the store can't be written.
    """
    work = campaign / WORK
    await_runs(work)
    left = runs_in(work)
    recorded = {run.number: run for run in read_runs(campaign)} if left else {}
    for directory in left:
        name = directory.path.relative_to(work).parts[0].partition("-")[0]
        run = recorded.get(int(name)) if name.isdecimal() else None
        try:
            record = stored_record(directory)
        except UsageError:  # as after a power cut. The store lists it as damaged
            move_run(directory, store, directory.path.name)
            continue
        is_meant_to_fail = record.spec.bugs or (name.isdecimal() and is_canary(int(name)))
        if run and run.where and not (store / run.where).exists():
            move_to(directory, store, run.where)
        elif (run and run.findings) or is_simulated(record.spec.on) or is_meant_to_fail:
            continue
        elif verdict := verdict_to_keep(directory):
            begun = RunResult(
                system=directory.path.parent.name,
                backend=record.spec.on,
                workload=record.spec.workload,
                faults=tuple(sorted(record.spec.faults)),
                seed=record.spec.seed,
                settings=record.configuration,
                revision=record.revision,
                started=record.started,
                is_follow_up=run is not None,
            )
            run = _with_findings(begun, verdict)
            if name.isdecimal():
                run = replace(run, number=int(name))
                journal.append(replace(run, where=(where := place_of(campaign, run))))
            else:
                where = f"{run.system}/{directory.path.name}-replay"
                _record_replay(replace(run, where=where), campaign, store)
            move_to(directory, store, where)
    shutil.rmtree(work, ignore_errors=True)


def _record_replay(run: RunResult, campaign: Path, store: Path) -> None:
    """Record the findings of a failed replay, unless the campaign has recorded that they failed."""
    recorded = {
        night.finding for night in read_nights(store) if night.campaign == campaign.name and night.is_failing
    }
    nights = _nights(
        run, campaign, run.started, "This failure occurred while an earlier finding was replayed."
    )
    record_nights(store, [night for night in nights if night.finding not in recorded])


def _with_findings(run: RunResult, verdict: StoredVerdict) -> RunResult:
    found = fingerprints(run.system, verdict.found)
    return run.with_verdict(verdict, *(fingerprint.id for fingerprint in found))


def inherit(earlier: Path, campaign: Path, store: Path, started: str) -> None:
    """Carry the failures that an unfinished campaign never reported over to the next campaign.

    Raises:
        UsageError: the earlier campaign is still running.
    """
    record = None
    with suppress(UsageError):  # without its record, only its summary tells what it has reported
        record = read_record(earlier)
    if record is not None and has_ended(earlier, record):
        return
    with CampaignJournal(earlier) as journal:
        rescue(earlier, store, journal, record.is_canary if record else lambda _: False)
    summary = read_summary(earlier)
    failing = [finding for finding in summary.findings if finding.wanting] if summary else []
    reported = {name for finding in failing for name in (finding.id, *finding.also, *broader_ids(finding.id))}
    reason = (
        f"The failure occurred in the campaign {earlier.name}, which was stopped before it could report it."
    )
    nights = {
        night.finding: replace(night, campaign=campaign.name, started=started, reason=reason, showed=())
        for night in read_nights(store)
        if night.campaign == earlier.name and night.is_failing
    }
    for run in read_runs(earlier):
        if run.where and not run.bugs:
            nights |= {night.finding: night for night in _nights(run, campaign, started, reason)}
    record_nights(store, [night for name, night in nights.items() if name not in reported])


def _nights(run: RunResult, campaign: Path, started: str, reason: str) -> Iterator[Night]:
    for finding in run.findings:
        yield Night(
            finding=finding,
            campaign=campaign.name,
            started=started,
            revision=run.revision,
            change="still failing",
            reason=reason,
            where=run.where,
        )
