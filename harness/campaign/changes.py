"""What has changed in the code of a campaign's systems since the night before.

The artifact of a CI job has no Git history, so each campaign keeps its systems' source files until the next
one has compared them with its own:

STORE/campaigns/NAME/
    sources/SYSTEM/        until the next campaign of the plan begins
    changes/SYSTEM.diff    from the campaign before, if anything has changed
"""

from __future__ import annotations

import shutil
from difflib import unified_diff
from pathlib import Path
from typing import TYPE_CHECKING

from ..errors import writing
from ..plugins import registry
from ..plugins.allowed_code import code_files
from ..plugins.revisions import commits_since, revision_of
from ..plugins.source_files import is_ours, roots_of, source_of
from ..report.campaign_summary import Commits
from ..report.code_changes import changes_file
from ..support.files import replace_file
from ..support.private_files import private_files
from .record import read_summary

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

SOURCES = "sources"
MAX_COMMITS = 30


def keep_changes(systems: Iterable[str], folder: Path, before: Path | None) -> None:
    """Copy the source files of the systems under test into a campaign's folder.

    `before` is the folder of the previous campaign, if any. A diff against its copies is stored too, and
    those copies are then deleted.

    Raises:
        UsageError: the folder can't be written.
    """
    for name in systems:
        system = registry.find("systems", name).value
        sources = list(_sources(system))
        private = private_files([file for _, file in sources], Path(source_of(system)).absolute())
        for path, file in sources:
            if file not in private:  # the diff is shown on the campaign's page
                replace_file(folder / SOURCES / system.name / path, file.read_bytes())
    if before is None:
        return
    for now in (folder / SOURCES).glob("*"):
        then = before / SOURCES / now.name
        if then.is_dir() and (difference := "".join(_difference(then, now))):
            replace_file(changes_file(folder, now.name), difference)
    with writing(before):
        shutil.rmtree(before / SOURCES, ignore_errors=True)


def commits_since_campaign(before: Path | None, systems: Iterable[str]) -> dict[str, Commits]:
    """Return what was committed since an earlier campaign, by the name of each system that has changed."""
    summary = read_summary(before)
    if summary is None:
        return {}
    then = {entry.system: entry.revision for entry in summary.systems}
    found = {}
    for system in (registry.find("systems", name).value for name in systems):
        since, now = (
            revision.removesuffix("-dirty") for revision in (then.get(system.name, ""), revision_of(system))
        )
        if since and now and since != now:
            listed = commits_since(since, system)
            count = None if listed is None else len(listed)
            found[system.name] = Commits(since=since, count=count, newest=tuple(listed or ())[:MAX_COMMITS])
    return found


def _sources(system: type) -> Iterator[tuple[Path, Path]]:
    """Yield the user's source files of a system, as pairs of a relative path and the file itself."""
    file = Path(source_of(system))
    if file.is_file() and not is_ours(system):
        for root in roots_of(file):
            for source in code_files(root):
                if source.suffix in (".py", ".toml"):
                    yield source.relative_to(root.parent), source


def _difference(then: Path, now: Path) -> Iterator[str]:
    paths = {file.relative_to(top) for top in (then, now) for file in top.rglob("*") if file.is_file()}
    for path in sorted(paths):
        lines = unified_diff(_lines(then / path), _lines(now / path), f"a/{path}", f"b/{path}", lineterm="")
        yield from (f"{line}\n" for line in lines)


def _lines(file: Path) -> list[str]:
    return file.read_text("utf-8", errors="replace").splitlines() if file.is_file() else []
