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


class _Report(NamedTuple):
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
    """Yield the anomalies in a history of watches on a store with revisions.

    Each reported change must have been written, at a time that fits its revision. Each watch must deliver a
    contiguous range of the changes, in order.
    """
    writes = [write for write in facts.ok("put", "delete") if write.f == "put" or write.result is not None]
    acknowledged = [_asked(write, shaped(write, write.result, int)) for write in writes]
    streams = list(_streams(facts))
    events = [event for watch in streams for poll in watch.polls for event in _events(poll)]
    facts.budget.charge(len(events))
    first: dict[Hashable, _Report] = {}
    owners: dict[int, _Report] = {}
    for report in (*acknowledged, *sorted(events, key=lambda event: end(event.by))):
        earlier = first.setdefault(report[:2], report)
        if earlier is not report and (earlier.value != report.value or report.by.f != "poll"):
            yield "conflicting-revision", report.by
        owners.setdefault(report.revision, report)
    made: list[tuple[_Report, Operation]] = []
    unseen: set[Hashable] = set()
    for report in _unwritten(facts, sorted(first.values(), key=_revision), made, unseen):
        yield "unexpected-event", report.by
        if owners[report.revision] is not report:  # what certificates of earlier releases call it
            yield "conflicting-revision", report.by
    changes = [report for report, _ in made]
    written = {report[:2] for report in changes}
    proofs = [(report.revision, report.by) for report in (*changes, *events) if report[:2] in written]
    followed: dict[Hashable, list[_Report]] = {}
    for watch in streams:
        if (key := watch.opened and (identity(watch.opened.key),)) not in followed:
            facts.budget.charge(len(changes))
            followed[key] = [report for report in changes if key and watch.follows(report.written_key)]
        yield from _stream(watch, followed[key], proofs)
    yield from _in_time(facts, made, proofs, unseen)
    # A delete that timed out may explain the anomaly, and no answer shows whether it happened.
    if unseen and any(_in_time(facts, made, proofs, ())):
        yield UNTESTED
    if not events or len(owners) < len(first) or _is_untested(facts, streams, acknowledged):
        yield UNTESTED


def _is_untested(facts: Facts, streams: Sequence[_Watch], acknowledged: Sequence[_Report]) -> bool:
    """Return whether events belong to no watch, or no watch of a key got as far as its last write."""
    orphans = (poll for watch in streams if watch.opened is None for poll in watch.polls)
    reached = [
        (watch, max((at for poll in watch.polls for at, *_ in _events(poll)), default=0)) for watch in streams
    ]
    for last in {report.key: report for report in sorted(acknowledged, key=_revision)}.values():
        facts.budget.charge(len(reached))
        following = (at for watch, at in reached if watch.follows(last.written_key))
        if max(following, default=math.inf) < last.revision:
            return True
    return any(isinstance(poll.result, list) for poll in orphans)


def _revision(report: _Report) -> int:
    return report.revision


def _asked(write: Operation, revision: int = 0) -> _Report:
    return _Report(
        revision, identity(write.key), identity(write.value if write.f == "put" else None), write, write.key
    )


def _unwritten(
    facts: Facts, reports: Sequence[_Report], made: list[tuple[_Report, Operation]], unseen: set[Hashable]
) -> list[_Report]:
    """Match each reported change with the write that made it, and return the reports that have none.

    The matched pairs are appended to `made`. A write that timed out can explain one report. The keys of
    timed-out deletes that explain no report are added to `unseen`.
    """
    in_doubt = defaultdict(list)
    others = []
    for write in facts.of("put", "delete"):
        if write.status == "info":
            in_doubt[_asked(write)[1:3]].append(write)
    for report in reports:
        possible = in_doubt[report[1:3]]
        if report.by.f != "poll":
            made.append((report, report.by))
        # Reports come by revision, so the earliest write leaves the later ones for later reports.
        elif possible and possible[0].invoke < end(report.by):
            made.append((report, possible.pop(0)))
        else:
            others.append(report)
    unseen.update(key for (key, value), left in in_doubt.items() if left and value == _DELETED)
    return others


def _in_time(
    facts: Facts,
    made: Sequence[tuple[_Report, Operation]],
    proofs: Sequence[tuple[int, Operation]],
    doubtful: Collection[Hashable],
) -> Iterator[Found]:
    """Yield the anomalies in which revisions contradict real time.

    A write must have begun before any answer showed that the store had reached its revision. A delete must
    not report that it found nothing while its key was certainly there. That is not checked for the `doubtful`
    keys.
    """
    of_key = defaultdict(list)
    for report, _ in made:
        of_key[report.key].append(report)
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
            gone = next((report for report in of_key[key][since:] if report.value == _DELETED), None)
            if gone is None:
                yield "lost-write", delete
            else:
                implied.append((gone.revision, delete))
    yield from _before_deadlines(made, [*proofs, *implied])


def _before_deadlines(
    made: Sequence[tuple[_Report, Operation]], proofs: Sequence[tuple[int, Operation]]
) -> Iterator[Found]:
    pending = sorted(proofs, key=lambda proof: proof[0])
    deadline = of_watches = math.inf
    for report, write in reversed(made):
        while pending and pending[-1][0] >= report.revision:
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


def _events(poll: Operation) -> Iterator[_Report]:
    is_list = poll.status == "ok" and not isinstance(poll.result, dict)
    if is_list:
        for event in shaped(poll, poll.result, list):
            if len(shaped(poll, event, list)) != 3:
                raise RejectedError(f"An event at position {poll.invoke} is not [revision, key, value].")
            yield _Report(shaped(poll, event[0], int), identity(event[1]), identity(event[2]), poll, event[1])


def _stream(
    watch: _Watch, followed: Sequence[_Report], proofs: list[tuple[int, Operation]]
) -> Iterator[Found]:
    """Yield the anomalies of one watch: events that are unexpected, repeated, out of order or missing.

    `followed` are the changes that it should deliver. If its first event or a compaction shows that the store
    had reached some revision, that is appended to `proofs`.
    """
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
            elif any(report[:2] not in seen for report in required):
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
