"""`report` for a Jepsen store or another history that is no run: its verdict, latencies and faults."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..analysis.pipeline import check_source
from ..errors import UsageError
from .output_files import with_context, write_text
from .witness.page import render_page

if TYPE_CHECKING:
    from pathlib import Path

    from ..analysis.options import CheckOptions

REPORT = "report.html"


def write_history_report(path: Path, options: CheckOptions) -> tuple[Path, dict[str, Any]]:
    """Write `report.html` into a store, or beside a file under its name; return its path, and the verdict.

    Raises:
        HistoryError: there is no history.
        UsageError: it fits no model, or the page can't be written.
    """
    verdict = check_source(path, options)
    if verdict.history is None:
        raise UsageError(verdict.reason)
    target = path / REPORT if path.is_dir() else path.with_name(f"{path.name}.{REPORT}")
    document = with_context(verdict)
    write_text(target, render_page(document, verdict.history, verdict.certificate))
    return target, document
