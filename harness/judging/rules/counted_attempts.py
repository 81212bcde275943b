"""Selects the operations from which `rates.py` computes rates of failure.

An attempt is one operation of a client, sent through one node. A track holds the attempts of one node and
kind of operation, in order. A window is a span of time in which the system must serve. Three kinds of failure
are set aside, because a healthy system has them too:

- The node has never served that kind of operation, as a follower may not. That is no evidence either way.
- The node has not served yet since a fault hit it (`back_at`). `service.py` is still waiting for it.
- The node is a standby for now: as many other nodes served meanwhile as ever do at once, as when the
  leadership has moved (`_without_standbys`).

`counted_in` returns the remaining attempts of a window. `baseline_of` returns those before the first fault,
with which the window is compared.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from itertools import groupby
from operator import attrgetter
from typing import TYPE_CHECKING

from .attempts import FOREVER, NEVER_REFUSED, Attempt, Track
from .facts import Facts, Span, once_for_facts
from .roles import serving_at_once
from .service import able_to_serve
from .thresholds import MIN_REFUSALS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ...faults.occurrence import FaultRecord


def has_failures(facts: Facts, window: Span, nodes: Collection[str]) -> bool:
    """Return whether any operation through `nodes` failed in a span. This is quick, and most have none."""
    return any(not attempt.served and attempt.node in nodes for attempt in facts.attempts.all.within(*window))


def counted_in(facts: Facts, window: Span, nodes: Collection[str]) -> list[Attempt]:
    """Return the operations through some nodes in a span that count towards their rate of failures.

    The failures that a healthy system has too are left out, such as those of a standby.
    """
    counted: list[Attempt] = []
    for kind, tracks in facts.tracks.items():
        if not any(track.last_served(window.end) for track in tracks.values()):
            continue  # an operation that never worked fails a sanity check of its own
        able_nodes = able_to_serve(tracks, nodes, window.end)
        by_node = {
            node: track.within(max(window.start, back_at(facts, node, window)), window.end)
            for node, track in tracks.items()
            if node in able_nodes
        }
        counted += _without_standbys(facts, kind, by_node)
    return sorted(counted, key=lambda attempt: attempt.invoked)


def back_at(facts: Facts, node: str, window: Span) -> int:
    """Return when a node began to serve again after the last fault that hit it before `window`.

    Only faults that had ended by the start of `window` count. The result is 0 if there is no such fault, and
    `FOREVER` if the node has not served since.
    """
    if not _was_ever_hit(facts, node):
        return 0
    faults = facts.ended_faults
    ended_before = bisect_right(faults, window.start, key=attrgetter("ended"))
    latest_first = (faults[index] for index in reversed(range(ended_before)))
    last_hit = next((fault for fault in latest_first if _hits(fault, node)), None)
    if last_hit is None:
        return 0
    served = facts.attempts.by_node[node].first_served(last_hit.cleared or last_hit.ended or 0)
    return FOREVER if served is None else served.invoked


def _hits(fault: FaultRecord, node: str) -> bool:
    return node in fault.nodes or any(node in link for link in fault.impaired)


@once_for_facts
def _was_ever_hit(facts: Facts, node: str) -> bool:
    return any(_hits(fault, node) for fault in facts.disturbances)


@once_for_facts
def baseline_of(facts: Facts) -> list[Attempt]:
    """Return the operations before the first fault, which show how often operations normally fail.

    A node's failures before its first success are left out, since the cluster was still starting. So are the
    failures of standbys.
    """
    span = facts.before_faults
    counted: list[Attempt] = []
    for kind, tracks in facts.tracks.items():
        by_node = {}
        for node, track in tracks.items():
            first_success = track.first_served()
            if first_success and first_success.invoked < span.end:
                by_node[node] = track.within(first_success.invoked, span.end)
        counted += _without_standbys(facts, kind, by_node)
    return counted


def _without_standbys(facts: Facts, kind: str, by_node: dict[str, list[Attempt]]) -> Iterator[Attempt]:
    """Yield the attempts of each node, without the failures of a node that was only a standby at the time.

    A series of failures is left out if as many other nodes served meanwhile as ever do at once. Say only a
    leader serves, so one node at a time. If n1 begins to refuse and n2 serves meanwhile, the role has moved,
    and n1's failures are left out. If no other node serves meanwhile, they count.
    """
    all_attempts = [attempt for attempts in by_node.values() for attempt in attempts]
    if all(attempt.served for attempt in all_attempts):
        yield from all_attempts
        return
    tracks = facts.tracks[kind]
    peers_needed = _peers_needed_to_stand_by(facts, kind, by_node)
    for node, attempts in by_node.items():
        for is_served, group in groupby(attempts, lambda attempt: attempt.served):
            series = list(group)
            if is_served:
                yield from series
                continue
            outage = _span_between_successes(tracks[node], series)
            was_standby = _count_serving_peers(tracks, node, outage, by_node) >= peers_needed
            if not was_standby:
                yield from series


def _peers_needed_to_stand_by(facts: Facts, kind: str, by_node: dict[str, list[Attempt]]) -> int:
    """Return how many other nodes must serve, so that a node which refuses counts as a standby."""
    tracks = facts.tracks[kind]
    at_once = serving_at_once(facts, kind)
    has_standbys = at_once < len(tracks)
    if not has_standbys:
        return len(tracks)  # more than any node has peers, so every failure counts
    # A node that has served at some time, but has no attempts here, can't be expected among those that serve.
    absent = sum(not by_node.get(node) and track.last_served() is not None for node, track in tracks.items())
    return max(1, at_once - absent)


def _span_between_successes(track: Track, failures: Sequence[Attempt]) -> Span:
    """Return the span from a node's last success before a series of failures to its first one after it."""
    previous = track.last_served(failures[0].invoked)
    following = track.first_served(failures[-1].invoked)
    start = previous.invoked if previous else 0
    end = following.invoked if following else FOREVER
    return Span(start, end)


def _count_serving_peers(
    tracks: Mapping[str, Track], node: str, outage: Span, by_node: dict[str, list[Attempt]]
) -> int:
    """Count the nodes other than `node` that served a request during `outage`.

    A peer's success counts only if it lies between the first and the last of that peer's operations in
    `by_node`.
    """
    count = 0
    for peer, attempts in by_node.items():
        if peer == node or not attempts:
            continue
        start = max(outage.start, attempts[0].invoked)
        end = min(outage.end, attempts[-1].invoked)
        success = tracks[peer].first_served(start)
        if success is not None and success.invoked <= end:
            count += 1
    return count


def without_broken_keys(attempts: Sequence[Attempt]) -> list[Attempt]:
    """Leave out the operations on keys that always fail at a node which serves other keys.

    `keys.py` judges such keys, by the reads and writes at the end of the run.
    """
    by_key = defaultdict(list)
    for attempt in attempts:
        by_key[attempt.node, attempt.kind, repr(attempt.key)].append(attempt)
    working = {(attempt.node, attempt.kind) for attempt in attempts if attempt.served}
    kept = []
    for (node, kind, _), of_key in by_key.items():
        is_always_refused = len(of_key) >= MIN_REFUSALS and not any(attempt.served for attempt in of_key)
        is_broken_key = is_always_refused and kind in NEVER_REFUSED and (node, kind) in working
        if not is_broken_key:
            kept += of_key
    return kept
