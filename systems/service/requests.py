"""Runs the operations of a service, in threads or on an event loop, and turns their results into answers."""

from __future__ import annotations

import importlib
import inspect
import time
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, TypeAlias

from ..crash import describe_crash
from ..errors import CRASH, TEMPORARILY_UNAVAILABLE, error_body
from ..shortening import beginning_of

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Callable, Coroutine

    from ..contract import Body, Json

    Handler: TypeAlias = Callable[[dict[str, Json]], Any]

CLIENT_HOST, CLIENT_ADDRESS = "client-host", "10.0.1.1"
"""The name and IP address of the simulated machine on which `Service.request` runs."""

MAX_ERROR_LENGTH = 300

_sent: ContextVar[list[bool]] = ContextVar("sent")
"""Holds whether the current request has sent anything. Its tasks and `asyncio.to_thread` inherit it."""


def note_sending() -> None:
    """Record that the current request, if there is one, is sending bytes."""
    _sent.get([False])[0] = True


def is_async(handler: Handler) -> bool:
    return inspect.iscoroutinefunction(inspect.unwrap(handler))


class OperationRunner:
    """Runs operations concurrently. `remote` says that they can take effect only through sockets."""

    def __init__(self, *, remote: bool) -> None:
        self._remote = remote
        self.loop: asyncio.AbstractEventLoop | None = None
        """Where coroutines run. Without it, each gets a thread and a loop of its own."""

    def run_loop(self, main: Coroutine[Any, Any, Any] | None = None, *, for_operations: bool = True) -> None:
        """Run `main` in an event loop that never ends."""

        async def forever() -> None:
            loop = _asyncio().get_running_loop()
            if for_operations:
                self.loop = loop
            if main is not None:
                await main
            await loop.create_future()

        _asyncio().run(forever())

    def wait_for_loop(self) -> None:
        while self.loop is None:
            time.sleep(0.001)

    def start(
        self,
        handler: Handler,
        operation: dict[str, Json],
        answer: Callable[[Body], object],
        start_thread: Callable[[Callable[[], object]], object],
    ) -> None:
        """Start an operation. `answer` gets the body of its answer."""

        async def as_task() -> None:
            _sent.set([False])
            try:
                body = _answer_body(operation, await handler(operation))
            except (Exception, _asyncio().CancelledError) as error:  # noqa: BLE001  it becomes the answer
                body = self._error_body(error)
            answer(body)

        def in_thread() -> None:
            _sent.set([False])
            try:
                result = handler(operation)
                if inspect.iscoroutine(result):
                    loop = self.loop
                    aio = _asyncio()
                    result = aio.run_coroutine_threadsafe(result, loop).result() if loop else aio.run(result)
                body = _answer_body(operation, result)
            except Exception as error:  # noqa: BLE001  as above
                body = self._error_body(error)
            answer(body)

        if (loop := self.loop) is not None and is_async(handler):
            loop.call_soon_threadsafe(lambda: loop.create_task(as_task()))
        else:
            start_thread(in_thread)

    def _error_body(self, error: BaseException) -> Body:
        if self._remote and not _sent.get()[0] and _was_refused(error):
            return error_body(TEMPORARILY_UNAVAILABLE, "connection refused")
        return error_body(CRASH, beginning_of(describe_crash(error), MAX_ERROR_LENGTH))


def _answer_body(operation: dict[str, Json], result: object) -> Body:
    if not isinstance(result, dict | None):
        raise TypeError(f"the operation returned {result!r}, not a dict such as {{'value': 1}}")
    return {"type": f"{operation['type']}_ok", **(result or {})}


def _was_refused(error: BaseException | None) -> bool:
    """Return whether a refused connection caused an exception. Client libraries wrap that in their own."""
    seen: list[BaseException] = []
    while error is not None and error not in seen:
        seen.append(error)
        error = error.__cause__ or error.__context__
    return any(isinstance(each, ConnectionRefusedError) for each in seen)


def _asyncio() -> Any:
    """Import asyncio on first use: every simulation imports this module, and that would take 30 ms."""
    return importlib.import_module("asyncio")
