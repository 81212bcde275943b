"""`check --follow`: checks a history while another process still writes it.

Lines are read as they come and checked about once a second, in constant memory
(`checkers/linearizability/online.py`). Checking stops at the first violation, at the end of a pipe, or on an
interrupt.

The first `HEAD_LINES` lines are also kept in memory. If checking stops within those lines, the verdict is the
one that `check` gives for them. After them, the streaming checker gives the verdict. It answers unknown in
the cases that only `check` could decide.
"""

from __future__ import annotations

import stat
from dataclasses import replace
from time import monotonic, sleep
from typing import TYPE_CHECKING, Any, TypeAlias

import orjson

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability.check import UNSET
from splitbrain.checkers.linearizability.online import Stream
from splitbrain.checkers.models.base import ModelMismatch, WorkloadModel
from splitbrain.checkers.result import CheckResult, Valid, Violation
from splitbrain.histories import HistoryError
from splitbrain.histories.reading import read_entries

from ..errors import UsageError
from ..verdict import Verdict, conclude
from .deciding import choose_model
from .loading import with_remembered
from .options import ANY, CheckOptions, parse_initial

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from .loading import HistorySource

Check: TypeAlias = "Callable[[HistorySource, CheckOptions], Verdict]"


POLL_SECONDS = 0.2
"""Seconds between polls while there are no new lines."""
CHECK_INTERVAL_SECONDS = 1.0
"""Seconds between checks for a violation."""
MODEL_MIN_LINES = 200
"""Lines needed to fix the model. With fewer, it is guessed again for each check."""
HEAD_LINES = 20_000
CHUNK_BYTES = 1 << 20
WITHOUT_FOLLOW = "check the file without --follow"


def follow(path: Path, options: CheckOptions, check: Check) -> Verdict:
    """Check a growing file until a violation, its end or an interrupt, and return the verdict.

    The function `check` is used to check the first `HEAD_LINES` lines as an ordinary history.

    Raises:
        UsageError: the file can't be read, is not in our own format, or needs another option.
    """
    options = with_remembered(path, options)
    if options != CheckOptions(model=options.model, initial=options.initial, timeout=options.timeout):
        raise UsageError("--follow supports only the options --model, --initial, --time-limit and --json.")
    try:
        return _Following(path, options, check).verdict()
    except (OSError, HistoryError, ModelMismatch) as error:
        raise UsageError(str(error) if isinstance(error, HistoryError) else f"{path}: {error}") from error


def _initial(options: CheckOptions) -> Any:
    """Return the one initial value that `--initial` gives to all keys, or `UNSET` without that option.

    Raises:
        UsageError: it depends on the history, which is not there yet.
    """
    if not options.initial:
        return UNSET
    text, *others = options.initial
    if others or text == ANY or (initial := parse_initial(text)).key is not None:
        raise UsageError("With --follow, --initial must be one value for all keys.")
    return initial.value


class _Following:
    """Reads a growing history file, and feeds its lines to the streaming linearizability checker."""

    def __init__(self, path: Path, options: CheckOptions, check: Check) -> None:
        self._check_head = check
        self._path = path
        self._options = options
        self._initial = _initial(options)
        self._stream: Stream | None = None
        self._model = ""
        self._head: list[dict[str, Any]] = []
        self._count = 0
        self._latest = float("-inf")
        self._latest_before: dict[Any, float] = {}
        """For each open operation, the latest invocation time on any earlier line."""
        self._is_reversed = False

    def verdict(self) -> Verdict:
        """Read the file until a violation or the end of input, and return the verdict on the lines read."""
        began = monotonic()
        violation = self._until_violation()
        head = self._check_head(self._head, self._options)
        is_whole = self._count <= HEAD_LINES
        if violation is not None and is_whole and head.valid is True:
            raise UsageError(f"{self._path} can't be read line by line: {WITHOUT_FOLLOW}.")
        if is_whole or head.valid is False:
            return replace(head, file=str(self._path))
        assert self._stream is not None
        completed = self._stream.completed
        valid, reason = self._of_stream(self._stream, violation, head)
        result = CheckResult(
            "linearizable",
            valid,
            "growing",
            reason,
            violations=(violation,) if violation is not None and valid is False else (),
            operations=completed,
            seconds=monotonic() - began,
        )
        return conclude([result], file=str(self._path), model=self._model, operations=completed)

    def _of_stream(self, stream: Stream, violation: Violation | None, head: Verdict) -> tuple[Valid, str]:
        if self._is_reversed:
            return "unknown", f"The time stamps give another order than the lines: {WITHOUT_FOLLOW}."
        if violation is not None:
            return False, violation.summary
        if head.valid is not True:
            return "unknown", f"The first {HEAD_LINES:,} lines are undecided; {WITHOUT_FOLLOW}. {head.reason}"
        if stream.undecided:
            reason = f"{stream.undecided:,} keys were not decided within --time-limit in the last check."
            return "unknown", reason
        reason = f"{stream.completed:,} completed operations have a linearization, up to the last line read."
        return True, reason

    def _until_violation(self) -> Violation | None:
        """Read and check until there is a violation or the input ends."""
        due = monotonic()
        looked_at = 0
        try:
            for lines in self._lines():
                # The head is checked separately, so that a violation in it is judged as `check` would.
                room = max(0, HEAD_LINES - self._count)
                for part in (lines[:room], lines[room:]):
                    self._add(part)
                    is_due = monotonic() >= due and (self._stream is not None or not lines)
                    if self._count > looked_at and (is_due or self._count == HEAD_LINES):
                        if (violation := self._look()) is not None:
                            return violation
                        due = monotonic() + CHECK_INTERVAL_SECONDS
                        looked_at = self._count
        except KeyboardInterrupt:
            pass
        return self._look()

    def _add(self, lines: list[dict[str, Any]]) -> None:
        if self._count < HEAD_LINES:
            self._head += lines
        self._count += len(lines)
        if self._stream is not None:
            for line in lines:
                self._stream.add(line)
        elif self._count >= MODEL_MIN_LINES or self._options.model:
            self._stream = self._stream_of_head()
        for line in lines:
            self._note_time(line)

    def _note_time(self, line: dict[str, Any]) -> None:
        """Detect an operation that ended before the start of one on an earlier line."""
        time = line.get("time")
        process = line.get("process")
        if isinstance(time, int | float) and isinstance(process, int):
            if line.get("type") == "invoke":
                self._latest_before[process], self._latest = self._latest, max(self._latest, time)
            elif time < self._latest_before.pop(process, time):
                self._is_reversed = True

    def _stream_of_head(self) -> Stream:
        source = str(self._path)
        history = read_entries([] if self._options.model else self._head, source)
        self._model, model = choose_model(history, self._options, Budget())
        if isinstance(model, WorkloadModel):
            raise UsageError(f"The model {self._model} needs the whole history: {WITHOUT_FOLLOW}.")
        stream = Stream(model, initial=self._initial, source=source)
        for line in self._head:
            stream.add(line)
        return stream

    def _look(self) -> Violation | None:
        return (self._stream or self._stream_of_head()).look(timeout=self._options.timeout)

    def _lines(self) -> Iterator[list[dict[str, Any]]]:
        """Yield batches of new lines, possibly empty, until the input ends."""
        number = 0
        rest = b""
        with self._path.open("rb", buffering=0) as file:
            grows = stat.S_ISREG(self._path.stat().st_mode)
            while True:
                read = file.read(CHUNK_BYTES)
                *whole, rest = (rest + (read or b"")).split(b"\n")
                if not read and not grows:
                    whole, rest = [rest] if rest.strip() else [], b""
                yield [
                    self._parsed(line, number + place) for place, line in enumerate(whole, 1) if line.strip()
                ]
                number += len(whole)
                if not read:
                    if not grows:
                        return
                    sleep(POLL_SECONDS)

    def _parsed(self, line: bytes, number: int) -> dict[str, Any]:
        try:
            parsed = orjson.loads(line)
        except orjson.JSONDecodeError as error:
            raise HistoryError(str(self._path), number, f"is not JSON: {error}") from error
        if not isinstance(parsed, dict):
            raise HistoryError(str(self._path), number, "expected a JSON object in splitbrain's format")
        return parsed
