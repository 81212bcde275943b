"""Hybrid logical clocks (Kulkarni, Demirbas, Madappa, Avva & Leone 2014) over a synchronised clock.

A timestamp is a pair: the latest time known to its node, and a counter that breaks ties. So it is greater
than all timestamps that causally precede it, and still close to true time.
"""

from .. import Json, Request
from ..contract import SECOND
from .synchronised import Synchronised


class HybridClock(Synchronised):
    """Gives timestamps and unique ids."""

    def setup(self) -> None:
        super().setup()
        self.last = [0, 0]
        self.reserved = 0

    def started(self) -> None:
        """Continue after every timestamp that an earlier incarnation may have issued."""
        self.last = [self.reserved, 0]
        if self.reserved:
            self.note("resumed", behind=self.reserved)
        super().started()

    def serve_stamp(self, request: Request, key: Json, value: tuple[int, int] | None) -> None:
        """Answer with a timestamp greater than the client's `value`, and its error bound."""
        error = self.advance(list(value or [0, 0]))
        if error is None:
            self.redirect(request)
        else:
            self.answer(request, value={"node": self.name, "time": self.last, "error": error})

    def serve_id(self, request: Request, key: Json, value: None) -> None:
        """Answer with a unique id, relying on no node issuing a timestamp twice."""
        if self.advance([0, 0]) is None:
            self.redirect(request)
        else:
            self.answer(request, value=f"{self.name}-{self.last[0]}-{self.last[1]}")

    def advance(self, seen: list[int]) -> int | None:
        """Advance to the next timestamp and return its error bound, or None if none can be issued yet.

        A timestamp that may be far from true time is refused, so that a wrong clock or a lying client can't
        drag the others into the future.
        """
        if self.best is None:
            return None
        now = self.read(self.best)
        stamp = self.following(now.time, seen)
        error = now.error + stamp[0] - now.time
        if error > self.settings["most_error"] * SECOND:
            return None
        self.last = stamp
        if stamp[1] == 1:
            self.note("ahead", by=stamp[0] - now.time)
        if stamp[0] >= self.reserved:
            self.reserve(stamp[0] + int(self.settings["reserve"] * SECOND))
        return error

    def following(self, time: int, seen: list[int]) -> list[int]:
        """Return the next timestamp, a pair of a time and a counter (figure 5 of the paper).

        It is the least one that is above both this node's last timestamp and the client's (`seen`), and is
        not before the clock's `time`.
        """
        return max([time, 0], [self.last[0], self.last[1] + 1], [seen[0], seen[1] + 1])

    def reserve(self, time: int) -> None:
        """Persist a limit for timestamps, reserving many at a time (Peng & Dabek 2010, section 2.3)."""
        self.persist("reserved", time=time)

    def wrote_reserved(self, time: int) -> None:
        self.reserved = time
