"""The rules of watches and of leases, each written as its definition."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING, Any, TypeAlias

from ..answer import RejectedError
from ..models.steps import identity
from .rules import UNTESTED, end, shaped

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from splitbrain.histories.history import Operation

    from .rules import Facts, Found

_Claim: TypeAlias = "tuple[int, Hashable, Operation]"
"""A revision, its key and value, and the write or poll that reported it."""
CERTAIN_NANOSECONDS_PER_SECOND = 900_000_000


def watches(facts: Facts) -> Iterator[Found]:
    """A revision is one change that was written. A watch delivers a range of the revisions, in order."""
    acknowledged = [each for each in facts.ok("put", "delete") if each.f == "put" or each.result is not None]
    claims = [(shaped(each, each.result, int), _change(each), each) for each in acknowledged]
    streams = list(_streams(facts))
    events = [event for _, polls in streams for poll in polls for event in _events(poll)]
    facts.budget.charge(len(events))
    written: set[int] = set()
    yield from _revisions(facts, [*claims, *sorted(events, key=lambda each: end(each[2]))], written)
    by_end = sorted(acknowledged, key=end)
    ends = list(map(end, by_end))
    highest = [-math.inf, *accumulate((each.result for each in by_end), max)]
    for write in acknowledged:
        if write.result <= highest[bisect_left(ends, write.invoke)]:
            yield "nonmonotonic-revision", write
    revisions = sorted(written)
    for watch, polls in streams:
        yield from _stream(watch, polls, revisions)
    if not events or max(each[0] for each in events) < highest[-1]:
        yield UNTESTED


def _revisions(facts: Facts, claims: Sequence[_Claim], written: set[int]) -> Iterator[Found]:
    """Check the claims to revisions; the first one counts. Add those with a possible write to `written`."""
    in_doubt = defaultdict(list)
    for write in facts.of("put", "delete"):
        if write.status == "info":
            in_doubt[_change(write)].append(write.invoke)
    changes: dict[int, Hashable] = {}
    for revision, change, source in claims:
        if revision in changes:
            if changes[revision] != change:
                yield "conflicting-revision", source
            continue
        changes[revision] = change
        if source.f == "poll" and not (in_doubt[change] and in_doubt[change][0] < end(source)):
            yield "unexpected-event", source
            continue
        if source.f == "poll":
            del in_doubt[change][0]
        written.add(revision)


def _change(write: Operation) -> Hashable:
    return identity(write.key), identity(write.value if write.f == "put" else None)


def _streams(facts: Facts) -> Iterator[tuple[Operation, list[Operation]]]:
    """Yield each watch with its successful polls."""
    current: dict[int, tuple[Operation, list[Operation]]] = {}
    for each in facts.of("watch", "poll"):
        if each.status == "fail":
            continue
        if each.f == "poll" and each.status == "ok" and each.process in current:
            current[each.process][1].append(each)
        if each.process in current and not (each.f == "poll" and isinstance(each.result, list)):
            yield current.pop(each.process)
        if each.f == "watch" and each.status == "ok":
            current[each.process] = each, []
    yield from current.values()


def _events(poll: Operation) -> Iterator[_Claim]:
    for event in [] if isinstance(poll.result, dict) else shaped(poll, poll.result, list):
        if len(shaped(poll, event, list)) != 3:
            raise RejectedError(f"An event at position {poll.invoke} is not [revision, key, value].")
        yield shaped(poll, event[0], int), (identity(event[1]), identity(event[2])), poll


def _stream(watch: Operation, polls: Sequence[Operation], revisions: Sequence[int]) -> Iterator[Found]:
    start = None if watch.value is None else shaped(watch, watch.value, int)
    reached, seen = None if start is None else start - 1, set()
    for poll in polls:
        for revision, _, _ in _events(poll):
            if revision in seen:
                yield "duplicate-event", poll
            elif reached is not None and revision <= reached:
                yield "out-of-order-event", poll
            elif reached is not None and bisect_right(revisions, reached) < bisect_left(revisions, revision):
                yield "missed-event", poll
            reached = revision
            seen.add(revision)
        oldest = poll.result.get("compacted") if isinstance(poll.result, dict) else None
        if oldest is not None and start is not None and shaped(poll, oldest, int) <= start:
            yield "false-compaction", poll


def leases(facts: Facts) -> Iterator[Found]:
    """A key exists from its grant until a revocation, or at least a ttl after a renewal, and never again."""
    about = defaultdict(list)
    for each in facts.of("grant", "renew", "revoke"):
        about[identity(each.key)].append(each)
    grants = {identity(each.key): each for each in facts.of("grant")}
    untimed = any(None in (each.time, each.end_time) for each in facts.operations if each.status == "ok")
    if untimed or len(grants) < len(facts.of("grant")):
        yield UNTESTED
        return
    reads = [(each, set(map(identity, shaped(each, each.result, list)))) for each in facts.ok("leased-keys")]
    for read, keys in reads:
        for grant in map(grants.get, keys):
            if grant is None:
                yield "unexpected-value", read
            elif grant.status == "fail" or grant.invoke > end(read):
                yield "aborted-read" if grant.status == "fail" else "future-read", read
    tested: set[str] = set()
    for key, grant in grants.items():
        if grant.status == "ok":
            facts.budget.charge(len(reads))
            found = [read for read, keys in reads if key in keys]
            absent = [read for read, keys in reads if key not in keys and read.invoke > end(grant)]
            yield from _lease(grant, about[key], found, absent, tested)
    if tested != {"renewal", "expiry"}:
        yield UNTESTED


def _lease(
    grant: Any, own: Sequence[Any], found: Sequence[Any], absent: Sequence[Any], tested: set[str]
) -> Iterator[Found]:
    """Judge one lease by its own operations and the reads with and without its key, and add to `tested`."""
    ttl = grant.value if type(grant.value) is float else shaped(grant, grant.value, int)
    revokes = [each for each in own if each.f == "revoke" and each.status != "fail"]
    renewals = [each for each in own if each.f == "renew" and each.status == "ok"]
    refused = [each for each in renewals if not each.result and each.invoke > end(grant)]
    renewed = [grant, *(each for each in renewals if each.result)]
    revoked = min((each.invoke for each in revokes), default=math.inf)
    certain = [each for each in renewed if end(each) < revoked]
    latest = max((each.time for each in certain), default=-math.inf)
    for gone in (*absent, *refused):
        since = gone.end_time - ttl * CERTAIN_NANOSECONDS_PER_SECOND
        if since >= latest or end(gone) > revoked:
            continue
        if any(each.invoke < end(gone) and each.time > since for each in certain):
            yield "refused-renewal" if gone.f == "renew" else "early-expiry", gone
    ended = min(map(end, (*absent, *refused, *revokes)), default=math.inf)
    yield from (("surviving-key", read) for read in found if read.invoke > ended)
    if not absent:
        yield UNTESTED
    if not revokes:
        tested.add("expiry")
    if len(renewed) > 1 and any(read.time - grant.end_time > ttl * 10**9 for read in found):
        tested.add("renewal")
