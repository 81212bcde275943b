"""The sentences of an unknown verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.history import INFO, History

from ..result import CheckResult
from ..values import show, show_name
from .calls import FOREVER, Normalised
from .outcome import KeyOutcome, Undecided

if TYPE_CHECKING:
    from collections.abc import Sequence

SEARCHES = ("configurations", "optimistic")
"""The algorithms that go from one return to the next, and record how many they have passed."""


def undecided(history: History, why: str, method: str, seconds: float) -> CheckResult:
    """Return the verdict for a history in which no key was examined."""
    crashed = _never_returned(history.status.count(INFO), len(history))
    reason = f"The history was not decided: {why}, before any key was checked. {crashed}".rstrip()
    return CheckResult(
        "linearizable",
        "unknown",
        method,
        reason,
        operations=len(history),
        seconds=seconds,
        cause="not-decided",
    )


def unknown_reason(
    history: History, columns: Normalised, outcomes: Sequence[KeyOutcome], *, keyed: bool
) -> str:
    """Return why the verdict can't be valid, although no key is refuted."""
    # Operations that all timed out have a linearization whatever the system does.
    if not columns.completed:
        return "No operation completed with ok, so nothing was tested."
    undecided = [outcome for outcome in outcomes if isinstance(outcome.outcome, Undecided)]
    first = undecided[0]
    assert isinstance(first.outcome, Undecided)
    where = f"Key {show(first.calls.key)}" if keyed else "The history"
    crashed = _never_returned(first.calls.returns.count(FOREVER), len(first.calls.kinds))
    sentences = [
        f"{where} was not decided: {first.outcome.reason}.",
        _how_far(history, first),
        crashed,
        _tried(first),
    ]
    return " ".join([*filter(None, sentences), *_others(undecided[1:], keyed=keyed)])


def _how_far(history: History, key: KeyOutcome) -> str:
    """Return a sentence on up to which operation an undecided key is known to be linearizable, or ""."""
    calls = key.calls
    by_return = sorted(range(len(calls.returns)), key=calls.returns.__getitem__)
    if key.passed >= len(by_return) - calls.returns.count(FOREVER):
        return ""
    stuck = history[calls.indices[by_return[key.passed]]]
    if not key.passed:
        is_searched = key.algorithm in SEARCHES
        first = f"The search stopped at the first operation to return: {show_name(stuck.f)}"
        return f"{first} ({stuck.by}, {stuck.place})." if is_searched else ""
    return (
        f"It is linearizable until {show_name(stuck.f)} ({stuck.by}, {stuck.place}) returns,"
        " which is as far as the search got."
    )


def _never_returned(crashed: int, operations: int) -> str:
    return f"{crashed:,} of its {operations:,} operations never returned." if crashed else ""


def _tried(key: KeyOutcome) -> str:
    """Describe why the earlier algorithms were inconclusive."""
    reasons = [
        f"{algorithm} ({outcome.reason})"
        for algorithm, outcome in key.tried
        if isinstance(outcome, Undecided)
    ]
    return f"Faster algorithms could not be used: {', '.join(reasons)}." if reasons else ""


def _others(undecided: Sequence[KeyOutcome], *, keyed: bool) -> list[str]:
    """Count the other undecided keys, and those that there was no time to examine."""
    if not undecided:
        return []
    parts = "more keys" if keyed else "more parts of it"
    unseen = sum(not each.algorithm for each in undecided)
    not_looked_at = f"; {unseen:,} of them were not started" if unseen else ""
    return [f"{len(undecided):,} {parts} were not decided{not_looked_at}."]
