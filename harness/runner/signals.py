"""Catches the signals that ask a run to end, and passes them on afterwards."""

from __future__ import annotations

import contextlib
import signal
import threading
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..errors import ignoring_repeated_sigterm

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..spec.record import Outcome


_taken_signals: list[int] = []
"""The signals that `interrupts` has caught, and taken as a request to end a run."""


def noticing_interrupts() -> Callable[[], bool]:
    """Return a predicate for whether a run has caught a signal since this call.

    A series of runs needs that. A run's record doesn't show a signal that came as it was ending anyway.
    """
    before = len(_taken_signals)
    return lambda: len(_taken_signals) > before


def with_its_signal(outcome: Outcome) -> Outcome:
    """Return the outcome of a run, with the name of the signal that has interrupted it, if one has."""
    if outcome.interrupted and _taken_signals and not outcome.lost:
        return replace(outcome, signal=signal.Signals(_taken_signals[-1]).name)
    return outcome


@contextlib.contextmanager
def passing_interrupts_on() -> Iterator[None]:
    """Return a context that, on exit, raises again any signal that was caught inside it to end a run.

    A library should not swallow signals. So Ctrl-C still raises `KeyboardInterrupt`, and SIGTERM still ends
    the program, unless the program has its own handlers.
    """
    before = len(_taken_signals)
    try:
        yield
    finally:
        if threading.current_thread() is threading.main_thread() and len(_taken_signals) > before:
            number = _taken_signals[before]
            del _taken_signals[before:]
            signal.raise_signal(number)


@contextlib.contextmanager
def interrupts(*, at_once: bool = False) -> Iterator[Callable[[], bool]]:
    """Yield a predicate for whether SIGINT, SIGTERM or SIGHUP arrived; restore the handlers afterwards.

    The first signal asks a run to end in order, and the second interrupts whatever is under way. With
    `at_once`, the first does so. An ignored signal stays ignored, so that a script's background job survives
    Ctrl-C in the foreground. Only the main thread hears signals, so in any other the predicate stays false.
    """
    received: list[int] = []
    if threading.current_thread() is not threading.main_thread():
        yield lambda: False
        return

    @ignoring_repeated_sigterm
    def handle(number: int, _frame: object) -> None:
        received.append(number)
        _taken_signals.append(number)
        if at_once or len(received) > 1:
            raise KeyboardInterrupt

    ending = [getattr(signal, name) for name in ("SIGINT", "SIGTERM", "SIGHUP") if hasattr(signal, name)]
    not_ignored = [number for number in ending if signal.getsignal(number) is not signal.SIG_IGN]
    old_handlers = {number: signal.signal(number, handle) for number in not_ignored}
    try:
        yield lambda: bool(received)
    finally:
        for number, handler in old_handlers.items():
            signal.signal(number, handler)
