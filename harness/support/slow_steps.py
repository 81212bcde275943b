"""Lets work that may take long, such as judging a run of an hour, say what it is doing.

Nothing is shown unless a command has asked for it. Searches and campaigns have a progress line of their own,
and a user's program has none.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Iterator


@dataclass
class SlowStep:
    """What is being done, as in "judging RUN", and how far that has got."""

    title: str
    progress: str = ""


Display: TypeAlias = Callable[[SlowStep], AbstractContextManager[None]]

_display: ContextVar[Display | None] = ContextVar("display", default=None)


@contextmanager
def shown_by(display: Display | None) -> Iterator[None]:
    """During the block, show the progress of slow steps through `display`, or not at all if it is None."""
    token = _display.set(display)
    try:
        yield
    finally:
        _display.reset(token)


@contextmanager
def slow_step(title: str) -> Iterator[SlowStep]:
    """Mark a block as slow work whose `title` and progress may be shown. Nested steps are not shown."""
    step = SlowStep(title)
    display = _display.get()
    if display is None:
        yield step
        return
    with display(step), shown_by(None):
        yield step
