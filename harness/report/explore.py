"""The progress lines of `splitbrain explore`."""

from __future__ import annotations

from .progress import LOG_LINE_SECONDS, LiveLine
from .text import plural


class ExplorationLine(LiveLine):
    """The line on standard error while an exploration runs."""

    def campaign(self, *, runs: int, virtual: float, violations: int, seconds: float) -> None:
        """Show runs, virtual hours and violations after `seconds` of real time."""
        rate = runs / seconds if seconds > 0 else 0.0
        done = f"{plural(runs, 'run')}  {rate:,.1f} runs/s  {virtual:.2f} hours simulated"
        self.say(
            f"{seconds:6.1f} s  {done}  {plural(violations, 'violation')}", seconds, state=violations > 0
        )

    def pilots(self, seconds: float) -> None:
        """Show that the runs which prepare a search are still going on, if they are slow enough to notice."""
        if seconds >= LOG_LINE_SECONDS:
            self.say("Preparing the search: pilot runs show where it can crash the nodes", seconds)

    def points(self, *, tried: int, points: int, harmful: int, seconds: float) -> None:
        """Show at how many of a scenario's crash points a crash was tried, and how many of those failed."""
        self.say(
            f"{seconds:6.1f} s  {tried:,} of {plural(points, 'point')}  {harmful:,} failed",
            seconds,
            state=harmful > 0,
        )


def progress_line(*, seconds: float, runs: int, running: int, findings: int, seen: int | None = None) -> str:
    """Return the state of a search on real processes as one line.

    With `seen`, it counts the nodes' behaviours too.
    """
    behaviours = "" if seen is None else f"{plural(seen, 'distinct behaviour')} seen  "
    done = f"{plural(runs, 'run')} done, {running} in progress"
    return f"{seconds:5.0f} s  {done}  {behaviours}{plural(findings, 'finding')}"
