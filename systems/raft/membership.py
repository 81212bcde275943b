"""Membership changes, one server at a time (Ongaro's thesis, sections 4.1 to 4.4).

An administrator asks the leader to add or remove a server, and is answered when the new configuration is
committed. A server is added only after it has caught up; otherwise it would count for majorities long before
it can acknowledge anything. Changes are not queued: while one is in progress, or before a change is safe, the
next gets a definite refusal.

A new server catches up in rounds. Each sends it the log as it was when the round began. The server is added
after a round that took less than an election timeout, and given up after ten that took longer.

A leader changes nothing before an entry of its own term is committed. The thesis lacks this rule; its author
published it in 2015 (raft-dev, "bug in single-server membership changes"). Without it two leaders may each
derive a configuration from the same old one. These differ by two servers and can have disjoint majorities.

The leader keeps the server that is catching up in `leadership.newcomer`, and the request that awaits its
answer in `leadership.change`. `settle_change` runs after each event, and answers it. `leadership.start` is
the first index of the leader's term. `leadership.round` is no catch-up round: it numbers the leader's
broadcasts, and one is confirmed once a majority has answered it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..errors import PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE
from .leader_state import Change, Leadership, Newcomer
from .log import configuration_command
from .replication import Replication

if TYPE_CHECKING:
    from collections.abc import Collection

    from ..node import Request

CATCH_UP_ROUNDS = 10
"""Rounds within which a new server must catch up (thesis 4.2.1)."""


class Membership(Replication):
    """The rules of membership changes."""

    administration: Collection[str] = ("add_server", "remove_server")

    def setup(self) -> None:
        super().setup()
        self.noted_configuration_index = 0

    # Requests.

    def serve_add_server(self, request: Request, server: str) -> None:
        """Start catching up a new server, as a non-voter (thesis 4.2.1)."""
        leadership = self.leadership_for_change(request)
        if leadership is None:
            return
        if server in self.configuration.members:
            self.confirm_unchanged(leadership, request)
        elif server not in self.peers:
            self.refuse_change(request, PRECONDITION_FAILED, f"there is no server {server!r}")
        else:
            leadership.newcomer = Newcomer(server, request, self.log.last_index, self.clock.steady)
            self.follow_members(leadership)
            # Ignore answers to earlier broadcasts: they may be from a machine that this one replaced.
            leadership.followers[server].first_round = leadership.round + 1
            self.broadcast(heartbeat=True)

    def serve_remove_server(self, request: Request, server: str) -> None:
        """Append a configuration without the server (thesis 4.1)."""
        leadership = self.leadership_for_change(request)
        if leadership is None:
            return
        remaining = tuple(member for member in self.configuration.members if member != server)
        if remaining == self.configuration.members:
            self.confirm_unchanged(leadership, request)
        elif remaining:
            self.append_configuration(leadership, request, remaining)
        else:
            self.refuse_change(request, PRECONDITION_FAILED, f"{server} is the last server")

    def confirm_unchanged(self, leadership: Leadership, request: Request) -> None:
        """Handle a request to add or remove a server that would leave the configuration as it is.

        Like a read, it is answered only after a majority has confirmed this leader, since a newer leader may
        have other members (thesis 6.4).
        """
        if leadership.change is None:
            leadership.change = Change(self.configuration.index, request, leadership.round + 1)
            self.broadcast(heartbeat=True)
        elif request != leadership.change.request:
            self.refuse_change(request, TEMPORARILY_UNAVAILABLE, "another change is under way")

    def leadership_for_change(self, request: Request) -> Leadership | None:
        """Return the leader state if this change may begin. Otherwise refuse it and return None."""
        leadership = self.leadership
        if leadership is None:
            self.redirect(request, self.leader)
        elif self.is_change_under_way(leadership):
            is_retry = any(
                pending.request == request for pending in (leadership.newcomer, leadership.change) if pending
            )
            if not is_retry:
                self.refuse_change(request, TEMPORARILY_UNAVAILABLE, "another change is under way")
        elif not self.may_change_configuration(leadership):
            self.refuse_change(request, TEMPORARILY_UNAVAILABLE, "this leader has committed nothing yet")
        else:
            return leadership
        return None

    def is_change_under_way(self, leadership: Leadership) -> bool:
        """Allow one change at a time: none while one is uncommitted (thesis 4.1)."""
        return leadership.newcomer is not None or self.configuration.index > self.commit_index

    def may_change_configuration(self, leadership: Leadership) -> bool:
        """Change nothing before an entry of the leader's own term is committed (Ongaro 2015)."""
        return self.commit_index >= leadership.start

    def append_configuration(
        self, leadership: Leadership, request: Request, members: tuple[str, ...]
    ) -> None:
        """Append the new configuration as an entry, and use it from now on (thesis 4.1)."""
        # Only a request that changes nothing waits for a round. It makes way for this one.
        if leadership.change is not None and leadership.change.round:
            self.refuse_change(
                leadership.change.request, TEMPORARILY_UNAVAILABLE, "another change is under way"
            )
        index = self.log.append(self.term, configuration_command(members))
        leadership.change = Change(index, request)
        self.adopt_configuration()
        self.await_flush(leadership)

    # Catching up.

    def on_appended(self, follower: str, term: int, round_: int, match: int) -> None:
        """Handle a follower's acknowledgement. If that server is being added, check if it has caught up."""
        super().on_appended(follower, term, round_, match)
        leadership = self.leadership
        if leadership is None or leadership.newcomer is None:
            return
        if leadership.newcomer.server == follower:
            self.catch_up(leadership, leadership.newcomer)

    def catch_up(self, leadership: Leadership, newcomer: Newcomer) -> None:
        """End a round when its entries are replicated: add the server, or begin another (thesis 4.2.1)."""
        if leadership.followers[newcomer.server].match < newcomer.target:
            return
        if self.has_caught_up(newcomer):
            leadership.newcomer = None
            members = (*self.configuration.members, newcomer.server)
            self.append_configuration(leadership, newcomer.request, members)
        elif newcomer.round >= CATCH_UP_ROUNDS:
            self.give_up(leadership, newcomer)
        else:
            leadership.newcomer = Newcomer(
                newcomer.server, newcomer.request, self.log.last_index, self.clock.steady, newcomer.round + 1
            )

    def has_caught_up(self, newcomer: Newcomer) -> bool:
        """Add a server only after a round shorter than an election timeout (thesis 4.2.1)."""
        return self.clock.steady - newcomer.began < self.limits.election_minimum

    def give_up(self, leadership: Leadership, newcomer: Newcomer) -> None:
        """Abort the addition of a server that is too slow, or silent (thesis 4.2.1)."""
        leadership.newcomer = None
        self.follow_members(leadership)
        text = f"{newcomer.server} did not catch up"
        self.refuse_change(newcomer.request, TEMPORARILY_UNAVAILABLE, text)

    # Finishing a change.

    def settle_change(self, leadership: Leadership) -> None:
        """Answer a change that is committed; a leader that was removed steps down then (thesis 4.2.2)."""
        if leadership.newcomer is not None:
            silence = self.clock.steady - leadership.followers[leadership.newcomer.server].heard
            if silence > 2 * self.limits.election_maximum:
                self.give_up(leadership, leadership.newcomer)
        change = leadership.change
        if change is not None and self.is_settled(leadership, change):
            self.confirm_change(change.request)
            leadership.change = None
        if self.was_removed():
            self.become_follower(None)

    def is_settled(self, leadership: Leadership, change: Change) -> bool:
        """Return whether a request to add or remove a server can be answered.

        Its configuration must be committed, and a majority must have answered any heartbeat that it needs.
        """
        return change.at <= self.commit_index and change.round <= self.confirmed_round(leadership)

    def commit(self, index: int) -> None:
        """Raise the commit index, and report the members to the harness if that commits a configuration."""
        super().commit(index)
        if self.log.configuration_at(self.commit_index).index > self.noted_configuration_index:
            self.note_members()

    def note_members(self) -> None:
        """Note the committed configuration, against which the answers to administrators are checked."""
        committed = self.log.configuration_at(self.commit_index)
        self.noted_configuration_index = committed.index
        self.note("members-committed", index=committed.index, members=list(committed.members), after=None)

    def confirm_change(self, request: Request) -> None:
        self.note_members()  # the first configuration has no entry whose commit would note it
        self.answer(request, after=None)

    def refuse_change(self, request: Request, code: int, text: str) -> None:
        self.refuse(request, code, text, after=None)
