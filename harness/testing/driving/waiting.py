"""The methods of `Cluster` that let time pass. If a wait times out, its error lists the possible causes.

`Waiting` is a base class of `Cluster`, which a test runs step by step. `_run` is the run, whose times are
nanoseconds. `_loads` are the background clients of `keep_busy`, which are given their next operations during
each wait.
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...errors import UsageError
from ...simulation.driven_run import DrivenRun
from ...simulation.repetition import MAX_CASE_SECONDS
from ...support.durations import as_seconds
from ..failures import NeverHappened
from ..real.real_run import RealRun
from .inspection import Inspection

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ...backends.sim.chosen_messages import Message
    from ..operations import Names

WAIT_SECONDS = 10.0
"""The simulated seconds after which a wait fails, unless the test gives another limit."""
REAL_WAIT_SECONDS = 30.0
RECENT_MESSAGES = 200
"""The error of a wait that timed out counts the message types among this many of the last messages."""
NOT_FORMED = (
    "If a node had not joined the cluster when the test began, give the adapter a method `ready` that fails "
    "until it has."
)


class Waiting(Inspection):
    """The methods of `Cluster` that wait. Simulated time passes only through them."""

    def run(self, seconds: float | str) -> None:
        """Let time pass."""
        __tracebackhide__ = True
        self._wait(lambda: False, seconds)

    def run_until(
        self, condition: Callable[[], object], *, within: float | str | None = None, what: str = ""
    ) -> None:
        """Let time pass until `condition()` is true. `what` describes the condition in the error message.

        Raises:
            NeverHappened: it was still false after `within` seconds, by default 10 simulated or 30 real ones.
        """
        __tracebackhide__ = True
        if not callable(condition):
            raise UsageError(f"`run_until` takes a function, such as `lambda: ...`, and not {condition!r}.")
        began = self.now
        if not self._wait(condition, self._default_timeout if within is None else within):
            raise self._failure(f"Waited {self.now - began:.6g} s in vain for {what or _source(condition)}.")

    def leader(
        self,
        among: Names | None = None,
        *,
        other_than: Names = (),
        kind: str | None = None,
        within: float | str | None = None,
    ) -> str:
        """Wait until there is a leader, and return its name.

        Only the nodes in `among` count, by default all, and never those in `other_than`.

        Raises:
            NeverHappened: there was no such leader after `within` seconds.
        """
        __tracebackhide__ = True
        left_out = self._members(other_than)
        wanted = [
            node for node in self._members(self.nodes if among is None else among) if node not in left_out
        ]

        found: list[str] = []

        def has_found() -> bool:
            found[:] = [node for node in self.leaders(kind) if node in wanted]
            return bool(found)

        try:
            self.run_until(has_found, within=within, what=f"a leader among {', '.join(wanted)}")
        except NeverHappened as error:
            raise NeverHappened("\n".join([str(error), *self._what_leads_answered()])) from None
        self._run.found_leader(kind or next(iter(self.system.leaders)), wanted, found[0])
        return found[0]

    def _what_leads_answered(self) -> list[str]:
        """Return lines with each server's last answer to the adapter's `leads`, or [] without an adapter."""
        run = self._seen
        answers = run.answers_of_leads() if isinstance(run, RealRun) else {}
        if not answers:
            return []
        lines = [f"  {node}: {answers[node]}" for node in self.nodes if node in answers]
        return ["The last call of the adapter's `leads`:", *lines, NOT_FORMED]

    @property
    def _default_timeout(self) -> float:
        """The seconds after which a wait fails, unless the test gives another limit."""
        return max(REAL_WAIT_SECONDS, 3 * self.system.recovery) if self._is_real else WAIT_SECONDS

    def _wait(self, condition: Callable[[], object], seconds: float | str) -> bool:
        """Run until a condition holds or the time is up, and return whether it holds.

        A node's crash fails the test.
        """
        __tracebackhide__ = True
        run = self._run
        limit = self.now + (as_seconds(seconds, "The time to wait") if seconds else 0)
        if not self._is_real and limit + 2 * self._case.plan.recovery >= MAX_CASE_SECONDS:
            raise UsageError(f"A simulated run may last {MAX_CASE_SECONDS:,} s, with its recovery.")
        holds = self._run_with_loads(condition, round(limit * SECOND))
        if run.has_crashed:
            self._fail_after_crash()
        return holds

    def _fail_after_crash(self) -> None:
        __tracebackhide__ = True
        super()._fail_after_crash()
        raise self._failure("A node crashed, after a fault that its system need not survive.")

    def _run_with_loads(self, condition: Callable[[], object], limit: int) -> bool:
        """Run until `condition` holds or the time is `limit`, and return whether it holds.

        Meanwhile, each background client of `keep_busy` is given its next operation as soon as it is idle.
        """
        run = self._run
        holds = False

        def has_to_stop() -> bool:
            nonlocal holds
            holds = bool(condition())
            return holds or any(load.has_idle_client() for load in self._loads)

        # That returns False when the time is up.
        while run.run_until(has_to_stop, limit):
            if holds or run.has_crashed or run.now() >= limit:
                break
            for load in self._loads:
                load.go_on()
        return holds

    def _failure(self, sentence: str) -> NeverHappened:
        """Return the error for a failed step, with the leaders, faults and messages that may explain it."""
        run = self._seen
        facts = {
            "leading": [node for kind in self.system.leaders for node in self.leaders(kind)],
            "down": [node for node in self.nodes if node not in self.up],
            "faults": [f"{fault.entry.fault} of {' and '.join(fault.nodes)}" for fault in self._faults_on()],
        }
        if isinstance(run, DrivenRun):
            facts["rules"] = [f"{rule.action} {rule.matches}" for rule in run.messages.rules]
            facts["held messages"] = _counted(run.messages.held)
            facts["last messages"] = _counted(run.messages.sent()[-RECENT_MESSAGES:])
        clock = "the run" if self._is_real else "simulated time"
        lines = [f"  {name}: {', '.join(items)}" for name, items in facts.items() if items]
        return NeverHappened("\n".join([sentence, f"At {self.now:.3f} s of {clock}:", *lines]))


def _counted(messages: Iterable[Message]) -> list[str]:
    return [f"{count} {kind}" for kind, count in Counter(message.type for message in messages).items()]


def _source(condition: Callable[[], object]) -> str:
    """Return the file and line at which a condition is defined, for an error message."""
    code = getattr(condition, "__code__", None)
    if code is None:
        return repr(condition)
    return f"the condition at {Path(code.co_filename).name}, line {code.co_firstlineno}"
