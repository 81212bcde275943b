"""The progress line of a long check, or of another slow step."""

from __future__ import annotations

from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import cache
from threading import Event, Thread
from time import monotonic
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from splitbrain.checkers.budget import Budget

    from ..support.slow_steps import SlowStep
    from .progress import LiveLine

FIRST_UPDATE_SECONDS = 2.0
SLOW_STEP_SECONDS = 5.0
UPDATE_SECONDS = 0.5


def telling(path: str, budget: Budget) -> AbstractContextManager[None]:
    """Show the progress of a file's check on standard error, once it takes longer than two seconds."""

    def describe(elapsed: float) -> tuple[str, str]:
        limit = "" if budget.timeout is None else f" of at most {budget.timeout:g}"
        return f"checking {path}: {elapsed:.0f}{limit} s; {budget.progress}", ""

    return _showing(describe, FIRST_UPDATE_SECONDS)


def showing_steps() -> AbstractContextManager[None]:
    """Show each slow step of a block on standard error, once it takes longer than five seconds."""
    from ..support.slow_steps import shown_by

    return shown_by(_showing_step)


def _showing_step(step: SlowStep) -> AbstractContextManager[None]:
    return _showing(
        lambda elapsed: (f"{step.title}: {elapsed:.0f} s; {step.progress}", step.progress), SLOW_STEP_SECONDS
    )


@contextmanager
def _showing(describe: Callable[[float], tuple[str, str]], after: float) -> Iterator[None]:
    """Show a line of progress on standard error while a block runs, once it has taken `after` seconds.

    `describe` is called with the seconds so far. It returns the line and a state. If standard error is no
    terminal, a change of that state causes a new line to be written.
    """
    with ExitStack() as stack:

        @cache
        def line() -> LiveLine:
            from .progress import LiveLine  # most checks are over before they need it

            return stack.enter_context(LiveLine())

        def tell(elapsed: float) -> None:
            told, state = describe(elapsed)
            line().say(told.rstrip("; "), elapsed, state=state or None)

        with meanwhile(tell, after):
            yield


@contextmanager
def meanwhile(tell: Callable[[float], None], after: float) -> Iterator[None]:
    """While a block runs, call `tell` with its seconds twice a second, once it has taken `after` seconds."""
    done = Event()
    began = monotonic()

    def keep_telling() -> None:
        pause = after
        while not done.wait(pause):
            tell(monotonic() - began)
            pause = UPDATE_SECONDS

    teller = Thread(target=keep_telling, daemon=True)
    teller.start()
    try:
        yield
    finally:
        done.set()
        teller.join()
