"""Decides how often a campaign replays a finding on real processes, and counts the results."""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from time import monotonic
from typing import TYPE_CHECKING

from ..store.findings.fingerprint import fingerprints

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..store.findings.catalog import Finding
    from ..store.findings.replay_rate import ReplayRate
    from ..store.stored_verdict import StoredVerdict

REAL_TRIES = 3
"""A real finding is replayed until a replay fails, or until this many replays have not."""
FAILURES_FOR_A_RATE = 5
"""Replays go on until they have shown a finding this many times in all, to estimate how often it shows."""
MAX_PASSES_A_NIGHT = 100
"""If it would take more passes than this to call a finding gone, it gets no replays beyond `REAL_TRIES`."""
CONFIRMING_SECONDS = 1200.0
"""The seconds that one command may spend on replays beyond `REAL_TRIES`, for all real findings together."""


@dataclass
class Tried:
    """The real replays that one command has made so far, and the time that it has left for more."""

    verdicts: dict[str, list[StoredVerdict]] = field(default_factory=dict)
    """The verdicts of each run's replays, by the run's specification. One may stand for many repeats."""
    seconds_left: float = CONFIRMING_SECONDS
    deadline: float = inf
    """The monotonic time by which the replays of the present finding should end. It always gets one."""


def replays_of_a_night(
    finding: Finding, rate: ReplayRate, replay: Callable[[float | None], StoredVerdict], tried: Tried
) -> list[StoredVerdict]:
    """Replay an open finding on real processes as often as is useful, and return the verdicts.

    `replay(None)` makes one run. `replay(seconds)` repeats the run until it fails, or has passed about ten
    times. `rate` says how often earlier replays showed the finding. Replays beyond the first `REAL_TRIES` use
    up the time that is left in `tried`. No further replay begins that would end after its deadline.
    """
    verdicts: list[StoredVerdict] = []
    began = monotonic()

    def has_time() -> bool:
        now = monotonic()
        return not verdicts or now + (now - began) / len(verdicts) <= tried.deadline

    def add_further(seconds: float | None) -> None:
        before = monotonic()
        verdicts.append(replay(seconds))
        tried.seconds_left -= monotonic() - before

    while has_time() and len(verdicts) < REAL_TRIES and not failures_among(verdicts):
        verdicts.append(replay(None))
    while has_time() and tried.seconds_left > 0 and _wants_more_failures(finding, rate, verdicts):
        add_further(None)
    while has_time() and tried.seconds_left > 0 and _wants_more_passes(rate, verdicts):
        add_further(min(tried.seconds_left, tried.deadline - monotonic()))
    return verdicts


def _wants_more_failures(finding: Finding, rate: ReplayRate, verdicts: Sequence[StoredVerdict]) -> bool:
    """Return whether to replay a finding again, to estimate better how often a replay reproduces it.

    `verdicts` are those of this campaign's replays so far, of which at least one must have reproduced it.
    """
    failures = failures_among(verdicts)
    shows_only_this = bool(failures) and all(shows(finding, verdict) for verdict in failures)
    is_unsure = rate.shown + len(failures) < FAILURES_FOR_A_RATE
    has_same_findings = len({frozenset(findings_in(finding, verdict)) for verdict in failures}) == 1
    return shows_only_this and has_same_findings and is_unsure and len(verdicts) - len(failures) < REAL_TRIES


def _wants_more_passes(rate: ReplayRate, verdicts: Sequence[StoredVerdict]) -> bool:
    """Return whether all replays of a finding have passed, and a few more could show that the bug is gone."""
    passed = count_passes(verdicts)
    lacking = rate.after(shown=0, passed=passed).passes_lacking()
    if failures_among(verdicts) or not passed or lacking is None or lacking > MAX_PASSES_A_NIGHT:
        return False
    return len(verdicts) == REAL_TRIES or (lacking > 0 and is_series_of_passes(verdicts[-1]))


def failures_among(verdicts: Sequence[StoredVerdict]) -> list[StoredVerdict]:
    return [verdict for verdict in verdicts if verdict.valid is False]


def count_passes(verdicts: Sequence[StoredVerdict]) -> int:
    """Count the replays that passed.

    A verdict with a `regression` summarises a series of replays, which stops at its first failure.
    """
    return sum(
        verdict.regression.runs - (verdict.valid is False) if verdict.regression else verdict.valid is True
        for verdict in verdicts
    )


def is_series_of_passes(verdict: StoredVerdict) -> bool:
    """Return whether a verdict summarises a complete series of replays in which none failed.

    Such a series also injects faults at any disk calls that were added to the code since the original run.
    """
    return verdict.regression is not None and verdict.regression.result in ("gone", "unchanged")


def findings_in(finding: Finding, verdict: StoredVerdict) -> list[str]:
    return [found.id for found in fingerprints(finding.system, verdict.found)]


def shows(finding: Finding, verdict: StoredVerdict) -> bool:
    kinds = (violation.kind for violation in verdict.violations)
    return finding.kind in kinds or finding.id in findings_in(finding, verdict)
