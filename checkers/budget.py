"""Limits on time, memory and work, which every search checks in its innermost loop.

Searches that check the clock only between steps don't stop when one step explodes (porcupine #44, knossos
#6). So `spend` is cheap enough to be called for every configuration.

A near-linear algorithm makes a dozen passes over a million calls, each a tight loop. Checking the clock in
every iteration would cost more than the iteration, and checking between passes would be seconds late. `Watch`
checks every few thousand elements: a pass iterates over slices, a generator checks the budget before each
slice, and `itertools.chain` yields the elements with no Python code between them. Loops that aren't over a
sequence count their iterations. Sorting sorts slices first; merging them is a fraction of the work.

`Watch` counts no configurations, so an algorithm's result doesn't depend on how often it checked.
"""

from __future__ import annotations

import math
import sys
import time
from contextlib import AbstractContextManager, contextmanager
from itertools import chain
from operator import le
from typing import TYPE_CHECKING, Any, TypeVar

from splitbrain.limits import MEGABYTE, default_memory_limit
from splitbrain.limits import resident_megabytes as resident_megabytes  # noqa: PLC0414  exported

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence


GRACE_SECONDS = 0.3
"""The processor time allowed for finding a witness after the check's time has run out.

A limit on the number of calls would not be enough, since one step of a model may be slow.
"""
BRIEF_SECONDS, READING_SECONDS_PER_OPERATION = 0.5, 3e-6
"""The limit on all that follows a proved violation unasked: its witness, remarks, least bound and story.

Together they get the time of one more check, including the reading of the history, or half a second if that
is more. This is processor time, so that a busy machine prints the same. The check's own limits end it too.
"""
THOROUGH_SECONDS, THOROUGH_FACTOR, THOROUGH_SECONDS_PER_OPERATION = 8.0, 2.0, 1e-4
"""The same limit for a user who asks for an explanation: 8 s, twice the proof, and 0.1 ms per operation.

It is also the limit on a second look, which may withdraw the verdict.
"""
_CLOCK_EVERY = 256
_MEMORY_CHECK_SECONDS = 0.01
"""Seconds between two memory checks, each of which costs some microseconds."""


class BudgetExceeded(Exception):  # noqa: N818 - it ends a search, it isn't an error
    """A limit is reached; the message names it."""


class Progress:
    """The progress of a check. Another thread reads it, so it holds plain data."""

    __slots__ = (
        "_returns",
        "completed",
        "key",
        "keys",
        "lacked_memory",
        "ordered",
        "passed",
        "refuted",
        "watch",
    )

    def __init__(self) -> None:
        self.key = self.keys = 0
        """The number of the key being decided, and the number of keys."""
        self.ordered = self.completed = 0
        """How many of the completed operations are ordered."""
        self.refuted = False
        """Whether the check has failed and is now minimising the counterexample."""
        self.watch: Watch | None = None
        """The near-linear algorithm that last checked the budget."""
        self.passed = 0
        """The most completed calls of the current key that any search has put in order."""
        self.lacked_memory = False
        """Whether any part of the check has reached the limit on memory."""
        self._returns: Sequence[int] = ()

    def follow(self, returns: Sequence[int]) -> None:
        """Reset the count `passed` for a new key, which is identified by its list of return positions."""
        self._returns = returns
        self.passed = 0

    def advance(self, returns: Sequence[int], ordered: int) -> None:
        """Record that a search has put `ordered` completed calls in order.

        `passed` is updated only if `returns` is the list that was given to `follow`. A search of only a part
        of the key has a list of its own, and so doesn't count.
        """
        self.ordered = ordered
        if returns is self._returns:
            self.passed = max(self.passed, ordered)

    def __str__(self) -> str:
        if self.refuted:
            return "found invalid, minimising the witness"
        parts = [f"key {self.key:,} of {self.keys:,}"] if self.keys > 1 else []
        if self.completed:
            parts.append(f"{self.ordered:,} of {self.completed:,} operations ordered")
        elif self.watch is not None:
            parts.append(self.watch.progress())
        return ", ".join(parts)


class Budget:
    """A check's limits: on its time in seconds, on this process's memory in megabytes, and on its work.

    Work is counted in configurations, the states that a search visits, so that this limit doesn't depend on
    the machine. Without a limit on memory, `default_memory_limit` applies. Any other limit of None means no
    limit. With `is_brief`, what follows a violation gets little time (`follow_up`).
    """

    def __init__(
        self,
        timeout: float | None = None,
        max_memory_mb: float | None = None,
        clock: Callable[[], float] = time.monotonic,
        configurations: int | None = None,
        *,
        is_brief: bool = False,
    ) -> None:
        self.is_brief = is_brief
        self.timeout = timeout
        self.max_memory_mb = max_memory_mb
        self.progress = Progress()
        self.witnesses: int | None = None
        """If not None, the check ends at the first key that is not linearizable.

        With 1 that key gets a witness, and with 0 it gets none.
        """
        self.spent = 0
        """The number of search states visited so far."""
        self.followed_up = 0.0
        """The processor time that has been used under `follow_up` and `second_look`, in seconds."""
        self.proof_seconds = 0.0
        """The processor time of the proof that this budget follows, as far as it is known."""
        self.lacked_memory = False
        """Whether this budget has reached the limit on memory."""
        self._began = time.process_time()
        self._configurations = configurations
        self._most = sys.maxsize if configurations is None else configurations
        self._memory_due = -math.inf
        self._clock = clock
        self._deadline = None if timeout is None else clock() + timeout

    def spend(self) -> None:
        """Count one unit of work, which is one state visited by a search.

        Raises:
            BudgetExceeded: a limit is reached. Time and memory are checked every few hundred calls.
        """
        self.spent += 1
        if self.spent >= self._most:
            raise BudgetExceeded(f"the limit of {self._configurations} configurations")
        if self.spent % _CLOCK_EVERY == 0:
            self.check()

    def check(self) -> None:
        """Check the clock, and at most a hundred times a second the memory.

        Raises:
            BudgetExceeded: a limit is reached.
        """
        now = self._clock()
        if self._deadline is not None and now >= self._deadline:
            raise BudgetExceeded(f"the time limit of {self.timeout:g} s")
        if now >= self._memory_due:
            self.reserve(0)  # if it raises, so does the next call
            self._memory_due = now + _MEMORY_CHECK_SECONDS

    def reserve(self, size: int) -> None:
        """Check that `size` more bytes fit, before a step that takes them at once.

        Raises:
            BudgetExceeded: they don't.
        """
        limit = default_memory_limit() if self.max_memory_mb is None else self.max_memory_mb
        if resident_megabytes() + size / MEGABYTE > limit:
            self.lacked_memory = self.progress.lacked_memory = True
            raise BudgetExceeded(f"the memory limit of {limit:g} MB")

    def charge(self, configurations: int) -> None:
        """Count `configurations` units of work at once, and check the clock and the memory.

        Raises:
            BudgetExceeded: a limit is reached.
        """
        self.spent += configurations
        if self.spent >= self._most:
            raise BudgetExceeded(f"the limit of {self._configurations} configurations")
        self.check()

    @property
    def ended(self) -> bool:
        """Whether a limit is reached."""
        try:
            self.charge(0)
        except BudgetExceeded:
            return True
        return False

    @property
    def is_late(self) -> bool:
        """Whether the time limit is reached."""
        return self._deadline is not None and self._clock() >= self._deadline

    @property
    def is_counted(self) -> bool:
        """Whether there is a limit on work."""
        return self._configurations is not None

    @property
    def remaining(self) -> int:
        """How many more units of work (states visited by a search) the budget allows."""
        return self._most - self.spent

    def part(self, configurations: int) -> Budget:
        """Return a smaller budget for one attempt, with the same deadline and a limit on its work.

        The attempt may visit `configurations` search states, or fewer if this budget has fewer left. Pass the
        smaller budget to `absorb` afterwards.
        """
        left = None if self._configurations is None else self._configurations - self.spent
        share = Budget(None, self.max_memory_mb, self._clock)
        share.progress = self.progress
        share.timeout = self.timeout
        share._deadline = self._deadline
        share._configurations = share._most = configurations if left is None else min(configurations, left)
        return share

    def sooner(self, timeout: float | None) -> Budget:
        """Return a budget with this deadline, or one `timeout` seconds from now if that is earlier."""
        share = Budget(timeout, self.max_memory_mb, self._clock)
        share.progress = self.progress
        if self._deadline is not None and (share._deadline is None or self._deadline < share._deadline):
            share.timeout = self.timeout
            share._deadline = self._deadline
        return share

    def follow_up(self, seconds: float, operations: int, share: float = 1) -> AbstractContextManager[Budget]:
        """Give a step after a violation a `share` of the time that is left for all such steps.

        The proof took `seconds`, for so many `operations`. Every step that only adds words to a verdict
        takes its time from here.
        """
        # On a busy machine, the proof's seconds are more than its processor time.
        self.proof_seconds = min(seconds, time.process_time() - self._began - self.followed_up)
        brief = max(BRIEF_SECONDS, self.proof_seconds + READING_SECONDS_PER_OPERATION * operations)
        allowed = brief if self.is_brief else _thorough_seconds(seconds, operations)
        return self._for(share * (allowed - self.followed_up))

    def second_look(self, seconds: float, operations: int) -> AbstractContextManager[Budget]:
        """Give time to a step that may withdraw a verdict, with the arguments of `follow_up`.

        Its time counts against that of `follow_up`. It may take longer, since a haste would make the verdict
        depend on the speed of the machine.
        """
        return self._for(_thorough_seconds(seconds, operations))

    @contextmanager
    def _for(self, seconds: float) -> Iterator[Budget]:
        """Give a step `seconds` of processor time, unless this budget ends sooner."""

        def clock() -> float:
            return math.inf if self.ended else time.process_time()

        began = time.process_time()
        share = Budget(max(0.0, seconds), self.max_memory_mb, clock, is_brief=self.is_brief)
        share.proof_seconds = self.proof_seconds
        try:
            yield share
        finally:
            self.followed_up += time.process_time() - began

    def absorb(self, share: Budget) -> bool:
        """Add the work done under `share`, a smaller budget made from this one, to this budget's count.

        Returns whether one of this budget's limits is now reached.
        """
        self.spent += share.spent
        self._memory_due = min(self._memory_due, share._memory_due)
        return self.ended


def _thorough_seconds(seconds: float, operations: int) -> float:
    return THOROUGH_SECONDS + THOROUGH_FACTOR * seconds + THOROUGH_SECONDS_PER_OPERATION * operations


def with_grace(budget: Budget) -> Budget:
    """Return `budget`, or a new one of `GRACE_SECONDS` if `budget` is used up.

    This lets a violation that was found at the last moment still be explained.
    """
    return Budget(GRACE_SECONDS, clock=time.process_time) if budget.ended else budget


SLICE = 4096
"""Elements between two budget checks: some milliseconds of work."""
SORT_SLICE_ELEMENTS = 1 << 15
"""Elements that are sorted between two budget checks."""
SORTEDNESS_SAMPLES = 64
"""If this many evenly spaced elements of a list are in order, it is taken to be nearly sorted."""
T = TypeVar("T")


class Watch:
    """Checks the budget for one algorithm, and tracks the algorithm's progress."""

    __slots__ = ("_all", "_budget", "_doing", "_done", "_turns")

    def __init__(self, budget: Budget) -> None:
        self._budget = budget
        self._doing = "starting"
        self._done = self._all = self._turns = 0

    @property
    def budget(self) -> Budget:
        return self._budget

    def begin(self, doing: str, count: int = 0) -> None:
        """Begin a pass of `count` steps (0: not counted). `doing` describes it, as in "sorting the calls"."""
        self._doing = doing
        self._done = 0
        self._all = count
        self._turns += 1

    def over(self, row: Sequence[T], doing: str) -> Iterable[T]:
        """Begin a pass over a sequence, and yield its elements.

        Raises:
            BudgetExceeded: a limit is reached. Every method that checks the budget may raise this.
        """
        count = len(row)
        if count > SLICE:
            self.begin(doing, count)
            return chain.from_iterable(self._slices(row))
        # There may be a million small keys, so avoid every unneeded call.
        self._doing = doing
        self._done = count
        self._all = count
        self._turns += count + 1
        if self._turns >= SLICE:
            self.look()
        return row

    def part(self, row: Sequence[T]) -> Iterable[T]:
        """Yield the elements of `row`, counting them as progress of the current loop and checking the budget.

        Unlike `over`, this doesn't start a new phase in the progress report.
        """
        if len(row) > SLICE:
            return chain.from_iterable(self._slices(row))
        self._done += len(row)
        self.turn(len(row))
        return row

    def _slices(self, row: Sequence[T]) -> Iterator[Sequence[T]]:
        for start in range(0, len(row), SLICE):
            self.look()
            part = row[start : start + SLICE]
            yield part
            self._done += len(part)

    def spend(self) -> None:
        """Count one unit of work against the budget, for a fast algorithm that has to do some searching."""
        self._budget.spend()

    def step(self) -> None:
        """Count one iteration of the current loop as progress, and check the budget now and then.

        This is for loops that can't use `over`, because they don't iterate over a sequence.
        """
        self._done += 1
        self.turn()

    def turn(self, count: int = 1) -> None:
        """Count `count` loop iterations and check the budget now and then, without reporting progress."""
        self._turns += count
        if self._turns >= SLICE:
            self.look()

    def look(self) -> None:
        """Check the budget now."""
        self._turns = 0
        self._budget.progress.watch = self
        self._budget.check()

    def sort(self, row: list[T], key: Callable[[T], Any] | None = None) -> None:
        if len(row) > SORT_SLICE_ELEMENTS and not _is_nearly_sorted(row, key):
            for start in range(0, len(row), SORT_SLICE_ELEMENTS):
                self.look()
                part = slice(start, start + SORT_SLICE_ELEMENTS)
                row[part] = sorted(row[part], key=key)  # type: ignore[type-var, arg-type]
            self.look()
        row.sort(key=key)
        self._turns += len(row)

    def progress(self) -> str:
        """Describe the algorithm's current pass and how far it has got."""
        return f"{self._doing} ({self._done} of {self._all})" if self._all else self._doing


def _is_nearly_sorted(row: Sequence[T], key: Callable[[T], Any] | None) -> bool:
    """Return whether evenly spaced elements are in order. Such a list sorts fast without slicing."""
    sample = row[:: len(row) // SORTEDNESS_SAMPLES]
    keys: Sequence[Any] = sample if key is None else list(map(key, sample))
    return all(map(le, keys, keys[1:]))
