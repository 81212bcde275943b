"""A server that starts with an empty disk, which may have replaced one that was lost (thesis 3.8 and 4.4).

To replace a machine, remove its server, start it with an empty disk, and add it again. A server that loses
its disk while it is a member, or is being added, is beyond Raft's fault model.

The emptied server has forgotten its term, its vote and its entries, but it has kept its name. A leader or
candidate that missed the removal still counts that name towards its majorities. The invariant is:

    *An emptied server never counts for a configuration in which its name stood for the old machine,
    and it can vote before any configuration names the new one.*

Three rules keep it:

1. It follows no leader before one admits it. The leader first has a majority of the other members confirm
   its leadership, in a round that began after it heard of this start of the server. So the server takes a
   term that is at least that of its own removal, and refuses every leader from before.
2. It neither votes nor asks for votes before its log has what that leader had committed, which includes its
   removal. So it refuses every candidate from before. It has then joined.
3. It acknowledges that part of the log only when it has stored that it has joined, and a leader adds it only
   after this acknowledgement. A new member therefore needs no leader to begin voting.

A server also joins if all logs were empty at one moment, since the cluster is then new. One poll of the other
servers can't show that: the members may have been replaced in turn, each answering while it was empty. So two
polls in a row must find the same starts of all servers empty. A server that is known to have its original
disk doesn't wait at all, so a majority can found a cluster.

The dissertation needs none of this. A server that has lost its storage must rejoin under a new identity
(3.8), so a server can answer leaders and candidates without consulting its configuration (4.1). It advises
founding a cluster with one server, whose log is given the first configuration (4.4). etcd's Raft likewise
forbids using an ID again, even after its node was removed. Here names come from the deployment, as host names
do, so the nonce of each start stands in for the new identity.

The messages, where a nonce is a random number that names one start of a server, and a round is a numbered
broadcast of the leader:

    new cluster   the server repeats `is_log_empty`, and joins when two polls got the same `log_is_empty`s
    replacement   it answers a leader with `request_admission`. Once a majority has answered a later round,
                  the leader sends `admit` with its commit index. The server joins when it has that entry
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ..contract import SECOND
from .election import Election
from .leader_state import Application, Progress

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ..contract import Json
    from .leader_state import Leadership

NONCE_BITS = 48
"""Enough that two starts never draw the same nonce, and few enough for an exact number in JSON."""


@dataclass
class Admission:
    """What a joining server has learnt since it started. `nonce` tells its answers from older ones.

    `needed_index` is what the leader that admitted it had committed, or None if none has admitted it yet.
    `empty_peers` answered the current `poll` and `empty_before` the one before, each with its own nonce.
    """

    nonce: int
    empty_peers: dict[str, int] = field(default_factory=dict)
    needed_index: int | None = None
    poll: int = 0
    empty_before: dict[str, int] = field(default_factory=dict)


class Joining(Election):
    """The rules of a server with an empty disk, and of the leader that admits it."""

    def setup(self) -> None:
        super().setup()
        self.admission: Admission | None = None  # while it is joining
        self.has_joined = False
        self.nonce = 0  # of this start, unless the disk is the original one

    def begin_joining(self) -> None:
        """Record that this server may not take part in elections yet, if it starts with an empty disk.

        The disk may have replaced a lost one. The record makes the restriction outlast a restart.
        """
        has_records = self.term or self.log.last_index or self.has_joined or self.admission
        may_be_replacement = not has_records and not self.has_original_disk
        if self.peers and may_be_replacement:
            self.persist("joining")

    def wrote_joining(self) -> None:
        # The time tells two starts apart even if they were given the same seed.
        self.nonce = (self.random.getrandbits(NONCE_BITS) + self.clock.wall) % 2**NONCE_BITS
        self.admission = Admission(self.nonce)
        self.timer("ask_peers", delay=0)

    def join(self) -> None:
        """Record that this server, which started with an empty disk, takes part in elections from now on.

        Messages that wait for the term to be durable also wait for this record.
        """
        self.durability.term = self.persist("joined")

    def wrote_joined(self) -> None:
        self.admission = None
        self.has_joined = True

    def replace_log(self, records: Iterable[tuple[str, Mapping[str, Json]]]) -> int:
        """Replace the log by a snapshot's records, and keep the mark that this server may not vote yet.

        The snapshot may be older than this server's removal from the cluster, so it doesn't end that wait.
        """
        return super().replace_log([*records, ("joining", {})] if self.admission else records)

    def abstains(self) -> bool:
        return self.admission is not None

    # A new cluster.

    def when_ask_peers(self) -> None:
        """Ask the other servers whether their logs are empty too, which would mean that the cluster is new.

        This is repeated until this server has joined, or has got an entry from a leader.
        """
        if self.admission and not self.log.last_index:
            self.send(self.peers, "is_log_empty", nonce=self.nonce, poll=self.admission.poll, after=None)
            self.timer("ask_peers", delay=self.limits.heartbeat / SECOND)

    def on_is_log_empty(self, peer: str, nonce: int, poll: int) -> None:
        if not self.log.last_index:
            self.send(peer, "log_is_empty", nonce=nonce, poll=poll, own_nonce=self.nonce, after=None)

    def on_log_is_empty(self, peer: str, nonce: int, poll: int, own_nonce: int) -> None:
        """Record that a peer's log is empty, and end the current poll once all peers have said so.

        A majority would not be enough, since the cluster's current members may be a minority of the servers.
        """
        admission = self.admission
        if admission is None or (nonce, poll) != (admission.nonce, admission.poll):
            return
        admission.empty_peers[peer] = own_nonce
        if admission.empty_peers.keys() >= set(self.peers):
            self.end_poll(admission)

    def end_poll(self, admission: Admission) -> None:
        """Evaluate a poll in which all peers said that their logs are empty.

        If the previous poll had the same answers, with no restart in between, the cluster is new, and this
        server may vote. Otherwise another poll begins.
        """
        if admission.empty_peers == admission.empty_before:
            self.join()
            return
        admission.empty_before = admission.empty_peers
        admission.empty_peers = {}
        admission.poll += 1
        self.when_ask_peers()

    # A cluster that has a leader: the emptied server's side.

    def takes_from(self, leader: str, term: int) -> bool:
        """Return whether to accept a leader's message.

        A server that started with an empty disk accepts none until a leader has admitted it. It answers with
        a request for admission instead (rule 1 in this module's docstring).
        """
        if self.admission is None or self.is_stale(term) or self.is_admitted(self.admission):
            return super().takes_from(leader, term)
        self.send(leader, "request_admission", term=term, nonce=self.admission.nonce, after=None)
        return False

    def is_admitted(self, admission: Admission) -> bool:
        return admission.needed_index is not None

    def on_admit(self, leader: str, term: int, nonce: int, commit: int) -> None:
        """Handle a leader's permission for this server, which started with an empty disk, to follow leaders.

        The server may vote once its log reaches `commit`. `before_message` has already adopted a newer term.
        """
        if self.admission is None or self.admission.nonce != nonce:
            return
        if not self.is_admitted(self.admission):
            self.admission.needed_index = commit

    def consent(self, leader: str, kind: str, round_number: int, match: int) -> int | None:
        """Acknowledge entries, a heartbeat or a snapshot, after first becoming a voter if that is due.

        A server that started with an empty disk must be able to vote before the leader can add it to the
        cluster (rule 3 in this module's docstring).
        """
        if self.admission is not None and self.may_join(self.admission, match):
            self.join()
        return super().consent(leader, kind, round_number, match)

    def may_join(self, admission: Admission, match: int) -> bool:
        """Return whether a server that started with an empty disk has caught up enough to vote.

        Its log must match the leader's up to the index that was committed when it was admitted (rule 2).
        """
        return admission.needed_index is not None and match >= admission.needed_index

    # The leader's side.

    def on_request_admission(self, server: str, term: int, nonce: int) -> None:
        """As leader, handle the request of a server with an empty disk to be allowed to follow.

        It is admitted once a majority has answered a heartbeat that was sent after its first request (rule
        1). The server asks again at each heartbeat.
        """
        leadership = self.leadership
        if leadership is None or term != self.term or server not in leadership.followers:
            return
        application = leadership.followers[server].application
        if application is None or application.nonce != nonce:
            self.forget_progress(leadership, server, Application(nonce, leadership.round + 1))
        elif self.may_admit(leadership, application):
            self.admit(leadership, server, nonce)

    def may_admit(self, leadership: Leadership, application: Application) -> bool:
        """Return whether the leader may now let a server with an empty disk follow it.

        As for a read (thesis 6.4), it must have committed an entry of its own term, and a majority must have
        confirmed it since the request. Its commit index then covers that server's removal.
        """
        knows_all_commits = self.commit_index >= leadership.start
        return knows_all_commits and self.confirmed_round(leadership) >= application.round

    def forget_progress(self, leadership: Leadership, server: str, application: Application) -> None:
        """Reset what the leader knows of a follower's log, because that follower now has an empty disk.

        Its earlier answers may have come from the machine that it has replaced.
        """
        leadership.followers[server] = Progress(
            next=self.log.last_index + 1,
            heard=leadership.followers[server].heard,
            first_round=application.round,
            application=application,
        )
        self.follow_members(leadership)

    def admit(self, leadership: Leadership, server: str, nonce: int) -> None:
        """Allow a server with an empty disk to follow, and tell it the commit index that it has to reach.

        If it is being added to the cluster, that waits until it has reached this index (rule 3).
        """
        if leadership.newcomer is not None and leadership.newcomer.server == server:
            leadership.newcomer = leadership.newcomer._replace(
                target=max(leadership.newcomer.target, self.commit_index)
            )
        self.send(server, "admit", term=self.term, nonce=nonce, commit=self.commit_index, after=None)
