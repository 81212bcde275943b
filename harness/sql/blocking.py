"""Tells a statement that waits for a lock from one that is only slow.

The server is asked, if it can tell. Otherwise a statement counts as blocked once it has taken several times
as long as the slowest kind of statement does alone.

That time is called `patience` here. The time limits:

    patience           four times the slowest kind of statement, writes and commits included; at least 0.15 s,
                       or 0.01 s in the later trials
    a wait for a lock  eight times the patience; at least 2 s in MySQL
    a statement that the server says is not blocked
                       3 s more than the patience; then the trial doesn't count
    any answer         30 s; then the statement is cancelled, and the command gives up
"""

from __future__ import annotations

import time
from collections import deque
from concurrent.futures import wait
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from concurrent.futures import Future

    from .connection import Answer, Connection

PATIENCE_FACTOR = 4
MIN_PATIENCE_SECONDS, CAREFUL_PATIENCE_SECONDS = 0.01, 0.15
"""The least time that a statement gets to answer before it counts as blocked.

The second applies to the standard trials of anomalies and to witnesses, and the first to all other trials.
"""
MIN_PAUSE_SECONDS = 0.003
"""The least wait before the server is asked whether a statement is blocked, and between two such queries."""
SLOW_SECONDS = 3.0
"""The extra seconds that an overdue statement is awaited, while the server says that it is not blocked."""
RECENT_STATEMENTS = 9
"""How many recent statements the latency is estimated from: those that refill the table for three trials."""


class Blocking:
    """Tracks how fast a database answers, to tell a statement that waits for a lock from a slow one.

    `admin` is the connection on which the server is asked about blocked statements.
    """

    def __init__(self, admin: Connection) -> None:
        self._admin = admin
        self.query = ""
        """One of `Engine.blocked` that has proved to work."""
        self.usual = 0.0
        """The seconds of the slowest kind of statement, when we began."""
        self._recent = deque([0.0], RECENT_STATEMENTS)

    @property
    def latency(self) -> float:
        """The seconds that a statement may take without being blocked."""
        return max(self.usual, *self._recent)

    @property
    def pause(self) -> float:
        """The seconds to wait before asking the server whether a statement is blocked, and between asks."""
        return max(MIN_PAUSE_SECONDS, min(2 * self.usual, CAREFUL_PATIENCE_SECONDS))

    def patience(self, *, careful: bool) -> float:
        """Return the seconds after which a statement counts as blocked, if the server can't tell."""
        least = CAREFUL_PATIENCE_SECONDS if careful else MIN_PATIENCE_SECONDS
        return max(least, PATIENCE_FACTOR * self.latency)

    @contextmanager
    def timing(self) -> Iterator[None]:
        """Time a statement that nothing can block."""
        began = time.monotonic()
        yield
        self.note(time.monotonic() - began)

    def note(self, seconds: float) -> None:
        """Note how long a statement has taken that was not blocked."""
        self._recent.append(seconds)

    def count(self, query: str, table: str) -> int | None:
        """Return how many statements on a table wait for a lock, or None if the server doesn't say."""
        answer = self._admin.send(query.format(table=table))
        if not wait([answer], SLOW_SECONDS).done or answer.exception():
            return None
        rows = answer.result()
        return None if isinstance(rows, int) or not rows or rows[0][0] is None else int(rows[0][0])

    def confirm(self, answers: Collection[Future[Answer]], table: str, patience: float) -> bool:
        """Wait until each statement is answered or reported as blocked. Return whether that happened."""
        deadline = time.monotonic() + patience + SLOW_SECONDS
        while waiting := [each for each in answers if not each.done()]:
            blocked = self.count(self.query, table)
            if blocked is not None and blocked >= len(waiting):
                return True
            if blocked is None or time.monotonic() > deadline:
                return all(each.done() for each in answers)
            wait(answers, self.pause)
        return True
