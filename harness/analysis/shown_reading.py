"""`check --show-reading`: the reading of a log as a TOML file, with one operation as it was understood."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from splitbrain.histories import HistoryError
from splitbrain.histories.dialects.quoting import as_json
from splitbrain.histories.dialects.reading_file import format_reading
from splitbrain.histories.errors import DroppedResults
from splitbrain.histories.history import OK

from ..errors import UsageError
from ..store.recognise import is_run
from .loading import load_log, with_remembered

if TYPE_CHECKING:
    from pathlib import Path

    from splitbrain.histories import History
    from splitbrain.histories.dialects.log import Log

    from .options import CheckOptions

MAX_CHARS = 300


def shown_reading(path: Path, options: CheckOptions) -> tuple[str, HistoryError | None]:
    """Return the text, and the error if the log can't be read that way.

    Raises:
        HistoryError: the file has no records at all.
        UsageError: it is a run.
    """
    if is_run(path):
        raise UsageError(f"{path} is a run, which records how it is read.")
    log = load_log(path, with_remembered(path, options))
    try:
        return reading_text(log, log.history(), path), None
    except HistoryError as error:
        return reading_text(log, None, path), error


def reading_text(log: Log, history: History | None, path: Path) -> str:
    """Return the reading of the log in a file. `history` is None if it can't be read that way."""
    heading = f"How {path} is read. Correct what is wrong, and pass this file to --reading."
    if history is None:
        return format_reading(log, [heading])
    dropped = [note.function for note in history.notes if isinstance(note, DroppedResults)]
    asking = log.asking_also(log.questions_about_results(dropped))
    return format_reading(asking, [heading, *_example(log, history)])


def _example(log: Log, history: History) -> list[str]:
    """Describe the first successful operation with a result of its own, or else the first of all."""
    telling = (
        index
        for index, status in enumerate(history.status)
        if status == OK and history.results[index] not in (None, history.values[index])
    )
    if not history:
        return []
    operation = history[next(telling, 0)]
    records = [each for each in log.table.records if each.line == operation.line]
    parts = {"key": operation.key, "argument": operation.value, "result": operation.result}
    told = ", ".join(f"{name} {_short(value)}" for name, value in parts.items() if value is not None)
    outcome = operation.status if operation.applied else "mismatch"
    understood = f"{operation.f} by {operation.by}, {told + ', ' if told else ''}outcome {outcome}"
    if len(records) != 1:  # an array may be all on one line
        return [f"One operation: {understood}"]
    return [f"Line {operation.line}: {_cut(as_json(records[0]))}", f"is read as: {understood}"]


def _short(value: object) -> str:
    return _cut(json.dumps(value, ensure_ascii=False, default=str))


def _cut(text: str) -> str:
    return text if len(text) <= MAX_CHARS else f"{text[:MAX_CHARS]}..."
