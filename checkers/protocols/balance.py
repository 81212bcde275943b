"""Checks that each server gets its share of the requests, by Pearson's chi-squared test.

The balancer notes `weights {weights}`, and for each request `routed {to, among}`: the chosen server and the
candidates. A server's share of a request is its weight over the candidates' total weight, and the sum of its
shares is its expected count. This also works for servers that come and go, and for a choice among the least
loaded: shares that vary between requests only reduce the variance of the counts.

    chi-squared = sum over the servers of (got - share)^2 / share

*False alarms.* A run is invalid if, by the chi-squared distribution, a correct balancer produces such counts
once in 10^12 runs. That is only an approximation for few requests, so a server is included only if its
expected count is at least 25. The true rate is then below one in 10^8 (the tests compute it exactly), or one
false alarm in 10,000 campaigns of 10,000 runs each. Round robin varies less than a random choice.
"""

from __future__ import annotations

import math
from collections import Counter
from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.contract import SECOND
from splitbrain.systems.properties import Broken, Property

from .reading import UnreadableError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from splitbrain.systems.properties import NodeNote, Reads, Run

MIN_EXPECTED_REQUESTS = 25
"""Servers with a lower expected count are left out, because the approximation is poor for them."""

SIGNIFICANCE_LEVEL = 1e-12
"""The p-value below which the counts are a violation."""


class Balance(Property):
    """The requests that each server got, against its share."""

    name: ClassVar[str] = "balance"
    summary: ClassVar[str] = "requests are spread over the healthy servers by their weights"
    reads: ClassVar[Reads] = {"routed": {"to": str, "among": list}, "weights": {"weights": dict}}

    def check(self, run: Run) -> Iterator[Broken]:
        """Test each node that routes requests."""
        for name, notes in run.notes.items():
            shares, got, ineligible = count(notes)
            if ineligible is not None:
                to = ineligible.fields.get("to")
                sentence = f"{name} sent a request to {to}, which was not an eligible server."
                yield Broken("BALANCE", sentence, ((ineligible, "it had other servers to choose from"),))
                continue
            chance = probability(*chi_squared(shares, got))
            if chance < SIGNIFICANCE_LEVEL:
                server = max(shares, key=lambda each: (got[each] - shares[each]) ** 2 / shares[each])
                text = ", ".join(f"{each} {got[each]} (share {shares[each]:.0f})" for each in shares)
                sentence = f"{name} did not spread {sum(got.values())} requests by weight: {text}."
                weights = next(note for note in notes if note.kind == "weights")
                routed = next(note for note in notes if note.kind == "routed")
                cited = (
                    (weights, "the configured weights"),
                    (routed, f"the first request; {server} is furthest from its share"),
                )
                yield Broken("BALANCE", sentence, cited)

    def measure(self, run: Run) -> Mapping[str, float]:
        """Return chi-squared, and the longest times that it took to eject and to readmit a server."""
        measured = {}
        for name, notes in run.notes.items():
            shares, got, ineligible = count(notes)
            if got and ineligible is None:
                measured["chi-squared of the shares"] = round(chi_squared(shares, got)[0], 2)
            for kind, text in (("ejected", "time to eject (s)"), ("readmitted", "time to readmit (s)")):
                took = [_took(run, name, note) for note in notes if note.kind == kind]
                if seconds := [each for each in took if each is not None]:
                    measured[text] = max(seconds) / SECOND
        return measured


def _took(run: Run, balancer: str, note: NodeNote) -> int | None:
    """Return how long the balancer took to eject a server that was down, or to readmit one that was back.

    `note` is the note of that ejection or readmission. Returns None if the server was not in that state.
    """
    server = note.fields["server"]
    gone = note.kind == "ejected"
    since: int | None = None
    before = False
    for each in run.disturbances:
        if each.time > note.time:
            break
        now = server in each.silent or (server, balancer) in each.impaired
        if now != before:
            since = each.time
            before = now
    return note.time - since if since is not None and before == gone else None


def count(notes: Iterable[NodeNote]) -> tuple[dict[str, float], Counter[str], NodeNote | None]:
    """Return each server's expected and actual count, and the note of an impossible choice, if any."""
    weights: Mapping[str, float] = {}
    choices: Counter[tuple[tuple[str, float], ...]] = Counter()
    got: Counter[str] = Counter()
    for note in notes:
        if note.kind == "weights":
            weights = note.fields["weights"]
            if not all(isinstance(each, (int, float)) and each >= 0 for each in weights.values()):
                raise UnreadableError(note, "with a weight that is negative or not a number")
        elif note.kind == "routed":
            if not all(isinstance(each, str) and each in weights for each in note.fields["among"]):
                raise UnreadableError(note, "before it had noted `weights` for all servers in `among`")
            among = {each: weights[each] for each in note.fields["among"]}
            if not among.get(note.fields["to"]):
                return {}, got, note
            got[note.fields["to"]] += 1
            choices[tuple(among.items())] += 1
    shares: dict[str, float] = {}
    for choice, times in choices.items():
        total = sum(weight for _, weight in choice)
        for server, weight in choice:
            shares[server] = shares.get(server, 0.0) + times * weight / total
    return dict(sorted(shares.items())), got, None


def chi_squared(shares: Mapping[str, float], got: Mapping[str, int]) -> tuple[float, int]:
    """Return the chi-squared statistic of the servers' request counts, and how many servers it includes.

    `shares` are the expected counts. Servers that expect fewer than `MIN_EXPECTED_REQUESTS` are left out.
    """
    counted = [server for server, share in shares.items() if share >= MIN_EXPECTED_REQUESTS]
    return sum((got[each] - shares[each]) ** 2 / shares[each] for each in counted), len(counted)


def probability(statistic: float, degrees: int) -> float:
    """Return the probability that chi-squared exceeds `statistic` (Abramowitz & Stegun 26.4.4 and 26.4.5).

    `degrees` is the number of servers. If all are counted, one degree of freedom fewer would do, so this errs
    in favour of the balancer.
    """
    if not degrees:
        return 1.0
    half = statistic / 2
    term = math.exp(-half)
    total, order = (math.erfc(math.sqrt(half)), 0.5) if degrees % 2 else (term, 1.0)
    while order < degrees / 2:
        total += term * half**order / math.gamma(order + 1)
        order += 1
    return total
