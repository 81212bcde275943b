"""Rates of failed operations, and a test of whether one rate is significantly higher than another."""

from __future__ import annotations

from dataclasses import dataclass
from math import exp, lgamma
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .attempts import Attempt


@dataclass(frozen=True)
class Share:
    """How many attempts `failed`, out of a `total`."""

    failed: int
    total: int

    @classmethod
    def among(cls, attempts: Iterable[Attempt]) -> Share:
        served = [attempt.served for attempt in attempts]
        return cls(len(served) - sum(served), len(served))

    @property
    def rate(self) -> float:
        return self.failed / self.total if self.total else 0.0

    def __add__(self, other: Share) -> Share:
        return Share(self.failed + other.failed, self.total + other.total)


def chance_of_rise(before: Share, after: Share) -> float:
    """Return the probability of at least as many failures as in `after`, if the rate has not changed.

    This is Fisher's exact test, one-sided: the failures of both shares are dealt out to all attempts at
    random.
    """
    both = before + after
    log_all_deals = _log_choices(both.total, both.failed)

    def chance_of_exactly(failures_after: int) -> float:
        failures_before = both.failed - failures_after
        log_deals = _log_choices(after.total, failures_after) + _log_choices(before.total, failures_before)
        return exp(log_deals - log_all_deals)

    most_possible = min(both.failed, after.total)
    return min(1.0, sum(map(chance_of_exactly, range(after.failed, most_possible + 1))))


def _log_choices(n: int, k: int) -> float:
    """Return the logarithm of "n choose k". The number itself would overflow a float."""
    return lgamma(n + 1) - lgamma(k + 1) - lgamma(n - k + 1)
