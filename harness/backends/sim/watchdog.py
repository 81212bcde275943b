"""Stops a simulation that does not end: a step that loops or blocks, or work that exceeds its time limit.

A step is a plain call, so only a signal can interrupt it. A timer ticks ten times a second, and each tick
inspects the stack. If it finds the same call of a node for `STEP_SECONDS`, the run is abandoned. This adds no
cost to a step. Time spent waiting for a CPU core is not counted, where Linux reports it.

A slow step can't be distinguished from an endless one, so the run is undecided, never a violation.

Signals reach only the main thread, so a simulation in another thread is not watched.
"""

from __future__ import annotations

import os
import signal
import threading
from contextlib import contextmanager, suppress
from io import FileIO
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import BaseNode, Client
from splitbrain.systems.crash import is_authors
from splitbrain.systems.external import External
from splitbrain.systems.interruptions import may_interrupt

from ...errors import UNKNOWN, HarnessError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType

TICK = 0.1
STEP_SECONDS = 3.0
VARIABLE = "SPLITBRAIN_STEP_SECONDS"
"""The environment variable that replaces `STEP_SECONDS`."""

SAMPLED = 0.5
"""The share of its time limit after which the stack of a step is sampled."""

CLEANING = 2.0
"""Seconds that an abandoned block gets for cleaning up before it is interrupted again."""

SLOW_MODULES = ("importlib._bootstrap", "bdb")
"""Modules that may hold up a step: an import, and a debugger."""

_watchers: list[Callable[[list[FrameType]], None]] = []


class StuckError(HarnessError):
    """A simulation was abandoned because it took too long. The message has the location."""

    exit_code = UNKNOWN


class _Stop(BaseException):
    """Unwinds the stack. It is not an `Exception`, so it is not mistaken for a crash of the node."""

    def __init__(self, watcher: object, sentence: str) -> None:
        super().__init__(sentence)
        self.watcher = watcher


class _StepWatcher:
    """Notices a call of a node or client that is still running after many ticks."""

    def __init__(self) -> None:
        self._limit = step_limit()
        self._call: FrameType | None = None
        self._spent = self._ticked = 0.0
        self._common: list[FrameType] = []
        self._lines: dict[FrameType, set[int]] = {}
        self.stopped = ""
        """Why the watchdog interrupted a step, if it did. The node may have hidden that by `except:`."""

    def __call__(self, stack: list[FrameType]) -> None:
        at, machine = _machine(stack)
        if self.stopped and machine is not None:
            raise _Stop(self, self.stopped)
        now = _available_time()
        before = self._ticked
        self._ticked = now
        if machine is None or stack[at] is not self._call:
            self._call = None if machine is None else stack[at]
            self._spent = 0.0
            self._common = []
            self._lines = {}
            return
        if getattr(machine, "launching", False) or any(_module(each) in SLOW_MODULES for each in stack[at:]):
            return
        # A long gap between ticks is a suspended process or a garbage collection.
        self._spent += min(now - before, 2 * TICK)
        if self._spent >= SAMPLED * self._limit:
            self._sample(stack[at:])
        if self._spent >= self._limit:
            self.stopped = self._sentence(machine)
            raise _Stop(self, self.stopped)

    def _sample(self, frames: list[FrameType]) -> None:
        """Take a sample of the stack, and keep only the frames that were in every sample so far.

        The innermost of those frames contains the endless loop.
        """
        self._common = [each for each in self._common or frames if each in frames]
        for frame in self._common:
            self._lines.setdefault(frame, set()).add(_line(frame))

    def _sentence(self, machine: BaseNode | Client) -> str:
        where = machine.waiting_for() if isinstance(machine, External) else ""
        if not where:
            frames = [each for each in self._common if is_authors(_module(each))] or self._common[-1:]
            places = [_place(each, self._lines[each]) for each in reversed(frames)]
            where = f"It loops or waits at {', called from '.join(places[:4])}"
        return (
            f"A step of {getattr(machine, 'name', 'a node')} did not end within {self._limit:g} s. {where}. "
            f"If it is only slow, set {VARIABLE}."
        )


@contextmanager
def watching_steps() -> Iterator[None]:
    """Abandon the block if a step of a node or client does not end.

    Raises:
        StuckError: a step did not end.
        UsageError: the environment variable is not a number of seconds.
    """
    watcher = _StepWatcher()
    with _watching(watcher):
        yield
    if watcher.stopped:
        raise StuckError(watcher.stopped)


@contextmanager
def watching_calls(name_of: Callable[[FrameType], str], least_seconds: float) -> Iterator[None]:
    """Abandon the block if a call for which `name_of` has a name does not end. This suits real runs too.

    Raises:
        StuckError: such a call took `least_seconds`, and longer than a step may.
    """
    limit = max(least_seconds, step_limit())
    call: FrameType | None = None
    spent = ticked = 0.0

    def watcher(stack: list[FrameType]) -> None:
        nonlocal call, spent, ticked
        before, ticked = ticked, monotonic()
        outermost = next(filter(name_of, stack), None)
        spent = spent + min(ticked - before, 2 * TICK) if outermost is call else 0.0
        call = outermost
        if call is not None and spent >= limit and not any(_module(each) in SLOW_MODULES for each in stack):
            frame = ([each for each in stack if is_authors(_module(each))] or stack)[-1]
            where = f"It loops or waits at {_place(frame, {_line(frame)})}"
            advice = f"If it is only slow, set {VARIABLE}."
            raise _Stop(watcher, f"{name_of(call)} did not return within {limit:g} s. {where}. {advice}")

    with _watching(watcher):
        yield


@contextmanager
def time_limit(is_over: Callable[[], bool], sentence: str) -> Iterator[None]:
    """Interrupt the block as soon as `is_over` returns true.

    Raises:
        StuckError: it was interrupted. The message is `sentence` followed by the running node's location.
    """
    again = 0.0

    def watcher(stack: list[FrameType]) -> None:
        nonlocal again
        if is_over() and monotonic() >= again:
            again = monotonic() + CLEANING
            at, machine = _machine(stack)
            frames = [each for each in stack[at:] if is_authors(_module(each))] if machine else []
            where = f" A node was at {_place(frames[-1], {_line(frames[-1])})}." if frames else ""
            raise _Stop(watcher, sentence + where)

    with _watching(watcher):
        yield


def after(seconds: float) -> Callable[[], bool]:
    """Return a predicate that is true after `seconds`, not counting time spent waiting for a core."""
    end = _available_time() + seconds
    return lambda: _available_time() >= end


@contextmanager
def _watching(watcher: Callable[[list[FrameType]], None]) -> Iterator[None]:
    has_timer = hasattr(signal, "SIGALRM") and signal.getsignal(signal.SIGALRM) is not None
    if not has_timer or threading.current_thread() is not threading.main_thread():
        yield
        return
    try:
        with _ticking():
            _watchers.append(watcher)
            try:
                yield
            finally:
                _watchers.remove(watcher)
    except _Stop as stop:
        if stop.watcher is not watcher:
            raise
        raise StuckError(str(stop)) from None


@contextmanager
def _ticking() -> Iterator[None]:
    """Start the timer unless it is running. An earlier timer, such as pytest-timeout's, still fires."""
    if _watchers:
        yield
        return
    left, interval = signal.setitimer(signal.ITIMER_REAL, 0)
    due = monotonic() + left if left else None

    def tick(number: int, frame: FrameType | None) -> None:
        nonlocal due
        stack = _stack_of(frame)
        if not may_interrupt(stack):
            return
        if due is not None and monotonic() >= due and callable(previous):
            due = monotonic() + interval if interval else None
            previous(number, frame)
        for watcher in _watchers:
            watcher(stack)

    previous = signal.signal(signal.SIGALRM, tick)
    signal.setitimer(signal.ITIMER_REAL, TICK, TICK)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        _watchers.clear()
        signal.signal(signal.SIGALRM, previous)
        if due is not None:
            signal.setitimer(signal.ITIMER_REAL, max(due - monotonic(), 1e-6), interval)


class _Terminated(BaseException):
    """SIGTERM arrived."""


@contextmanager
def unwinding_on_termination() -> Iterator[None]:
    """Where SIGTERM would end the process at once, let the block clean up first.

    That is how a search ends its worker processes, whose nodes may own programs and folders.
    """
    main = threading.current_thread() is threading.main_thread()
    if not main or signal.getsignal(signal.SIGTERM) is not signal.SIG_DFL:
        yield
        return

    def unwind(_number: int, _frame: FrameType | None) -> None:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        raise _Terminated

    signal.signal(signal.SIGTERM, unwind)
    try:
        yield
    finally:
        if signal.signal(signal.SIGTERM, signal.SIG_DFL) is not unwind:
            signal.raise_signal(signal.SIGTERM)


def step_limit() -> float:
    """Return how many seconds a step may take.

    Raises:
        UsageError: the environment variable is not a number of seconds.
    """
    text = os.environ.get(VARIABLE)
    if not text:
        return STEP_SECONDS
    with suppress(ValueError):
        if float(text) > 0:
            return float(text)
    raise UsageError(f"{VARIABLE} must be a positive number of seconds, not {text!r}.")


def _available_time() -> float:
    """Return a steady time in seconds that stands still while this thread waits for a core."""
    try:
        with FileIO("/proc/thread-self/schedstat") as file:
            return monotonic() - int(file.readall().split()[1]) / 1e9
    except (OSError, ValueError, IndexError):
        return monotonic()


def _stack_of(frame: FrameType | None) -> list[FrameType]:
    """Return a frame and its callers, the outermost first."""
    stack = []
    while frame is not None:
        stack.append(frame)
        frame = frame.f_back
    return stack[::-1]


def _machine(stack: list[FrameType]) -> tuple[int, Any]:
    """Return the position of the outermost call of a node or client, and that node or client."""
    for at, frame in enumerate(stack):
        code = frame.f_code
        if code.co_name in ("step", "__init__") and code.co_argcount:
            owner = frame.f_locals.get(code.co_varnames[0])
            if isinstance(owner, BaseNode | Client):
                return at, owner
    return 0, None


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))


def _line(frame: FrameType) -> int:
    return frame.f_lineno or frame.f_code.co_firstlineno  # the jump back of some loops has no line


def _place(frame: FrameType, lines: set[int]) -> str:
    span = f"line {min(lines)}" if len(lines) == 1 else f"lines {min(lines)} to {max(lines)}"
    return f"{Path(frame.f_code.co_filename).name}, {span}, in {frame.f_code.co_name}"
