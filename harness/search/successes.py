"""Counts how often each kind of operation was tried in a search, and how often it succeeded.

A store that refuses every read breaks no property, yet must not pass a search. One simulated run is too
short and too rough to show that. All runs together get the sanity check `operations-completed` of a real one.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ..judging.rules.attempts import missing_beyond_chance

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..simulation.simulate import Outcome
    from ..spec.resolve import Resolved


def functions_of(resolved: Resolved, outcome: Outcome) -> dict[str, tuple[int, int]]:
    """Return how often each of the workload's functions was tried in a run, and how often it was ok."""
    if "operations-completed" in resolved.system.skipped_gates:
        return {}
    counts = Counter((line.get("f"), line["type"]) for line in outcome.lines)
    return {
        f: (counts[f, "invoke"], counts[f, "ok"]) for f in resolved.workload.functions if counts[f, "invoke"]
    }


@dataclass
class Successes:
    """The sums of `functions_of` over some runs."""

    tried: Counter[str] = field(default_factory=Counter)
    succeeded: Counter[str] = field(default_factory=Counter)

    def add(self, functions: Mapping[str, tuple[int, int]]) -> None:
        for f, (tried, succeeded) in functions.items():
            self.tried[f] += tried
            self.succeeded[f] += succeeded

    def doubt(self) -> str:
        """Return a sentence on the functions that never succeeded, or ""."""
        never = sorted(missing_beyond_chance(self.tried, self.succeeded))
        if not never:
            return ""
        return (
            f"No {' or '.join(never)} succeeded in {sum(self.tried[f] for f in never):,} tries, so a bug "
            "could have gone unseen. Let the system serve that, or choose a workload without it."
        )
