"""Clients: the mapping from operations to requests, and a session that retries each request.

A system declares its clients with `client = Requests("txn")`. An operation becomes one request with one
`msg_id`. The request is sent to one node at a time, as often as needed; each send is an attempt. A request
is identified by its session, `msg_id` and type, so a node can recognise a retry.

The outcome must never claim more than is known:

- *ok* as soon as any attempt is answered with the result, however late.
- `fail` only if no attempt can take effect, now or later: each one got a definite error or found the node
  unreachable. A single attempt that timed out, got an indefinite error or lost its connection leaves the
  operation in doubt, whatever other nodes answer.
- `info` at the deadline otherwise.

`errors.py` lists the definite errors. Refusals are counted against the attempts on the refusing node, so a
late refusal of the first attempt does not settle the second. The count assumes that the transport does not
duplicate client lines, which TCP guarantees. With duplication, a refused copy proves nothing about the other.

A retryable refusal (`again_on`, such as an aborted transaction) starts a new request with a new `msg_id`.
This requires that no earlier attempt is in doubt, because it could take effect in addition to the new one.

Some requests may be sent to only one node (`unrepeatable`): two nodes that both serve a write would apply it
twice, unless the system deduplicates across nodes. While an attempt of such a request is in doubt, the
session makes no other and waits for the answer until the deadline.

Each operation starts at the session's preferred node, so that clients of a minority try it first. Error 11
may name the `leader`, which is tried at once unless it was already tried since the last pause. All other
retries use exponential backoff, so nodes that refuse at once or redirect to each other cause no tight loop.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from .contract import (
    SECOND,
    CancelTimer,
    Client,
    ClientEffect,
    ClientEvent,
    Complete,
    Disconnected,
    Invoke,
    Received,
    Send,
    SetTimer,
    TimerFired,
    Unreachable,
)
from .errors import DEFINITE, TEMPORARILY_UNAVAILABLE, refusal

if TYPE_CHECKING:
    from collections.abc import Container, Mapping, Sequence

    from .contract import Body, Json

ATTEMPT_TIMEOUT = 0.35
"""Seconds that a node has to answer before the next one is asked (setting `attempt_timeout`)."""

FIRST_PAUSE_SECONDS = 0.01
MAX_PAUSE_SECONDS = 0.16
"""Seconds between a refusal and the next attempt; doubles from the first to the longest."""

WAKE = "wake"
_CANCEL_WAKE = CancelTimer(WAKE)

_new = tuple.__new__
"""Creates a named tuple at half the cost of calling its class."""


class Requests:
    """Says how a client turns operations into requests, for a system that is not a key-value store.

    By default, an operation `f` is sent as `{"type": f, "key": key, "value": value}`. Its result is the
    `value` of the answer, or the operation's own value if the answer has none. Override `request` and
    `result` to use another format.

    `Requests("read", "write")` names the operations that the system supports. Without names, it supports all.
    The keyword `again_on` lists the error codes after which the client tries again with a new request. The
    keyword `unrepeatable` lists the operations that must not be sent to a second node while the first node
    may still apply them.
    """

    def __init__(
        self, *functions: str, again_on: Sequence[int] = (), unrepeatable: Sequence[str] = ()
    ) -> None:
        self.functions = functions
        self.again_on = frozenset(again_on)
        self.unrepeatable = frozenset(unrepeatable)

    def __call__(
        self, name: str, nodes: Sequence[str], preferred: str, settings: Mapping[str, Json]
    ) -> SessionClient:
        return SessionClient(name, nodes, preferred, settings, self)

    def request(self, f: str, key: Json, value: Json) -> dict[str, Json]:
        """Return the request for an operation, without its `msg_id`.

        Raises:
            ValueError: there is no such operation.
        """
        if self.functions and f not in self.functions:
            raise ValueError(f"the client has no operation {f!r}; it has {', '.join(self.functions)}")
        return {"type": f, "key": key, "value": value}

    def result(self, f: str, value: Json, answer: Body) -> Complete | None:
        """Return the operation's completion, or None if the answer is not a result."""
        del f
        return None if answer["type"] == "error" else Complete("ok", answer.get("value", value))


class _Operation(NamedTuple):
    """The open operation and its request."""

    invoke: Invoke
    request: Mapping[str, Json]


class SessionClient(Client):
    """A client session that sends a system's requests.

    Settings: `attempt_timeout` in seconds.
    """

    insists_on: Container[str] = ()
    """The nodes that this client keeps retrying unless they redirect it.

    A run sets this to learn whether those nodes serve.
    """

    def __init__(
        self,
        name: str,
        nodes: Sequence[str],
        preferred: str,
        settings: Mapping[str, Json],
        requests: Requests,
    ) -> None:
        super().__init__(name, nodes, preferred, settings)
        self._requests = requests
        self._attempt_timeout = int(float(settings.get("attempt_timeout", ATTEMPT_TIMEOUT)) * SECOND)
        self._msg_id = 0
        self._operation: _Operation | None = None
        self._target = preferred
        self._pausing = False
        self._pause = 0
        self._asked: tuple[str, ...] = ()
        self._undecided: dict[str, int] = {}
        self._error: Json = None

    def step(self, event: ClientEvent, now: int) -> list[ClientEffect]:
        """Handle one event at steady time `now` and return the effects, in order.

        Raises:
            ValueError: the invoked operation has no request, or another operation is still open.
        """
        if type(event) is Received:
            return self._received(event.src, event.body, now)
        if type(event) is Invoke:
            return self._invoked(event, now)
        if type(event) is TimerFired:
            return self._woken(now)
        if type(event) is Unreachable:
            return self._unreachable(event, now)
        if type(event) is Disconnected:
            return self._disconnected(event.dest, now)
        raise ValueError(f"A client session can't handle the event {event!r}.")

    # Event handlers.

    def _invoked(self, invoke: Invoke, now: int) -> list[ClientEffect]:
        if self._operation is not None:
            raise ValueError(f"Session {self.name} has an operation open; end it before the next one.")
        self._begin_request(invoke)
        self._error = None
        self._asked = ()
        self._pause = int(FIRST_PAUSE_SECONDS * SECOND)
        return self._attempt(self.preferred, now)

    def _begin_request(self, invoke: Invoke) -> None:
        """Create a new request for the operation, with no attempts yet."""
        self._msg_id += 1
        body = self._requests.request(invoke.f, invoke.key, invoke.value)
        self._operation = _new(_Operation, (invoke, {**body, "msg_id": self._msg_id}))
        self._undecided = {}

    def _received(self, src: str, body: Body, now: int) -> list[ClientEffect]:
        """Handle an answer to any attempt of the open operation."""
        operation = self._operation
        if operation is None or body.get("in_reply_to") != self._msg_id:
            return []
        kind = body.get("type")
        if kind not in ("error", f"{operation.request['type']}_ok"):
            return []
        completion = self._requests.result(operation.invoke.f, operation.invoke.value, body)
        if completion is not None:
            return self._complete(completion)
        return self._refused(src, body, now) if kind == "error" else []

    def _refused(self, src: str, body: Body, now: int) -> list[ClientEffect]:
        """Handle a node's error reply, and retry if that can help.

        If the error is definite, the attempt is recorded as having had no effect.
        """
        code = body.get("code")
        self._error = refusal(code, src, body.get("text", ""))
        assert self._operation is not None
        if isinstance(code, int) and code in DEFINITE:
            self._settle(src)
            if code in self._requests.again_on:
                if self._undecided:
                    return self._complete(Complete("info", error=self._error))
                self._begin_request(self._operation.invoke)
                return self._rest(now)
            if code != TEMPORARILY_UNAVAILABLE and not self._undecided:
                return self._complete(Complete("fail", error=self._error))
        if src != self._target or self._pausing:
            return []
        leader = body.get("leader") if code == TEMPORARILY_UNAVAILABLE else None
        if leader in self.nodes and leader not in self._asked:
            return self._attempt(leader, now)
        return self._rest(now)

    def _unreachable(self, event: Unreachable, now: int) -> list[ClientEffect]:
        """Record that a request was never delivered, and so had no effect, and retry at another node.

        A late report about an earlier operation's request is ignored.
        """
        dest = event.dest
        if self._operation is None or event.msg_id not in (None, self._msg_id):
            return []
        self._settle(dest)
        self._error = f"{dest} is unreachable"
        return self._rest(now) if dest == self._target and not self._pausing else []

    def _disconnected(self, dest: str, now: int) -> list[ClientEffect]:
        """Handle a broken connection by retrying elsewhere. What was sent to `dest` may have taken effect."""
        if self._operation is None or dest != self._target or self._pausing:
            return []
        self._error = f"the connection to {dest} broke"
        return self._rest(now)

    def _woken(self, now: int) -> list[ClientEffect]:
        """Handle the timer: the deadline, the end of a pause, or an attempt's timeout."""
        if self._operation is None:
            return []
        if now >= self._operation.invoke.deadline:
            outcome = "info" if self._undecided else "fail"  # it fails only if every attempt was refused
            return self._complete(Complete(outcome, error=self._error or "timeout"))
        if not self._pausing:
            self._error = f"{self._target} did not answer in time"
        self._asked = ()
        if self._target in self.insists_on:
            return self._attempt(self._target, now)
        return self._attempt(self.nodes[(self.nodes.index(self._target) + 1) % len(self.nodes)], now)

    # Attempts and pauses.

    def _attempt(self, node: str, now: int) -> list[ClientEffect]:
        assert self._operation is not None
        if self._undecided and self._operation.invoke.f in self._requests.unrepeatable:
            self._pausing = False  # so that a late refusal resumes the retries
            return [self._wake_after(self._operation.invoke.deadline - now, now)]
        self._target = node
        self._pausing = False
        self._asked = (*self._asked, node)
        self._undecided[node] = self._undecided.get(node, 0) + 1
        return [
            _new(Send, (node, self._operation.request, None)),
            self._wake_after(self._attempt_timeout, now),
        ]

    def _rest(self, now: int) -> list[ClientEffect]:
        """Pause before the next attempt, longer each time within one operation."""
        pause = self._pause
        self._pause = min(2 * pause, int(MAX_PAUSE_SECONDS * SECOND))
        self._pausing = True
        return [self._wake_after(pause, now)]

    def _wake_after(self, delay: int, now: int) -> SetTimer:
        assert self._operation is not None
        return _new(SetTimer, (WAKE, max(0, min(delay, self._operation.invoke.deadline - now))))

    def _settle(self, node: str) -> None:
        """Record that one attempt on `node` definitely had no effect."""
        left = self._undecided.get(node, 0) - 1
        if left > 0:
            self._undecided[node] = left
        else:
            self._undecided.pop(node, None)

    def _complete(self, completion: Complete) -> list[ClientEffect]:
        self._operation = None
        return [_CANCEL_WAKE, completion]
