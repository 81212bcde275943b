"""Client sessions: each operation takes effect once, however often it is sent (thesis 6.3; paper, 8).

A client that gets no answer retries, perhaps at another leader, although the first copy may be in the log.
Each server therefore keeps the answer to each session's last operation. That table is replicated state: every
node builds it from the same entries. A session has one operation open at a time, with increasing numbers, so
one answer is enough. A lower number is a late copy of an operation that its client has completed.

`self.sessions` is that table: for each client, the `msg_id` and the answer of its last operation. On a
leader, `leadership.clients` has the requests that wait for an answer, by their index in the log. A note
reports an event to the harness. `after=None` lets a note or a reply leave without waiting for the disk. A
step is the handling of one event, after which `end_step` calls `apply_committed`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import TEMPORARILY_UNAVAILABLE
from ..json_text import first_batch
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

    def replicate(self, leadership: Leadership, request: Request, operation: dict[str, Json]) -> None:
        """Append an operation to the log, or answer it if it was applied before (5.3; thesis 6.3).

        A copy of one that is in the log but not applied may be appended again: it will be recognised.
        """
        client, msg_id, _ = request
        if self.was_executed(client, msg_id):
            self.note("retried", client=client, msg_id=msg_id, after=None)
            self.answer_from_session(request)
        elif not self.waits_in_a_backlog(leadership, request):
            leadership.clients[self.propose(leadership, operation, client, msg_id)] = request

    def waits_in_a_backlog(self, leadership: Leadership, request: Request) -> bool:
        """Return whether a retried request should not be appended again, because the leader has a backlog.

        That is so if its first copy is still in the log, and the uncommitted entries plus another copy would
        not fit into one message. Each further message takes a round trip and delays all later answers, which
        makes more clients retry. The leader would fall behind for as long as they ask.
        """
        first_copy = next(
            (index for index, waiting in leadership.clients.items() if waiting == request), None
        )
        if first_copy is None:
            return False
        uncommitted = self.log.entries(self.commit_index + 1, self.limits.batch)
        with_copy = [*uncommitted, *self.log.entries(first_copy, 1)]
        return len(first_batch(with_copy[: self.limits.batch])) < len(with_copy)

    def propose(
        self, leadership: Leadership, operation: dict[str, Json], client: str | None = None, msg_id: int = 0
    ) -> int:
        """Append a client's or the server's own operation, and return its index (5.3).

        The server's own operations belong to no session, so they must be idempotent.
        """
        index = self.log.append(self.term, [client, msg_id, operation, self.clock.wall])
        self.await_flush(leadership)
        return index

    def was_executed(self, client: str, msg_id: int) -> bool:
        """Return whether an operation was already applied (thesis 6.3).

        An operation that the state machine answered with "try again" has not taken effect.
        """
        if client not in self.sessions:
            return False
        last, answer = self.sessions[client]
        last_took_effect = answer.get("code") != TEMPORARILY_UNAVAILABLE
        return msg_id < last or (msg_id == last and last_took_effect)

    def answer_from_session(self, request: Request) -> None:
        """Send the cached answer to a session's last operation. Ignore older ones (thesis 6.3)."""
        last, answer = self.sessions[request.client]
        if last == request.msg_id:
            self.reply(request, answer, after=None)
            self.note("answered", client=request.client, msg_id=last, type_=answer["type"], after=None)

    def apply_committed(self) -> None:
        """Apply committed entries in log order, and answer the waiting clients (5.3)."""
        first = self.applied_index + 1
        last = min(self.commit_index, self.applied_index + APPLY_LIMIT)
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
        """Cause a step, so that `end_step` applies more entries."""

    def execute(self, command: Json) -> None:
        """Apply one command to the state machine, unless it was before (thesis 6.3)."""
        # A new leader's empty entry, and a change of members, are not for the state machine.
        if command is None or is_configuration(command):
            return
        client, msg_id, operation, time = command
        if client is None:
            self.state_machine.apply(operation, time)
        elif self.was_executed(client, msg_id):
            self.note("retried", client=client, msg_id=msg_id, after=None)
        else:
            self.sessions[client] = (msg_id, self.state_machine.apply(operation, time))
