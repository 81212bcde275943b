"""Enqueue and dequeue while faults are injected, then drain the queue: was an acknowledged message lost?"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from random import Random
from typing import Any

from splitbrain.checkers.workloads.queues import MIN_REPEATS_OF_A_BLOCKER
from splitbrain.systems.contract import SECOND

from .. import generators as gen
from ..generators import Answer, Completion, Context, Generator, Liftable, Pending
from .base import Operations, Workload
from .final import RETRY_SECONDS, after_recovery, observed
from .numbered import numbered
from .tides import Tides
from .unusual import other_values, sent_again, with_unusual

KEY = "queue"
STUCK_AFTER = 3 * SECOND
"""A queue counts as stuck if it delivers only repeated messages for this long beyond the drain's patience."""


class _Ledger:
    """Counts the messages that a queue has acknowledged, and not yet handed out."""

    def __init__(self) -> None:
        self._balance: Counter[str] = Counter()
        self._unanswered = 0
        """The dequeues that may have taken a message unseen."""

    def add(self, done: Completion) -> None:
        if done.invocation.f == "enqueue":
            self._balance[repr(done.invocation.value)] += done.type == "ok"
        elif done.type == "ok" and done.value is not None:
            self._balance[repr(done.value)] -= 1
        else:
            self._unanswered += done.type == "info"

    def owed(self) -> Collection[str]:
        """Return the missing messages, unless dequeues without an answer may have taken them all."""
        missing = +self._balance
        return missing if missing.total() > self._unanswered else ()


class _Queue(Workload):
    """A workload that ends by draining its queue, and waits for any message that is still missing."""

    @cached_property
    def _ledger(self) -> _Ledger:
        return _Ledger()

    def take_completion(self, done: Completion) -> None:
        self._ledger.add(done)

    def _drain(self, options: Mapping[str, Any], f: str) -> Liftable:
        longest = round(self.delivery_seconds * SECOND)
        drain = Drain(round(options["redelivery"] * SECOND), f=f, owed=self._ledger.owed, longest=longest)
        return observed(
            after_recovery("enqueue", KEY, drain, self.outage_seconds, self.standbys), self._ledger.add
        )


class QueueWorkload(_Queue):
    """The queue fills and runs empty in turn. In the first mix it grows, by 3 enqueues to 2 dequeues.

    `redelivery` is how many seconds the drain goes on after the last message. While an acknowledged
    message is missing, it goes on for a minute, or for three times the system's `recovery` if that is longer.
    """

    name = "queue"
    summary = "enqueue and dequeue numbers; drain the queue after recovery"
    model = "drained-queue"
    functions = ("enqueue", "dequeue")
    other_functions = ("final-dequeue",)
    options = {"redelivery": 3.0}
    cannot_show = "messages that come twice or out of order, which `fifo-queue` forbids"

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        return observed(self._operations(random), self._ledger.add)

    def _operations(self, random: Random) -> Liftable:
        if self.run_mix.is_wide:
            changes = other_values(self.run_mix.takes, "enqueue"), sent_again("enqueue")
            return with_unusual(Tides(KEY, random.getrandbits(64)), random, *changes)
        kinds = [gen.repeat({"f": f, "key": KEY}) for f in self.functions]
        return numbered(gen.mix(kinds, random, weights=[3, 2]), "enqueue")

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return dequeues by all clients until the queue stays empty."""
        return self._drain(options, "final-dequeue")


class FifoQueue(_Queue):
    """The operations of `queue`, for a queue that delivers each message once, and in order."""

    name = "fifo-queue"
    summary = "as queue, and messages have to come out once and in order"
    model = "fifo-queue"
    functions = QueueWorkload.functions
    options = QueueWorkload.options
    same_operations_as = QueueWorkload.name
    cannot_show = "bugs that need equal messages, which `queue` sends"

    def generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        tides = Tides(KEY, random.getrandbits(64))
        return observed(
            with_unusual(tides, random, other_values(self.run_mix.takes, "enqueue")), self._ledger.add
        )

    def final_generator(self, options: Mapping[str, Any], random: Random) -> Liftable:
        """Return dequeues by all clients until the queue stays empty."""
        return self._drain(options, "dequeue")


@dataclass(frozen=True, slots=True)
class Drain(Operations):
    """Dequeues until one finds nothing although `patience` nanoseconds have passed without a message.

    It also ends if the same messages keep coming and no other does. The checker then names them.
    """

    patience: int
    last_message: int | None = None
    not_before: int = 0
    drained: bool = False
    last_new_message: int = 0
    deliveries: Counter[str] = field(default_factory=Counter)
    """How often each message came. All states of one drain share it."""
    f: str = "final-dequeue"
    owed: Callable[[], Collection[str]] = tuple
    longest: int = 0
    """The patience while a message is `owed`."""

    def next(self, context: Context) -> Answer:
        if self.drained:
            return None, self
        if context.time < self.not_before:
            return Pending(self.not_before), self
        following = replace(self, last_message=context.time) if self.last_message is None else self
        return context.invocation(self.f, KEY), following

    def after(self, done: Completion) -> Generator:
        """Schedule the next dequeue: at once after a message, and after a pause if there was none."""
        if self.last_message is None:
            return self
        if done.type == "ok" and done.value is not None:
            return self._after_message(repr(done.value), done.time)
        drained = done.type == "ok" and self._is_over(done.invocation.time - self.last_message)
        # The wait grows with the silence, so one client that can't connect hardly slows down the others.
        wait = min(done.time - self.last_message, round(RETRY_SECONDS * SECOND))
        return replace(self, not_before=done.time + wait, drained=self.drained or drained)

    def _is_over(self, silence: int) -> bool:
        return silence >= self.patience and (silence >= self.longest or not self.owed())

    def _after_message(self, message: str, now: int) -> Generator:
        self.deliveries[message] += 1
        last_new = now if self.deliveries[message] == 1 else self.last_new_message
        silence = now - last_new - STUCK_AFTER
        is_blocked = self.deliveries[message] >= MIN_REPEATS_OF_A_BLOCKER and silence >= self.patience
        # At full speed, the wait for a missing message would fill the history with repeats.
        not_before = now + round(RETRY_SECONDS * SECOND) if is_blocked else 0
        is_stuck = is_blocked and self._is_over(silence)
        return replace(
            self, last_message=now, not_before=not_before, drained=is_stuck, last_new_message=last_new
        )
