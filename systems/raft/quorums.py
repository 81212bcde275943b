"""Cluster configurations and majority computations (Ongaro's thesis, section 4.1).

Two majorities of one configuration share a server, and so do majorities of two configurations that differ by
one server. Servers are therefore added or removed one at a time, so that no two leaders of a term, or two
entries at an index, can both have a majority.
"""

from __future__ import annotations

from .leader_state import Leadership, Progress
from .state import RaftState


class Quorums(RaftState):
    """The rules of configurations and majorities."""

    def setup(self) -> None:
        super().setup()
        self.configuration = self.log.configuration
        self.count_members(self.configuration.members)

    def adopt_configuration(self) -> None:
        """Use the newest configuration in the log, committed or not, even after truncation (thesis 4.1)."""
        newest = self.log.configuration
        if newest is self.configuration or newest == self.configuration:  # the first test is much faster
            return
        self.configuration = newest
        self.count_members(newest.members)
        self.note(
            "configured",
            index=newest.index,
            term=newest.term,
            members=list(newest.members),
            role=self.role,
            after=None,
        )

    def count_members(self, members: tuple[str, ...]) -> None:
        """Count majorities among these servers from now on (thesis 4.1)."""
        self.others = tuple(member for member in members if member != self.name)
        self.is_member = self.name in members
        self.majority = len(members) // 2 + 1
        if self.leadership is not None:
            self.follow_members(self.leadership)

    def follow_members(self, leadership: Leadership) -> None:
        """Make the leader's `followers` the other members, and a server that is being added (thesis 4.2.1).

        Only the members are `voters`, which count for majorities.
        """
        wanted = self.others if leadership.newcomer is None else (*self.others, leadership.newcomer.server)
        for server in wanted:
            if server not in leadership.followers:
                leadership.followers[server] = Progress(next=self.log.last_index + 1, heard=self.clock.steady)
        for server in [name for name in leadership.followers if name not in wanted]:
            del leadership.followers[server]
        leadership.voters = tuple(leadership.followers[server] for server in self.others)

    def was_removed(self) -> bool:
        """Return whether a committed configuration excludes this server (thesis 4.2.2).

        Until that configuration is committed, the server may be needed to commit it.
        """
        return not self.is_member and self.configuration.index <= self.commit_index

    def majority_of(self, own: int, reached: list[int]) -> int:
        """Return the highest value that a majority has reached, given that of each other member.

        With `own` 9 and the others at [7, 5, 3, 2], three of five have reached 5. A leader that is no member
        any more doesn't count itself (thesis 4.2.2).
        """
        if self.is_member:
            reached.append(own)
        reached.sort(reverse=True)
        return reached[self.majority - 1]
