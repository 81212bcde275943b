"""Stores the reasons for UNKNOWN that a failed command had besides its violations.

Marking the violations as known must not hide those reasons, such as an unproved outage, and the exit code 1
doesn't show them. So a command that makes many runs and fails appends a line to `STORE/conclusions.jsonl`.
`splitbrain findings excuse` computes its verdict from that file.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING, Literal

from msgspec import DecodeError, Struct, convert
from msgspec.json import decode
from msgspec.structs import asdict, replace

from ...steps import Step, Then
from ...store.appending import append_lines
from ...verdict import Cause, Verdict
from ..rules.objections import Doubt
from .doubts import doubts_about_known_runs
from .summary import ManyRuns, Summary, doubt_beside_violations, summary_of

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ...store.findings.catalog import Finding

CONCLUSIONS = "conclusions.jsonl"
SEE_ITS_OUTPUT = Step("remove that reason, and run the test again", Then.NOTHING)


class _Conclusion(Struct, frozen=True, kw_only=True):
    """The stored result of a failed command: its counts of runs, reasons for UNKNOWN and end time."""

    version: Literal[1] = 1
    ended: str
    valid_runs: int = 0
    invalid_runs: int = 0
    doubts: tuple[str, ...] = ()
    has_missed_a_bound: bool = False


def record_conclusion(store: Path, verdict: ManyRuns) -> None:
    """Append a command's overall verdict to the store's `conclusions.jsonl`, if that verdict is INVALID.

    Raises UsageError if the store can't be written.
    """
    if verdict.valid is not False:
        return
    line = convert({**asdict(verdict), "ended": datetime.now(UTC).isoformat()}, _Conclusion)
    append_lines(store / CONCLUSIONS, [line])


def record_doubt(store: Path, verdict: Verdict) -> None:
    """Store why a failed run would be UNKNOWN even without its violation, if there is a reason.

    Raises UsageError if the store can't be written.
    """
    if verdict.valid is False and (doubt := doubt_beside_violations(verdict)):
        sentence = f"The run would be UNKNOWN without its violation: {doubt}"
        line = _Conclusion(ended=datetime.now(UTC).isoformat(), doubts=(sentence,))
        append_lines(store / CONCLUSIONS, [line])


def conclude_again(store: Path, shown: Sequence[Finding], since: str, others: Sequence[str] = ()) -> Summary:
    """Judge the commands that have failed `since` a time again, without counting known findings.

    `shown` are the findings that have occurred since then. A command with a single run passes if its finding
    is known, unless the run would be UNKNOWN even without its violation. `others` are further reasons for
    UNKNOWN.
    """
    conclusions = [conclusion for conclusion in _read(store / CONCLUSIONS) if conclusion.ended >= since]
    doubts = [Doubt(Cause.NOT_DECIDED, sentence, SEE_ITS_OUTPUT) for sentence in others]
    for conclusion in conclusions:
        doubts += (Doubt(Cause.TESTED_TOO_LITTLE, sentence, SEE_ITS_OUTPUT) for sentence in conclusion.doubts)
        doubts += doubts_about_known_runs(conclusion.invalid_runs, conclusion.valid_runs)
    known_runs = sum(conclusion.invalid_runs for conclusion in conclusions)
    valid = sum(conclusion.valid_runs for conclusion in conclusions)
    counted = f" Of the runs, {known_runs:,} failed and {valid:,} passed." if known_runs else ""
    summary = summary_of(
        known_runs + valid,
        f"Every failure is of a known finding, and does not fail the test.{counted}",
        "The test failed, and not only for known findings.",
        doubts,
        is_violated=not shown or any(finding.state != "known" for finding in shown),
        interrupted=False,
    )
    return replace(
        summary, has_missed_a_bound=any(conclusion.has_missed_a_bound for conclusion in conclusions)
    )


def _read(path: Path) -> list[_Conclusion]:
    """Return the stored conclusions. A damaged line becomes a doubt, dated by the next readable line."""
    if not path.exists():
        return []
    conclusions = []
    ended = datetime.fromtimestamp(path.stat().st_mtime, UTC).isoformat()
    for number, line in reversed([*enumerate(path.read_bytes().splitlines(), 1)]):
        try:
            conclusion = decode(line, type=_Conclusion)
        except (DecodeError, UnicodeDecodeError):
            doubt = f"{path}, line {number}, is damaged, so a test may have had other reasons not to pass."
            conclusion = _Conclusion(ended=ended, doubts=(doubt,))
        conclusions.append(conclusion)
        ended = conclusion.ended
    return conclusions[::-1]
