"""Verifier rule for load balance: Pearson's chi-squared test, with exact shares.

A server's share of one request is its weight divided by the total weight of all candidates. A server counts
if its shares of all requests add up to at least 25. The balancer is refuted if a correct one would deviate
this far in less than one of 10^12 runs, by a chi-squared distribution with a degree of freedom for each
server counted.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from fractions import Fraction
from typing import TYPE_CHECKING

from ..answer import RejectedError
from .rule import Rule, RunEvidence, node_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.systems.properties import NodeNote

    from ...budget import Budget

MIN_EXPECTED_REQUESTS = 25
RUNS_PER_FALSE_ALARM = 10**12


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    """Yield each node that did not distribute its requests by weight."""
    for node, notes in evidence.notes.items():
        budget.charge(len(notes))
        shares: dict[str, Fraction] = defaultdict(Fraction)
        got: Counter[str] = Counter()
        for to, among in _choices(notes, budget):
            if not among.get(to):
                yield node, f"{node} chose {to}, which was not an eligible server"
                break
            got[to] += 1
            for server, share in among.items():
                shares[server] += share
        else:
            counted = [server for server, share in shares.items() if share >= MIN_EXPECTED_REQUESTS]
            statistic = float(sum((got[each] - shares[each]) ** 2 / shares[each] for each in counted))
            if _is_beyond_chance(statistic, len(counted)):
                yield (
                    node,
                    f"{node} did not spread requests by weight (chi-squared {statistic:.0f})",
                )


def _choices(notes: Sequence[NodeNote], budget: Budget) -> Iterator[tuple[str, dict[str, Fraction]]]:
    """Yield each choice with the shares of its candidates. Raises `RejectedError` for a malformed note."""
    weights: dict[str, Fraction] = {}
    known: dict[str, dict[str, Fraction]] = {}
    for note in notes:
        try:
            if note.kind == "weights":
                weights = {server: Fraction(weight) for server, weight in note.fields["weights"].items()}
                known = {}
            elif note.kind == "routed":
                among = note.fields["among"]
                budget.charge(len(among))
                if str(among) not in known:
                    total = sum(weights[each] for each in among)
                    known[str(among)] = {each: weights[each] / total for each in among}
                yield str(note.fields["to"]), known[str(among)]
        except (ArithmeticError, AttributeError, KeyError, TypeError, ValueError) as error:
            raise RejectedError(
                f"The note {note.line} of {note.node} lacks valid weights for the backends."
            ) from error


def _is_beyond_chance(statistic: float, degrees: int) -> bool:
    """Return whether Q(degrees / 2, statistic / 2) is below the limit, by its continued fraction (Lentz)."""
    a = degrees / 2
    x = statistic / 2
    if not degrees or x <= a + 1:
        return False  # so small a value is nothing unusual, and the fraction would converge slowly
    b = x + 1 - a
    c = math.inf
    d = 1 / b
    fraction = d
    for step in range(1, 1000):
        numerator = -step * (step - a)
        b += 2
        d = 1 / (numerator * d + b)
        c = b + numerator / c
        fraction *= c * d
        if abs(c * d - 1) < 1e-15:
            break
    log = a * math.log(x) - x - math.lgamma(a) + math.log(fraction)
    return log < -math.log(RUNS_PER_FALSE_ALARM)


RULE = Rule(
    "balance",
    broken,
    node_of,
    "balancer that failed to spread requests by weight",
    notes={"routed": {"to": str, "among": list}, "weights": {"weights": dict}},
)
