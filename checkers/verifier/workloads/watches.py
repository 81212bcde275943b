"""The rules of watches, each written as its definition.

The checker walks forward through time. These rules work backward from deadlines instead: an answer that
proves a revision is a deadline for every change up to that revision.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING, Any, NamedTuple

from ..answer import RejectedError
from ..models.steps import identity
from .rules import UNTESTED, Facts, Found, end, shaped

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterator, Sequence

    from splitbrain.histories.history import Operation


_DELETED = identity(None)


class _Claim(NamedTuple):
    """A change of a key at a revision, and the write or poll that reported it."""

    revision: int
    key: Hashable
    value: Hashable
    by: Operation
    written_key: Any


class _Watch(NamedTuple):
    """A watch and its polls that did not fail. Polls without a watch have none."""

    opened: Operation | None
    polls: list[Operation]

    def follows(self, key: Any) -> bool:
        own = self.opened and self.opened.key
        is_folder = isinstance(own, str) and own[-1:] == "/" and isinstance(key, str)
        return own is None or identity(own) == identity(key) or (is_folder and key.startswith(own))


def watches(facts: Facts) -> Iterator[Found]:
    """A change was written, at a time that fits its revision. A watch delivers a range of them, in order."""
    writes = [write for write in facts.ok("put", "delete") if write.f == "put" or write.result is not None]
    acknowledged = [_asked(write, shaped(write, write.result, int)) for write in writes]
    streams = list(_streams(facts))
    events = [event for watch in streams for poll in watch.polls for event in _events(poll)]
    facts.budget.charge(len(events))
    first: dict[Hashable, _Claim] = {}
    owners: dict[int, _Claim] = {}
    for claim in (*acknowledged, *sorted(events, key=lambda event: end(event.by))):
        earlier = first.setdefault(claim[:2], claim)
        if earlier is not claim and (earlier.value != claim.value or claim.by.f != "poll"):
            yield "conflicting-revision", claim.by
        owners.setdefault(claim.revision, claim)
    made: list[tuple[_Claim, Operation]] = []
    unseen: set[Hashable] = set()
    for claim in _unwritten(facts, sorted(first.values(), key=_revision), made, unseen):
        yield "unexpected-event", claim.by
        if owners[claim.revision] is not claim:  # what certificates of earlier releases call it
            yield "conflicting-revision", claim.by
    changes = [claim for claim, _ in made]
    written = {claim[:2] for claim in changes}
    proofs = [(claim.revision, claim.by) for claim in (*changes, *events) if claim[:2] in written]
    followed: dict[Hashable, list[_Claim]] = {}
    for watch in streams:
        if (key := watch.opened and (identity(watch.opened.key),)) not in followed:
            facts.budget.charge(len(changes))
            followed[key] = [claim for claim in changes if key and watch.follows(claim.written_key)]
        yield from _stream(watch, followed[key], proofs)
    yield from _in_time(facts, made, proofs, unseen)
    # A delete that timed out may explain the anomaly, and no answer shows whether it happened.
    if unseen and any(_in_time(facts, made, proofs, ())):
        yield UNTESTED
    if not events or len(owners) < len(first) or _is_untested(facts, streams, acknowledged):
        yield UNTESTED


def _is_untested(facts: Facts, streams: Sequence[_Watch], acknowledged: Sequence[_Claim]) -> bool:
    """Return whether events belong to no watch, or no watch of a key got as far as its last write."""
    orphans = (poll for watch in streams if watch.opened is None for poll in watch.polls)
    reached = [
        (watch, max((at for poll in watch.polls for at, *_ in _events(poll)), default=0)) for watch in streams
    ]
    for last in {claim.key: claim for claim in sorted(acknowledged, key=_revision)}.values():
        facts.budget.charge(len(reached))
        following = (at for watch, at in reached if watch.follows(last.written_key))
        if max(following, default=math.inf) < last.revision:
            return True
    return any(isinstance(poll.result, list) for poll in orphans)


def _revision(claim: _Claim) -> int:
    return claim.revision


def _asked(write: Operation, revision: int = 0) -> _Claim:
    return _Claim(
        revision, identity(write.key), identity(write.value if write.f == "put" else None), write, write.key
    )


def _unwritten(
    facts: Facts, claims: Sequence[_Claim], made: list[tuple[_Claim, Operation]], unseen: set[Hashable]
) -> list[_Claim]:
    """Add each claim with its write to `made`, and return the others.

    A write that timed out explains one claim. The keys of deletes that explain none are added to `unseen`.
    """
    in_doubt = defaultdict(list)
    others = []
    for write in facts.of("put", "delete"):
        if write.status == "info":
            in_doubt[_asked(write)[1:3]].append(write)
    for claim in claims:
        possible = in_doubt[claim[1:3]]
        if claim.by.f != "poll":
            made.append((claim, claim.by))
        # Claims come by revision, so the earliest write leaves the later ones for later claims.
        elif possible and possible[0].invoke < end(claim.by):
            made.append((claim, possible.pop(0)))
        else:
            others.append(claim)
    unseen.update(key for (key, value), left in in_doubt.items() if left and value == _DELETED)
    return others


def _in_time(
    facts: Facts,
    made: Sequence[tuple[_Claim, Operation]],
    proofs: Sequence[tuple[int, Operation]],
    doubtful: Collection[Hashable],
) -> Iterator[Found]:
    """Each write began before any answer proved its revision. A delete finds a key that is there."""
    of_key = defaultdict(list)
    for claim, _ in made:
        of_key[claim.key].append(claim)
    by_end = sorted(proofs, key=lambda proof: end(proof[1]))
    ends = [end(by) for _, by in by_end]
    highest = [-math.inf, *accumulate((revision for revision, _ in by_end), max)]
    implied: list[tuple[int, Operation]] = []
    for delete in facts.ok("delete"):
        if delete.result is not None or (key := identity(delete.key)) in doubtful:
            continue
        facts.budget.charge(len(implied))
        reached = highest[bisect_left(ends, delete.invoke)]
        implied_now = [proof for proof in implied if proof[0] > reached]
        reached = max([reached, *(revision for revision, by in implied_now if end(by) < delete.invoke)])
        since = bisect_right(of_key[key], reached, key=_revision)
        if since and of_key[key][since - 1].value != _DELETED:
            gone = next((claim for claim in of_key[key][since:] if claim.value == _DELETED), None)
            if gone is None:
                yield "lost-write", delete
            else:
                implied.append((gone.revision, delete))
    yield from _before_deadlines(made, [*proofs, *implied])


def _before_deadlines(
    made: Sequence[tuple[_Claim, Operation]], proofs: Sequence[tuple[int, Operation]]
) -> Iterator[Found]:
    pending = sorted(proofs, key=lambda proof: proof[0])
    deadline = of_watches = math.inf
    for claim, write in reversed(made):
        while pending and pending[-1][0] >= claim.revision:
            by = pending.pop()[1]
            if by.f == "watch":
                of_watches = min(of_watches, end(by))
            else:
                deadline = min(deadline, end(by))
        if write.invoke > deadline:
            yield "nonmonotonic-revision", write
        if write.invoke > of_watches:
            yield "missed-event", write


def _streams(facts: Facts) -> Iterator[_Watch]:
    current: dict[int, _Watch] = {}
    for operation in facts.of("watch", "poll"):
        process = operation.process
        if operation.status == "fail":
            continue
        if operation.f == "poll" and (operation.result or process in current):
            current.setdefault(process, _Watch(None, [])).polls.append(operation)
        if process in current and (operation.f == "watch" or isinstance(operation.result, dict)):
            yield current.pop(process)
        if operation.f == "watch" and operation.status == "ok":
            current[process] = _Watch(operation, [])
    yield from current.values()


def _events(poll: Operation) -> Iterator[_Claim]:
    is_list = poll.status == "ok" and not isinstance(poll.result, dict)
    if is_list:
        for event in shaped(poll, poll.result, list):
            if len(shaped(poll, event, list)) != 3:
                raise RejectedError(f"An event at position {poll.invoke} is not [revision, key, value].")
            yield _Claim(shaped(poll, event[0], int), identity(event[1]), identity(event[2]), poll, event[1])


def _stream(
    watch: _Watch, followed: Sequence[_Claim], proofs: list[tuple[int, Operation]]
) -> Iterator[Found]:
    """Judge one watch, and add to `proofs` the revisions that its beginning and its end prove."""
    opened = watch.opened
    seen: set[Hashable] = set()
    asked = None if opened is None or opened.value is None else shaped(opened, opened.value, int)
    lowest = required_from = needed = asked or None
    begins_now = asked == 0
    for poll in watch.polls:
        if poll.status == "info":
            required_from = None
            begins_now = False  # the answer that was lost may have held any events
        for event in _events(poll):
            before = bisect_left(followed, event.revision, key=_revision)
            required = (
                ()
                if required_from is None
                else followed[bisect_left(followed, required_from, key=_revision) : before]
            )
            if not watch.follows(event.written_key):
                yield "unexpected-event", poll
            if event[:2] in seen:
                yield "duplicate-event", poll
            elif lowest is not None and event.revision < lowest:
                yield "out-of-order-event", poll
            elif any(claim[:2] not in seen for claim in required):
                yield "missed-event", poll
            if begins_now and before and opened:
                proofs.append((followed[before - 1].revision, opened))
            lowest = required_from = event.revision
            needed = event.revision + 1
            begins_now = False
            seen.add(event[:2])
        oldest = poll.result.get("compacted") if isinstance(poll.result, dict) else None
        proofs += [] if oldest is None else [(shaped(poll, oldest, int) - 1, poll)]
        if oldest is not None and needed is not None and oldest <= needed:
            yield "false-compaction", poll
