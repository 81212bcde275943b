"""Reads what had changed in a system's code before a campaign (`campaign/changes.py` writes it)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..store.findings.nights import last_onset

if TYPE_CHECKING:
    from pathlib import Path

    from ..store.findings.catalog import Finding


def changes_file(campaign: Path, system: str) -> Path:
    """Return where a campaign's folder has the difference of a system's code from the night before."""
    return campaign / "changes" / f"{system}.diff"


def read_changes(file: Path) -> str:
    """Return the stored diff of a system's code from the night before, or "" if there is none.

    A symbolic link is not followed, since it may lead out of the store.
    """
    return file.read_text("utf-8", errors="replace") if file.is_file() and not file.is_symlink() else ""


def changed_files(difference: str) -> list[str]:
    """Return the paths of the files that a unified diff changes."""
    return [line.removeprefix("+++ b/") for line in difference.splitlines() if line.startswith("+++ b/")]


def changes_before(store: Path, finding: Finding) -> Path | None:
    """Return the file with the changes before the night on which a finding was new, or last returned."""
    onset = last_onset(finding.nights)
    if onset is None or not onset.campaign or "/" in onset.campaign:
        return None
    file = changes_file(store / "campaigns" / onset.campaign, finding.system)
    return file if file.is_file() else None
