"""The phase after a run's last fault: the usual operations go on until the system serves again.

It has recovered when each node has served, also on new connections, and has stayed up. A `brief` run waits
only for what has failed. If a node has crashed, the verdict is settled already. But the others may also have
lost data, so they get the time to take over before the final reads.

`recovery` is the time within which the system claims to serve again, and `patience` how long it may fail to
serve before that is a violation. Times are nanoseconds since the run began.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..faults.kinds.process import Kill
from ..judging.rules import waiting
from ..judging.rules.staying_up import stay_up_time
from ..judging.rules.thresholds import SETTLE
from ..judging.rules.timeline import must_serve
from ..judging.rules.waiting import Next

if TYPE_CHECKING:
    from ..judging.rules.facts import Facts
    from .ongoing_run import OngoingRun
    from .waits import Waits


class Recovery:
    """Runs the phase after a run's last fault, in which clients go on until the system serves again."""

    def __init__(self, run: OngoingRun, waits: Waits) -> None:
        self._run = run
        self._waits = waits

    def wait(self, *, has_final_read: bool) -> None:
        """Keep the clients running until the system has recovered or time is up, and record the result."""
        if self._run.crash is not None and self._has_survivors():
            self._await_survivors()
        elif not self._run.ending.stuck:
            self._await_recovery(has_final_read=has_final_read)

    def _await_recovery(self, *, has_final_read: bool) -> None:
        """Wait until the system serves again after the last fault, and record whether it did.

        This first waits for the plan's `recovery` time, then for one successful operation, and then until the
        rules in `waiting.py` find nothing to wait for. After faults, the clients may then reconnect, and
        those rules are applied once more.
        """
        loop = self._run.loop
        plan = self._run.spec.plan
        began = self._run.now()
        if not loop.nemesis.status.settled:
            return
        self._run.record(healed=began)
        if plan.faults and not (plan.recovery or self._run.spec.patience):
            return  # a plan without a recovery phase wants no operation after its faults
        # A final read may ask a replica for all that was written, and nobody sees when that has caught up.
        has_replicas_to_read = has_final_read and len(self._run.spec.members) > 1
        may_hurry = plan.paced and self._run.has_servers and not has_replicas_to_read
        pause_ends = began if may_hurry else began + round(plan.recovery * SECOND)
        if (control := self._run.facts().control) and control.limiter:
            pause_ends = max(pause_ends, began + control.limiter.time_to_tell + self._run.facts().recovery)
        self._waits.until("recovery", at_most=pause_ends)
        self._await_first_success(began)
        stay_up = stay_up_time(self._run.facts())

        def has_recovered(since: int) -> bool:
            def question(facts: Facts) -> Next:
                return waiting.after_faults(
                    facts, since, stay_up=stay_up, is_asking=not loop.interpreter.done
                )

            step = self._waits.for_recovery("recovery", question)
            if step is Next.STOP:
                self._run.give_up(since)
            elif step is Next.GO_ON:
                self._run.record(healed=since, insisted=not (loop.interpreter.done or self._run.spec.brief))
            return step is Next.GO_ON

        if not self._run.facts().had_faults:
            has_recovered(max(0, self._run.now() - SETTLE))  # it must have served in the last moments
        elif has_recovered(began) and not self._run.spec.brief:
            # It must serve now, and not only have served: a node may come back and hang a moment later.
            self._reconnect()
            has_recovered(self._run.now())

    def _await_first_success(self, since: int) -> None:
        """Wait up to the spec's `patience` seconds for an operation to succeed.

        This holds even if the system need not serve, since final reads that fail test nothing.
        """
        end = since + round(self._run.spec.patience * SECOND)
        attempts = self._run.recorder.attempts.all
        self._waits.until("recovery", lambda: attempts.first_served(since), at_most=end)

    def _has_survivors(self) -> bool:
        """Return whether the system should fail over after a server's crash, and go on with the others."""
        facts = self._run.facts()
        fails_over = bool(facts.system.leaders) and Kill.name in facts.system.tolerated()
        is_healed = self._run.loop.nemesis.status.settled
        return self._run.has_servers and fails_over and is_healed and must_serve(facts)

    def _await_survivors(self) -> None:
        """After a node has crashed, wait for the others to serve, and if they do, allow the final reads.

        The run has failed already, but those reads may show that data was lost too.
        """
        began = self._run.now()
        recovery = self._run.facts().recovery

        def has_served() -> bool:
            return self._run.recorder.attempts.all.first_served(began) is not None

        end = began + recovery
        self._run.loop.phase("recovery", lambda now: has_served() or now >= end, by=(end,))
        if has_served():
            self._run.final_reads_until = self._run.now() + self._run.facts().liveness_timeout

    def _reconnect(self) -> None:
        """Give each client a new connection, since a server may keep its old ones and accept no more."""
        loop = self._run.loop
        facts = self._run.facts()
        is_worth_it = self._run.has_servers and facts.claims_to_serve and not facts.has_load_command
        if not (is_worth_it and self._run.workload.may_reconnect()):
            return
        interpreter = loop.interpreter
        interpreter.is_held = True
        self._waits.until("recovery", lambda: interpreter.is_idle)
        if interpreter.is_idle:
            loop.act(interpreter.reconnect())
        interpreter.is_held = False
