"""Sessions of a client library, in the client process: one connection and one thread each."""

from __future__ import annotations

import inspect
import json
import time
from contextlib import nullcontext, suppress
from dis import opname
from threading import Thread
from traceback import extract_tb
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import Complete
from splitbrain.systems.errors import ABORT, refusal
from splitbrain.systems.shortening import beginning_of

from ..errors import UsageError
from ..plugins.source_files import is_ours, source_of
from ..support.server_records import ADAPTERS_MISTAKE, INFERRED
from .adapter import Aborted, Failed
from .banks import BALANCE, PLAIN_BANK, READS
from .connections import Connections, claim_thread, is_caused_by
from .launch import blame, error_text
from .roles import clients_role, method_of
from .streams import Stream

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Awaitable, Callable, Coroutine
    from concurrent.futures import Future
    from contextlib import AbstractContextManager

    from .adapter import ServerNode, Servers

PROGRAMMING_ERRORS = (NameError, AttributeError, TypeError, ImportError, NotImplementedError)
"""Exceptions that usually indicate a mistake in the adapter, not a server error."""

ERRORS_OF_VALUES = (ValueError, KeyError, IndexError, ZeroDivisionError)
"""Exceptions by which the adapter's own code fails to parse a reply, as in `int("bar")`."""

WRITES = frozenset({"write", "put", "append", "delete", "add", "enqueue", "release"})
"""Operations that often have no result. Client libraries return all sorts of things for them."""

IGNORE_WRITE_RESULTS = frozenset(
    {
        *("register", "cas-register", "kv", "objects", "grow-set", "set-full", "g-set"),
        *("counter", "counter-bounds", "g-counter", "pn-counter"),
        *("queue", "fifo-queue", "priority-queue", "total-queue", "drained-queue"),
        *("mutex", "owned-mutex", "reentrant-lock", "fenced-lock", "lock"),
    }
)
"""The models, and workloads without one, that define no result for `WRITES`. All others get the result."""

REGISTERS = ("register", "read-write")
"""Workloads that write integers."""

BACKOFF_SECONDS = 0.1
"""An operation that raises is delayed until it has taken this long, or half of its timeout if that is less.

Otherwise the clients of a dead node would use up the run's whole rate.
"""

MAX_LINE_CHARACTERS = 120

UNCONNECTED: Any = object()


class Caller:
    """Calls methods of an adapter and waits for the result, whether they are `async` or not.

    Coroutines get an event loop on a thread of its own, which keeps running between calls: client libraries
    send heartbeats from background tasks.
    """

    def __init__(self, timeout: float) -> None:
        self.timeout = timeout
        self._loop: asyncio.AbstractEventLoop | None = None

    def __call__(self, method: Callable[..., Any], *arguments: Any) -> Any:
        result = method(*arguments)
        return self._await(result) if hasattr(result, "__await__") else result

    def _await(self, result: Awaitable[Any]) -> Any:
        import asyncio

        return self.submit(asyncio.wait_for(result, self.timeout)).result()

    def submit(self, coroutine: Coroutine[Any, Any, Any]) -> Future[Any]:
        """Start a coroutine on the event loop, without a timeout."""
        import asyncio

        if self._loop is None:
            self._loop = asyncio.new_event_loop()
            Thread(target=_run_loop, args=(self._loop,), daemon=True).start()
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop)

    def close(self) -> None:
        """Stop the event loop, if there is one."""
        if self._loop is not None:
            self._loop.call_soon_threadsafe(self._loop.stop)


def _run_loop(loop: asyncio.AbstractEventLoop) -> None:
    import asyncio

    claim_thread()
    with asyncio.Runner(loop_factory=lambda: loop) as runner:  # which cancels the tasks that are left
        runner.get_loop().run_forever()


class Session:
    """One connection to a node, made when it is first needed."""

    def __init__(
        self, adapter: Servers, node: ServerNode, call: Caller, timeout: float | None = None, model: str = ""
    ) -> None:
        self.node = node
        self.connecting: Callable[[float], AbstractContextManager[Any]] = nullcontext
        """Surrounds each attempt to connect, given its timeout, and may refuse it with `Failed`."""
        self.is_direct: bool | None = None
        """Whether a scenario needs its operations to reach this very node. None in any other run."""
        self.is_unused = False
        """Whether the connection was made too late for the last operation, which was therefore not sent."""
        self.may_reconnect = True
        """Whether the client may go on with a new connection. It may not if the old one can hold a lock."""
        self._has_served = False
        self._model = model or adapter.workload
        self._adapter = adapter
        self._call = call
        self._timeout = timeout or adapter.timeout
        self._db = UNCONNECTED
        self._connections = Connections(node.address)
        self._stream: Stream | None = None

    def db(self) -> Any:
        """Return the connection. Raises whatever the adapter's `connect` raises."""
        if self._db is UNCONNECTED:
            # `connect` serves every role that has a port. The hooks of any other get the node itself.
            usual = (
                "connect" if self.node.port or self.node.role == clients_role(type(self._adapter)) else None
            )
            method = method_of(type(self._adapter), "connect", self.node.role) or usual
            if self.is_direct and self._adapter.finds_the_leader():
                method = "connect_directly"
            connect = getattr(self._adapter, method) if method else lambda node, _timeout: node
            self._connections.adopt_thread()
            with self.connecting(self._timeout):
                self._db = self._call(connect, self.node, self._timeout)
        return self._db

    @property
    def is_connected(self) -> bool:
        return self._db is not UNCONNECTED

    def disconnect(self) -> None:
        """Close the connection, if there is one."""
        self._follow(None)
        db, self._db = self._db, UNCONNECTED
        if db is not UNCONNECTED and db is not self.node:
            with suppress(Exception):  # it is usually broken already
                self._call(self._adapter.close, db)
        self._connections.end_session()

    def allow(self, seconds: float) -> None:
        """Raise the timeout of this client's calls to `seconds`, if that is over twice the current one.

        The connection is closed, since a client library is given its timeout when it connects.
        """
        if seconds > 2 * self._timeout:
            self.disconnect()
            self._timeout = self._call.timeout = self._adapter.timeout = seconds

    def _follow(self, events: Any) -> None:
        """Close the session's watch, and open another if `events` is an adapter's generator."""
        if self._stream is not None:
            self._stream.close()
        self._stream = None if events is None else Stream(events, self._call.submit)

    def _poll(self) -> Any:
        if self._stream is None:
            raise Failed("no watch is open")
        return self._stream.poll()

    def perform(self, f: str, key: Any, value: Any) -> Complete:
        """Carry an operation out, once, and return its outcome."""
        if self._has_served and not (self.is_connected or self.may_reconnect):
            # Only an unknown outcome ends a client. This one would go on as if it still held its lock.
            self._has_served = False
            return Complete("info", error="the connection was closed, with whatever the client held on it")
        outcome = self._perform(f, key, value)
        self._has_served |= outcome.type == "ok"
        if self.is_direct is False and self._adapter.finds_the_leader():  # so nobody knows who was asked
            return outcome._replace(fields={**outcome.fields, "node": ""})
        return outcome

    def _perform(self, f: str, key: Any, value: Any) -> Complete:
        adapter = self._adapter
        began = time.monotonic()
        name = "connect"
        outcome = "fail"  # nothing has been sent yet
        try:
            if f == "poll" and not hasattr(adapter, adapter.method_for(adapter.workload, f)):
                name = adapter.method_for(adapter.workload, "watch")
                return Complete("ok", self._poll())
            self._connections.begin()
            self.db()
            self.is_unused = time.monotonic() - began > adapter.timeout
            if self.is_unused:
                return Complete("fail", error="connecting took too long")
            name = adapter.method_for(adapter.workload, f)
            outcome = "info"
            call = self._call_bank if self._model == PLAIN_BANK else self._call_method
            return call(name, f, key, value)
        except Aborted as error:
            return Complete("fail", error=refusal(ABORT, self.node.name, error))
        except Failed as error:
            if is_caused_by(error, ConnectionError):
                self.disconnect()
            return Complete("fail", error=str(error) or "failed")
        except BaseException as error:  # noqa: BLE001  also CancelledError and SystemExit: the outcome is unknown
            time.sleep(max(0.0, began + min(BACKOFF_SECONDS, adapter.timeout / 2) - time.monotonic()))
            return self._after_error(error, name, outcome)

    def _call_method(self, name: str, f: str, key: Any, value: Any) -> Complete:
        """Carry an operation out with the adapter's method of that name."""
        values = value if f == "cas" else () if value is None else (value,)
        result = self._call(getattr(self._adapter, name), self._db, *(() if key is None else (key,)), *values)
        if f == "read" and self._adapter.workload in REGISTERS:
            _check_decoded(result)
        if f == "watch" and (inspect.isgenerator(result) or inspect.isasyncgen(result)):
            self._follow(result)
            result = None
        if f in WRITES:
            result = _write_result(result, self._model)
        return _completion(f, value, result)

    def _call_bank(self, name: str, f: str, key: Any, value: Any) -> Complete:
        """Carry out an operation of the workload `plain-bank` with the adapter's method `name`."""
        method = getattr(self._adapter, name)
        if f in READS and name == BALANCE:
            balances = {account: self._call(method, self._db, key, account) or 0 for account in value}
            return Complete("ok", balances)
        if f in READS:
            return _completion(f, value, self._call(method, self._db, key, value))
        result = self._call(method, self._db, key, *((value,) if f == "transfer" else value))
        if result is False:
            raise Aborted(f"{name} returned False")
        return result if isinstance(result, Complete) else Complete("ok", value)

    def _after_error(self, error: BaseException, method: str, outcome: str) -> Complete:
        fields = {}
        if self._connections.sent_nothing(error):
            fields = {INFERRED: True} if outcome != "fail" else {}
            outcome = "fail"
            # Only an unknown outcome brings a new session, and the library may be left in mid-request.
            self.disconnect()
        if isinstance(error, UsageError):
            return Complete("fail", error=str(error), fields={ADAPTERS_MISTAKE: True})
        scrub = self.node.endpoint.scrub if self.node.endpoint else str
        if isinstance(error, PROGRAMMING_ERRORS) or _is_slip(type(self._adapter), error):
            mistake = blame(type(self._adapter), method, error)
            if line := _failing_line(type(self._adapter), error):
                mistake = f"{mistake} The line is `{beginning_of(scrub(line), MAX_LINE_CHARACTERS)}`."
            return Complete(outcome, error=mistake, fields={ADAPTERS_MISTAKE: True})
        return Complete(outcome, error=error_text(error, scrub), fields=fields)


def _failing_line(adapter: type[Servers], error: BaseException) -> str:
    """Return the text of the last line of the user's adapter through which an error has passed, or ""."""
    files = {source_of(base) for base in adapter.__mro__[:-1] if not is_ours(base)}
    lines = [frame.line for frame in extract_tb(error.__traceback__) if frame.filename in files]
    return (lines[-1] or "") if lines else ""


def _is_slip(adapter: type[Servers], error: BaseException) -> bool:
    """Return whether an error, such as a `ValueError`, looks like a bug in the adapter's own code.

    It does if it is one of `ERRORS_OF_VALUES`, and arose in the adapter's file other than by a `raise`.
    """
    innermost = error.__traceback__
    if type(error) not in ERRORS_OF_VALUES or innermost is None:
        return False
    while innermost.tb_next is not None:
        innermost = innermost.tb_next
    code = innermost.tb_frame.f_code
    is_deliberate = opname[code.co_code[innermost.tb_lasti]] == "RAISE_VARARGS"
    return not is_deliberate and code.co_filename in map(source_of, adapter.__mro__)


def is_refusal(error: BaseException | None) -> bool:
    """Return whether an error says that a server was reached, and has turned the request down."""
    return isinstance(error, Failed) and not is_caused_by(error, ConnectionError)


def _check_decoded(result: Any) -> None:
    """Raise `TypeError` if an adapter's read returned a string of digits, such as "3" for 3.

    No client wrote that string, so a correct server would be reported as faulty.
    """
    if isinstance(result, str) and result.isdecimal():
        raise TypeError("read has to return an integer, not a string of digits")


def _write_result(result: Any, model: str) -> Any:
    """Return what to record of a write's result. None stands for the value that was written."""
    if isinstance(result, Complete):
        return result
    if model in IGNORE_WRITE_RESULTS:
        return None
    try:
        json.dumps(result, allow_nan=False)
    except (TypeError, ValueError):
        # A library's own object does no harm to a model that ignores it, and can't satisfy one that doesn't.
        return f"<{type(result).__name__}>"
    return result


def _completion(f: str, value: Any, result: Any) -> Complete:
    if isinstance(result, Complete):
        return result
    if f == "cas":
        if result not in (True, False):
            raise TypeError(f"cas has to return True or False, not {result!r}")
        return Complete("ok", value, fields={} if result else {"applied": False})
    if f == "acquire" and isinstance(result, bool):
        if not result:
            raise Aborted("the lock is taken")
        return Complete("ok", value)
    if result is None and f == "txn":
        # The invocation's reads are all null, which would be taken for what was read.
        raise TypeError("txn has to return its steps, with the values that it read")
    return Complete("ok", value if result is None else result)
