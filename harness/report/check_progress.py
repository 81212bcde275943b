"""The progress line of a long check."""

from __future__ import annotations

from contextlib import contextmanager
from threading import Event, Thread
from time import monotonic
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.checkers.budget import Budget

FIRST_UPDATE_SECONDS = 2.0
UPDATE_SECONDS = 0.5


@contextmanager
def telling(path: str, budget: Budget) -> Iterator[None]:
    """Show the progress of a file's check on standard error, once it takes longer than two seconds."""
    done = Event()
    teller = Thread(target=_tell, args=(path, budget, done), daemon=True)
    teller.start()
    try:
        yield
    finally:
        done.set()
        teller.join()


def _tell(path: str, budget: Budget, done: Event) -> None:
    began = monotonic()
    if done.wait(FIRST_UPDATE_SECONDS):
        return
    from .progress import LiveLine

    with LiveLine() as line:
        while True:
            elapsed = monotonic() - began
            limit = "" if budget.timeout is None else f" of at most {budget.timeout:g}"
            told = f"checking {path}: {elapsed:.0f}{limit} s; {budget.progress}"
            line.say(told.rstrip("; "), elapsed)
            if done.wait(UPDATE_SECONDS):
                return
