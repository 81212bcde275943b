"""Keeps asking each node whether it leads, in the client process.

Faults need that to aim at the leader, and the judge compares the terms (`judging/elections.py`). A second
leader of a term may last only until it hears from the first, and some faults must hit a leader as soon as it
has won. So the nodes are asked more often around elections.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from .launch import error_text
from .sessions import Caller, Session

if TYPE_CHECKING:
    from collections.abc import Callable

    from .adapter import ServerNode
    from .operator_calls import Operator

POLL_SECONDS, ELECTION_POLL_SECONDS = 0.2, 0.03
"""The pause between two calls of `leads` on a node: usually, and while an election may be going on."""
REST_FACTOR = 10
"""During an election, the pause after a call of `leads` is at least this many times as long as the call.

It never exceeds `POLL_SECONDS`. So a slow `leads`, such as one that runs a command, keeps the usual pause.
"""
FOLLOWER_REST_SECONDS = 0.2


def term_in(answer: object) -> int | None:
    """Return the term in an answer of `leads`, True for a leader that names none, or None for a follower."""
    if answer is None or answer is False:
        return None
    if not isinstance(answer, int):
        raise TypeError(f"leads has to return a number, True or None, not {answer!r}")
    return answer


class LeaderWatch:
    """Polls each node for whether it is the leader, and passes the answers to `operator` and `report`."""

    def __init__(self, operator: Operator, report: Callable[[dict[str, Any]], None]) -> None:
        self._operator = operator
        self._report = report
        self._calm_from = 0.0

    def expect_election(self) -> None:
        """Poll for the leader more often during the next `recovery` seconds, since an election may come."""
        self._calm_from = time.monotonic() + self._operator.adapter.recovery

    def rest_as_follower(self, node: ServerNode, since: float) -> None:
        """Sleep briefly after a follower has refused an operation, if another node is known to lead.

        New operations go to idle clients, so this leaves more of them to the leader's clients.
        """
        operator = self._operator
        if operator.terms[node.name] is None and operator.leader() is not None:
            seconds = min(FOLLOWER_REST_SECONDS, operator.adapter.timeout / 4)
            time.sleep(max(0.0, since + seconds - time.monotonic()))

    def watch(self, node: ServerNode, method: str) -> None:
        """Ask one node for as long as the process lives."""
        adapter, terms = self._operator.adapter, self._operator.terms
        call = Caller(adapter.timeout)
        reported = 0.0
        session = Session(adapter, node, call)
        while True:
            asked = time.monotonic()
            try:
                answer = call(getattr(adapter, method), session.db())
                term = term_in(answer)
                said = f"returned {answer}"
            except BaseException as error:  # noqa: BLE001  a node that doesn't answer isn't known to lead
                term = None
                said = f"raised {error_text(error)}"
                session.disconnect()
            is_news, terms[node.name] = term != terms[node.name], term
            if is_news:
                self.expect_election()
            if is_news or asked >= reported + POLL_SECONDS:
                self._report({"leads": node.name, "term": term, "said": said})
                reported = asked
            time.sleep(self._pause(time.monotonic() - asked))

    def _pause(self, call_seconds: float) -> float:
        if time.monotonic() > self._calm_from:
            return POLL_SECONDS
        return min(max(ELECTION_POLL_SECONDS, REST_FACTOR * call_seconds), POLL_SECONDS)
