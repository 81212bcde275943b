"""The progress line of a run: its step, how far that has got, and how the operations have ended.

      10 s  1/4 faults: pause, 2 of 3 done          203 ok, 0 failed, 0 unknown
      16 s  2/4 recovering for 4 s; it claims 5 s   334 ok, 0 failed, 0 unknown

Nobody knows how long a whole run takes, since it waits for its system. So there is no total of seconds, and
each step names its own bound.
"""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple, TextIO

from ..support.slow_steps import shown_by
from .check_progress import SLOW_STEP_SECONDS, meanwhile
from .progress import LiveLine

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from contextlib import AbstractContextManager

    from ..support.slow_steps import SlowStep

STEPS = 4
STEP_COLUMNS = 36


class Bounds(NamedTuple):
    """What is known of a run beforehand. Times are seconds."""

    duration: float
    """That of its plan. The trials of a sweep have none."""
    faults: int
    recovery: float
    """The time within which the system claims to serve again."""
    operation_timeout: float


class RunState(NamedTuple):
    """Where a run is, in some `phase` of its driver. The nodes' clocks were moved on by `skipped` seconds."""

    phase: str
    elapsed: float
    ok: int
    fail: int
    info: int
    active_faults: Sequence[str] = ()
    past_faults: int = 0
    skipped: float = 0.0


class RunLine(LiveLine):
    """The line of a run. It is gone before the verdict, which has the final counts."""

    def __init__(self, bounds: Bounds, stream: TextIO | None = None, width: int | None = None) -> None:
        super().__init__(stream, width)
        self._bounds = bounds
        self._elapsed = 0.0
        self._step = 1
        self._step_began = 0.0

    def __exit__(self, *_exception: object) -> None:
        self.erase()

    def update(self, state: RunState) -> None:
        """Show the state of the run."""
        # Open operations are awaited after the recovery, and again after each round of last operations.
        step = {"heal": 2, "recovery": 2, "drain": max(2, self._step), "final": 3}.get(state.phase, 1)
        if step != self._step or state.elapsed < self._elapsed:
            self._step, self._step_began = step, state.elapsed
        self._elapsed = state.elapsed
        doing = f"{step}/{STEPS} {self._doing(state)}"
        counts = f"{state.ok:,} ok, {state.fail:,} failed, {state.info:,} unknown"
        skipped = f"; {state.elapsed + state.skipped:,.0f} s for the nodes" if state.skipped else ""
        line = f"{state.elapsed:4.0f} s  {doing:<{STEP_COLUMNS}}  {counts}{skipped}"
        self.say(line, state.elapsed, state=(step, state.past_faults, *state.active_faults))

    def _doing(self, state: RunState) -> str:
        bounds = self._bounds
        waited = f"{state.elapsed - self._step_began:.0f} s"
        if self._step == 3:
            return f"last operations for {waited}"
        if state.phase == "heal":
            return "ending the faults"
        if state.phase == "drain":
            return f"awaiting answers, up to {bounds.operation_timeout:g} s"
        if self._step == 2:
            return f"recovering for {waited}; it claims {bounds.recovery:g} s"
        why = "" if state.phase == "main" else f" ({state.phase})"
        if not bounds.faults:
            return f"no faults, for {bounds.duration:g} s{why}" if bounds.duration else state.phase
        # A fault that repeats is planned once, and strikes many times.
        total = f" of {bounds.faults}" * (state.past_faults <= bounds.faults)
        on = "".join(f"{fault}, " for fault in dict.fromkeys(state.active_faults))
        return f"faults: {on}{state.past_faults}{total} done{why}"

    @contextmanager
    def showing_slow_steps(self) -> Iterator[None]:
        """During the block, show slow work such as judging on this line, and not on one of its own."""
        with shown_by(self._showing):
            yield

    def _showing(self, step: SlowStep) -> AbstractContextManager[None]:
        def tell(seconds: float) -> None:
            elapsed = self._elapsed + seconds
            doing = f"{STEPS}/{STEPS} {step.title}: {step.progress}".rstrip(": ")
            self.say(f"{elapsed:4.0f} s  {doing}", elapsed, state=doing)

        return meanwhile(tell, 0.0 if self._on_terminal else SLOW_STEP_SECONDS)
