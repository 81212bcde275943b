"""A *contest*: two nodes ask for the same vote, and the voter is restarted between its two answers.

    {"id": "contest", "fault": "partition", "for": 5,
     "when": {"effect": "served", "where": {"contest": true}, "after": 1, "until": 10}}

It needs three companions (`script.py`): `slow`, `pause`, and `kill` or `power-cut`. It shows a vote, a term
or a promise that a restart forgets. Chance hardly does, because the winner's first message comes a
millisecond after the vote, and makes the voter remember.

A contest knows no protocol. An election goes like this, with all other nodes as voters:

    voter       down ........ up, votes   down .. up, is asked again
    candidate   paused ...... asks, leads  cut off .................
    rival       paused, and cut off from the candidate ..... asks

A pause makes a node's election timer run out without raising its term, so both ask for the same term as soon
as they wake. The candidate's messages are delayed, so the voter can be killed when the candidate says that it
leads, and before the voter hears of that. In every other election the rival is the old leader, which goes on
in its old term. In the others the voter is.

If the system names no leader, both are restarted before they are paused, so that neither leads. The voter is
then killed after the candidate's second or third round trip: one connects, and one may be a pre-vote.

But such a system may also hold an election for each operation, as Paxos does. So first, the candidate writes
new keys and the rival reads them at the same moment. The voter is restarted between the two phases of those
proposals, and the candidate's messages then come first. That is repeated.
"""

from __future__ import annotations

from itertools import count, cycle, takewhile
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from .kinds.network import Slow
from .kinds.process import Kill, Pause, PowerCut
from .script import FaultScript, Wait

if TYPE_CHECKING:
    from collections.abc import Generator, Sequence

    from .occurrence import Occurrence
    from .plan import PlannedFault
    from .script import Steps
    from .status import Order

FEWEST_NODES = 3
# These are shares of `for`, which is about the longest time that the system takes to replace a leader.
ASLEEP, ELECTION, RIVALS_TURN, SETTLING, ONE_ROUND = 0.2, 0.4, 0.2, 0.15, 0.4
OPERATIONS = 12
"""How many operations show that a side of a cut serves."""
PROPOSALS_SHARE = 0.55
"""If the system names no leader, this share of the contest goes to proposals, and the rest to elections."""
IN_FLIGHT = 0.3
"""For how many delays the winner's first message is on its way before the voter is killed."""
ROUND_TRIPS = (1, 1, 2)
"""After how many round trips of the two proposals their voter is restarted, in turn. One may only connect."""
CHECKS = 6
"""How many reads of the rival check the outcome of two proposals. They also renew its connections."""


class _Means(NamedTuple):
    """The companions of a contest."""

    crash: PlannedFault
    slow: PlannedFault
    pause: PlannedFault | None

    def delays(self, number: float) -> int:
        """Return the nanoseconds for which so many messages in a row are delayed."""
        delay: float = self.slow.parameters.get("delay", Slow.delay)
        return round(number * delay * SECOND)


class _Parts(NamedTuple):
    """Which node plays which part in a round."""

    candidate: str
    rival: str
    voters: tuple[str, ...]

    @classmethod
    def of(cls, nodes: Sequence[str]) -> _Parts:
        return cls(nodes[0], nodes[1], tuple(nodes[2:]))


class Contest(FaultScript):
    """Carries out one entry of the plan with the trigger `served` and the condition `contest`."""

    def _moves(self) -> Steps:
        cluster = self._around.cluster
        crash = self._companion(Kill | PowerCut)
        slow = self._companion(Slow)
        if crash is None or slow is None or len(cluster.nodes) < FEWEST_NODES:
            return
        means = _Means(crash, slow, self._companion(Pause))
        if means.pause and cluster.leaders:
            yield from self._elections(means, means.pause)
            return
        share = PROPOSALS_SHARE if means.pause else 1.0
        yield from self._proposals(means, end=self._now + round(share * (self._until - self._now)))
        if means.pause:
            yield from self._unseen_elections(means, means.pause)

    def _shuffled_nodes(self) -> list[str]:
        nodes = self._around.cluster.nodes
        return self._random.sample(nodes, len(nodes))

    def _elections(self, means: _Means, pause: PlannedFault) -> Steps:
        leaders = self._around.leaders
        winner = None
        for number in count():
            yield from self._until_that(leaders, 1.0)
            yield self._wait_for(ELECTION, self._around.cluster.nodes, OPERATIONS)
            if not self._has_time_for(ONE_ROUND):
                return
            # The last winner may have stale entries, and so could not win.
            order = sorted(self._shuffled_nodes(), key=lambda node: (node in leaders(), node == winner))
            if number % 2:
                order.insert(1, order.pop())
            parts = _Parts.of(order)
            # The voters go first, so that neither of the others has a shorter log.
            down = yield from self._begun(self._strike(means.crash, parts.voters))
            winner = yield from self._election(parts, means, pause, down)

    def _unseen_elections(self, means: _Means, pause: PlannedFault) -> Steps:
        for number in count():
            yield self._wait_for(ELECTION, self._around.cluster.nodes, OPERATIONS)
            if not self._has_time_for(ONE_ROUND + ASLEEP):
                return
            parts = _Parts.of(self._shuffled_nodes())
            down = yield from self._begun(self._strike(means.crash, parts.voters))
            restart = yield from self._begun(self._strike(means.crash, (parts.candidate, parts.rival)))
            yield from self._undone(restart)
            yield from self._election(parts, means, pause, down, round_trips=2 + number % 2)

    def _election(
        self, parts: _Parts, means: _Means, pause: PlannedFault, down: list[Occurrence], round_trips: int = 0
    ) -> Generator[Wait, None, str]:
        """Hold one contested election, whose voters are `down` already, and return its first winner.

        The candidate has won when it says so, or else after a number of `round_trips`.
        """
        candidate, rival, voters = parts
        rival_sleeps = yield from self._begun(self._strike(pause, (rival,)))
        candidate_sleeps = yield from self._begun(self._strike(pause, (candidate,)))
        # Where nobody tells when the candidate asks, its timer must certainly have run out.
        wakes = self._now + self._span(ELECTION if round_trips else ASLEEP)
        delay = self._strike(means.slow, (candidate,), direction="out")
        hindrances = yield from self._begun(delay, self._strike(self._entry, None, groups=[[rival]]))
        yield Wait(wakes)
        yield from self._undone(down)
        yield from self._undone(candidate_sleeps)
        if round_trips:
            yield Wait(self._now + means.delays(round_trips + IN_FLIGHT))
        else:
            yield from self._until_that(self._around.leaders, ELECTION)

        # If pauses don't run the system's timers down, a voter may have won instead.
        winner = next(iter(self._around.leaders()), candidate)
        parts = _Parts(winner, rival, tuple(node for node in (candidate, *voters) if node != winner))
        down = yield from self._begun(self._restart_of_voters(parts, means))
        cut = yield from self._begun(self._strike(self._entry, None, groups=[[winner]]))
        yield from self._undone(hindrances)
        yield from self._undone(down)
        self._end(rival_sleeps)
        yield self._wait_for(RIVALS_TURN, [rival, *parts.voters], OPERATIONS)
        yield from self._undone(cut)
        yield self._wait_for(SETTLING, [winner], OPERATIONS)  # or it may still say that it leads
        return winner

    def _proposals(self, means: _Means, end: int) -> Steps:
        """Until `end`, restart the voters while two nodes that are kept apart propose through them."""
        parts = _Parts.of(self._shuffled_nodes())
        candidate, rival, _ = parts
        cut = self._strike(self._entry, None, links=[[rival, candidate], [candidate, rival]])
        cut.divides_clients = False
        apart = yield from self._begun(cut)
        resting: dict[str, Order] = {candidate: "rest", rival: "rest"}
        for round_trips in takewhile(lambda _: self._now < end, cycle(ROUND_TRIPS)):
            self._orders = resting
            delays = [self._strike(means.slow, (node,), direction="out") for node in (candidate, rival)]
            candidates_delay, rivals_delay = yield from self._begun(*delays)
            self._orders = {candidate: "write", rival: "race"}
            yield Wait(self._now + means.delays(round_trips + IN_FLIGHT))
            self._orders = resting
            down = yield from self._begun(self._restart_of_voters(parts, means))
            yield from self._undone([candidates_delay, *down])
            yield from self._undone([rivals_delay])
            self._orders = {candidate: "rest", rival: "read"}
            yield self._wait_for(RIVALS_TURN / 2, [rival], CHECKS)
        self._orders = {}
        yield from self._undone(apart)

    def _restart_of_voters(self, parts: _Parts, means: _Means) -> Occurrence:
        restart = self._strike(means.crash, parts.voters)
        restart.between = (parts.candidate, parts.rival)
        return restart
