"""Seeded bugs of the clocks: each removes one rule by overriding one method."""

from ..contract import MILLISECOND
from ..system import SeededBugs
from .hybrid import HybridClock
from .synchronised import Reading

STEP_THRESHOLD_NS = 10 * MILLISECOND
"""A correction of more than this is made at once. NTP's step threshold is 128 ms, but our runs are short."""

USUAL_ROUND_TRIP_NS = 20 * MILLISECOND
"""The longest round trip on a quiet network."""

# Real processes on a busy machine get answers so late that these clocks err without any fault.
BUGS = SeededBugs({"clock": HybridClock}, on="sim")


@BUGS.seed("C1", "MONO", "RFC 5905, section 11.3 (step threshold)")
class ClockRunsBack(HybridClock):
    """A clock that is far ahead is set back."""

    def choose(self, new: Reading) -> None:
        """Take a new reading of the time server, and set the clock back if it is far ahead.

        The correct rule: a clock that is ahead waits for true time to catch up.
        """
        super().choose(new)
        if self.best is not None and self.last[0] - self.read(self.best).time > STEP_THRESHOLD_NS:
            self.last = [self.best.time, 0]


@BUGS.seed("C2", "BOUND", "Cristian 1989")
class ErrorBoundIgnored(HybridClock):
    """The claimed error bound ignores the measured round trip.

    A node claims the error bound of a quiet network, however long the round trip was.
    """

    def uncertainty(self, round_trip: int) -> int:
        """Compute a reading's error bound from the usual round trip instead of the measured one.

        The correct rule: half of the measured round trip is uncertain.
        """
        return super().uncertainty(USUAL_ROUND_TRIP_NS)


@BUGS.seed("C3", "CAUSAL", "Kulkarni et al. 2014, figure 5")
class LogicalPartDropped(HybridClock):
    """The timestamp that a client sends is ignored."""

    def following(self, time: int, seen: list[int]) -> list[int]:
        """Return the next timestamp without looking at the one that the client has sent.

        The correct rule: a timestamp is greater than the one in the request.
        """
        return super().following(time, [0, 0])


@BUGS.seed("C4", "MONO DUP", "Peng & Dabek 2010, section 2.3")
class ReservedInMemory(HybridClock):
    """After a crash timestamps may repeat or go back.

    A node doesn't persist its reserved timestamps, and forgets them in a crash.
    """

    def reserve(self, time: int) -> None:
        """Reserve timestamps only in memory, without writing the reservation to disk.

        The correct rule: a restarted node continues after its reservation.
        """
        self.wrote_reserved(time)
