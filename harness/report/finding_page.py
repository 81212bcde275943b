"""Collects the data for a finding's web page, without running any code of the system under test."""

from __future__ import annotations

import shlex
from contextlib import suppress
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from ..errors import UsageError
from ..store.directory import RunDirectory
from ..store.findings.states import CLOSED, OPEN_STATES, Sighting
from .code_changes import changes_before, read_changes
from .findings import (
    allowing_code_of,
    bisect_command,
    folder_of,
    heading_of,
    night_in_words,
    rows_of,
    sighting,
    state_of,
)
from .stored_story import read_story
from .text import clock
from .witness.page import Section, section_of
from .witness.view import POSITIONS

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..store.findings.catalog import Finding
    from ..store.findings.nights import Night

MAX_CHANGED_LINES = 400


def finding_page_parts(store: Path, finding: Finding) -> dict[str, Any]:
    """Return what `finding.html` needs, apart from the finding's runs."""
    folder = folder_in_store(store, finding)
    changes = changes_before(store, finding)
    changed = read_changes(changes).splitlines() if changes else []
    violation = _witness(folder, finding.kind) if folder else None
    return {
        "heading": heading_of(finding),
        "id": finding.id,
        "state": state_of(finding),
        "word": "invalid"
        if finding.state in OPEN_STATES
        else "valid"
        if finding.state in CLOSED
        else "unknown",
        "sentence": violation.witness.summary if violation else finding.sentence,
        "facts": [("ID", finding.id), *(row for row in rows_of(finding) if row[0] != "state")],
        "violation": violation,
        "positions": POSITIONS,
        "clock": clock,
        "story": read_story(finding.replay),
        "changed": changed[:MAX_CHANGED_LINES],
        "changed_in_all": len(changed),
        "nights": [_night(store, night) for night in reversed(finding.nights)],
        "download": f"/download/{quote(finding.id)}.zip" if folder else "",
        "serve": shlex.join(["splitbrain", "serve", "--store", str(store)]),
        "commands": list(_commands(store, finding, folder)),
    }


def folder_in_store(store: Path, finding: Finding) -> Path | None:
    """Return the folder of a finding's smallest run, or None if it has none or a symlink leaves the store."""
    folder = folder_of(finding)
    return folder if folder is not None and folder.resolve().is_relative_to(store.resolve()) else None


def _witness(run: Path, kind: str) -> Section | None:
    with suppress(UsageError):  # the rest of the page is still of use
        verdict = RunDirectory(run).read_verdict()
        for violation in verdict.violations:
            if violation.kind == kind:
                return section_of(violation, verdict.context, "v1")
    return None


def _night(store: Path, night: Night) -> dict[str, Any]:
    has_page = night.campaign and (store / "campaigns" / night.campaign / "summary.json").is_file()
    return {
        "when": sighting(Sighting(night.started, "")),
        "link": f"/campaign/{quote(night.campaign)}" if has_page else "",
        "revision": night.revision,
        "change": night.words,
        "word": "invalid" if night.is_failing else "valid" if night.change == "gone" else "unknown",
        "told": night_in_words(night),
    }


def _commands(store: Path, finding: Finding, folder: Path | None) -> Iterator[tuple[str, str]]:
    """Yield the commands that a finding's page suggests, each after its purpose.

    They include the option that allows running the stored code, since a page is often read on a machine that
    has never allowed it.
    """
    allowed = allowing_code_of(folder) if folder else []

    def command(verb: str, *words: object) -> str:
        return shlex.join(["splitbrain", verb, *map(str, words)])

    yield "Repeat it, with your working copy if there is one", command("replay", finding.replay, *allowed)
    if finding.is_simulated:
        yield "Find the events that decided it", command("explain", finding.replay, "--cause", *allowed)
    yield from (("Find its commit, in your checkout", each) for each in bisect_command(store, finding))
    if folder is not None:
        yield "Write a bug report", command("report", folder, "--issue", f"issue-{finding.id}")
    yield "Read this in a terminal", command("findings", "show", finding.id, "--store", store)
