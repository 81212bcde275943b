"""Takes a run through its phases (`loop.py`), whether it is real or simulated.

    warm-up    operations, until the nodes are at work
    faults     the plan. A *paced* one waits for a recovery between its faults (`pacing.py`)
    recovery   operations, until each node has served again, also on new connections, and stayed up
    final      the workload's final operations, for as long as they bring new results
    read-back  the keys are read and written through each node (`key_rounds.py`)

Each phase runs the loop until a condition holds. This module decides nothing about the system. To end a wait
(`_wait`), it hands the facts so far to the judge's rules (`judging/rules/waiting.py`), which say to wait, to
go on or to stop. Meanwhile `_watch` looks for crashes. Once the verdict can't change, the run is *stopped*,
and what remains is left out. The times at which the phases ended go into an `Ending`, which the judge reads.

A *shrunk* run, which was reduced from a failing one, lists its operations, final ones too. It has no phase
after its faults but to send the rest.

Times are nanoseconds since the run began. The judge's `Facts` supply the bounds of the waits:

    recovery       the time within which the system claims to serve again after a fault
    patience       how long it may fail to serve without a fault, before that is a violation
    job_patience   how long a queue may hold a job back; 0 if the workload has no jobs
    horizon        with `--skip-idle`, the time up to which the nodes' clocks may jump ahead while all sleep

`SETTLE` (2 s) is the time that a process gets to show a problem. While the system is late, the run measures
the `Machine`, since an outage on an overloaded machine proves nothing. A `safety_only` plan has a load under
which the system need not serve. A `brief` run waits only for what has failed.
"""

from __future__ import annotations

import random
from functools import partial
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.checkers.result import Violation
from splitbrain.systems.contract import SECOND

from ..backends.lives import KILL
from ..faults.actions import restart_allowance
from ..faults.kinds.process import Kill
from ..generators import Liftable, time_limit
from ..judging.rules import waiting
from ..judging.rules.roles import holders_of_a_role
from ..judging.rules.service import must_serve
from ..judging.rules.staying_up import stay_up_time
from ..judging.rules.thresholds import SETTLE, WAIT_FACTOR
from ..judging.rules.waiting import Next
from ..spec.ending import Ending
from .fault_records import FaultRecords
from .key_rounds import KeyRounds
from .loop import HEAL_TIMEOUT_NS, NEVER, Phases
from .pacing import Pacer

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..backends.lives import NodeRecord
    from ..judging.rules.facts import Facts
    from ..parts import IdleTime
    from ..spec.run_spec import RunSpec
    from ..workloads.base import Workload
    from .fact_recorder import FactRecorder
    from .starvation import Machine

MIN_SLOW_TIMEOUT_SECONDS = 60.0
"""The least time for an operation such as the read of a whole set. A longer run gives it more."""
MIN_FINAL_LIMIT_SECONDS = 600.0
"""Final operations that never end are cut short after this long, or after twice the run's time."""
LONG_WAIT = 5 * SECOND
"""During a longer wait the history is checked, since a violation in it makes waiting pointless."""
ASK_INTERVAL = SECOND // 50
"""How often the judge is asked during a wait."""
WATCH_INTERVAL = SECOND // 2
"""How often the run looks for crashes."""
REST_FACTOR = 10
"""No requests are sent while the judge is asked. So the next question waits this many times as long."""

HAD_A_VIOLATION = "the run had a violation already"


class TrueTime:
    """Stands in for `IdleTime` in a run without `--skip-idle`, where every wait takes its time."""

    is_skipping = False

    def turn(self, since: int, until: int) -> None:
        """Skip nothing of a wait."""

    def during_fault(self, plan_ends: int = NEVER) -> None:
        """Skip nothing of a fault."""

    def stop(self) -> None:
        """End nothing."""


class Driver:
    """Drives one run.

    `nodes` are the records that the backend keeps up to date. `violation` says what a check of the history
    has found; the first call starts that.
    """

    def __init__(
        self,
        phases: Phases,
        recorder: FactRecorder,
        nodes: Mapping[str, NodeRecord],
        spec: RunSpec,
        workload: Workload,
        *,
        machine: Machine,
        idle: IdleTime | None = None,
        violation: Callable[[], str | None] = lambda: None,
    ) -> None:
        self.crash: Violation | None = None
        """The first exit that was a violation."""
        self._phases = phases
        self._recorder = recorder
        self._nodes = nodes
        self._spec = spec
        self._idle = idle or TrueTime()
        self._workload = workload
        self._options = workload.settle(spec.workload_options)
        self._violation = violation
        self._now = phases.backend.now
        self._faults = FaultRecords(phases.nemesis.status)
        self._ending = Ending()
        self._stopped = ""
        """Why nothing that remains of the run could change its verdict."""
        self._final_reads_until = 0
        """Until when final reads go on although the run has stopped. They may show a second bug."""
        self._next_watch = 0
        self._machine = machine
        # The last timeout of a run ends a phase without any event, and virtual time would then pass for ever.
        phases.longest_sleep = min(phases.longest_sleep, WATCH_INTERVAL)

    def drive(self) -> Ending:
        """Run all phases, and return how they went. The backend stays open."""
        self._workload.catch_up_seconds = self._facts().system.recovery
        if self._spec.operations is not None:
            return self._follow_script()
        final = self._final_operations()
        if self._spec.plan.trials:  # faults at single messages, which the caller has already carried out
            self._record(warm=0)
        else:
            self._inject_faults()
        self._heal()
        if self.crash is not None and self._has_survivors():
            self._await_survivors()
        elif not self._ending.stuck:
            # Final operations that await the nodes' notes, as a drain of jobs does, take the time they need.
            self._await_recovery(has_final_read=final is not None and not self._workload.awaited_notes)
        self._phases.drain()
        self._run_final_phase(final)
        self._read_back()
        if not self._ending.stuck:  # a node may have exited under those last operations
            stay_up = stay_up_time(self._facts())
            self._wait(
                "final", partial(waiting.after_faults, since=self._now(), stay_up=stay_up, is_asking=False)
            )
        self._record(cut=self._ending.cut or self._stopped, moves=tuple(self._recorder.moves))
        self._record(busy=self._machine.load())
        return self._ending_so_far()

    def _run_final_phase(self, final: Liftable) -> None:
        """Send the workload's final operations, if it has any."""
        interpreter = self._phases.interpreter
        self._record(final=self._now())
        if self._spec.plan.safety_only:  # its clients were impatient on purpose, but now they need answers
            interpreter.timeout = max(interpreter.timeout, self._facts().recovery)
        self._skip_until_ready()
        goes_on_after_crash = bool(self._final_reads_until)
        if goes_on_after_crash or (not self._ending.stuck and _has_refusing_nodes(self._facts())):
            self._workload.expects_refusals = True
            final = self._final_operations()  # anew, since they depend on that
        if final is None:
            return
        # Only the wait for jobs may skip idle time. Other final operations have time limits of their own.
        waits_for_jobs = bool(self._facts().job_patience)
        self._workload.wait_at_least_until(self._facts().horizon)
        self._send_final(final, (lambda: 0) if waits_for_jobs else None)

    def _follow_script(self) -> Ending:
        """Inject the faults, and go on until the listed operations and the plan's recovery are over."""
        phases = self._phases
        self._inject_faults()
        self._heal()
        healed = self._now()
        if phases.nemesis.status.settled:
            self._record(healed=healed)
        end = healed + round(self._spec.plan.recovery * SECOND)
        phases.phase(
            "recovery", lambda now: self._watch(now) or (now >= end and phases.interpreter.done), by=(end,)
        )
        phases.drain()
        self._record(cut=self._stopped)
        return self._ending_so_far()

    # Facts.

    def _record(self, **fields: Any) -> None:
        """Set fields of the run's `Ending`.

        `warm`, `healed`, `final` and `read_back` are the times at which the faults could begin, the system
        had to serve again, and the last two phases began. `stuck` says that it did not recover, and
        `insisted` that clients asked until the judge could decide. `cut` says why the final operations were
        cut short.
        """
        self._ending = replace(self._ending, **fields)

    def _ending_so_far(self) -> Ending:
        return replace(self._ending, starved=self._machine.starvation())

    def _facts(self) -> Facts:
        return self._recorder.facts(self._now(), self._faults.all(), self._nodes, self._ending_so_far())

    def _recent_facts(self) -> Facts:
        """Return the facts with only the latest faults and processes, which are quick to judge."""
        nodes = self._faults.recent_lives(self._nodes)
        return self._recorder.facts(self._now(), self._faults.recent(), nodes, self._ending_so_far())

    def _measure_machine(self, now: int) -> None:
        if not self._idle.is_skipping:
            self._machine.measure(now)

    def _watch(self, now: int) -> bool:
        """Look for exits, and measure the machine while a node is late. Return whether to stop the run."""
        if now < self._next_watch or self._stopped:
            return bool(self._stopped)
        self._next_watch = now + WATCH_INTERVAL
        # A *life* is one process of a node, from its start to its end.
        lives = [life for node in self._faults.recent_lives(self._nodes).values() for life in node.lives]
        is_slow_to_start = any(life.up is None and life.started + SETTLE < now < life.end for life in lives)
        if is_slow_to_start or self._is_refusing_without_a_fault(now):
            self._measure_machine(now)
        has_exits = any(
            life.child_crashes or (life.ended is not None and life.asked != KILL) for life in lives
        )
        if has_exits:
            fatal_exit = partial(waiting.fatal_exit, since=self._faults.exits_settled_until())
            # The recent facts are cheap, but may lack an excuse. So all facts have to confirm them.
            objection = fatal_exit(self._recent_facts()) and fatal_exit(self._facts())
            if isinstance(objection, Violation):
                self.crash = objection
                self._stopped = HAD_A_VIOLATION
            elif objection is not None:
                self._stopped = "a node never came up"
        return bool(self._stopped)

    def _is_refusing_without_a_fault(self, now: int) -> bool:
        return self._phases.nemesis.status.settled and self._recorder.attempts.has_lapsed(now - SETTLE)

    def _is_pointless(self, now: int, waiting_since: int) -> bool:
        """Return whether to give up a wait, because the run has a violation already."""
        if now > waiting_since + LONG_WAIT and self._violation() is not None:
            self._stopped = HAD_A_VIOLATION
        return self._watch(now)

    def _wait(self, phase: str, question: Callable[[Facts], Next], *, may_skip: bool = True) -> Next:
        """Go on until the judge says anything but to wait, and return that."""
        began = self._now()
        ask_at = [began]  # when to ask next. The loop holds this list, and wakes up for the time in it
        facts = self._recent_facts()
        answer = Next.WAIT
        measure_from = began + stay_up_time(facts)
        horizon = facts.horizon if may_skip else 0

        def is_over(now: int) -> bool:
            nonlocal answer
            if self._is_pointless(now, began):
                return True
            if now >= ask_at[0] and not self._idle.is_skipping:
                asked = self._now()
                answer = question(self._recent_facts())
                if answer is Next.STOP:  # confirm it with all facts
                    answer = question(self._facts())
                took = self._now() - asked
                ask_at[0] = asked + _time_until_next_question(facts, waited=asked - began, took=took)
            if now > measure_from:  # measuring delays the clients, so only a long wait does it
                self._measure_machine(now)
            if answer is Next.WAIT:
                self._idle.turn(began, horizon)
            return answer is not Next.WAIT

        self._phases.phase(phase, is_over, by=ask_at)
        self._idle.stop()
        return answer

    def _give_up(self, healed: int) -> None:
        """Record that the system did not recover. Final reads may still show that it also lost data."""
        self._record(stuck=True, healed=healed, insisted=not self._phases.interpreter.done)
        if not waiting.may_get_worse(self._facts()):
            self._stopped = "they were left out, because the system did not serve"

    # Faults.

    def _inject_faults(self) -> None:
        """Run the warm-up, and then the plan slot by slot, with a wait for recovery between two slots.

        A *slot* is a group of overlapping faults. A plan that is not paced is a single slot.
        """
        phases = self._phases
        pacer = Pacer(self._spec.plan, phases.nemesis, {name: role for name, role, _ in self._spec.members})

        def is_slot_over(now: int) -> bool:
            self._idle.during_fault(NEVER if self._spec.plan.paced else pacer.end)
            return self._watch(now) or pacer.is_slot_over(now)

        healed = 0
        step = self._wait("main", waiting.before_faults, may_skip=False)
        if step is Next.GO_ON:
            self._record(warm=self._now())
        while step is Next.GO_ON and pacer.begin_slot(self._now()):
            self._machine.forget()
            phases.phase("main", is_slot_over, by=(pacer.end,))
            self._idle.stop()
            healed = self._now()
            if not pacer.has_more(healed):
                break
            is_asking = not phases.interpreter.done
            step = self._wait("main", partial(waiting.between_faults, since=healed, is_asking=is_asking))
        if step is Next.STOP:
            self._give_up(healed)
        self._record(left_out=pacer.kinds_left_out)

    def _heal(self) -> None:
        """End all faults. If that is slow, pause a heavy load: a new member may never catch up with it."""
        interpreter = self._phases.interpreter
        hold_from = self._now() + SETTLE

        def meanwhile(now: int) -> None:
            if self._spec.plan.safety_only and now > hold_from:
                interpreter.is_held = True
            if not self._watch(now) and not self._phases.cut_short:
                self._idle.during_fault()

        self._phases.heal(HEAL_TIMEOUT_NS + restart_allowance(self._phases.backend), meanwhile)
        interpreter.is_held = False
        self._idle.stop()

    def _await_recovery(self, *, has_final_read: bool) -> None:
        """Wait until the system serves again after the last fault, and record whether it did.

        It waits for the plan's `recovery` time, for a first success, and until the judge says to go on. After
        faults, the clients may then reconnect, and the judge is asked once more.
        """
        phases = self._phases
        plan = self._spec.plan
        began = self._now()
        if not phases.nemesis.status.settled:
            return
        self._record(healed=began)
        if plan.faults and not (plan.recovery or self._spec.patience):
            return  # a plan without a recovery phase wants no operation after its faults
        # A final read may ask a replica for all that was written, and nobody sees when that has caught up.
        may_hurry = plan.paced and not (has_final_read and len(self._spec.members) > 1)
        pause_ends = began if may_hurry else began + round(plan.recovery * SECOND)
        phases.phase("recovery", lambda now: self._watch(now) or now >= pause_ends, by=(pause_ends,))
        self._await_first_success(began)
        stay_up = stay_up_time(self._facts())

        def has_recovered(since: int) -> bool:
            def question(facts: Facts) -> Next:
                return waiting.after_faults(
                    facts, since, stay_up=stay_up, is_asking=not phases.interpreter.done
                )

            step = self._wait("recovery", question)
            if step is Next.STOP:
                self._give_up(since)
            elif step is Next.GO_ON:
                self._record(healed=since, insisted=not (phases.interpreter.done or self._spec.brief))
            return step is Next.GO_ON

        if not self._facts().had_faults:
            has_recovered(max(0, self._now() - SETTLE))  # it must have served in the last moments
        elif has_recovered(began) and not self._spec.brief:
            # It must serve now, and not only have served: a node may come back and hang a moment later.
            self._reconnect()
            has_recovered(self._now())

    def _await_first_success(self, since: int) -> None:
        """Wait up to the spec's `patience` seconds for an operation to succeed.

        This holds even if the system need not serve, since final reads that fail test nothing.
        """
        end = since + round(self._spec.patience * SECOND)
        attempts = self._recorder.attempts.all

        def is_over(now: int) -> bool:
            return now >= end or self._watch(now) or attempts.first_served(since) is not None

        self._phases.phase("recovery", is_over, by=(end,))

    def _has_survivors(self) -> bool:
        """Return whether the nodes that have not crashed should elect a leader that has all the data."""
        facts = self._facts()
        has_servers = any(node.is_server for node in self._nodes.values())
        fails_over = bool(facts.system.leaders) and Kill.name in facts.system.tolerated()
        return has_servers and fails_over and self._phases.nemesis.status.settled and must_serve(facts)

    def _await_survivors(self) -> None:
        """If the other nodes serve in time after a crash, allow the final reads: data may be lost too."""
        began = self._now()
        recovery = self._facts().recovery

        def has_served() -> bool:
            return self._recorder.attempts.all.first_served(began) is not None

        end = began + recovery
        self._phases.phase("recovery", lambda now: has_served() or now >= end, by=(end,))
        if has_served():
            self._final_reads_until = self._now() + self._facts().patience

    def _is_over(self) -> bool:
        """Return whether the run has stopped, and no time is left for final reads after a crash."""
        return bool(self._stopped) and self._now() >= self._final_reads_until

    def _reconnect(self) -> None:
        """Give each client a new connection, since a server may keep its old ones and accept no more."""
        phases = self._phases
        facts = self._facts()
        has_servers = any(node.is_server for node in self._nodes.values())
        is_worth_it = has_servers and facts.claims_to_serve and not facts.has_load_command
        if not (is_worth_it and self._workload.may_reconnect()):
            return
        interpreter = phases.interpreter
        interpreter.is_held = True
        phases.phase("recovery", lambda now: self._watch(now) or interpreter.is_idle, by=())
        if interpreter.is_idle:
            phases.act(interpreter.reconnect())
        interpreter.is_held = False

    # The end.

    def _final_operations(self) -> Liftable:
        return self._workload.final_generator(self._options, random.Random(f"{self._spec.seed}/final"))

    def _skip_until_ready(self) -> None:
        """Give the time of `--skip-idle` to a system whose usual operations don't show whether it is back."""
        seconds_left = (self._facts().horizon - self._now()) / SECOND
        if seconds_left > 0 and (checks := self._workload.until_ready(self._options)) is not None:
            self._send_final(time_limit(seconds_left, checks), lambda: 0)

    def _send_final(self, operations: Liftable, waiting_since: Callable[[], int] | None) -> None:
        """Run final operations while they bring new results, and record why they were cut short, if so.

        Idle time is skipped only if `waiting_since` is given. It returns since when the operations have been
        waiting for the system, where 0 means from their start.
        """
        if self._is_over():
            return
        recorder = self._recorder
        interpreter = self._phases.interpreter
        facts = self._facts()
        began = facts.now
        duration = self._spec.plan.duration
        slow_timeout = round(max(MIN_SLOW_TIMEOUT_SECONDS, duration) * SECOND)
        interpreter.longer_timeouts = dict.fromkeys(self._workload.slow_functions, slow_timeout)

        # The phase ends after `silence` without a new result, or after `limit` in all. With a silence of
        # 35 s and the last new result at 50 s, that is at 85 s. Time that may be skipped counts for neither.
        silence = max(round(self._workload.longest_silence * SECOND), WAIT_FACTOR * facts.longest_patience)
        silence += max([interpreter.timeout, *interpreter.longer_timeouts.values()])
        horizon = began if waiting_since is None else max(began, facts.horizon)
        skippable = horizon - began
        limit = round(max(MIN_FINAL_LIMIT_SECONDS, 2 * duration) * SECOND)
        limit += WAIT_FACTOR * facts.job_patience + skippable + facts.recovery

        def deadline() -> int:
            if self._is_pointless(self._now(), began):
                return max(began, self._final_reads_until)
            return min(max(horizon, recorder.last_news) + silence, began + limit)

        def meanwhile(now: int) -> None:
            if now > began + SETTLE:
                self._measure_machine(now)
            if waiting_since is not None:
                self._idle.turn(max(began, waiting_since()), horizon)

        recorder.watch_for_news()
        is_complete = self._phases.final(operations, deadline, meanwhile)
        self._idle.stop()
        if is_complete or self._stopped:
            return
        if self._now() >= began + limit:
            self._record(cut=f"they had not ended after {limit // SECOND:,} s")
        else:
            self._record(cut=f"none of them had a new result for {silence // SECOND} s")

    def _read_back(self) -> None:
        """Read the keys once more through each node, unless the run is over or nothing ever succeeded."""
        has_ever_served = self._recorder.attempts.all.last_served() is not None
        if self._is_over() or self._phases.cut_short or not has_ever_served:
            return
        rounds = KeyRounds(
            self._phases, self._recorder, self._workload, self._options, self._facts, self._send_final
        )
        if keys := rounds.readable_keys():
            self._record(read_back=self._now(), keys=len(keys))
            self._record(keys=rounds.run(keys))


def _time_until_next_question(facts: Facts, *, waited: int, took: int) -> int:
    """Return how long to go on before the judge is asked again, whose last answer `took` some time."""
    if facts.timing.is_exact:  # a simulation: asking takes no virtual time, but is expensive
        return min(max(2 * ASK_INTERVAL, waited // 2), WATCH_INTERVAL)
    return max(ASK_INTERVAL, REST_FACTOR * took)


def _has_refusing_nodes(facts: Facts) -> bool:
    """Return whether some clients will ask in vain, since their node is dead or only a leader serves."""
    return bool(facts.dead) or (bool(facts.system.leaders) and holders_of_a_role(facts) == 1)
