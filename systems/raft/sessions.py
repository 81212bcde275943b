"""Client sessions: each operation takes effect once, however often it is sent (thesis 6.3; paper, 8).

A client that hears nothing sends its operation again, perhaps to another leader, though the
first copy may be in the log. Each server therefore remembers the answer to each session's last operation.
That table is part of the replicated state: every node builds it from the same entries. A session has one
operation open at a time and numbers them upwards, so one answer is enough; a lower number is a late copy of
an operation that its client has long completed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import TEMPORARILY_UNAVAILABLE
from .log import is_configuration
from .replication import Replication

if TYPE_CHECKING:
    from ..contract import Json
    from ..node import Request
    from .leader_state import Leadership

APPLY_LIMIT = 1_000
"""Entries applied in one step: a node that comes back with a long log must not miss its heartbeats."""


class ClientSessions(Replication):
    """The rules of sessions, and the application of entries."""

    def replicate(self, led: Leadership, request: Request, operation: dict[str, Json]) -> None:
        """Append an operation to the log, or answer it if it was applied before (5.3; thesis 6.3).

        A copy of one that is in the log but not applied is appended again: it will be recognised.
        """
        client, msg_id, _ = request
        if self.was_executed(client, msg_id):
            self.note("retried", client=client, msg_id=msg_id, after=None)
            self.answer_from_session(request)
        else:
            led.clients[self.propose(led, operation, client, msg_id)] = request

    def propose(
        self, led: Leadership, operation: dict[str, Json], client: str | None = None, msg_id: int = 0
    ) -> int:
        """Append an operation, and return its index: a client's, or one of the server's own (5.3).

        The latter belongs to no session, so it has to be harmless if it is applied twice.
        """
        index = self.log.append(self.term, [client, msg_id, operation, self.clock.wall])
        self.await_flush(led)
        return index

    def was_executed(self, client: str, msg_id: int) -> bool:
        """Recognise an operation that was applied before, so that it isn't again (thesis 6.3).

        One that the state machine put off, with the error "try again", has yet to take effect.
        """
        last, answer = self.sessions.get(client, (0, {}))
        return msg_id < last or (msg_id == last and answer.get("code") != TEMPORARILY_UNAVAILABLE)

    def answer_from_session(self, request: Request) -> None:
        """Answer a session's last operation, again if need be; older ones nobody waits for (thesis 6.3)."""
        last, answer = self.sessions[request.client]
        if last == request.msg_id:
            self.reply(request, answer, after=None)
            self.note("answered", client=request.client, msg_id=last, type_=answer["type"], after=None)

    def apply_committed(self) -> None:
        """Apply committed entries in the order of the log, and answer who waits for them (5.3)."""
        first, last = self.applied_index + 1, min(self.commit_index, self.applied_index + APPLY_LIMIT)
        self.note("applied", first=first, digests=self.log.digests(first, last), term=self.term, after=None)
        waiting = self.leadership.clients if self.leadership is not None else {}
        for index in range(first, last + 1):
            self.execute(self.log.command_at(index))
            if index in waiting:  # at once: the session's next entry replaces the answer
                self.answer_from_session(waiting.pop(index))
        self.applied_index = last
        self.compact_log()
        if last < self.commit_index:
            self.timer("apply", delay=0)

    def when_apply(self) -> None:
        """Go on applying, at the end of this step."""

    def execute(self, command: Json) -> None:
        """Apply one command to the state machine, unless it was before (thesis 6.3)."""
        if command is None or is_configuration(command):
            return
        client, msg_id, operation, at = command
        if client is None:
            self.state_machine.apply(operation, at)
        elif self.was_executed(client, msg_id):
            self.note("retried", client=client, msg_id=msg_id, after=None)
        else:
            self.sessions[client] = (msg_id, self.state_machine.apply(operation, at))
