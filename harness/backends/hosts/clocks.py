"""Estimates the offset between a host's clocks and the controller's, with error bounds.

A request leaves at s and its answer arrives at r, both by the controller's clock. The host read its own clock
as h at some instant in between, so its offset lies between h - r and h - s (Cristian 1989). The shortest
round trip gives the tightest bound. Clocks drift, so a bound measured t earlier or later widens by t times
the drift on both sides.

Operations are timed by the controller, so only the notes of nodes need this. Each host's clock is read every
second, and the readings are kept in `run.json` (`outcome.hosts`).
"""

from __future__ import annotations

from itertools import pairwise
from typing import NamedTuple

MAX_DRIFT = 1e-3
"""The maximum relative drift of two clocks. NTP slews each by up to 0.5 ms a second."""


class Answer(NamedTuple):
    """One clock measurement, in nanoseconds.

    `ahead` is the host's monotonic clock minus the controller's, and `wall` the same for the wall clocks.
    Both assume that the host read its clock halfway through the round trip.
    """

    sent: int
    received: int
    ahead: int
    wall: int

    @property
    def margin(self) -> int:
        """The largest possible error of this measurement, which is half of its round trip."""
        return (self.received - self.sent + 1) // 2


class Offset(NamedTuple):
    """A host's clock offset over a whole run: `ahead` plus or minus `margin`, in nanoseconds."""

    ahead: int
    margin: int


def read_answer(sent: int, received: int, steady: int, wall: int, wall_now: int) -> Answer:
    """Return the measurement for one round trip. `wall_now` is the controller's wall clock at `received`."""
    middle = (sent + received) // 2
    return Answer(sent, received, steady - middle, wall - (wall_now - (received - middle)))


def whole_run(answers: list[Answer]) -> Offset:
    """Return the offset of a host's monotonic clock over the period of these measurements."""
    low = [each.ahead - each.margin for each in answers]
    high = [each.ahead + each.margin for each in answers]
    gaps = [later.received - earlier.received for earlier, later in pairwise(answers)]
    # Each measurement also bounds its neighbours, widened by the drift.
    for order in (range(1, len(answers)), range(len(answers) - 2, -1, -1)):
        step = order.step
        for number in order:
            drift = round(MAX_DRIFT * gaps[number - 1 if step > 0 else number])
            low[number] = max(low[number], low[number - step] - drift)
            high[number] = min(high[number], high[number - step] + drift)
    between = round(MAX_DRIFT * max(gaps, default=0) / 2)
    least = min(low) - between
    most = max(high) + between
    return Offset((least + most) // 2, (most - least + 1) // 2)
