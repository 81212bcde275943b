"""The ways in which a run waits: for a condition, for the judge, for faults, and for final operations.

Each wait turns the loop (`loop.py`), and looks out for crashes meanwhile. This module decides nothing about
the system. `for_judge` hands the facts so far to the rules that will judge the run
(`judging/rules/waiting.py`), and they say to wait, to go on or to stop.

With `--skip-idle`, the nodes' clocks jump ahead while all of them sleep. Each wait gives `IdleTime` its
turns, and tells it how far it may go: up to the `horizon` of the facts, at most. Times are nanoseconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..faults.actions import restart_allowance
from ..judging.rules.staying_up import stay_up_time
from ..judging.rules.thresholds import SETTLE
from ..judging.rules.waiting import Next
from .loop import HEAL_TIMEOUT_NS, NEVER
from .ongoing_run import WATCH_INTERVAL

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..generators import Liftable
    from ..judging.rules.facts import Facts
    from ..parts import IdleTime
    from .ongoing_run import OngoingRun
    from .pacing import Pacer

ASK_INTERVAL = SECOND // 50
"""How often the judge is asked during a wait."""
REST_FACTOR = 10
"""No requests are sent while the judge is asked. So the next question waits this many times as long."""


class TrueTime:
    """Stands in for `IdleTime` in a run without `--skip-idle`, where every wait takes its time."""

    is_skipping = False

    def turn(self, since: int, until: int) -> None:
        """Skip nothing of a wait."""

    def during_fault(self, plan_ends: int = NEVER) -> None:
        """Skip nothing of a fault."""

    def stop(self) -> None:
        """End nothing."""


class Waits:
    """The waits of one run. A `phase` is the name that progress reports show."""

    def __init__(self, run: OngoingRun, idle: IdleTime | None = None) -> None:
        self._run = run
        self._idle = idle or TrueTime()
        run.may_measure = lambda: not self._idle.is_skipping

    def until(
        self, phase: str, condition: Callable[[], object] = lambda: False, *, at_most: int = NEVER
    ) -> None:
        """Go on until a condition holds, the time `at_most` has come, or the run is stopped."""
        run = self._run
        run.phases.phase(
            phase, lambda now: run.look(now) or now >= at_most or bool(condition()), by=(at_most,)
        )

    def for_judge(self, phase: str, question: Callable[[Facts], Next], *, may_skip: bool = True) -> Next:
        """Go on until the judge says anything but to wait, and return that."""
        began = self._run.now()
        ask_at = [began]  # when to ask next. The loop holds this list, and wakes up for the time in it
        facts = self._run.recent_facts()
        answer = Next.WAIT
        measure_from = began + stay_up_time(facts)
        horizon = facts.horizon if may_skip else 0

        def is_over(now: int) -> bool:
            nonlocal answer
            if self._run.is_pointless(now, began):
                return True
            if now >= ask_at[0] and not self._idle.is_skipping:
                asked = self._run.now()
                answer = question(self._run.recent_facts())
                if answer is Next.STOP:  # confirm it with all facts
                    answer = question(self._run.facts())
                took = self._run.now() - asked
                ask_at[0] = asked + _time_until_next_question(facts, waited=asked - began, took=took)
            if now > measure_from:  # measuring delays the clients, so only a long wait does it
                self._run.measure_machine(now)
            if answer is Next.WAIT:
                self._idle.turn(began, horizon)
            return answer is not Next.WAIT

        self._run.phases.phase(phase, is_over, by=ask_at)
        self._idle.stop()
        return answer

    def for_slot(self, pacer: Pacer) -> None:
        """Go on until the faults of the current slot are over."""
        run = self._run

        def is_slot_over(now: int) -> bool:
            self._idle.during_fault(NEVER if run.spec.plan.paced else pacer.end)
            return run.look(now) or pacer.is_slot_over(now)

        run.phases.phase("main", is_slot_over, by=(pacer.end,))
        self._idle.stop()

    def for_healing(self) -> None:
        """End all faults. If that is slow, pause a heavy load: a new member may never catch up with it."""
        interpreter = self._run.phases.interpreter
        hold_from = self._run.now() + SETTLE

        def meanwhile(now: int) -> None:
            if self._run.spec.plan.safety_only and now > hold_from:
                interpreter.is_held = True
            if not self._run.look(now) and not self._run.phases.cut_short:
                self._idle.during_fault()

        self._run.phases.heal(HEAL_TIMEOUT_NS + restart_allowance(self._run.phases.backend), meanwhile)
        interpreter.is_held = False
        self._idle.stop()

    def for_final(
        self,
        operations: Liftable,
        deadline: Callable[[], int],
        waiting_since: Callable[[], int] | None,
        horizon: int,
    ) -> bool:
        """Run final operations, and return False if the deadline, which may move, cut them short.

        Idle time is skipped only if `waiting_since` is given. It returns since when the operations have been
        waiting for the system, where 0 means from their start.
        """
        run = self._run
        began = run.now()

        def meanwhile(now: int) -> None:
            if now > began + SETTLE:
                run.measure_machine(now)
            if waiting_since is not None:
                self._idle.turn(max(began, waiting_since()), horizon)

        is_complete = run.phases.final(operations, deadline, meanwhile)
        self._idle.stop()
        return is_complete


def _time_until_next_question(facts: Facts, *, waited: int, took: int) -> int:
    """Return how long to go on before the judge is asked again, whose last answer `took` some time."""
    if facts.timing.is_exact:  # a simulation: asking takes no virtual time, but is expensive
        return min(max(2 * ASK_INTERVAL, waited // 2), WATCH_INTERVAL)
    return max(ASK_INTERVAL, REST_FACTOR * took)
