"""A database connection with a thread of its own, so that a statement can block while others go on."""

from __future__ import annotations

from concurrent.futures import Future
from contextlib import suppress
from queue import SimpleQueue
from threading import Thread
from typing import TYPE_CHECKING, Any, TypeAlias

from ..errors import UndecidedError, UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..support.guests import Endpoint
    from .engines import Engine

Answer: TypeAlias = "Sequence[Sequence[Any]] | int"
"""The rows that a statement returned, or else how many it changed."""
STALL_SECONDS = 30.0
"""The longest that we wait for one answer."""


class StatementError(Exception):
    """The database or its driver refused a statement. The message is one line, without the password."""


class Connection:
    """One session. Statements are executed in the order in which they are sent."""

    def __init__(self, engine: Engine, endpoint: Endpoint, *, commits_each: bool = False) -> None:
        """Connect. With `commits_each`, each statement is committed even if the driver has no autocommit.

        Raises:
            UsageError: the driver is missing, the endpoint is down, or it refuses the login.
        """
        self.endpoint = endpoint
        self._queue: SimpleQueue[tuple[str | None, Future[Answer]]] = SimpleQueue()
        connected: Future[Answer] = Future()
        Thread(
            target=self._serve, args=(engine, connected), kwargs={"commits_each": commits_each}, daemon=True
        ).start()
        try:
            self.wait(connected)
        except StatementError as error:
            raise UsageError(f"Can't connect to {endpoint}: {error}.") from None

    def send(self, text: str | None) -> Future[Answer]:
        """Send a statement, or None to close the connection."""
        answer: Future[Answer] = Future()
        self._queue.put((text, answer))
        return answer

    def run(self, text: str) -> Answer:
        """Send a statement and wait for its answer, as `wait` does."""
        return self.wait(self.send(text))

    def wait(self, answer: Future[Answer]) -> Answer:
        """Return an answer.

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

    def _serve(self, engine: Engine, connected: Future[Answer], *, commits_each: bool) -> None:
        try:
            db = engine.connect(self.endpoint)
            cursor = db.cursor()
        except Exception as error:  # noqa: BLE001  each driver has classes of its own
            connected.set_exception(self._scrubbed(error))
            return
        commits_each = commits_each and _succeeds(db, "commit")  # some refuse it in autocommit mode
        connected.set_result(0)
        text, answer = self._queue.get()
        while text is not None:
            try:
                result = engine.execute(db, cursor, text)
                if commits_each:
                    db.commit()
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
        first, *_ = self.endpoint.scrub(error).strip().splitlines() or [type(error).__name__]
        return StatementError(first.rstrip(".!"))


def _succeeds(owner: Any, method: str) -> bool:
    try:
        getattr(owner, method)()
    except Exception:  # noqa: BLE001  each driver has classes of its own
        return False
    return True
