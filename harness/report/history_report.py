"""Writes the HTML report for a history that is not from a splitbrain run, such as a Jepsen test's folder."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..analysis.pipeline import check_source
from ..errors import UsageError
from ..support.files import replace_file
from ..support.outputs import PAGE, refuse_foreign
from .output_files import with_context
from .witness.page import render_page

if TYPE_CHECKING:
    from pathlib import Path

    from ..analysis.options import CheckOptions

REPORT = "report.html"


def write_history_report(path: Path, options: CheckOptions) -> tuple[Path, dict[str, Any]]:
    """Check the history at `path` and write its HTML report. Return the report's path and the verdict.

    The report is `report.html` inside `path` if that is a folder, and otherwise `NAME.report.html` beside the
    file.

    Raises:
        HistoryError: there is no history.
        UsageError: it fits no model, or the page can't be written.
    """
    verdict = check_source(path, replace(options, verbose=True))
    if verdict.history is None:
        raise UsageError(verdict.reason)
    target = path / REPORT if path.is_dir() else path.with_name(f"{path.name}.{REPORT}")
    placed = with_context(verdict)
    refuse_foreign(target, PAGE)
    replace_file(target, render_page(placed.stored, verdict.history, verdict.certificate))
    return target, placed.to_json()
