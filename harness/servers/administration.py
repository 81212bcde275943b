"""Performs maintenance, membership changes and the hooks after restarts, in the client process."""

from __future__ import annotations

from collections import Counter
from concurrent.futures import Future
from inspect import signature
from random import Random
from threading import Event, Thread
from time import monotonic_ns
from typing import TYPE_CHECKING, Any

from .member_changes import MemberChanges
from .operator_calls import NodeState, NotDoneError, Operator, timer
from .roles import method_of, roles_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from .adapter import ServerNode, Servers

GRACE_SECONDS = 10.0
"""The most seconds for which a maintenance task that has not succeeded is retried after its planned end.

Other faults may have been in its way.
"""


class Administrator:
    """Carries out the actions `Call`, `Maintain` and `ChangeMembers`. Clients use the nodes `served`."""

    def __init__(
        self, adapter: Servers, nodes: Mapping[str, ServerNode], served: Sequence[ServerNode], seed: int
    ) -> None:
        self._seed = seed
        self._calls: Counter[str] = Counter()
        self.operator = Operator(adapter, nodes)
        self._adapter = adapter
        self._members = MemberChanges(self.operator, served)
        self._succeeded: set[str] = set()
        """The maintenance faults whose task has succeeded on some node."""
        self._tasks: dict[tuple[str, str], tuple[Event, Future[dict[str, Any]]]] = {}

    def route(self, node: ServerNode) -> ServerNode:
        """Return the node that a node's clients should use: itself, or the next one while it is removed."""
        return self._members.route(node)

    def perform(self, order: Mapping[str, Any]) -> dict[str, Any]:
        """Carry out an action and return its outcome. It may block for many seconds.

        Raises:
            NotDoneError: the adapter's method did not succeed in time.
        """
        node = self.operator.nodes[order["node"]]
        if order["action"] == "Restarted":
            return self._call_hook(node)
        if order["action"] == "ChangeMembers":
            return self._members.perform(order["step"], node, order["within"], order["through"])
        if order["action"] == "Call":
            is_late = timer(GRACE_SECONDS)
            made = self._call(order["method"], lambda _: node, lambda _: is_late(), *order["arguments"])
            return {**made, "successes": 1, "calls": [_timed(made)]}
        if order["stop"]:
            stop, outcome = self._tasks.pop((order["fault"], node.name))
            stop.set()
            return outcome.result()
        task = self._tasks[order["fault"], node.name] = (Event(), Future())
        Thread(target=self._maintain, args=(order, node, *task), daemon=True).start()
        return {}

    def _call(
        self,
        method: str,
        choose: Callable[[int], ServerNode],
        gives_up: Callable[[BaseException], bool],
        *arguments: Any,
    ) -> dict[str, Any]:
        """Call a method until it succeeds, with a source of randomness if it asks for one."""
        function = getattr(self._adapter, method, None)
        if not callable(function):
            raise NotDoneError(f"The adapter of {self._adapter.name} has no method {method}.")
        self._calls[method] += 1
        random = Random(f"{self._seed}/{method}/{self._calls[method]}")
        wanted = random if "random" in signature(function).parameters else None
        return self.operator.repeat(method, choose, gives_up, *arguments, random=wanted)

    def _call_hook(self, node: ServerNode) -> dict[str, Any]:
        system = type(self._adapter)
        operator = self.operator
        is_late = timer(roles_of(system)[node.role].startup or system.startup)
        hook = str(method_of(system, "restarted", node.role))
        return operator.repeat(hook, lambda _: node, lambda _: is_late() or operator.has_exited(node))

    def _maintain(
        self, order: Mapping[str, Any], node: ServerNode, stop: Event, outcome: Future[dict[str, Any]]
    ) -> None:
        """Call an adapter's maintenance method until it succeeds, and repeat it if the order has `every`.

        If it has succeeded on no node when `stop` is set, it gets a grace period. That period begins only
        when no other fault keeps its node stopped, and a node that has exited by itself gets none.
        """
        task = self._adapter.maintenance_tasks[order["task"]]
        fault = order["fault"]
        every = order["every"]
        operator = self.operator
        grace = min(2 * self._adapter.recovery, GRACE_SECONDS)
        successes: list[dict[str, Any]] = []
        last: dict[str, Any] = {}
        is_late: Callable[[], bool] | None = None

        def choose(_attempt: int) -> ServerNode:
            return (operator.leader(task.role) or node) if task.on_leader else self.route(node)

        def gives_up(_error: BaseException) -> bool:
            nonlocal is_late
            if not stop.is_set():
                return False
            state = operator.states[choose(0).name]
            if is_late is None or state is NodeState.STOPPED:
                is_late = timer(grace)
            is_hopeless = state is NodeState.EXITED and not task.on_leader
            return fault in self._succeeded or is_hopeless or is_late()

        try:
            while not successes or (every is not None and not stop.wait(every)):
                last = self._call(task.method, choose, gives_up)
                successes.append(_timed(last))
                self._succeeded.add(fault)
        except NotDoneError as error:
            if fault not in self._succeeded:
                outcome.set_exception(error)
                return
        outcome.set_result({**last, "successes": len(successes), "calls": successes})


def _timed(evidence: Mapping[str, Any]) -> dict[str, Any]:
    return {"time": monotonic_ns(), **evidence}
