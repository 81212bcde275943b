"""Derives from node reachability the time spans in which a system was required to serve.

A set of members is *healthy* while all are running, they all reach each other, and clients reach those that
serve them, without loss or delay. If the system claims to serve with just these (`System.serves`), it must.
The other members are outsiders. A system that tolerates outsiders must serve however they are linked. Any
other system must serve only if each outsider is either fully linked with the healthy members or cut off from
them in both directions.

A system whose followers only redirect (`System.redirects_clients`) need not serve while an outsider that
clients can't reach is linked with a healthy member. It may be the leader, and has no reason to step down.

Only the largest healthy sets need testing, since a system that serves with some members also serves with
more. They are the maximal cliques of the link graph if outsiders are tolerated, and otherwise the classes of
members with the same neighbours. Say three nodes need a majority, and only the link between n1 and n3 is cut:

    outsiders are tolerated   {n1, n2} and {n2, n3} are healthy, so the system must serve
    they are not              no two nodes have the same neighbours, so the system need not serve

An outsider whose messages arrive late or in part (over links that are `strained`) rules out a liveness
violation. A leader in that position is not deposed, since it is still heard, and serves as slowly as its
links allow. For example, with a sixth of a second each way and one entry at a time, it stays leader while all
requests time out.

A `Reach` is the reachability from one time on: the nodes that are silent (down or paused), and the directed
links that are impaired (cut or strained). All clients together are one end of a link, `CLIENTS`. A simulation
knows reachability for certain. On real nodes it is derived from the faults.
"""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING

from splitbrain.checkers.liveness import HealthySpan
from splitbrain.systems.system import claims_service_with

from ...backends.base import CLIENTS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from ...faults.occurrence import FaultRecord
    from ...spec.reach import Link, Reach


class Serving:
    """Finds the sets of members with which a system claims to serve. Answers of `serves` are cached."""

    def __init__(
        self, members: Sequence[Member], system: type[System], *, with_any_outsiders: bool = False
    ) -> None:
        self._tolerates_outsiders = system.tolerates_outsiders or with_any_outsiders
        self._members = members
        self._system = system
        self._clients_need = frozenset(system.served_by(members))
        self._claims: dict[frozenset[str], bool] = {}
        self._sets: dict[object, list[frozenset[str]]] = {}

    def claims(self, names: frozenset[str]) -> bool:
        """Return whether the system claims to serve while just these members are up."""
        if names not in self._claims:
            self._claims[names] = claims_service_with(self._system, self._members, names)
        return self._claims[names]

    def sets(self, reach: Reach, *, certain: bool = True) -> list[frozenset[str]]:
        """Return the largest sets of running, connected nodes that are enough for the system to serve.

        `reach` says which nodes are down and which links are impaired. With `certain`, both ends of a slow or
        lossy link between running nodes are left out. An outage can be a violation only if such a set exists
        even then.
        """
        state = (frozenset(reach.silent), frozenset(reach.impaired), frozenset(reach.strained), certain)
        if state not in self._sets:
            self._sets[state] = [names for names in self._healthy(*state) if self.claims(names)]
        return self._sets[state]

    def _healthy(
        self,
        silent: frozenset[str],
        impaired: frozenset[Link],
        strained: frozenset[Link],
        certain: bool,  # noqa: FBT001  a part of the state, as `sets` knows it
    ) -> list[frozenset[str]]:
        """Return the largest sets of members that run, reach each other, and can be reached by clients."""
        alive = [member.name for member in self._members if member.name not in silent]
        unreachable = {
            name for name in self._clients_need if not impaired.isdisjoint(_both_directions(CLIENTS, name))
        }
        unhealthy = set(unreachable)
        if certain:
            non_peers = {CLIENTS, *silent}
            unhealthy.update(end for link in strained if non_peers.isdisjoint(link) for end in link)
        if self._system.redirects_clients:
            # Its peers may keep redirecting clients to a leader that they can't reach.
            for hidden in unreachable - silent:
                unhealthy.update(
                    name for name in alive if impaired.isdisjoint(_both_directions(hidden, name))
                )
        healthy = [name for name in alive if name not in unhealthy]
        are_members_fully_linked = all(CLIENTS in link for link in impaired)
        if are_members_fully_linked:
            return [frozenset(healthy)]
        if self._tolerates_outsiders:
            return _cliques(healthy, impaired)
        return _classes_by_neighbours(healthy, alive, impaired)


def _cliques(healthy: Sequence[str], impaired: Collection[Link]) -> list[frozenset[str]]:
    """Return the largest sets of members that all reach each other.

    networkx could do this, but importing it in the middle of a run would stall the clients for a second.
    """
    cliques = [frozenset(healthy)] if healthy else []
    # Begin with one set of all. Each cut link splits the sets that have both its ends in two.
    for one, other in combinations(healthy, 2):
        if any(link in impaired for link in _both_directions(one, other)):
            whole = [clique for clique in cliques if not {one, other} <= clique]
            split = [clique - {name} for clique in cliques if {one, other} <= clique for name in (other, one)]
            cliques = whole + [part for part in split if not any(part <= clique for clique in whole)]
    return cliques


def _classes_by_neighbours(
    healthy: Sequence[str], alive: Sequence[str], impaired: Collection[Link]
) -> list[frozenset[str]]:
    """Group the `healthy` nodes so that the nodes of a group reach each other, and all reach the same others.

    A node with a link that works in only one direction is in no group.
    """
    classes: dict[frozenset[str], set[str]] = {}
    for name in healthy:
        cuts = {
            other: [link in impaired for link in _both_directions(name, other)]
            for other in alive
            if other != name
        }
        has_one_way_link = any(any(directions) != all(directions) for directions in cuts.values())
        if not has_one_way_link:
            neighbours = {other for other, directions in cuts.items() if not any(directions)}
            classes.setdefault(frozenset({name, *neighbours}), set()).add(name)
    return [frozenset(names) for names in classes.values()]


def healthy_spans(
    reaches: Sequence[Reach],
    members: Sequence[Member],
    system: type[System],
    ended: int,
    *,
    least: int,
    membership: Sequence[tuple[int, int]] = (),
) -> list[HealthySpan]:
    """Return the time spans in which the system had to serve, because enough nodes stayed up and connected.

    Spans shorter than `least` nanoseconds are left out. So are the spans in `membership`, in which some nodes
    were removed from the cluster, since the quorum during those can't be determined from outside.
    """
    if ended < least:
        return []
    names_by_span: dict[tuple[int, int], tuple[str, ...]] = {}
    for start, end, healthy in _intervals(reaches, Serving(members, system), ended):
        names = tuple(member.name for member in members if member.name in healthy)
        for first, last in _without((start, end), membership):
            if last - first >= least:
                # Of several sets that serve all the time any will do, but always the same one.
                names_by_span[first, last] = min(names, names_by_span.get((first, last), names))
    return [HealthySpan(*span, names_by_span[span]) for span in sorted(names_by_span)]


def _intervals(
    reaches: Sequence[Reach], serving: Serving, ended: int
) -> Iterator[tuple[int, int, frozenset[str]]]:
    """Yield the longest intervals in which some set of members serves, each with that set.

    When a member drops out, the interval continues if the remaining members still serve. Say three nodes need
    a majority, n3 is down from 5 s to 6 s, and n1 goes down at 8 s. Then {n1, n2} serves from 0 s to 8 s, and
    {n2, n3} from 6 s on.
    """
    serving_since: dict[frozenset[str], int] = {}  # for each set that serves now, since when it has
    for reach in reaches:
        current_sets = serving.sets(reach)
        next_since = dict.fromkeys(current_sets, reach.time)
        for names, start in serving_since.items():
            survivors = {names & current for current in current_sets if serving.claims(names & current)}
            if not survivors:
                yield start, reach.time, names
            for remaining in survivors:
                next_since[remaining] = min(start, next_since.get(remaining, start))
        serving_since = _largest(next_since)
    for names, start in serving_since.items():
        yield start, ended, names


def _largest(sets: dict[frozenset[str], int]) -> dict[frozenset[str], int]:
    """Given sets of members with their start times, drop each that is part of one which began no later."""
    return {
        names: start
        for names, start in sets.items()
        if not any(names < other and began <= start for other, began in sets.items())
    }


def membership_changes(records: Sequence[FaultRecord], ended: int) -> list[tuple[int, int]]:
    """Return the spans in which a fault may have taken nodes out of the cluster.

    A request that was never answered may have been carried out, so nothing is known from the start of the
    run until the server was seen to be back.
    """
    return [
        (0, record.cleared if record.cleared is not None else ended)
        for record in records
        if record.fault == "membership"
    ]


def _both_directions(one: str, other: str) -> tuple[Link, Link]:
    return (one, other), (other, one)


def _without(span: tuple[int, int], holes: Sequence[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    """Yield the parts of a span that lie outside all holes."""
    start, end = span
    for first, last in sorted(holes):
        if first > start:
            yield start, min(first, end)
        start = max(start, last)
    if start < end:
        yield start, end
