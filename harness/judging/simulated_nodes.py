"""Finds a simulated node that has stopped serving. `rules/service.py` does that for real runs.

As there, an operation counts for the node that its client was given, and a role may move. So a node owes
service only where all have been seen to serve at the same time. If one seems stuck, the run goes on until
that is proved or refuted (`simulation/stuck_nodes.py`).
"""

from __future__ import annotations

from itertools import pairwise, product
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.histories.history import OK

from .gather import attempt_of
from .rules.attempts import FOREVER, NEVER_REFUSED, Attempt, Attempts, commonest_errors, errors_as_evidence
from .rules.facts import Span
from .rules.objections import seconds
from .rules.service import has_lasted, most_at_once
from .rules.shares import Share
from .rules.thresholds import USUAL_REFUSALS

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.checkers.liveness import HealthySpan
    from splitbrain.histories import History

    from ..spec.reach import Reach

CHECKER = "nodes"
NODES_IN_A_HANDOVER = 2
"""After a fault, an old leader may serve beside the new one."""


def check_nodes(
    spans: Sequence[HealthySpan], history: History, bound: int, *, homes: Sequence[str], first_fault: int
) -> list[CheckResult]:
    """Return a failed check if a healthy node refused for `bound` nanoseconds what others served.

    It must never have served again. `homes` has the node of each client thread.
    """
    if not spans or len(set(homes)) < 2 or all(status == OK for status in history.status):
        return []
    attempts = attempts_by_home(history, homes)
    for refusals, span in product(last_refusals(attempts, first_fault), spans):
        proof = [each for each in refusals if span.start <= each.invoked and each.ended <= span.end]
        if (
            refusals[0].node in span.nodes
            and has_lasted(proof, bound)
            and _have_others_served(attempts, proof)
        ):
            violation = _violation(proof)
            return [CheckResult(CHECKER, False, "healthy spans", violation.summary, [violation])]
    return []


def lost_with_their_node(history: History, homes: Sequence[str], reaches: Sequence[Reach]) -> set[int]:
    """Return the indexes of the operations that timed out after their client's node had gone down.

    A client may not repeat such a request elsewhere, so it says nothing about the other nodes.
    """
    if not homes:
        return set()
    went_down: dict[str, list[int]] = {home: [] for home in homes}
    for before, after in pairwise(reaches):
        for node in went_down.keys() & ({*after.silent} - {*before.silent}):
            went_down[node].append(after.time)
    return {
        op.index
        for op in history
        if op.status == "info" and op.time is not None and op.end_time is not None
        if any(op.time <= time <= op.end_time for time in went_down[homes[op.process % len(homes)]])
    }


def attempts_by_home(history: History, homes: Sequence[str]) -> Attempts:
    """Return the operations of a run, each at the node of its client thread."""
    return Attempts(attempt_of(operation, homes[operation.process % len(homes)]) for operation in history)


def last_refusals(attempts: Attempts, first_fault: int) -> Iterator[list[Attempt]]:
    """Yield the failures of each node that has stopped serving a kind of operation which all nodes owe."""
    for kind, tracks in sorted(attempts.by_kind.items()):
        failures = [track.last_refusals(0, FOREVER) for _, track in sorted(tracks.items())]
        failures = list(filter(None, failures))
        evidence = Span(0, FOREVER if len(tracks) > NODES_IN_A_HANDOVER else first_fault)
        if failures and kind in NEVER_REFUSED and most_at_once(tracks.values(), [evidence]) == len(tracks):
            yield from failures


def _have_others_served(attempts: Attempts, refusals: Sequence[Attempt]) -> bool:
    """Return whether some node served nearly all such operations while one refused them."""
    first, last = refusals[0], refusals[-1]
    tracks = attempts.by_kind[first.kind].values()
    shares = (Share.among(track.invoked_during(first.invoked, last.ended)) for track in tracks)
    return any(share.total and share.rate < USUAL_REFUSALS for share in shares)


def _violation(refusals: Sequence[Attempt]) -> Violation:
    first, last = refusals[0], refusals[-1]
    summary = (
        f"{first.node} did not recover, unlike other nodes: no {first.kind} succeeded there after "
        f"{seconds(first.invoked)}. {len(refusals):,} attempts failed over "
        f"{seconds(last.ended - first.invoked)} "
        "while it was up and connected."
    )
    errors = commonest_errors(attempt.error for attempt in refusals)
    evidence = {
        "time": first.invoked,
        "nodes": [first.node],
        "refused": [first.kind],
        **errors_as_evidence(errors),
        "cited_operations": [
            {"position": attempt.position, "f": attempt.f, "says": str(attempt.error)}
            for attempt in (first, last)
        ],
    }
    return Violation("LIVE", summary, evidence)
