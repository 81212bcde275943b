"""A clock that follows a time server and knows how wrong it may be (Cristian 1989).

It uses its own clock only to measure how much time has passed. That clock may run too fast or too slow,
within a known bound, but never jumps. All times are nanoseconds.
"""

from typing import NamedTuple

from .. import Node


class Reading(NamedTuple):
    """True time was within `error` of `time` when the node's own clock showed `steady`."""

    time: int
    error: int
    steady: int


class Synchronised(Node):
    """A node that polls the time server."""

    def setup(self) -> None:
        self.best: Reading | None = None

    def started(self) -> None:
        self.timer("ask", delay=0)

    def when_ask(self) -> None:
        self.send(self.of_role("reference"), "ask", asked=self.clock.steady)
        self.timer("ask", delay=self.settings["interval"])

    def on_tell(self, src: str, asked: int, time: int) -> None:
        """Handle the time server's answer, assuming that it was sent half a round trip ago."""
        round_trip = self.clock.steady - asked
        self.choose(Reading(time + round_trip // 2, self.uncertainty(round_trip), self.clock.steady))

    def uncertainty(self, round_trip: int) -> int:
        """Return the error bound of a reading of the time server: half the round trip, plus clock drift.

        The answer's way back may have taken anything from none to all of the round trip.
        """
        return round_trip // 2 + 1 + self.drift(round_trip)

    def drift(self, span: int) -> int:
        """Return the largest error that clock drift can cause in a `span` measured by this node's clock."""
        bound = self.settings["drift"]
        return int(span * bound / (1 - bound)) + 1

    def choose(self, new: Reading) -> None:
        """Keep the reading with the smallest error now, as NTP's clock filter does (RFC 5905, section 10).

        That is the one of the shortest round trip, unless it has grown old. The errors of all readings grow
        alike, so one that is worse today will never be better.
        """
        if self.best is None:
            self.note("synchronised", error=new.error)
        if self.best is None or new.error < self.read(self.best).error:
            self.best = new

    def read(self, earlier: Reading) -> Reading:
        """Extrapolate an earlier reading to now."""
        passed = self.clock.steady - earlier.steady
        return Reading(earlier.time + passed, earlier.error + self.drift(passed), self.clock.steady)
