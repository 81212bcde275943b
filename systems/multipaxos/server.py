"""A Multi-Paxos server and its proposer role (Lamport 2001, sections 2.4 and 3).

A leader runs phase 1 only once, for all slots whose commands it doesn't know. After that a command takes one
round of messages. Only progress depends on there being one leader: two leaders outbid each other, but never
violate safety.

The paper leaves the election open. A leader stays for as long as it hears a majority, by two rules from
Ongaro's thesis (2014). A server takes a new ballot only after a pre-vote, in which a majority says that it
hears no leader either (9.6). And a leader that hears no majority steps down (6.2).

The life of a leader is: `when_no_leader` asks for pre-votes, `prepare` asks for promises, `take_over`
proposes again what those report, and `serve_any` gives each new command a slot. A message with a higher
ballot ends it (`before_message`).

A slot is a position in the log, and a ballot is [round, server]. The base classes keep the acceptor's
`promised` and `accepted`, and the learner's `chosen` commands. Slots up to `done` are applied, and those up
to `compacted` are replaced by a snapshot. A leader proposes new commands at most `MAX_SLOTS_AHEAD` (the
paper's alpha) beyond `done`. The setting `patience` is the shortest election timeout.

`on_TYPE` handles a message and `when_NAME` a timer. `persist("TYPE")` writes a record and calls `wrote_TYPE`.
A message waits until all earlier records are durable, unless it has `after=None`.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from .. import is_majority
from .acceptor import Ballot, Proposal
from .invariants import INVARIANTS
from .learner import MAX_SLOTS_AHEAD
from .snapshots import Snapshots

if TYPE_CHECKING:
    from .. import Json, Request
    from ..contract import Body


class Server(Snapshots):
    """Plays all three roles, as each server does in section 3."""

    once = False  # which requests were carried out is a part of the replicated state
    checked_invariants = INVARIANTS

    def setup(self) -> None:
        super().setup()
        self.servers = self.of_role(self.me.role, self.me.group)
        self.highest: Ballot = [0, ""]  # the highest ballot seen
        self.leads = False
        self.prevotes: set[str] | None = None  # the servers that have granted one, while it asks for them
        self.promises: dict[str, Json] | None = None  # what each server had accepted, during phase 1
        self.leader_heard_at = -math.inf
        self.follower_heard_at: dict[str, float] = {}
        self.next_slot = 1
        self.proposed: dict[int, Json] = {}  # slot -> the command that is not chosen yet
        self.acceptances: dict[int, set[str]] = {}

    def started(self) -> None:
        self.highest = max(self.highest, self.promised)
        self.await_leader()

    # Leader election.

    def await_leader(self) -> None:
        """Restart the election timer with a random timeout (2.4)."""
        self.prevotes = None
        self.timer("no_leader", delay=self.settings["patience"] * self.random.uniform(1, 2))

    def before_message(self, src: str, body: Body) -> None:
        """Adopt a higher ballot in any message, and stop leading, since a lower one can't succeed.

        That, or a message from the current leader, also restarts the election timer.
        """
        ballot = body.get("ballot", [])
        is_from_current_leader = ballot == self.highest and src == ballot[1] and src != self.name
        if ballot > self.highest:
            self.highest = ballot
            self.leads = False
            self.promises = None
            self.await_leader()
        elif is_from_current_leader:
            self.await_leader()

    def when_no_leader(self) -> None:
        """Begin a pre-vote, so that a server which is cut off doesn't raise its ballot (thesis 9.6)."""
        self.await_leader()
        self.prevotes = set()
        self.when_request_prevotes()

    def when_request_prevotes(self) -> None:
        """Ask the servers that have not granted a pre-vote, again and again."""
        if self.prevotes is not None:
            missing = [server for server in self.servers if server not in self.prevotes]
            self.send(missing, "request_prevote", after=None, first=self.done + 1)
            self.timer("request_prevotes", delay=self.settings["retry"])

    def on_request_prevote(self, src: str, first: int) -> None:
        """Grant a pre-vote if this server hears no leader (thesis 9.6).

        A requester that is far behind is sent the commands that it has missed instead.
        """
        if self.is_far_behind(first):
            self.on_missed(src, first)
        elif not self.hears_a_leader():
            self.send(src, "prevote", after=None, highest=self.highest)

    def hears_a_leader(self) -> bool:
        """Return whether this server leads, or had a heartbeat within the shortest timeout (thesis 4.2.3)."""
        return self.leads or bool(self.now - self.leader_heard_at < self.settings["patience"])

    def is_far_behind(self, first: int) -> bool:
        """Return whether a server that knows only the slots before `first` has to catch up before it leads.

        That server would propose more than alpha chosen commands again (3). And a promise can't report the
        slots that a snapshot has replaced, so the server would take those for empty.
        """
        return first <= max(self.compacted, self.done - MAX_SLOTS_AHEAD)

    def on_prevote(self, src: str, highest: list[Json]) -> None:
        """Count a pre-vote. With a majority, begin phase 1 with a ballot above all of theirs (thesis 9.6)."""
        if self.prevotes is None:
            return
        if highest > self.highest:
            self.highest = highest
            self.promises = None
        self.prevotes.add(src)
        if is_majority(self.prevotes, self.servers):
            self.prepare()

    def prepare(self) -> None:
        """Request promises for all unapplied slots, under a new ballot (3; phase 1a)."""
        self.persist("tried", ballot=[self.highest[0] + 1, self.name])
        self.leads = False
        self.promises = {}
        self.send(self.servers, "prepare", ballot=self.highest, first=self.done + 1)
        self.await_leader()

    def wrote_tried(self, ballot: list[Json]) -> None:
        """Apply the log record of a ballot that this server has used, so that it never reuses it (2.5)."""
        self.highest = ballot

    def on_prepare(self, src: str, ballot: list[Json], first: int) -> None:
        """Answer a prepare request, unless its sender is far behind. Then send it what it has missed."""
        if self.is_far_behind(first):
            self.on_missed(src, first)
        else:
            super().on_prepare(src, ballot, first)

    def on_promise(self, src: str, ballot: list[Json], accepted: list[Json]) -> None:
        """Count a promise for the current ballot, and become the leader once a majority has promised."""
        if self.promises is None or ballot != self.highest:
            return
        self.promises[src] = accepted
        if is_majority(self.promises, self.servers):
            promises, self.promises = self.promises, None
            self.leads = True
            self.prevotes = None
            self.follower_heard_at = dict.fromkeys(self.peers, self.now)
            self.note("elected", ballot=ballot)
            self.cancel("no_leader")
            self.take_over([proposal for accepted in promises.values() for proposal in accepted])
            self.when_beat()

    def take_over(self, accepted: list[tuple[int, Ballot, Json]]) -> None:
        """Propose again what may have been chosen, and fill the gaps with commands that do nothing (3)."""
        by_slot_and_ballot = sorted(accepted, key=lambda proposal: proposal[:2])
        newest = {slot: command for slot, _, command in by_slot_and_ballot}  # the highest ballot comes last
        self.proposed = {}
        self.acceptances = {}
        self.next_slot = self.done + 1
        for slot in range(self.next_slot, max([*newest, self.done]) + 1):
            self.propose(newest.get(slot))

    # Staying leader.

    def when_beat(self) -> None:
        """Send the others a heartbeat with the last applied slot, or step down."""
        if self.leads and not self.hears_a_majority():
            self.leads = False
            self.await_leader()
        if self.leads:
            self.send(self.peers, "heartbeat", ballot=self.highest, done=self.done)
            self.timer("beat", delay=self.settings["heartbeat"])

    def hears_a_majority(self) -> bool:
        """Return whether a majority has answered this leader within the longest election timeout.

        If not it must step down, since its heartbeats keep the others from electing another (thesis 6.2).
        """
        since = self.now - 2 * self.settings["patience"]  # the longest election timeout
        followers = [peer for peer, time in self.follower_heard_at.items() if time >= since]
        return is_majority([self.name, *followers], self.servers)

    def on_heartbeat(self, src: str, ballot: list[Json], done: int) -> None:
        """Answer a leader's heartbeat, and ask for any chosen commands that this server has missed.

        The answer has the highest known ballot, from which a deposed leader learns that it was replaced.
        """
        if ballot == self.highest:
            self.leader_heard_at = self.now
        self.send(src, "following", after=None, ballot=self.highest)
        self.catch_up(src, done)

    def on_following(self, src: str, ballot: list[Json]) -> None:
        if ballot == self.highest:
            self.follower_heard_at[src] = self.now

    def on_outbid(self, src: str, ballot: list[Json]) -> None:
        """Do nothing: `before_message` has already adopted the higher ballot."""

    # Choosing commands.

    def serve_any(self, request: Request, operation: dict[str, Json]) -> None:
        """Propose a client's command for the next slot (3; phase 2a). Reads are commands, too."""
        has_free_slot = self.next_slot <= self.done + MAX_SLOTS_AHEAD
        if self.was_done(request.client, request.msg_id):
            self.answer_again(request)
        elif self.leads and has_free_slot:
            self.waiting[self.next_slot] = request
            self.propose([request.client, request.msg_id, operation, self.clock.wall])
        else:
            self.redirect(request, self.highest[1] or None)  # `redirect` never names this server

    def propose(self, command: Json) -> None:
        """Give a command the next slot."""
        slot, self.next_slot = self.next_slot, self.next_slot + 1
        self.proposed[slot] = command
        self.note("proposed", slot=slot, value=command and command[:2])
        self.when_ask(slot)

    def when_ask(self, slot: int) -> None:
        """Ask all servers to accept a command, again and again until it is chosen."""
        if self.leads and slot in self.proposed:
            command = self.proposed[slot]
            self.send(self.servers, "accept", ballot=self.highest, slot=slot, command=command)
            self.timer("ask", slot, delay=self.settings["retry"])

    def on_accept(self, src: str, ballot: list[Json], slot: int, command: Json) -> None:
        """Handle an accept request, but ignore it if its slot is far ahead of what this server has applied.

        The leader will ask again, and its next heartbeat makes this server catch up.
        """
        if ballot < self.promised or self.fits_in_log(slot):
            super().on_accept(src, ballot, slot, command)

    def on_accepted(self, src: str, ballot: list[Json], slot: int) -> None:
        """A command is chosen when a majority has accepted it under one ballot (2.3)."""
        is_for_current_ballot = self.leads and ballot == self.highest
        if not is_for_current_ballot or slot not in self.proposed:
            return
        acceptors = self.acceptances.setdefault(slot, set())
        acceptors.add(src)
        if is_majority(acceptors, self.servers):
            command = self.proposed.pop(slot)
            del self.acceptances[slot]
            self.send(self.peers, "chosen", after=None, first=slot, commands=[command])
            self.learn(slot, command)

    # Compaction.

    @classmethod
    def has_fitting_compaction(cls) -> bool:
        """Return whether this class can compact its log. Its state machine needs a `snapshot` for that."""
        return super().has_fitting_compaction() and hasattr(cls.machine, "snapshot")

    def compact_state(self) -> list[tuple[str, dict[str, Json]]] | None:
        """Keep a snapshot, the ballots, and the slots after the snapshot (Paxos Made Live, 5.5)."""
        if not hasattr(self.state, "snapshot"):  # a subclass may have a machine that only applies commands
            return None
        snapshot = self.take_snapshot()
        return [
            ("snapshot", {"snapshot": snapshot}),
            ("tried", {"ballot": self.highest}),
            ("promised", {"ballot": self.promised}),
            *(("open_slots", fields) for fields in self.open_slots()),
        ]

    def open_slots(self) -> list[dict[str, Json]]:
        """Return log records with the accepted and chosen commands that the snapshot doesn't cover.

        A few slots share one record. If there are many, each gets its own, so that the check of the log's
        length counts them as log entries and not as state.
        """
        accepted = [(slot, *proposal) for slot, proposal in self.accepted.items()]
        chosen = list(self.chosen.items())
        if max(len(accepted), len(chosen)) <= MAX_SLOTS_AHEAD:
            return [{"accepted": accepted, "chosen": chosen}]
        return [
            *({"accepted": [proposal], "chosen": []} for proposal in accepted),
            *({"accepted": [], "chosen": [command]} for command in chosen),
        ]

    def wrote_open_slots(
        self, accepted: list[tuple[int, Ballot, Json]], chosen: list[tuple[int, Json]]
    ) -> None:
        self.accepted.update((slot, Proposal(ballot, command)) for slot, ballot, command in accepted)
        self.chosen.update(chosen)
