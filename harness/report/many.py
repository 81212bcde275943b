"""The verdicts of many histories: a line for each, a table of folders, and a total."""

from __future__ import annotations

import sys
from collections import Counter, defaultdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..errors import HARNESS, INVALID, MISSED, UNKNOWN, USAGE, VALID, WORD_OF_CODE
from .card.text import coloured
from .text import GAP, plural, printable, render_table, terminal_width, wrap

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..verdict import Verdict

COLUMNS = {"valid": VALID, "invalid": INVALID, "unknown": UNKNOWN, "unreadable": USAGE}
"""The columns of the table, by exit codes."""
WORD_COLUMNS = 9
MAX_SKIPPED_NAMED = 3
OUTCOMES = {
    VALID: "valid",
    MISSED: "valid, but missed a bound",
    UNKNOWN: "unknown",
    INVALID: "invalid",
    USAGE: "could not be read",
    HARNESS: "not checked because of an error in splitbrain",
}
"""The outcome of a file, by its exit code."""
MAX_LISTED_FILES = 20


class Summary:
    """Collects verdicts and summarises them."""

    def __init__(self) -> None:
        self.documents: list[Mapping[str, Any]] = []
        self.codes: list[int] = []
        self._files: list[str] = []
        self._others: list[str] = []

    def leave_out(self, file: str) -> None:
        """Note a file of a folder that turned out not to be a history."""
        self._others.append(file)

    def add(self, file: str, verdict: Verdict) -> str:
        """Record the verdict on one more file, and return the line of text that reports it."""
        code = verdict.exit_code
        self.documents.append(verdict.to_json())
        self.codes.append(code)
        self._files.append(file)
        word = "ERROR" if code == USAGE else WORD_OF_CODE.get(code, "UNKNOWN")
        about = f"{verdict.model or 'run'}, {plural(verdict.operations, 'operation')}"
        told = about if code == VALID else verdict.reason.removeprefix(f"{file}: ")
        text = f"{word:<{WORD_COLUMNS}}{printable(file)}: {printable(told)}"
        if sys.stdout.isatty() and len(text) > terminal_width():
            text = f"{text[: terminal_width() - 1]}…"
        return coloured([text], word)[0]

    def render(self) -> str:
        """Return how many files got each verdict: in total, and in a table by folder if there are several."""
        folders: dict[str, Counter[int]] = defaultdict(Counter)
        for file, code in zip(self._files, self.codes, strict=True):
            folders[str(Path(file).parent)][code] += 1
        rows = [
            {"folder": folder, **{name: f"{codes[code]:,}" for name, code in COLUMNS.items() if codes[code]}}
            for folder, codes in folders.items()
        ]
        table = ["", render_table(rows, ["folder", *COLUMNS])] if len(rows) > 1 else []
        total = render_total(dict(zip(self._files, self.codes, strict=True)))
        return "\n".join([*table, total, *self._skipped()])

    def _skipped(self) -> list[str]:
        """Name files that were found in a folder and are not histories."""
        if not self._others:
            return []
        named = ", ".join(map(printable, self._others[:MAX_SKIPPED_NAMED]))
        more = ", ..." if len(self._others) > MAX_SKIPPED_NAMED else ""
        return [f"Skipped {plural(len(self._others), 'file')} without a history: {named}{more}."]


def render_total(codes: Mapping[str, int], *, width: int | None = None) -> str:
    """Return the number of files with each exit code, and list those that are not valid."""
    counts = [(word, sum(code == each for each in codes.values())) for code, word in OUTCOMES.items()]
    told = ", ".join(f"{count:,} {word}" for word, count in counts if count)
    others = [(file, OUTCOMES[code]) for file, code in codes.items() if code != VALID]
    more = [f"{GAP}and {len(others) - MAX_LISTED_FILES:,} more"] if len(others) > MAX_LISTED_FILES else []
    named = [f"{GAP}{printable(file)}: {word}" for file, word in others[:MAX_LISTED_FILES]]
    lines = wrap(f"{plural(len(codes), 'file')}: {told}.", terminal_width() if width is None else width)
    return "\n".join(["", *lines, *named, *more])
