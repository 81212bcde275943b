"""Makes sure that the store of a nightly job continues all earlier nights.

A job without an earlier night's findings doesn't replay them, so its pass would mean less than it seems to.
A cache proves nothing, since a service only warns if it could not save one. So a store lists the jobs whose
results it holds (`Lineage`), and each night compares that with the service's list of nights. For a night that
the store lacks:

    it has an artifact           its store replaces ours if it holds all that ours does, or is merged into it
    it never began               it had no store, so nothing is missing
    it passed, or was cancelled  it has reported no finding, so we go on without it
    it failed                    this night is UNKNOWN, and so is each later one until the user gives that up

If the service can't be asked, the night is UNKNOWN too, and the next one makes up for the comparison.
"""

from __future__ import annotations

import json
import stat
import subprocess
import tempfile
import zipfile
import zlib
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path
from typing import Literal

from msgspec import Struct, field

from ...errors import UndecidedError, UsageError, writing
from ...store.directory import restore_latest
from ...store.ignoring import ignore_in_git, is_store
from ...store.merging import merge_stores
from ...support.files import replace_file
from ...support.typed_json import from_json, load_json, to_json
from .jobs import ARCHIVE, FINDINGS_ARCHIVE, FORGET, UNTESTED
from .services import Api, EarlierJob, GitHub, GitLab, JobId, ServiceError, this_service

LINEAGE = "lineage.json"
RECENT_NIGHTS = 10
"""So many nights are compared again, since somebody may have repeated one of them."""


class Lineage(Struct, kw_only=True):
    """The file in which a CI job's store says what it continues."""

    version: Literal[1] = 1
    saved_by: JobId | None = None
    branch: str = ""
    began_empty: bool = False
    """Whether it began without a store, and has not been shown to have all earlier nights since."""
    complete_below: int = 0
    """It lacks nothing of the runs or pipelines with lower numbers."""
    holds: set[JobId] = field(default_factory=set)
    """The later jobs of which it lacks nothing."""

    @classmethod
    def of(cls, store: Path) -> Lineage | None:
        """Return None for the store of an earlier release. Raises UsageError if the file is not ours."""
        file = store / LINEAGE
        if not file.exists():
            return None
        lineage = from_json(cls, load_json(file, "The file"), str(file))
        if lineage.saved_by is None:
            raise UsageError(f"{file} is not from splitbrain; remove it, or name another store.")
        return lineage

    def has(self, job: JobId) -> bool:
        return job in self.holds or job.run < self.complete_below


def restore(store: Path, *, only_scheduled: bool = False, forget: int = 0) -> str:
    """Bring a job's store up to date with the earlier nights, and return sentences on what was done.

    The nights up to the run or pipeline with the number `forget` may be lost.

    Raises:
        UndecidedError: the store may lack a finding.
        UsageError: the folder is no store, or can't be written.
    """
    service = this_service()
    if store.exists() and not (store.is_dir() and is_store(store)):
        raise UsageError(f"{store} holds other files than runs, so it can't be restored; name a store.")
    restoring = _Restoring(store, service)
    try:
        return restoring.catch_up(("schedule", *(() if only_scheduled else service.by_hand)), forget)
    except ServiceError as error:
        raise UndecidedError(f"This job can't tell whether it has all earlier findings. {error}") from error
    except (ValueError, LookupError, TypeError) as error:
        raise UndecidedError(
            f"This job can't tell whether it has all earlier findings: the service's list of nights can't be "
            f"read ({error!r}). The next night asks again."
        ) from error
    finally:
        restoring.save()


class _Restoring:
    def __init__(self, store: Path, service: GitHub | GitLab) -> None:
        self._store = store
        self._service = service
        self._lineage = Lineage.of(store) or Lineage(began_empty=not store.exists())
        if self._lineage.branch != service.branch:  # a branch gets the cache of the default branch
            self._lineage.complete_below = 0

    def catch_up(self, events: tuple[str, ...], forget: int) -> str:
        lineage = self._lineage
        taken: list[int] = []
        missing: list[EarlierJob] = []
        running: list[int] = []
        for night in self._service.nights(events, lambda: lineage.complete_below):
            if night.id == self._service.job or lineage.has(night.id):
                continue
            if not night.is_over:
                running.append(night.id.run)
            elif any(self._take(path, night.id) for path in night.downloads()):
                taken.append(night.id.run)
            elif night.has_failed and not night.has_begun():
                lineage.holds.add(night.id)
            else:
                missing.append(night)
                if night.has_failed and night.id.run > forget:
                    continue
                lineage.holds.add(night.id)
        if lost := [night.id.run for night in missing if not lineage.has(night.id)]:
            raise UndecidedError(
                f"The night of {self._name(lost[0])} failed, and neither the cache nor an artifact has its "
                "store, so this job can't replay what it found. Read that night's log. To go on without its "
                f"findings, set the CI variable {FORGET} to {lost[0]}."
            )
        is_first = lineage.began_empty and not (taken or missing)
        recent = sorted(job.run for job in (*lineage.holds, self._service.job))[-RECENT_NIGHTS:]
        lineage.complete_below = max(lineage.complete_below, min(*recent, *running, self._service.job.run))
        lineage.began_empty = False
        if is_first:
            return "This is the first night, so there are no earlier findings and no baseline."
        sentences = [
            f"The cache lacked a night, so {self._store} was restored from the artifact of {self._name(run)}."
            for run in taken
        ]
        if missing:
            sentences.append(
                f"The store of {self._name(missing[0].id.run)} is lost, so this job goes on without what "
                "that night counted and measured."
            )
        return "\n".join(sentences) or f"{self._store} continues the last night."

    def save(self) -> None:
        """Note this job in the store, and mend what a zip file doesn't keep."""
        lineage = self._lineage
        lineage.saved_by, lineage.branch = self._service.job, self._service.branch
        holds = sorted(
            {job for job in lineage.holds if job.run >= lineage.complete_below} | {lineage.saved_by}
        )
        ignore_in_git(self._store)
        with suppress(OSError):  # it may be another user's
            self._store.chmod(0o700)
        restore_latest(self._store)
        replace_file(self._store / LINEAGE, json.dumps(to_json(lineage) | {"holds": holds}) + "\n")

    def _name(self, run: int) -> str:
        return f"{'run' if isinstance(self._service, GitHub) else 'pipeline'} {run}"

    def _take(self, download: str, job: JobId) -> bool:
        """Add what an artifact has to the store. Return whether that is all which the job has found."""
        ours = self._lineage
        with (
            writing(self._store),
            tempfile.TemporaryDirectory(prefix=".splitbrain-", dir=self._store.parent) as scratch,
        ):
            folder = Path(scratch)
            if not _unpack(self._service.api, download, folder, self._store.name):
                return False
            other = folder / self._store.name
            if (folder / UNTESTED).exists():
                ours.holds.add(job)
                return True
            if not other.is_dir():
                return False
            # An earlier release took each store for the continuation of all before it.
            theirs = Lineage.of(other) or Lineage(saved_by=job, complete_below=job.run, holds={job})
            # A job whose set-up failed passes on the store that it got. Another attempt's is not this job's.
            if theirs.saved_by is not None and theirs.saved_by.run != job.run:
                theirs.holds.add(job)
            self._take_store(other, theirs, folder / "replaced")
        return ours.has(job)

    def _take_store(self, other: Path, theirs: Lineage, trash: Path) -> None:
        ours = self._lineage
        is_newer = bool(ours.holds) and all(map(theirs.has, ours.holds))
        is_older = all(map(ours.has, theirs.holds))
        if not self._store.exists():
            other.rename(self._store)
        elif not is_older:
            # Of a file that both have, such as the baseline, the one from the longer past counts.
            if is_newer or (not theirs.began_empty and (ours.began_empty or not ours.holds)):
                self._store.rename(trash)
                other.rename(self._store)
                other = trash
            if not is_newer:
                merge_stores(other, self._store)
        ours.holds |= theirs.holds
        ours.complete_below = max(ours.complete_below, theirs.complete_below)
        ours.began_empty &= theirs.began_empty


def _unpack(api: Api, download: str, folder: Path, store: str) -> bool:
    """Unpack an artifact into a folder. Return False if it has expired just now, or is damaged."""
    try:
        with tempfile.TemporaryFile(dir=folder) as file:
            api.download(download, file)
            with zipfile.ZipFile(file) as artifact:
                for entry in artifact.infolist():
                    _extract(artifact, entry, folder)
    except ServiceError as error:
        if error.status in (HTTPStatus.NOT_FOUND, HTTPStatus.GONE):
            return False
        raise
    except (zipfile.BadZipFile, zlib.error):
        return False
    archive = next((name for name in (ARCHIVE, FINDINGS_ARCHIVE) if (folder / name).is_file()), None)
    if archive is None or (folder / store).is_dir():
        return True
    words = ["tar", "-xzf", archive, "--no-same-owner"]
    return not subprocess.run(words, cwd=folder, check=False).returncode  # noqa: S603  as the job packed it


def _extract(artifact: zipfile.ZipFile, entry: zipfile.ZipInfo, folder: Path) -> None:
    """Extract an entry with its permission to be executed. A link is left out, since it may lead anywhere."""
    mode = entry.external_attr >> 16
    if not stat.S_ISLNK(mode):
        path = Path(artifact.extract(entry, folder))
        path.chmod(path.stat().st_mode | mode & 0o111)
