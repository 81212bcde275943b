"""`check --show-reading`: prints as TOML what each field of a log is taken to mean, with an example."""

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
    """Return the output of `--show-reading` for a log, and the error if the log can't be read that way.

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
    """Return the TOML text that says what each field of the log means, for use with `--reading`.

    `history` is None if the log can't be read with those meanings.
    """
    heading = f"How {path} is read. Correct what is wrong, and pass this file to --reading."
    if history is None:
        return format_reading(log, [heading])
    dropped = [note.function for note in history.notes if isinstance(note, DroppedResults)]
    asking = log.asking_also(log.questions_about_results(dropped))
    return format_reading(asking, [heading, *_example(log, history)])


def _example(log: Log, history: History) -> list[str]:
    """Return lines that show how one operation of the log was understood.

    The operation is the first successful one whose result differs from its argument, or else the first of
    all.
    """
    telling = (
        index
        for index, status in enumerate(history.status)
        if status == OK and history.results[index] not in (None, history.values[index])
    )
    if not history:
        return []
    operation = history[next(telling, 0)]
    numbers = [number for number, line in enumerate(log.table.lines) if line == operation.line]
    parts = {"key": operation.key, "argument": operation.value, "result": operation.result}
    told = ", ".join(f"{name} {_short(value)}" for name, value in parts.items() if value is not None)
    outcome = operation.status if operation.applied else "mismatch"
    understood = f"{operation.f} by {operation.by}, {told + ', ' if told else ''}outcome {outcome}"
    if len(numbers) != 1:  # an array may be all on one line
        return [f"One operation: {understood}"]
    return [
        f"Line {operation.line}: {_cut(as_json(log.table.record(numbers[0])))}",
        f"is read as: {understood}",
    ]


def _short(value: object) -> str:
    return _cut(json.dumps(value, ensure_ascii=False, default=str))


def _cut(text: str) -> str:
    return text if len(text) <= MAX_CHARS else f"{text[:MAX_CHARS]}..."
