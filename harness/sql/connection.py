"""A database connection with a thread of its own, so that a statement can block while others go on."""

from __future__ import annotations

import re
from concurrent.futures import Future, wait
from contextlib import suppress
from queue import SimpleQueue
from threading import Thread
from typing import TYPE_CHECKING, Any, TypeAlias

from splitbrain.systems.shortening import beginning_of

from ..errors import UndecidedError, UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..servers.endpoints import Endpoint
    from .engines import Engine

Answer: TypeAlias = "Sequence[Sequence[Any]] | int"
"""The rows that a statement returned, or else how many it changed."""
STALL_SECONDS = 30.0
"""The longest that we wait for one answer."""
CANCEL_SECONDS = 5.0
"""How long to wait for an unfinished statement at the end, before cancelling it and again afterwards."""
ERROR_CHARACTERS = 300
_BELOW_THE_MESSAGE = re.compile(r"\n\s*(LINE \d+|DETAIL|HINT|CONTEXT|Is the server)\b.*", re.DOTALL)


class StatementError(Exception):
    """The database or its driver refused a statement. The message is one line, without the password."""

    is_conflict = False
    """Whether the engine blames another transaction for it."""


class Connection:
    """One session. Statements are executed in the order in which they are sent."""

    def __init__(self, engine: Engine, endpoint: Endpoint, *, commits_each: bool = False) -> None:
        """Connect. With `commits_each`, each statement is committed even if the driver has no autocommit.

        Raises:
            UsageError: the driver is missing, the endpoint is down, or it refuses the login.
        """
        self.endpoint = endpoint
        self._engine = engine
        self._db: Any = None
        self._queue: SimpleQueue[tuple[str | None, Future[Answer]]] = SimpleQueue()
        connected: Future[Answer] = Future()
        self._last = connected
        Thread(
            target=self._serve, args=(connected,), kwargs={"commits_each": commits_each}, daemon=True
        ).start()
        try:
            self.wait(connected)
        except StatementError as error:
            raise UsageError(f"Can't connect to {endpoint}: {error}.") from None

    def send(self, text: str | None) -> Future[Answer]:
        """Send a statement, or None to close the connection."""
        answer: Future[Answer] = Future()
        self._queue.put((text, answer))
        self._last = answer
        return answer

    def run(self, text: str) -> Answer:
        """Send a statement and wait for its answer, as `wait` does."""
        return self.wait(self.send(text))

    def rows(self, query: str) -> Sequence[Sequence[Any]]:
        """Run a query and return its rows. It raises the same errors as `wait`."""
        answer = self.run(query)
        return () if isinstance(answer, int) else answer

    def run_or_cancel(self, text: str, seconds: float = STALL_SECONDS / 2) -> Answer:
        """Run a statement, and cancel it after some time. A commit that waits for a standby then ends."""
        answer = self.send(text)
        self.finish(seconds)
        return self.wait(answer)

    def finish(self, seconds: float = CANCEL_SECONDS) -> None:
        """Wait a moment for the last statement, and then cancel it."""
        if not wait([self._last], seconds).done:
            self.cancel()
            wait([self._last], CANCEL_SECONDS)

    def cancel(self) -> None:
        """Ask the server to end the statement under way, without waiting for that."""

        def cancel() -> None:
            with suppress(Exception):  # the connection may be closed by now
                self._engine.cancel(self._db)

        Thread(target=cancel, daemon=True).start()

    def wait(self, answer: Future[Answer]) -> Answer:
        """Wait for the result of a statement that was sent, and return it.

        Raises:
            StatementError: the statement failed.
            UndecidedError: no answer came.
        """
        try:
            return answer.result(STALL_SECONDS)
        except TimeoutError:
            raise self.stalled() from None

    def stalled(self) -> UndecidedError:
        """Return the error for a statement that got no answer."""
        return UndecidedError(f"{self.endpoint} gave no answer within {STALL_SECONDS:g} s.")

    def roll_back(self, probe: str) -> None:
        """End the transaction, if one is open. `probe` is a query that tells whether the connection lives.

        Raises:
            UndecidedError: the connection is lost.
        """
        try:
            self.run("ROLLBACK")
        except StatementError:  # some engines have rolled back already, and complain
            try:
                self.run(probe)
            except StatementError as error:
                raise UndecidedError(f"The connection to {self.endpoint} was lost: {error}.") from None
            with suppress(StatementError):
                self.run("ROLLBACK")  # without autocommit, the probe has begun another

    def _serve(self, connected: Future[Answer], *, commits_each: bool) -> None:
        engine = self._engine
        has_committed = False
        try:
            db = self._db = engine.connect(self.endpoint)
            cursor = db.cursor()
        except Exception as error:  # noqa: BLE001  each driver has classes of its own
            connected.set_exception(self._scrubbed(error))
            return
        connected.set_result(0)
        text, answer = self._queue.get()
        while text is not None:
            try:
                result = engine.execute(db, cursor, text)
                if has_committed:
                    db.commit()
                elif commits_each:  # some drivers refuse it in autocommit mode, and others before a statement
                    has_committed = _succeeds(db, "commit")
                answer.set_result(result)
            except Exception as error:  # noqa: BLE001  as above
                if commits_each:
                    _succeeds(db, "rollback")
                answer.set_exception(self._scrubbed(error))
            text, answer = self._queue.get()
        for each in (cursor, db):
            _succeeds(each, "close")  # it may be broken already
        answer.set_result(0)

    def _scrubbed(self, error: Exception) -> StatementError:
        message = " ".join(_BELOW_THE_MESSAGE.sub("", self.endpoint.scrub(error)).split())
        message = beginning_of(message, ERROR_CHARACTERS).rstrip(".!")
        scrubbed = StatementError(message or type(error).__name__)
        scrubbed.is_conflict = self._engine.is_conflict(error)
        return scrubbed


def close_all(connections: Sequence[Connection]) -> None:
    """Close some connections at once, since one may wait for the locks of another. Cancel what still runs."""
    closed = {each.send(None): each for each in connections}
    late = wait(closed, CANCEL_SECONDS / 5).not_done
    for answer in late:
        closed[answer].cancel()
    wait(late, CANCEL_SECONDS)


def _succeeds(owner: Any, method: str) -> bool:
    try:
        getattr(owner, method)()
    except Exception:  # noqa: BLE001  each driver has classes of its own
        return False
    return True
