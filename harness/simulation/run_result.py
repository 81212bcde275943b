"""The result of a simulated run as a `RunResult`, which is what searches add up."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from .. import parts
from ..judging.checks_off import THREAD_SWITCHES
from ..judging.gather import only_reads
from ..runner.interpreter import NEMESIS
from ..store.run_journals import RunResult

if TYPE_CHECKING:
    from ..judging.assessment import Assessment
    from ..spec.resolve import Resolved
    from .simulate import SimulatedOutcome


def result_of(resolved: Resolved, outcome: SimulatedOutcome, assessment: Assessment, seed: int) -> RunResult:
    """Return a run's verdict and the counts of its operations' outcomes. `seed` identifies the run."""
    broken: dict[str, str] = {}
    for violation in assessment.violations:
        broken.setdefault(violation.kind, violation.summary)
    doubts = assessment.doubts
    verdict = "valid"
    if broken:
        verdict = "invalid"
    elif doubts:
        verdict = "unknown"
    of_clients = (line for line in outcome.lines if line["process"] != NEMESIS)
    return RunResult(
        system=resolved.system.name,
        started="",
        seed=seed,
        verdict=verdict,
        reason=" ".join(broken.values()) or next(iter(doubts.values()), ""),
        causes=tuple(sorted(doubts)) if verdict == "unknown" else (),
        broken=broken,
        kinds=tuple(broken),
        checks_off=_checks_off(assessment) if verdict == "valid" else (),
        outcomes=Counter(line["type"] for line in of_clients if line["type"] != "invoke"),
        functions=_requests_of(resolved, outcome) | functions_of(resolved, outcome),
    )


def _checks_off(assessment: Assessment) -> tuple[str, ...]:
    """Return the checks that were off in a run of a search. Its other runs do interrupt threads."""
    clauses = assessment.facts.checks_off
    return tuple(clause for clause in clauses if clause != THREAD_SWITCHES)


def _requests_of(resolved: Resolved, outcome: SimulatedOutcome) -> dict[str, tuple[int, int]]:
    """Return how often each type of Maelstrom request was sent in a run, and how often it succeeded.

    A search adds these up over all runs, for the sanity check `requests-answered`.
    """
    if not resolved.uses_maelstrom or "requests-answered" in resolved.system.skipped_gates:
        return {}
    return parts.count_requests(outcome.as_finished(resolved).history, resolved.workload)


def functions_of(resolved: Resolved, outcome: SimulatedOutcome) -> dict[str, tuple[int, int]]:
    """Return how often each of the workload's functions was tried in a run, and how often it was ok."""
    if "operations-completed" in resolved.system.skipped_gates:
        return {}
    # Read-only transactions are left out. Their successes would hide that no transaction with a write is ok.
    counts = Counter(
        (line.get("f"), line["type"])
        for line in outcome.lines
        if line.get("f") != "txn" or not only_reads("txn", line["value"])
    )
    return {
        f: (counts[f, "invoke"], counts[f, "ok"]) for f in resolved.workload.functions if counts[f, "invoke"]
    }
