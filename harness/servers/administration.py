"""Performs maintenance, membership changes and the hooks after restarts, in the client process.

Each call of the adapter is retried on a new connection until it returns. A call that raised may still have
taken effect, so the adapter's methods must be idempotent.
"""

from __future__ import annotations

import json
import time
from concurrent.futures import Future
from itertools import count
from threading import Event, Lock, Thread
from typing import TYPE_CHECKING, Any

from .launch import blame, error_text
from .roles import clients_roles, method_of, roles_of
from .sessions import PROGRAMMING_ERRORS, Caller, Session

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from .adapter import ServerNode, Servers

RETRY_SECONDS = 0.2
MEMBERSHIP_SECONDS = 25.0
"""How long one step of a membership change is tried. The nemesis gives up an action after 30 s."""
GRACE_SECONDS = 10.0
"""How long at most a task is still tried after its window: other faults may have been in its way."""
RESULT_CHARACTERS = 200


class NotDoneError(Exception):
    """An administrative call never succeeded. The message is a sentence."""


class Administrator:
    """Carries out the actions `Maintain` and `ChangeMembers`. `served` are the nodes that clients use."""

    def __init__(
        self, adapter: Servers, nodes: Mapping[str, ServerNode], served: Sequence[ServerNode]
    ) -> None:
        self.terms: dict[str, int | None] = dict.fromkeys(nodes)
        """The term of each node that says it leads."""
        self._adapter, self._nodes, self._served = adapter, nodes, served
        self._removed: ServerNode | None = None
        self._changing = Lock()
        self._succeeded: set[str] = set()
        """The maintenance faults whose task has succeeded on some node."""
        self._tasks: dict[tuple[str, str], tuple[Event, Future[dict[str, Any]]]] = {}

    def route(self, node: ServerNode) -> ServerNode:
        """Return the node that a node's clients should use: itself, or the next one while it is removed."""
        if node != self._removed:
            return node
        return self._served[(self._served.index(node) + 1) % len(self._served)]

    def perform(self, order: Mapping[str, Any]) -> dict[str, Any]:
        """Carry out an action and return its outcome. It may block for many seconds.

        Raises:
            NotDoneError: the adapter's method did not succeed in time.
        """
        node = self._nodes[order["node"]]
        if order["action"] == "Restarted":
            system = type(self._adapter)
            is_late = _after(roles_of(system)[node.role].startup or system.startup)
            return self._repeat(str(method_of(system, "restarted", node.role)), lambda _: node, is_late)
        if order["action"] == "ChangeMembers":
            return {"remove": self._remove, "add": self._add, "await": self._await}[order["step"]](node)
        if order["stop"]:
            stop, outcome = self._tasks.pop((order["fault"], node.name))
            stop.set()
            return outcome.result()
        task = self._tasks[order["fault"], node.name] = (Event(), Future())
        Thread(target=self._maintain, args=(order, node, *task), daemon=True).start()
        return {}

    def _maintain(
        self, order: Mapping[str, Any], node: ServerNode, stop: Event, outcome: Future[dict[str, Any]]
    ) -> None:
        """Call a task once, or repeatedly. If it has succeeded nowhere by `stop`, it gets a little longer."""
        task, fault, every = self._adapter.maintenance_tasks[order["task"]], order["fault"], order["every"]
        successes: list[dict[str, Any]] = []
        deadline = float("inf")

        def is_late() -> bool:
            nonlocal deadline
            if stop.is_set():
                grace = 0 if fault in self._succeeded else min(2 * self._adapter.recovery, GRACE_SECONDS)
                deadline = min(deadline, time.monotonic() + grace)
            return time.monotonic() >= deadline

        def choose(_attempt: int) -> ServerNode:
            return (self._leader(task.role) or node) if task.on_leader else self.route(node)

        try:
            while not successes or (every is not None and not stop.wait(every)):
                successes.append(self._repeat(task.method, choose, is_late))
                self._succeeded.add(fault)
        except NotDoneError as error:
            if fault not in self._succeeded:
                outcome.set_exception(error)
                return
        outcome.set_result({**(successes[-1] if successes else {}), "successes": len(successes)})

    def _remove(self, node: ServerNode) -> dict[str, Any]:
        if not self._changing.acquire(timeout=MEMBERSHIP_SECONDS / 2):
            raise NotDoneError(f"{node.name} was not removed, because another node is still out.")
        try:
            outcome = self._ask_members("remove_node", node)
        except NotDoneError:
            self._changing.release()
            raise
        self._removed = node
        return outcome

    def _add(self, node: ServerNode) -> dict[str, Any]:
        return self._ask_members("add_node", node) if node == self._removed else {}

    def _await(self, node: ServerNode) -> dict[str, Any]:
        if node != self._removed:
            return {}
        try:
            ready = method_of(type(self._adapter), "ready", node.role) or "ready"
            return self._repeat(ready, lambda _: node, _after(MEMBERSHIP_SECONDS))
        finally:
            self._removed = None
            self._changing.release()

    def _ask_members(self, method: str, node: ServerNode) -> dict[str, Any]:
        """Ask the other nodes in turn, the leader first."""

        def choose(attempt: int) -> ServerNode:
            others = [each for each in self._served if each != node]
            return sorted(others, key=lambda each: each != self._leader())[attempt % len(others)]

        return self._repeat(method, choose, _after(MEMBERSHIP_SECONDS), node)

    def _leader(self, role: str = "") -> ServerNode | None:
        roles = (role,) if role else clients_roles(type(self._adapter))
        claims = {
            name: term
            for name, term in self.terms.items()
            if term is not None and self._nodes[name].role in roles
        }
        return self._nodes[max(claims, key=claims.__getitem__)] if claims else None

    def _repeat(
        self, method: str, choose: Callable[[int], ServerNode], is_late: Callable[[], bool], *arguments: Any
    ) -> dict[str, Any]:
        """Call a method until it succeeds, and return the evidence.

        Raises:
            NotDoneError: time is up, or the method has a mistake.
        """
        for attempt in count():
            node = choose(attempt)
            try:
                result = self._call(method, node, *arguments)
            except PROGRAMMING_ERRORS as error:
                raise NotDoneError(blame(type(self._adapter), method, error)) from error
            except BaseException as error:  # also CancelledError, as in an operation
                if is_late():
                    raise NotDoneError(
                        f"{method} never succeeded in {attempt + 1} attempts; the last, on {node.name}: "
                        f"{error_text(error).removesuffix('.')}."
                    ) from error
                time.sleep(RETRY_SECONDS)
            else:
                break
        return {"on": node.name, "attempts": attempt + 1, "result": _as_evidence(result)}

    def _call(self, method: str, node: ServerNode, *arguments: Any) -> Any:
        adapter = self._adapter
        timeout = max(adapter.timeout, adapter.recovery)
        call = Caller(timeout)
        session = Session(adapter, node, call, timeout)
        try:
            result = call(getattr(adapter, method), session.db(), *arguments)
        finally:
            session.disconnect()
            call.close()
        if result is False:
            raise RuntimeError(f"{method} returned False")
        return result


def _after(seconds: float) -> Callable[[], bool]:
    deadline = time.monotonic() + seconds
    return lambda: time.monotonic() >= deadline


def _as_evidence(result: Any) -> Any:
    """Return a result as it is if it is short JSON, or else the start of its text."""
    try:
        if len(json.dumps(result, allow_nan=False)) <= RESULT_CHARACTERS:
            return result
    except (TypeError, ValueError, RecursionError):
        pass
    return repr(result)[:RESULT_CHARACTERS]
