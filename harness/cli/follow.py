"""`splitbrain check --follow FILE`: check a history while others still write it, for as long as they do.

Lines are read as they come, and looked at about once a second. The first violation ends it. So does the end
of a pipe, and an interrupt: then the verdict is about what was there. What was decided is forgotten
(`checkers/linearizability/growing.py`), so a file may grow for days.
"""

from __future__ import annotations

import json
import stat
from time import monotonic, sleep
from typing import TYPE_CHECKING, Any

import click
import orjson

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.linearizability.check import UNSET
from splitbrain.checkers.linearizability.online import Stream
from splitbrain.checkers.models.base import ModelMismatch
from splitbrain.checkers.result import CheckResult
from splitbrain.histories import HistoryError, build_history

from .. import registry
from ..errors import UsageError
from ..verdict import Verdict, conclude
from .check import decide_history, guess_model
from .deciding import Asked
from .options import emit
from .readings import whole_value
from .reconsider import reconsider

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from splitbrain.checkers.result import Valid, Violation

PAUSE = 0.2
"""Seconds between two looks for new lines, where there were none."""
LOOK_EVERY = 1.0
"""Seconds between two looks for a violation."""
ENOUGH = 200
"""So many lines tell the data type. Where fewer come and no more, it is guessed for one look at a time."""
HEAD = 20_000
"""So many lines are kept until they have passed: a file that is read the wrong way fails at its beginning."""
CHUNK = 1 << 20


def follow(path: Path, asked: Asked, *, json_output: bool) -> int:
    """Check a growing file until a violation, its end or an interrupt; return the exit code.

    Raises:
        UsageError: the file can't be read, holds something else than lines of JSON, or needs another option.
    """
    allowed = Asked(model=asked.model, initial=asked.initial, timeout=asked.timeout)
    if asked != allowed:
        raise UsageError("--follow knows the options --model, --initial, --timeout and --json only.")
    began = monotonic()
    try:
        following = _Following(path, asked)
        violation = following.go_on()
    except (OSError, HistoryError, ModelMismatch) as error:
        raise UsageError(str(error) if isinstance(error, HistoryError) else f"{path}: {error}") from error
    verdict = following.verdict(violation, monotonic() - began)
    if json_output:
        emit(json.dumps(verdict.to_json(), default=str))
    else:
        from ..report.verdict import render_verdict  # noqa: PLC0415  not needed for --json

        emit(render_verdict(verdict.to_json()))
    return verdict.exit_code


class _Following:
    """A file that is being read, and the stream that its lines go to."""

    def __init__(self, path: Path, asked: Asked) -> None:
        self._path, self._asked = path, asked
        self._stream: Stream | None = None
        self._model = asked.model or ""
        self._head: list[dict[str, Any]] = []

    def go_on(self) -> Violation | None:
        """Read and look until there is a violation, or nothing more to come."""
        early: list[dict[str, Any]] = []
        due, looked_at = monotonic(), 0
        try:
            for lines in self._lines():
                if self._stream is None:
                    early += lines
                    if len(early) < ENOUGH and not self._model:
                        if lines or len(early) == looked_at:
                            continue
                        looked_at = len(early)
                        self._add(early)
                        violation = self._look()
                        if violation is not None:
                            return violation
                        self._stream, self._model = None, ""
                        continue
                    lines, early = early, []  # noqa: PLW2901 - all that came so far
                self._add(lines)
                if monotonic() >= due:
                    violation = self._look()
                    if violation is not None:
                        return violation
                    due = monotonic() + LOOK_EVERY
        except KeyboardInterrupt:
            click.echo("", err=True)
        self._add(early)
        return self._look()

    def _add(self, lines: list[dict[str, Any]]) -> None:
        if self._stream is None:
            if not self._model:
                self._model = guess_model(build_history(lines, str(self._path)), self._path, Budget())
            found = registry.find("models", self._model)
            initial = whole_value(self._asked.initial, UNSET)
            self._stream = Stream(found.make(), initial=initial, source=str(self._path))
            self._head = []
        self._head += lines[: max(0, HEAD - self._stream.lines)]
        for line in lines:
            self._stream.add(line)

    def _look(self) -> Violation | None:
        assert self._stream is not None
        violation = self._stream.look(timeout=self._asked.timeout)
        if violation is None and self._stream.lines >= HEAD:
            self._head = []
        return violation

    def _other_reading(self) -> str:
        """Say under which reading the first lines contradict themselves no more, if the file supports one."""
        head, budget = build_history(self._head, str(self._path)), Budget(self._asked.timeout)
        found = decide_history(head, self._model, self._asked, budget)
        if found.valid is not False:
            return ""
        found = reconsider(found, head, self._model, self._asked, budget, decide=decide_history)
        return "" if found.valid is False else found.reason

    def _lines(self) -> Iterator[list[dict[str, Any]]]:
        """Yield the lines that came since the last time, if only none, until no more can come."""
        number, rest = 0, b""
        with self._path.open("rb", buffering=0) as file:
            grows = stat.S_ISREG(self._path.stat().st_mode)
            while True:
                read = file.read(CHUNK)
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
                    sleep(PAUSE)

    def _parsed(self, line: bytes, number: int) -> dict[str, Any]:
        try:
            parsed = orjson.loads(line)
        except orjson.JSONDecodeError as error:
            raise HistoryError(str(self._path), number, f"is no JSON: {error}") from error
        if not isinstance(parsed, dict):
            raise HistoryError(str(self._path), number, "expected an object, such as splitbrain writes")
        return parsed

    def verdict(self, violation: Violation | None, seconds: float) -> Verdict:
        """Return the verdict on what was read."""
        stream = self._stream
        completed = 0 if stream is None else stream.completed
        valid: Valid = True
        reason = f"{completed:,} completed operations have a linearization, as far as the file went."
        if violation is not None and (doubt := self._other_reading()):
            valid, reason, violation = "unknown", doubt, None
        elif violation is not None:
            valid, reason = False, violation.summary
        elif stream is None or not completed:
            valid, reason = "unknown", "No operation completed with ok, so nothing was tested."
        elif stream.undecided:
            valid, reason = (
                "unknown",
                f"{stream.undecided:,} keys took longer than --timeout at the last look.",
            )
        result = CheckResult(
            "linearizable",
            valid,
            "growing",
            reason,
            violations=() if violation is None else (violation,),
            operations=completed,
            seconds=seconds,
        )
        return conclude([result], file=str(self._path), model=self._model, operations=completed)
