"""A Raft server: its messages, its notes, and the dispatch of events to the protocol's rules.

Messages between servers (figure 2). The sender is known, so they don't name the candidate or leader:

    request_prevote    {"term", "for": the proposed term, "last_index", "last_term"}  (thesis 9.6)
    prevote            {"term", "for", "granted"}
    request_vote       {"term", "last_index", "last_term"}  the end of the candidate's log
    vote               {"term", "granted"}
    append_entries     {"term", "round", "previous", "previous_term", "entries", "commit"}  a heartbeat
                       if it has no entries
    appended           {"term", "round", "match"}  the follower's durable log matches up to there
    recognised         {"term", "round", "match"}  the same, in answer to a heartbeat
    rejected           {"term", "round", "previous", "conflict_term", "conflict_first"}  the follower lacks
                       that entry; the term that it has there begins at "conflict_first" (5.3)
    outdated           {"term"}  the leader's term is older than this
    install_snapshot   {"term", "round", "index", "index_term", "offset", "data", "done"}  (figure 13)
    snapshot_received  {"term", "round", "index", "offset"}  the length of the text received so far
    is_log_empty       {"nonce", "poll"}  from a server with an empty disk
    log_is_empty       {"nonce", "poll", "own_nonce"}  the only answer that it gets
    request_admission  {"term", "nonce"}  its only answer to a leader, until it is admitted (`joining.py`)
    admit              {"term", "nonce", "commit"}  it may follow, and may vote once its log reaches "commit"

A "round" numbers a leader's broadcasts within its term. The answer echoes it, so the leader knows that a
follower still recognised it after that broadcast began (thesis 6.4).

Notes (kind, fields). A note about durable state waits for its record, so the invariant checker can trust it:

    recovered      {"first", "entries": [[term, digest], ...], "term", "vote"}  the state after a restart;
                   after a snapshot also "previous": digest before, "snapshot": {"index", "term"}; and
                   "cluster": [...], the servers that the system was deployed with; "new_disk": true if it
                   may have replaced another machine
    role           {"role": "follower" | "candidate" | "leader", "term", "leader": name or null}
    pre-voted      {"term": the proposed term, "for"}  right after a pre-vote was granted
    voted          {"term", "for", "own": bool}  right after the vote was sent
    elected        {"term", "last", "digest"}  it became leader; its log ends at "last"
    appended       {"first", "entries": [[term, digest], ...], "previous": digest before}  the log holds these
    truncated      {"from"}  the entries from there on were deleted
    acknowledged   {"first", "last", "term"}  right after a follower acknowledged entries
    snapshot-taken      {"index", "term", "digest"}  a snapshot replaces its log up to there
    snapshot-installed  {"index", "term", "digest", "last"}  the same for a leader's; its log ends at "last"
    configured     {"index", "term": of its entry, "members": [...], "role"}  the new configuration
    members-committed   {"index", "members"}  the newest configuration that it knows to be committed
    log-length     {"length", "threshold"}  the applied entries in its log, and `snapshot_after`
    snapshot-arriving   {"snapshot", "received"}  once a second, while a snapshot takes longer than that
    committed      {"index", "term": of the entry, "digest", "in_term": current, "role"}
    applied        {"first", "digests": [...], "term": current}
    answered       {"client", "msg_id", "type"}  right after the answer to a mutator
    retried        {"client", "msg_id"}  a duplicate of an executed operation was recognised
    read-answered  {"client", "msg_id", "index": applied, "lease": bool}  right after the answer to a read

A digest covers the whole log up to its entry (`log.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .invariants import INVARIANTS
from .joining import Joining
from .membership import Membership
from .reads import Reads
from .sessions import ClientSessions
from .storage import Durability

if TYPE_CHECKING:
    from ..contract import Body, Json
    from ..node import Request

FROM_LEADERS = ("append_entries", "install_snapshot")
"""The messages that only the leader of a term sends."""


class RaftNode(Joining, Reads, ClientSessions, Membership):
    """One server of the cluster."""

    once = False  # its clients' sessions are replicated (thesis 6.3)
    checked_invariants = INVARIANTS

    def started(self) -> None:
        """Start as a follower with the recovered state (5.1, 5.2, figure 2)."""
        self.durability = Durability(self.log.last_index)
        self.begin_joining()
        self.note_recovered()
        self.adopt_configuration()
        self.note_role()
        self.contact = self.contact_after_restart()
        self.await_leader()

    def note_recovered(self) -> None:
        base = self.log.base_index
        behind_snapshot: dict[str, Json] = {}
        if base:
            snapshot = {"index": base, "term": self.log.base_term}
            behind_snapshot = {"previous": self.log.digest_at(base), "snapshot": snapshot}
        self.note(
            "recovered",
            first=base + 1,
            entries=self.log.fingerprints(base + 1, self.log.last_index),
            term=self.term,
            vote=self.vote,
            cluster=sorted((self.name, *self.peers)),
            after=None,
            **behind_snapshot,
            **({"new_disk": True} if self.admission and not self.log.last_index else {}),
        )

    def before_message(self, src: str, body: Body) -> None:
        """Adopt a newer term first (5.1), except from pre-votes (thesis 9.6) and disruptive servers (4.2.3).

        Members of other roles and groups have their own terms, or none.
        """
        if src not in self.peers:
            return
        term = body.get("term", 0)
        kind = body["type"]
        if term > self.term and self.adopts_term_with(kind):
            self.adopt_term(term, src if kind in FROM_LEADERS else None)

    def adopts_term_with(self, kind: str) -> bool:
        """Ignore the term of a pre-vote request, and of a vote request while a leader is active."""
        if kind == "request_vote":
            return not self.heard_from_leader_lately()
        return kind != "request_prevote"

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Serve a read, replicate a write, or redirect to the leader (thesis 6)."""
        leadership = self.leadership
        if leadership is None:
            self.redirect(request, self.leader)
        elif self.state_machine.is_read(operation):
            self.await_read(leadership, request, operation)
        else:
            self.replicate(leadership, request, operation)

    def synced(self, record: int) -> None:
        """Count this server's own vote or entries, now that they are durable (5.2; thesis 10.2.1)."""
        self.durability.done(record)
        self.count_votes()
        if self.leadership is not None:
            self.commit(self.leader_commit(self.leadership))

    def end_step(self) -> None:
        """Persist the term, apply committed entries, and answer the requests that are ready."""
        self.hard_state()
        if self.applied_index < self.commit_index:
            self.apply_committed()
        if self.leadership is not None:
            self.settle_change(self.leadership)
        if self.leadership is not None:
            self.serve_reads(self.leadership)
