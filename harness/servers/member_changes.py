"""The steps of a change of membership (`ChangeMembers`), in the client process.

Among other faults, a cluster may confirm a removal, refuse it, or not answer. None of these is an error:

    confirmed   the node's folder may be emptied, and the node is added again
    refused     the node is still a member, and keeps its data
    no answer   it keeps its data too, but its membership is in doubt for the rest of the run

The judge excuses what a node in doubt may cause (`judging/rules/excuses.py`).
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from .adapter import Aborted, Failed
from .operator_calls import GaveUpError, NodeState, timer
from .roles import method_of
from .sessions import is_refusal

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .adapter import ServerNode
    from .operator_calls import Operator

MEMBERSHIP_SECONDS = 25.0
"""How long one step is tried at most."""


class MemberChanges:
    """Takes one node at a time out of the cluster. `served` are the nodes that clients use."""

    def __init__(self, operator: Operator, served: Sequence[ServerNode]) -> None:
        self._operator = operator
        self._served = served
        self._removed: ServerNode | None = None
        self._confirmation: dict[str, Any] = {}
        self._in_doubt: set[ServerNode] = set()
        self._not_back: ServerNode | None = None
        """A node that has lost its data, and did not join again. Its copy is missing, so no other may go."""

    def route(self, node: ServerNode) -> ServerNode:
        """Return the node to use in place of `node`: itself, or the next while it is out of the cluster."""
        if node != self._removed:
            return node
        return self._served[(self._served.index(node) + 1) % len(self._served)]

    def perform(
        self, step: str, node: ServerNode, within: float | None, through: str | None
    ) -> dict[str, Any]:
        """Carry out a step, and return its outcome.

        Raises:
            NotDoneError: the adapter has a mistake, or a node that was removed can't join again.
        """
        seconds = MEMBERSHIP_SECONDS if within is None else min(within, MEMBERSHIP_SECONDS)
        if through is not None:
            return self._ask_once(self._operator.nodes[through], node, seconds)
        if step == "request":
            return self._request(node, seconds)
        if step == "remove":
            return self._remove(node)
        if node != self._removed:
            return {}
        if step == "add":
            return self._ask_members("add_node", node, seconds)
        return self._await(node)

    def _ask_once(self, asked: ServerNode, node: ServerNode, seconds: float) -> dict[str, Any]:
        """Ask a node that a partition has cut off to remove `node`, once, and return the outcome.

        Even if it agrees, the removal is in doubt, since the other nodes may never hear of it.
        """
        try:
            answer = self._operator.repeat(
                "remove_node", lambda _: asked, lambda _: True, node, timeout=seconds
            )
        except GaveUpError as error:
            return {"why": str(error), "in_doubt": not isinstance(error.__cause__, Failed)}
        return {**answer, "in_doubt": True}

    def _request(self, node: ServerNode, seconds: float) -> dict[str, Any]:
        if absent := self._not_back or self._removed:
            return {"removed": False, "why": f"{absent.name} had not joined again."}

        def is_final(error: BaseException) -> bool:
            if not isinstance(error, Failed):
                self._in_doubt.add(node)
            return isinstance(error, Aborted)

        try:
            self._confirmation = self._ask_members("remove_node", node, seconds, is_final)
        except GaveUpError as error:
            return {"removed": False, "why": str(error)}
        self._removed = node
        self._in_doubt.discard(node)
        return {**self._confirmation, "removed": True}

    def _remove(self, node: ServerNode) -> dict[str, Any]:
        if node != self._removed:
            return {**self._request(node, MEMBERSHIP_SECONDS), "in_doubt": node in self._in_doubt}
        operator = self._operator
        if operator.adapter.leaders and operator.leader() != operator.nodes[self._confirmation["on"]]:
            # Some servers agree before the change is committed, so it may have been lost with that leader.
            # If it was not, an adapter may well raise, because there is no such member.
            with suppress(GaveUpError):
                self._confirmation = self._ask_members("remove_node", node, operator.adapter.recovery)
        return {**self._confirmation, "removed": True}

    def _await(self, node: ServerNode) -> dict[str, Any]:
        operator = self._operator
        is_late = self._patience(MEMBERSHIP_SECONDS)
        ready = method_of(type(operator.adapter), "ready", node.role) or "ready"

        def is_follower(error: BaseException | None) -> bool:
            return operator.followers_refuse and is_refusal(error)

        def gives_up(error: BaseException) -> bool:
            return is_follower(error) or operator.has_exited(node) or is_late()

        try:
            return operator.repeat(ready, lambda _: node, gives_up)
        except GaveUpError as error:
            if is_follower(error.__cause__):
                return {"on": node.name}
            self._not_back = node
            raise
        finally:
            self._removed = None

    def _ask_members(
        self,
        method: str,
        node: ServerNode,
        seconds: float,
        is_final: Callable[[BaseException], bool] = lambda _error: False,
    ) -> dict[str, Any]:
        """Ask the other nodes that run. Every second attempt goes to the leader, and so does the first."""
        operator = self._operator
        is_late = self._patience(seconds)
        peers = [peer for peer in self._served if peer != node]

        def choose(attempt: int) -> ServerNode:
            running = [peer for peer in peers if operator.states[peer.name] is NodeState.RUNNING] or peers
            if (leader := operator.leader()) is None or leader not in running:
                return running[attempt % len(running)]
            return running[attempt // 2 % len(running)] if attempt % 2 else leader

        return operator.repeat(method, choose, lambda error: is_final(error) or is_late(), node)

    def _patience(self, seconds: float) -> Callable[[], bool]:
        """Return a function that says whether to give up waiting for a change of membership.

        That is after `seconds`, or already after the system's `recovery` time if a node has exited, since the
        quorum may then be gone.
        """
        is_late = timer(seconds)
        had_time_to_recover = timer(self._operator.adapter.recovery)
        return lambda: (
            is_late() or (had_time_to_recover() and any(map(self._operator.has_exited, self._served)))
        )
