"""Scenarios: one kind of failure in an otherwise healthy cluster.

Under frequent faults few transactions get far, no timeout expires, and each fault masks the damage of the
last. That barely tests the rules for a single failure at the worst moment. A scenario leaves everything else
out: network and disks are quick, and there are no other faults.

    held up       a node is taken out in the middle of its work, for longer than the others wait for it
    short reigns  each new leader dies as soon as it has written something (figure 8 of the Raft paper)
    faltering     a leader's links lose messages, and then it is gone (gaps: Lamport 2001, section 3)
    deposed       a leader is cut off from its peers, while many clients query it and its successor
    two changes   each of two leaders is asked to change the membership (section 6 of the Raft paper)

No scenario is specific to a protocol. Triggers use the effects seen in pilot runs (`space.Vocabulary`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ...faults.base import faults_like
from ...faults.plan import Plan, PlannedFault, Trigger
from .distributions import draws
from .faults import possible
from .kinds import kind_of

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...faults.plan import Target
    from ...faults.targets import Cluster
    from .distributions import Draws, Seed
    from .space import Space

SETTLED = 0.9
"""Seconds after which most systems are serving."""

WAYS = {"partition": 6.0, "pause": 1.0, "kill": 2.0, "power-cut": 1.0}
"""Weighted ways to take a node out. A fault that `acts_like` one of them gets the same weight."""

VERBS = {"send": 4.0, "persist": 4.0}
"""How likely each kind of effect is to trigger a fault. Others have the weight 1.

Replies are not favoured, since no work is half done after one.
"""

REPEATS = 3
"""How many leaders in one run lose messages and then fail."""

DIVISIBLE = 4
"""The fewest nodes that two membership changes can split into two majorities."""


class AimedPlan(NamedTuple):
    """The fault plan of a case that tests one kind of failure, such as a deposed leader.

    If it `needs_many_clients`, the case is short.
    """

    plan: Plan
    needs_many_clients: bool


def draw_scenario(space: Space, seed: Seed, cluster: Cluster) -> AimedPlan | None:
    """Return a seed's plan with one kind of failure, or None if its case is of another kind."""
    these = draws(seed, "scenario")
    enough = space.vocabulary.effects and len(cluster.nodes) > 1 and faults_like(space.faults, *WAYS)
    if kind_of(seed) != "scenario" or not enough:
        return None
    scenarios = [(_held_up, 2.0)]
    if cluster.leaders and "kill" in space.faults and _writes(space):
        scenarios.append((_short_reigns, 0.5))
    if cluster.leaders and "lossy" in space.faults:
        scenarios.append((_faltering, 0.5))
    if cluster.leaders and "partition" in space.faults:
        scenarios.append((_deposed, 2.0))
    can_change = {"membership", "partition", "kill"} <= space.faults.keys() and _writes(space)
    if cluster.leaders and can_change and len(cluster.nodes) >= DIVISIBLE:
        scenarios.append((_two_changes, 2.0))
    script = _Script(space, cluster, these)
    write = these.weighted(scenarios)
    duration = write(script, these)
    recovery = these.uniform(0.1, 0.3) * space.described.recovery
    faults = sorted(script.faults, key=lambda fault: fault.instant)
    plan = Plan(these.getrandbits(32), round(duration, 3), round(recovery, 3), tuple(faults))
    return AimedPlan(plan, needs_many_clients=write is _deposed)


class _Script:
    """Collects the faults of a case that tests one kind of failure, and helps to draw them."""

    def __init__(self, space: Space, cluster: Cluster, these: Draws) -> None:
        self.space = space
        self.cluster = cluster
        self._these = these
        self.faults: list[PlannedFault] = []

    def add(self, fault: str, start: float | Trigger, lasts: float, target: Target, **how: Any) -> None:
        """Plan a fault, if the system supports it with this target."""
        at, when = (None, start) if isinstance(start, Trigger) else (round(start, 4), None)
        how |= {"shape": "one-node"} if fault == "partition" and target else {}
        entry = PlannedFault(f"{fault}-{len(self.faults) + 1}", fault, round(lasts, 4), at, when, target, how)
        if fault in self.space.faults and possible(self.space.faults[fault], entry, self.cluster):
            self.faults.append(entry)

    def way(self) -> str:
        """Draw the name of a fault that takes a node out, such as a partition, a pause or a kill."""
        faults = self.space.faults
        ways = [(way, weight) for plain, weight in WAYS.items() for way in faults_like(faults, plain)]
        return self._these.weighted(ways)

    def effect(self, nodes: Collection[str]) -> str | None:
        """Draw a kind of effect that `nodes` often have, such as "send append", for use as a fault's trigger.

        Returns None if the pilot runs showed no effect of these nodes.
        """
        options = [
            (
                candidate.effect,
                candidate.runs**2 * min(candidate.most, 30) * VERBS.get(candidate.effect.split()[0], 1.0),
            )
            for candidate in self.space.vocabulary.effects
            if not set(candidate.nodes).isdisjoint(nodes)
        ]
        return self._these.weighted(options) if options else None


def _held_up(script: _Script, these: Draws) -> float:
    """Plan faults that partition or stop one node after another for some seconds, and return when they end.

    A partitioned node gets the slowest tolerated clock, so it is the last to notice that a timeout has
    passed. A crashed node may return just as all others fail, so that no peer can tell it what it missed.
    """
    cluster = script.cluster
    at = SETTLED
    while at < 6.0:
        role = these.choice(sorted({member.role for member in cluster.members}))
        peers = [member.name for member in cluster.members if member.role == role]
        node = these.choice(peers)
        effect = script.effect(peers)
        way = script.way()
        lasts = these.uniform(0.8, 3.2)
        start = Trigger(effect, {}, node, after=round(at, 4)) if effect else at
        if way == "partition":
            script.add("clock-skew", at, lasts, (node,), drift=-script.space.described.clock_bound)
            script.add(way, start, lasts, (node,), hold=these.sometimes(0.4))
        else:
            script.add(way, start, lasts, (node,))
        at += lasts
        if way in ("kill", "power-cut") and these.sometimes(0.6):
            script.add(way, at, lasts + 0.2, tuple(other for other in cluster.nodes if other != node))
            at += lasts
        at += 0.2
    return at


def _writes(space: Space) -> list[tuple[str, float]]:
    """Return each kind of record that nodes persist, with the most that one node wrote in a run."""
    return [
        (candidate.effect, candidate.most)
        for candidate in space.vocabulary.effects
        if candidate.effect.startswith("persist ")
    ]


def _short_reigns(script: _Script, these: Draws) -> float:
    """Plan to kill several leaders in a row, each just after it has written a record that no other has.

    Returns how many seconds that may take.
    """
    leader = these.choice(script.cluster.leaders)
    effect = these.weighted(_writes(script.space))
    for _ in range(these.randint(4, 10)):
        script.add("kill", Trigger(effect, {}, leader, after=SETTLED), these.uniform(0.3, 0.7), "triggered")
    return 5.0


def _faltering(script: _Script, these: Draws) -> float:
    """Plan that several leaders in turn lose messages and then fail. Return when the last is back."""
    leader = these.choice(script.cluster.leaders)
    end = 0.0
    for _ in range(REPEATS):
        at = end + SETTLED
        falters = these.spread(0.05, 0.3)
        lasts = these.uniform(0.8, 1.2)
        script.add("lossy", at, falters, leader, loss=round(these.uniform(0.5, 0.8), 2))
        script.add(script.way(), at + falters, lasts, leader)
        end = at + falters + lasts
    return end


def _deposed(script: _Script, these: Draws) -> float:
    """Plan to cut a leader off for about as long as replacing it takes. Return when the cut ends.

    The leader gets the slowest tolerated clock, so it notices late. Its replies between the election and that
    moment may be stale. The window is a tenth of a second, so hitting it takes many clients.
    """
    leader = these.choice(script.cluster.leaders)
    lasts = these.uniform(0.6, 1.0)
    script.add("clock-skew", SETTLED - 0.1, lasts, leader, drift=-script.space.described.clock_bound)
    script.add("partition", SETTLED, lasts, leader)
    return SETTLED + lasts


def _two_changes(script: _Script, these: Draws) -> float:
    """Plan two concurrent membership changes, by which each half of a cluster removes a server of the other.

    Returns the time by which both halves could have gone on alone.

    An isolated leader accepts the first change and dies. As its successor takes office, the cluster splits
    and the second change is requested. Half of an even number n is a majority of n - 1.
    """
    cluster = script.cluster
    at = SETTLED
    leader = these.choice(cluster.leaders)
    effect = these.weighted(_writes(script.space))
    nodes = these.sample(cluster.nodes, len(cluster.nodes))
    apart = these.uniform(2.0, 2.5)
    if len(nodes) % 2:
        script.add("membership", at, SETTLED + apart, (nodes[-1],))
        at += SETTLED
    ours = nodes[: len(nodes) // 2]
    theirs = nodes[len(nodes) // 2 :]
    script.add("partition", at, 0.1, leader)
    script.add("membership", at + 0.01, 0.1, (theirs[0],))
    script.add("kill", at + 0.05, 1.0, leader)
    in_office = Trigger(effect, {}, leader, after=round(at + 0.06, 4))
    script.add("partition", in_office, apart, None, groups=[ours, theirs])
    script.add("membership", at + 0.06, apart, (ours[0],))  # retried until there is a leader
    return at + apart
