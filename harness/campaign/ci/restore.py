"""Restores the store of a nightly job from the artifact of an earlier night, when the cache has lost it.

A job without its store knows no open finding and no baseline, so its pass would mean less than it seems to.
The service's list of earlier nights tells the first night from one that has forgotten its past.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tempfile
import zipfile
from http.client import HTTPException
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any, NamedTuple
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

from ...errors import UndecidedError
from .jobs import ARCHIVE, ARTIFACT, GITLAB_TOKEN

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

MAX_NIGHTS = 10
"""How many earlier nights are asked for their artifact."""
TIMEOUT_SECONDS = 60
FORGOTTEN = "This job has no store of an earlier night, so it knows none of their findings and no baseline."


class _Api(NamedTuple):
    """The address of a project in a service's API, and the headers that log in to it."""

    project: str
    headers: Mapping[str, str]

    def open(self, path: str, **query: object) -> IO[bytes]:
        request = Request(f"{self.project}/{path}?{urlencode(query)}")  # noqa: S310  the service names itself
        for name, value in self.headers.items():
            request.add_unredirected_header(name, value)  # a download is redirected to another host
        try:
            answer: IO[bytes] = urlopen(request, timeout=TIMEOUT_SECONDS)  # noqa: S310  as above
        except HTTPError as refusal:
            refusal.close()  # it holds the connection open
            raise
        return answer

    def get(self, path: str, **query: object) -> Any:
        with self.open(path, **query) as answer:
            return json.load(answer)


def restore(store: Path) -> str:
    """Give a job its store from the newest artifact that has one, and return a sentence on what was done.

    Raises:
        UndecidedError: there was an earlier night but its store can't be had, or the service doesn't tell.
    """
    if "GITHUB_API_URL" in os.environ:
        service = _github
        advice = "The job needs the permission `actions: read`."
    elif "CI_API_V4_URL" in os.environ:
        service = _gitlab
        advice = f"In a private project, the job needs a token with the scope read_api as {GITLAB_TOKEN}."
    else:
        raise UndecidedError(f"{FORGOTTEN} Outside of GitHub and GitLab, it can't look for their artifacts.")
    is_first = True
    try:
        for api, night, download in service():
            is_first = False
            if download and _unpack(api, download, store):
                return f"The cache had no store, so {store} was restored from the artifact of {night}."
    except (OSError, HTTPException, ValueError, LookupError, TypeError, zipfile.BadZipFile) as error:
        raise UndecidedError(f"{FORGOTTEN} Asking for their artifacts failed ({error}). {advice}") from error
    if not is_first:
        raise UndecidedError(f"{FORGOTTEN} No artifact of theirs is left. The next night begins anew.")
    return "This is the first night, so there are no earlier findings and no baseline."


def _github() -> Iterator[tuple[_Api, str, str]]:
    """Yield the earlier nights of this workflow and branch, the newest first, each with any download."""
    api = _Api(
        f"{os.environ['GITHUB_API_URL']}/repos/{os.environ['GITHUB_REPOSITORY']}/actions",
        {"Authorization": f"Bearer {os.environ['GITHUB_TOKEN']}"},
    )
    this = api.get(f"runs/{os.environ['GITHUB_RUN_ID']}")
    asked = {"branch": this["head_branch"], "status": "completed", "per_page": MAX_NIGHTS}
    # A push has a store of its own, and the artifact of a pull request may be a stranger's.
    nights = [
        night
        for event in dict.fromkeys(("schedule", this["event"]))
        if event in ("schedule", "workflow_dispatch")
        for night in api.get(f"workflows/{this['workflow_id']}/runs", event=event, **asked)["workflow_runs"]
    ]
    for night in sorted(nights, key=lambda night: -night["id"]):
        artifacts = api.get(f"runs/{night['id']}/artifacts", name=ARTIFACT)["artifacts"]
        kept = max((artifact["id"] for artifact in artifacts if not artifact["expired"]), default=None)
        yield api, f"run {night['id']}", "" if kept is None else f"artifacts/{kept}/zip"


def _gitlab() -> Iterator[tuple[_Api, str, str]]:
    """Yield the earlier nights of this job and branch, as `_github` does. The job token can't list them."""
    token = os.environ.get(GITLAB_TOKEN)
    api = _Api(
        f"{os.environ['CI_API_V4_URL']}/projects/{os.environ['CI_PROJECT_ID']}",
        {"PRIVATE-TOKEN": token} if token else {},
    )
    asked = {"ref": os.environ["CI_COMMIT_REF_NAME"], "scope": "finished", "per_page": MAX_NIGHTS}
    nights = [
        night
        for source in dict.fromkeys(("schedule", os.environ["CI_PIPELINE_SOURCE"]))
        if source in ("schedule", "web")
        for night in api.get("pipelines", source=source, **asked)
    ]
    for night in sorted(nights, key=lambda night: -night["id"]):
        for job in api.get(f"pipelines/{night['id']}/jobs", per_page=100):
            if job["name"] == os.environ["CI_JOB_NAME"]:
                yield (
                    api,
                    f"job {job['id']}",
                    f"jobs/{job['id']}/artifacts" if job.get("artifacts_file") else "",
                )


def _unpack(api: _Api, download: str, store: Path) -> bool:
    """Put the store of an artifact in its place, whole or not at all. Return whether the artifact had one."""
    with tempfile.TemporaryDirectory(prefix=".splitbrain-", dir=store.parent) as scratch:
        folder = Path(scratch)
        with api.open(download) as answer, tempfile.TemporaryFile(dir=folder) as file:
            shutil.copyfileobj(answer, file)
            with zipfile.ZipFile(file) as artifact:
                artifact.extractall(folder)
        if (folder / ARCHIVE).is_file():
            words = ["tar", "-xzf", ARCHIVE, "--no-same-owner"]
            if subprocess.run(words, cwd=folder, check=False).returncode:  # noqa: S603  as the job packed it
                return False
        if not (folder / store.name).is_dir():
            return False
        (folder / store.name).rename(store)
    return True
